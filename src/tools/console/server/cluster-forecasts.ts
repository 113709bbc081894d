/** The consequences of actions on nodes and shards, from the cluster's health. Pure. */
import { nextPlacement, replicasWantedIn, unnamedZone } from '../../../protocols/metadata/index.ts';
import type { GroupHealth, Health, NodeHealth } from '../../../store/contract/index.ts';
import { withoutNode } from '../../../store/health/index.ts';
import type { ActionForecast, NodeAction, ShardAction } from '../model.ts';
import { counted, numbered } from '../phrases.ts';

type Members = Pick<Health, 'nodes' | 'groups' | 'activities' | 'replicasWanted'>;
type Consequences = Partial<Pick<ActionForecast, 'effects' | 'warnings' | 'refusal'>>;

const noDirectory =
  'The metadata shard has no majority, so the cluster cannot record a change. Start its nodes again; if they are lost for good, use themis cluster recover.';

export function clusterForecast(action: NodeAction | ShardAction, health: Members): ActionForecast {
  const isRecorded = action.kind !== 'drain';
  // An election is no reason to refuse: the change waits until it ends.
  const canRecord = health.groups.some(({ group, mayFail }) => group === 0 && mayFail >= 0);
  const consequences =
    isRecorded && !canRecord ? { refusal: noDirectory } : consequencesOf(action, health);
  return { ...namesOf(action), effects: [], warnings: [], refusal: null, ...consequences };
}

function namesOf(action: NodeAction | ShardAction): Pick<ActionForecast, 'title' | 'words'> {
  if (action.kind === 'move') {
    const { shard, from, to } = action;
    const title = `Move shard ${shard} from node ${from} to node ${to}`;
    return { title, words: ['shard', 'move', `${shard}`, `${from}`, `${to}`] };
  }
  if (action.kind === 'split') {
    return { title: `Split shard ${action.shard}`, words: ['shard', 'split', `${action.shard}`] };
  }
  const { kind, node } = action;
  const title = {
    drain: `Drain node ${node}`,
    leave: `Take node ${node} out of the cluster`,
    stay: `Keep node ${node} in the cluster`,
    fence: `Fence node ${node}`,
  }[kind];
  const noun = kind === 'drain' || kind === 'fence' ? 'node' : 'cluster';
  return { title, words: [noun, kind, `${node}`] };
}

function consequencesOf(action: NodeAction | ShardAction, health: Members): Consequences {
  if ('shard' in action) {
    const group = health.groups.find((one) => one.group === action.shard);
    if (group === undefined) return { refusal: `The cluster has no shard ${action.shard}.` };
    if (group.mayFail < 0) return { refusal: `Shard ${action.shard} has no majority.` };
    return action.kind === 'move' ? ofMove(action, group, health) : ofSplit(group, health);
  }
  const node = health.nodes.find((one) => one.node === action.node);
  if (node === undefined) return { refusal: `The cluster has no node ${action.node}.` };
  return { drain: ofDrain, leave: ofLeave, stay: ofStay, fence: ofFence }[action.kind](
    node,
    health,
  );
}

function ofDrain({ node, condition, leads, holds, whyNotStop }: NodeHealth): Consequences {
  if (condition === 'silent') return { refusal: `Node ${node} does not answer.` };
  return {
    effects: [
      leads.length === 0
        ? `Node ${node} leads no shard of keys at present.`
        : `Other nodes take over as leaders of ${numbered('shard', leads)}. No call fails.`,
      `It keeps ${counted(holds.length, 'replica')} and goes on copying writes.`,
      'Until it is started again, it leads only if no other node can.',
    ],
    warnings: whyNotStop === null ? [] : [`Do not stop it afterwards. ${whyNotStop}`],
  };
}

function ofLeave({ node, state, holds }: NodeHealth, health: Members): Consequences {
  if (state === 'DRAINING') return { refusal: `Node ${node} is leaving already.` };
  const stopped = health.groups.filter(({ mayFail }) => mayFail < 0).map(({ group }) => group);
  const waiting = holds.filter((shard) => stopped.includes(shard));
  const moving = holds.filter((shard) => !stopped.includes(shard));
  const effects = [
    holds.length === 0 && `Node ${node} holds no shard of keys.`,
    moving.length > 0 &&
      `Its replicas of ${numbered('shard', moving)} move to other nodes while clients go on.`,
    waiting.length > 0 &&
      `Its replicas of ${numbered('shard', waiting)} cannot move without a majority.`,
    'Stop the node when it is no longer listed. Until then, Stay cancels this.',
  ];
  const warnings = [
    stopped.length > 0 &&
      `The leave waits for a majority of ${numbered('shard', stopped)}. Start the missing nodes again, and keep node ${node} running.`,
    lackOfPlace(node, health),
  ];
  const said = (all: readonly (string | false)[]) => all.filter((one) => one !== false);
  return { effects: said(effects), warnings: said(warnings) };
}

