/** Converts introductions and memberships between messages and the types of the directory. */

import {
  type FoundingPlan,
  type Introduction,
  type LoadReport,
  type MemberPhase,
  type NodeMembership,
  type NodeRecord,
  type NodeState,
  nodeMarks,
  type ShardRecord,
  SlotMap,
  type Topology,
} from '../../../protocols/metadata/index.ts';
import { malformed } from '../../../runtime/base/index.ts';
import {
  type Introduction as IntroductionMessage,
  type Membership,
  Membership_Phase,
  type Node,
  Node_State,
  type FoundingPlan as PlanMessage,
  type ShardPlacement,
} from '../generated/themis/v1/metadata.ts';

const phases: Readonly<Record<MemberPhase, Membership_Phase>> = {
  founding: Membership_Phase.PHASE_FOUNDING,
  joining: Membership_Phase.PHASE_JOINING,
  entering: Membership_Phase.PHASE_ENTERING,
  member: Membership_Phase.PHASE_MEMBER,
};

const states: Readonly<Record<NodeState, Node_State>> = {
  JOINING: Node_State.STATE_JOINING,
  ACTIVE: Node_State.STATE_ACTIVE,
  DRAINING: Node_State.STATE_DRAINING,
  LOST: Node_State.STATE_LOST,
  LEFT: Node_State.STATE_LEFT,
};

/** Without the membership: see introduce-method.ts. */
export function introductionMessage(introduction: Introduction): IntroductionMessage {
  const { address, zone, plan, heard, led, fragments } = introduction;
  const { journals = [], vitals, featureLevel } = introduction;
  return {
    address,
    zone,
    membership: undefined,
    plan: plan === null ? undefined : planMessage(plan),
    heard: [...heard],
    led: led.map(({ group, epoch, voters, learners }) => {
      return { group, epoch, voters: [...voters], learners: [...learners] };
    }),
    fragments,
    featureLevel,
    hasArchive: introduction.hasArchive === true,
    journals: [...journals],
    load: introduction.load && loadMessage(introduction.load),
    vitals: vitals && {
      isCatchingUp: false,
      isDiskFull: false,
      isLogExhausted: false,
      isUnwatched: false,
      fragmentLosses: 0,
      ...vitals,
      risks: vitals.risks.map((risk) => ({ ...risk, surveyed: [...risk.surveyed] })),
    },
  };
}

/** Without the membership. Throws THEMIS_MESSAGE_INVALID. */
export function introductionOf(message: IntroductionMessage | undefined): Introduction {
  const told = present(message, 'introduction');
  const { address, zone, plan, heard, led, fragments, featureLevel, journals } = told;
  return {
    address,
    zone,
    membership: null,
    plan: plan === undefined ? null : planOf(plan),
    heard,
    led,
    fragments,
    featureLevel,
    journals,
    ...(told.hasArchive && { hasArchive: true }),
    ...(told.vitals && { vitals: told.vitals }),
    ...(told.load && { load: loadOf(told.load) }),
  };
}

type LoadMessage = NonNullable<IntroductionMessage['load']>;

/** With `leadsLast`, the message has `isRestoring` inside that field, and true outside. */
function loadMessage({ leadsLast, ...load }: LoadReport): LoadMessage {
  if (leadsLast !== true) return { ...load, leadsLast: undefined };
  return { ...load, isRestoring: true, leadsLast: { isRestoring: load.isRestoring } };
}

function loadOf({ leadsLast, ...load }: LoadMessage): LoadReport {
  return leadsLast === undefined ? load : { ...load, ...leadsLast, leadsLast: true };
}

function planMessage({ peers, shards, replicas = 0 }: FoundingPlan): PlanMessage {
  return { peers: [...peers], shards: shards ?? 0, replicas };
}

function planOf({ peers, shards, replicas }: PlanMessage): FoundingPlan {
  return { peers, shards: shards || null, ...(replicas > 0 && { replicas }) };
}

export function membershipMessage(membership: NodeMembership): Membership {
  const { clusterId, phase, self, groups, founders, revision } = membership;
  const { nodes, shards, slots, starts, segmentBytes = 0, replicasWanted = 0 } = membership;
  return {
    clusterId: Buffer.from(clusterId, 'hex'),
    phase: phases[phase],
    self,
    groups,
    founders,
    revision,
    nodes: nodes.map(nodeMessage),
    shards: shards.map(({ shard, members, epoch, founders = [] }) => {
      return { shard, nodes: [...members], epoch, founders: [...founders] };
    }),
    slotMap: slots === null ? Buffer.alloc(0) : Buffer.from(slots.encode()),
    starts: [...starts],
    segmentBytes,
    replicasWanted,
    level: membership.level ?? 0,
  };
}

/** Throws THEMIS_MESSAGE_INVALID. */
export function membershipOf(message: Membership | undefined): NodeMembership {
  const told = present(message, 'membership');
  const { clusterId, phase, self, groups, founders, revision, starts, segmentBytes } = told;
  if (![16, 32].includes(clusterId.length)) throw malformed("A cluster's id has 16 or 32 bytes.");
  return {
    clusterId: clusterId.toString('hex'),
    phase: nameOf(phases, phase),
    self: present(self, 'self'),
    groups,
    founders,
    revision,
    ...topologyOf(told),
    starts,
    ...(segmentBytes > 0 && { segmentBytes }),
    ...(told.level > 0 && { level: told.level }),
    ...(told.replicasWanted > 0 && { replicasWanted: told.replicasWanted }),
  };
}

export function topologyOf({ nodes, shards, slotMap }: Membership): Topology {
  return {
    nodes: nodes.map(nodeOf),
    shards: shards.map(shardOf),
    slots: slotMap.length === 0 ? null : SlotMap.decode(slotMap),
  };
}

export function nodeMessage(record: NodeRecord): Node {
  const { node, address, zone, incarnation, state, isSpare = false, isFenced = false } = record;
  return { node, address, zone, incarnation, state: states[state], isSpare, isFenced };
}

export function nodeOf(message: Node): NodeRecord {
  const { node, address, zone, incarnation, state, isSpare, isFenced } = message;
  const marks = nodeMarks(isSpare, isFenced);
  return { node, address, zone, incarnation, state: nameOf(states, state), ...marks };
}

function shardOf({ shard, nodes, epoch, founders }: ShardPlacement): ShardRecord {
  const record = { shard, members: nodes, epoch };
  return founders.length === 0 ? record : { ...record, founders };
}

/** The name that has this number. */
function nameOf<Name extends string>(numbers: Readonly<Record<Name, number>>, number: number) {
  for (const name in numbers) if (numbers[name] === number) return name;
  throw malformed(`A message has the unknown value ${number}; is the other node newer?`);
}

function present<T>(value: T | undefined, what: string): T {
  if (value !== undefined) return value;
  throw malformed(`A message lacks the field ${what}.`);
}
