/** Judges from the nodes' answers whether a cluster is healthy, and how many may still fail. */
import type { NodeRecord } from '../../../metadata/index.js';
import { countText, plural } from '../text/units-text.js';

export interface ClusterOverview {
  readonly clusterId: string;
  readonly nodes: readonly NodeView[];
  readonly shards: readonly ShardView[];
}

export interface NodeView extends Pick<NodeRecord, 'isSpare' | 'isFenced'> {
  readonly node: number;
  readonly address: string;
  readonly zone: string;
  readonly state: NodeRecord['state'];
  /** Null if the node did not answer; `why` then has the reason. */
  readonly answer: NodeReplicas | null;
  readonly why: string;
}

export interface NodeReplicas {
  readonly version: string;
  readonly replicas: readonly ReplicaView[];
}

export interface ReplicaView {
  readonly shard: number;
  /** 0 if unknown to the replica. */
  readonly leader: number;
  readonly applied: number;
  /** Values that lack fragments; absent unless this replica leads a shard with large values. */
  readonly largeValues?: LargeValuesView;
}

export interface LargeValuesView {
  readonly degraded: number;
  /** Values that are unreadable at present. */
  readonly lost: number;
  /** Fragments that each degraded value can still lose. */
  readonly redundancyLeft: number;
}

export interface ShardView {
  readonly shard: number;
  /** Nodes that hold it. */
  readonly nodes: readonly number[];
  readonly slots: number;
}

/** State of one shard, from the answers of its nodes. */
export interface ShardState {
  readonly leader: number | null;
  /** Further nodes that may fail before the shard stops; negative when it has stopped. */
  readonly spare: number;
  /** Lag of the slowest responding replica, in entries. */
  readonly behind: number;
}

export interface ClusterVerdict {
  readonly verdict: 'healthy' | 'degraded' | 'failed';
  /** For people, one or two sentences. */
  readonly sentence: string;
}

function replicasOf({ shard, nodes }: ShardView, view: ClusterOverview): ReplicaView[] {
  return view.nodes
    .filter(({ node }) => nodes.includes(node))
    .flatMap(({ answer }) => answer?.replicas.filter((replica) => replica.shard === shard) ?? []);
}

export function stateOf(shard: ShardView, view: ClusterOverview): ShardState {
  const { nodes } = shard;
  const replicas = replicasOf(shard, view);
  const applied = replicas.map((replica) => replica.applied);
  const leader = mostNamed(replicas.map((replica) => replica.leader));
  const majority = Math.floor(nodes.length / 2) + 1;
  return {
    leader,
    spare: replicas.length - majority,
    behind: applied.length === 0 ? 0 : Math.max(...applied) - Math.min(...applied),
  };
}

/** A deposed leader may still name itself. */
function mostNamed(leaders: readonly number[]): number | null {
  const named = leaders.filter((leader) => leader !== 0);
  const votes = (leader: number): number => named.filter((one) => one === leader).length;
  return named.toSorted((a, b) => votes(b) - votes(a))[0] ?? null;
}

export function verdictOf(view: ClusterOverview): ClusterVerdict {
  const { nodes, shards } = view;
  const states = shards.map((shard) => ({ shard: shard.shard, ...stateOf(shard, view) }));
  const silent = nodes.filter(({ answer }) => answer === null).map(({ node }) => node);
  const silence = `${named('Node', silent)} ${silent.length === 1 ? 'does' : 'do'} not answer.`;
  const stopped = states
    .filter(({ spare, leader }) => spare < 0 || leader === null)
    .map(({ shard }) => shard);
  if (stopped.length > 0) {
    const failure = `${named('Shard', stopped)} cannot be read or written.`;
    const sentence = silent.length === 0 ? failure : `${failure} ${silence}`;
    return { verdict: 'failed', sentence };
  }
  const values = largeValuesOf(view);
  if (values.lost > 0) {
    const failure = `${plural(values.lost, 'large value')} cannot be read: fragments are missing.`;
    const sentence = silent.length === 0 ? failure : `${failure} ${silence}`;
    return { verdict: 'failed', sentence };
  }
  const spare = Math.min(...states.map((state) => state.spare), values.redundancyLeft);
  const what = silent.length === 0 ? 'node' : 'further node';
  const mayFail = spare === 0 ? `no ${what} may fail` : `${plural(spare, what)} may fail`;
  const problems = silent.length === 0 ? [] : [silence];
  if (values.degraded > 0) {
    const verb = values.degraded === 1 ? 'lacks' : 'lack';
    problems.push(`${plural(values.degraded, 'large value')} ${verb} fragments.`);
  }
  if (problems.length > 0) {
    const sentence = `${problems.join(' ')} All data is available; ${mayFail}.`;
    return { verdict: 'degraded', sentence };
  }
  const isMoving = shards.some((shard) => replicasOf(shard, view).length < shard.nodes.length);
  const until = isMoving ? ' while replicas move' : '';
  const size = `${plural(nodes.length, 'node')}, ${plural(shards.length, 'shard')}`;
  return { verdict: 'healthy', sentence: `Healthy: ${size}; ${mayFail}${until}.` };
}

/** Summed over all shards, from their leaders' answers. */
function largeValuesOf({ nodes }: ClusterOverview): LargeValuesView {
  const sum = { degraded: 0, lost: 0, redundancyLeft: Number.POSITIVE_INFINITY };
  for (const { largeValues } of nodes.flatMap(({ answer }) => answer?.replicas ?? [])) {
    if (largeValues === undefined) continue;
    sum.degraded += largeValues.degraded;
    sum.lost += largeValues.lost;
    if (largeValues.degraded === 0) continue;
    sum.redundancyLeft = Math.min(sum.redundancyLeft, largeValues.redundancyLeft);
  }
  return sum;
}

/** `Node 2`, `Nodes 2 and 3`, `Shards 1, 2 and 4`. */
function named(what: string, numbers: readonly number[]): string {
  const texts = numbers.map(countText);
  if (texts.length === 1) return `${what} ${texts[0]}`;
  return `${what}s ${texts.slice(0, -1).join(', ')} and ${texts.at(-1)}`;
}