function lackOfPlace(node: number, health: Members): string | false {
  const { nodes, groups } = health;
  const takers = nodes.filter(({ state, isSpare }) => state === 'ACTIVE' || isSpare === true);
  // In a larger cluster, the metadata shard does not need this node.
  const held = groups.filter(({ nodes: members }) => {
    return members.includes(node) && members.length <= replicasWantedIn(health);
  });
  const stuck = held
    .map((group) => takers.filter((one) => !group.nodes.includes(one.node)))
    .filter((free) => free.every(({ condition }) => condition === 'silent'));
  if (stuck.length === 0) return false;
  const silent = [...new Set(stuck.flat().map((one) => one.node))].sort((a, b) => a - b);
  const orStart = silent.length === 0 ? '' : ` or start ${numbered('node', silent)} again`;
  return `No other node can take ${stuck.length === held.length ? 'its' : 'some of its'} replicas. Node ${node} keeps them, and stays listed, until you add a node${orStart}.`;
}

/** Omits the replica count: each move would invalidate the plan while the node is still leaving. */
function ofStay({ node, state }: NodeHealth): Consequences {
  if (state !== 'DRAINING') return { refusal: `Node ${node} is not leaving.` };
  return { effects: [`Node ${node} stops leaving, and keeps the replicas that it still holds.`] };
}

function ofFence({ node, condition, holds }: NodeHealth, { groups }: Members): Consequences {
  const shards = withoutNode(node, { groups, values: [] })
    .quorums.filter(({ group: { group }, margin }) => margin === 0 && holds.includes(group))
    .map(({ group }) => group.group);
  const warnings = ['This cannot be undone: the data in its folder is never used again.'];
  if (condition !== 'silent') warnings.push(`Node ${node} still answers. Its process will exit.`);
  if (shards.length > 0) {
    warnings.push(`Until the rebuild ends, one more failure stops ${numbered('shard', shards)}.`);
  }
  return {
    effects: [
      `Every peer and device refuses this incarnation of node ${node} from now on.`,
      `Its ${counted(holds.length, 'replica')} will be rebuilt on other nodes, as far as they have a place.`,
      'Started again, it rejoins as an empty node.',
    ],
    warnings,
  };
}

function ofMove(
  { shard, from, to }: Extract<ShardAction, { kind: 'move' }>,
  group: GroupHealth,
  health: Members,
): Consequences {
  const { nodes } = health;
  const target = nodes.find(({ node }) => node === to);
  if (!group.nodes.includes(from)) return { refusal: `Node ${from} has no replica of it.` };
  if (group.nodes.includes(to)) return { refusal: `Node ${to} has a replica of it already.` };
  if (target?.state !== 'ACTIVE' || target.condition === 'silent') {
    return { refusal: `Node ${to} takes no replicas now.` };
  }
  const neighbour = nodes.find(({ node, zone }) => {
    return (
      node !== from && group.nodes.includes(node) && zone !== unnamedZone && zone === target.zone
    );
  });
  const effects = [
    `Node ${to} copies shard ${shard} and begins to vote; then node ${from} deletes its replica.`,
    'Clients go on meanwhile.',
  ];
  if (group.leader === from) effects.push(`Node ${from} leads the shard; another one takes over.`);
  const sameZone = `Nodes ${neighbour?.node} and ${to} are both in zone ${target.zone}: its loss would take both their replicas.`;
  const members = group.nodes.map((node) => (node === from ? to : node));
  const warnings = [...(neighbour ? [sameZone] : []), ...rebalancing(shard, members, health)];
  return { effects, warnings };
}

/** Asks the cluster's own rules of placement what follows once the shard has these members. */
function rebalancing(shard: number, members: readonly number[], health: Members): string[] {
  const { nodes, groups } = health;
  const silent = nodes.filter(({ condition }) => condition === 'silent').map(({ node }) => node);
  const shards = groups.map(({ group, nodes: placed }) => {
    return { shard: group, members: group === shard ? members : placed, epoch: 1 };
  });
  const topology = { nodes, shards, slots: null, replicasWanted: replicasWantedIn(health) };
  const next = nextPlacement(topology, new Set(), new Set(silent));
  if (next === null) return [];
  const why = 'The cluster spreads replicas evenly over zones and nodes';
  if (next.shard !== shard) return [`${why}, so it then moves a replica of another shard.`];
  return [
    `This placement will be undone. ${why}, so it then puts shard ${shard} on ${numbered('node', next.members)}.`,
  ];
}

function ofSplit({ group, slots }: GroupHealth, { nodes, activities }: Members): Consequences {
  const silent = nodes.filter(({ condition }) => condition === 'silent').map(({ node }) => node);
  if (silent.length > 0) {
    const advice = `start ${numbered('node', silent)} again, or let what is gone leave`;
    return { refusal: `A split needs all nodes; ${advice}.` };
  }
  if (activities.some(({ kind }) => kind === 'split')) {
    return { refusal: 'Another split is under way; one shard is split at a time.' };
  }
  return {
    effects: [
      `Half of the ${counted(slots, 'slot')} of shard ${group} move to a new shard, with their keys.`,
      'Another node may lead the new shard and take half of the load. Clients go on meanwhile.',
    ],
    warnings: ['This cannot be undone: shards are never merged.'],
  };
}
