/**
 * Nodes, shards and moves of slots as values of the cluster's directory: JSON, so that people can
 * read them, and checked field by field when they are read.
 */
import { messageOf, ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { MemberName } from '../consensus/index.ts';
import { movePhases, type SlotMove } from './slot-move.ts';

const nodeStates = ['JOINING', 'ACTIVE', 'DRAINING', 'LOST', 'LEFT'] as const;

/** JOINING nodes get no replicas yet, DRAINING and LOST nodes lose theirs, LEFT nodes have none. */
export type NodeState = (typeof nodeStates)[number];

export interface NodeRecord {
  readonly node: number;
  /** Rises when the node returns without its data, which makes it a new member of its groups. */
  readonly incarnation: number;
  readonly address: string;
  readonly zone: string;
  readonly state: NodeState;
  /** A JOINING node that waits until another one is lost. */
  readonly isSpare?: true;
  /** The node's last incarnation was fenced. `incarnation` is the next number, still unused. */
  readonly isFenced?: true;
  /** The `requestId` of the join that got this incarnation. Copies of the directory lack it. */
  readonly joinId?: string;
}

const powerOffOutcomes = ['started', 'confirmed', 'failed'] as const;

/** One attempt to power a node off. The directory keeps the recent ones for the rate limit. */
export interface PowerOffRecord {
  readonly node: number;
  /** Start of the attempt, by the wall clock of the metadata leader. */
  readonly atMs: number;
  readonly outcome: (typeof powerOffOutcomes)[number];
}

/** Returns the record with a new state. The node stops being a spare. */
export function inState({ isSpare, ...record }: NodeRecord, state: NodeState): NodeRecord {
  return { ...record, state };
}

/** Whether the node is active or leaving. A fenced node is not, even if listed as DRAINING. */
export function isPresent({ state, isFenced }: NodeRecord): boolean {
  return (state === 'ACTIVE' || state === 'DRAINING') && isFenced !== true;
}

/** The zone of a node that was given none. */
export const unnamedZone = 'default';

/** The state as people read it. */
export function nodeStateText(record: Pick<NodeRecord, 'state' | 'isSpare' | 'isFenced'>): string {
  if (record.isFenced === true && record.state === 'LOST') return 'fenced';
  // Not "draining", which users know as a node that hands over its leaderships.
  if (record.state === 'DRAINING') return 'leaving';
  return record.isSpare === true ? 'spare' : record.state.toLowerCase();
}

/** Returns the optional flags of a node's record, omitting flags that are not true. */
export function nodeMarks(
  isSpare: unknown,
  isFenced: unknown,
): Pick<NodeRecord, 'isSpare' | 'isFenced'> {
  return { ...(isSpare === true && { isSpare }), ...(isFenced === true && { isFenced }) };
}

export interface ShardRecord {
  readonly shard: number;
  /** Nodes that hold a replica, ascending. */
  readonly members: readonly number[];
  /** Rises by one whenever the members or the slots of the shard change. */
  readonly epoch: number;
  /** The initial members. Absent where they follow from `foundingMembers`. */
  readonly founders?: readonly MemberName[];
}

/** The format has a `leader` field, which nothing reads. */
export function encodeShard(shard: ShardRecord): Uint8Array {
  return encodeJson({ ...shard, leader: null });
}

/** Throws THEMIS_STATE_CORRUPT. */
export function decodeNode(bytes: Uint8Array): NodeRecord {
  const { node, incarnation, address, zone, state, isSpare, isFenced, joinId } = fieldsOf(bytes);
  const isPlace = typeof address === 'string' && typeof zone === 'string';
  if (!isCount(node) || !isCount(incarnation) || !isPlace || !isOneOf(nodeStates, state)) {
    throw malformed('a node', bytes);
  }
  return {
    node,
    incarnation,
    address,
    zone,
    state,
    ...nodeMarks(isSpare, isFenced),
    ...(typeof joinId === 'string' && { joinId }),
  };
}

/** Throws THEMIS_STATE_CORRUPT. */
export function decodePowerOffs(bytes: Uint8Array): PowerOffRecord[] {
  const { attempts } = fieldsOf(bytes);
  if (!Array.isArray(attempts)) throw malformed('power-offs', bytes);
  return attempts.map((attempt) => {
    const { node, atMs, outcome } = { ...attempt };
    if (isCount(node) && isCount(atMs) && isOneOf(powerOffOutcomes, outcome)) {
      return { node, atMs, outcome };
    }
    throw malformed('power-offs', bytes);
  });
}

/** Whether the shards of a cluster of nodes may have this many replicas. */
export function isReplicaCount(value: unknown): value is number {
  return value === limits.replicasDefault || value === limits.replicasMax;
}

/** Throws THEMIS_STATE_CORRUPT. */
export function decodeLevel(bytes: Uint8Array): number {
  const { level } = fieldsOf(bytes);
  if (isCount(level)) return level;
  throw malformed('the feature level', bytes);
}

/** Throws THEMIS_STATE_CORRUPT. */
export function decodeReplicas(bytes: Uint8Array): number {
  const { replicas } = fieldsOf(bytes);
  if (isReplicaCount(replicas)) return replicas;
  throw malformed('the number of replicas', bytes);
}

/** Throws THEMIS_STATE_CORRUPT. */
export function decodeShard(bytes: Uint8Array): ShardRecord {
  const { shard, members, epoch, founders } = fieldsOf(bytes);
  if (!isCount(shard) || !isCount(epoch) || !Array.isArray(members)) {
    throw malformed('a shard', bytes);
  }
  const nodes: number[] = [];
  for (const member of members) {
    if (!isCount(member) || member <= (nodes.at(-1) ?? -1)) throw malformed('a shard', bytes);
    nodes.push(member);
  }
  const record = { shard, members: nodes, epoch };
  if (founders === undefined) return record;
  if (!Array.isArray(founders) || !founders.every(isMemberName)) throw malformed('a shard', bytes);
  return { ...record, founders };
}

/** Throws THEMIS_STATE_CORRUPT. */
export function decodeMove(bytes: Uint8Array): SlotMove {
  const { from, to, attempt, phase } = fieldsOf(bytes);
  if (!isCount(from) || !isCount(to) || !isCount(attempt) || !isOneOf(movePhases, phase)) {
    throw malformed('a move of slots', bytes);
  }
  return { from, to, attempt, phase };
}

function isMemberName(value: unknown): value is MemberName {
  if (typeof value !== 'object' || value === null) return false;
  const { node, incarnation } = value as Partial<MemberName>;
  return isCount(node) && isCount(incarnation);
}

export function encodeJson(value: object): Uint8Array {
  return Buffer.from(JSON.stringify(value));
}

function fieldsOf(bytes: Uint8Array): Readonly<Record<string, unknown>> {
  let value: unknown;
  try {
    value = JSON.parse(Buffer.from(bytes).toString());
  } catch (error) {
    const message = `A record of the topology is no JSON: ${messageOf(error)}.`;
    throw new ThemisError('THEMIS_STATE_CORRUPT', message, error);
  }
  if (typeof value === 'object' && value !== null) return { ...value };
  throw malformed('a record', bytes);
}

function isCount(value: unknown): value is number {
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= 0;
}

function isOneOf<T>(values: readonly T[], value: unknown): value is T {
  return values.some((one) => one === value);
}

function malformed(what: string, bytes: Uint8Array): ThemisError {
  const text = Buffer.from(bytes.subarray(0, 80)).toString();
  const message = `What the topology says of ${what} is malformed: ${text}.`;
  return new ThemisError('THEMIS_STATE_CORRUPT', message);
}
