/** Leaders and lag of the groups at one node: changes of leader, elections, and replicas behind. */
import {
  ConsensusMeter,
  type ConsensusMetrics,
  type GroupEffect,
  type GroupEvent,
  type GroupObserver,
  type GroupReplica,
  type GroupRole,
} from '../../protocols/consensus/index.ts';
import { familyOf, type MetricFamily } from '../../runtime/telemetry/index.ts';

/** Entries within this time share a mark, so a lag may be overstated by as much. */
const markGapMs = 5;
/** Marks of one group; above this number, every second mark is dropped. */
const marksMax = 1_024;

/** The time at which an entry was appended at the leader. */
interface AppendMark {
  readonly index: number;
  readonly atMs: number;
}

interface MeteredGroup {
  readonly replica: GroupReplica;
  /** Null once the group is removed. */
  consensus: ConsensusMeter | null;
  marks: AppendMark[];
  /** The last known leader. */
  leader: number | null;
  /** When the group lost its leader; null while it has a leader, and before its first. */
  leaderlessMs: number | null;
  changes: number;
}

export interface ReplicaLag {
  readonly group: number;
  readonly node: number;
  readonly entries: number;
  /** Age of the oldest entry that the replica has not stored. */
  readonly ms: number;
}

export interface ReplicationMeterDeps {
  readonly node: number;
  readonly consensus: ConsensusMetrics;
  /** `ms`: from noticing the loss of a leader until the next one serves. */
  readonly elected: (ms: number, isWinner: boolean) => void;
}

/** Invariant: only a leader has marks; they are in the order of time, and at most `marksMax`. */
export class ReplicationMeter implements GroupObserver {
  readonly #deps: ReplicationMeterDeps;
  readonly #groups = new Map<number, MeteredGroup>();

  constructor(deps: ReplicationMeterDeps) {
    this.#deps = deps;
  }

  added(group: number, replica: GroupReplica): void {
    const changes = this.#groups.get(group)?.changes ?? 0;
    const consensus = new ConsensusMeter(this.#deps.consensus, group, replica);
    const fresh = { marks: [], leader: null, leaderlessMs: null };
    this.#groups.set(group, { replica, consensus, changes, ...fresh });
  }

  /** Keeps the group's count of changes, because a removed group is added again at once. */
  removed(group: number): void {
    const metered = this.#groups.get(group);
    if (metered !== undefined) metered.consensus = null;
  }

  stepped(
    group: number,
    replica: GroupReplica,
    event: GroupEvent,
    effects: readonly GroupEffect[],
    nowMs: number,
  ): void {
    const metered = this.#groups.get(group);
    if (metered === undefined) return;
    metered.consensus?.stepped(replica, event, effects, nowMs);
    if (event.type === 'propose') mark(metered, replica.nextIndex - event.drafts.length, nowMs);
    const last = effects.at(-1);
    // A step reports its role last.
    if (last?.type === 'role') this.#become(metered, last.role, nowMs);
  }

  /** The lag of every other member of the groups that this node leads. */
  lags(nowMs: number): ReplicaLag[] {
    return [...this.#groups].flatMap(([group, metered]) => {
      const { replica, marks } = metered;
      if (replica.role.kind !== 'leader') return [];
      const others = replica.membership.members.filter(({ node }) => node !== this.#deps.node);
      const markAfter = (stored: number): number => {
        return Math.max(
          0,
          marks.findLastIndex(({ index }) => index <= stored + 1),
        );
      };
      const stored = others.map(({ node }) => replica.storedBy(node));
      metered.marks = marks.slice(markAfter(Math.min(replica.nextIndex, ...stored)));
      return others.map(({ node }) => {
        const entries = Math.max(0, replica.nextIndex - 1 - replica.storedBy(node));
        const sinceMs = entries === 0 ? nowMs : marks[markAfter(replica.storedBy(node))]?.atMs;
        return { group, node, entries, ms: nowMs - (sinceMs ?? nowMs) };
      });
    });
  }

  /** The leadership of each group that this node is a member of. */
  leaders(): { group: number; hasLeader: boolean; isLeader: boolean; changes: number }[] {
    return [...this.#groups].flatMap(([group, { replica, changes }]) => {
      if (!replica.membership.members.some(({ node }) => node === this.#deps.node)) return [];
      const leader = this.#leaderIn(replica.role);
      return { group, hasLeader: leader !== null, isLeader: leader === this.#deps.node, changes };
    });
  }

  #leaderIn(role: GroupRole): number | null {
    if (role.kind === 'leader') return role.ready ? this.#deps.node : null;
    return role.kind === 'candidate' ? null : role.leader;
  }

  #become(metered: MeteredGroup, role: GroupRole, nowMs: number): void {
    const leader = this.#leaderIn(role);
    const former = metered.leader;
    if (role.kind !== 'leader') metered.marks = [];
    else if (metered.marks.length === 0) mark(metered, 0, nowMs);
    if (leader === null) {
      if (former !== null) metered.leaderlessMs ??= nowMs;
      return;
    }
    // The first leader after a start is no election to time: it may be old, or awaited other nodes.
    if (former !== null && (leader !== former || metered.leaderlessMs !== null)) {
      if (leader !== former) metered.changes++;
      this.#deps.elected(nowMs - (metered.leaderlessMs ?? nowMs), leader === this.#deps.node);
    }
    metered.leader = leader;
    metered.leaderlessMs = null;
  }
}

function mark(metered: MeteredGroup, index: number, atMs: number): void {
  const last = metered.marks.at(-1);
  if (last !== undefined && atMs - last.atMs < markGapMs) return;
  if (metered.marks.push({ index, atMs }) <= marksMax) return;
  metered.marks = metered.marks.filter((_, at) => at % 2 === 0);
}

/** The metrics of one node, or of all nodes of an embedded cluster together. */
export function replicationFamilies(
  meters: readonly ReplicationMeter[],
  nowMs: number,
): MetricFamily[] {
  const lags = meters.flatMap((meter) => meter.lags(nowMs));
  const lagFamily = (name: string, help: string, read: (lag: ReplicaLag) => number) => {
    // A deposed leader of an embedded cluster may not have stepped down yet.
    const unique = new Map(lags.map((lag) => [`${lag.group} ${lag.node}`, lag]));
    const series = [...unique.values()].map((lag) => {
      return [{ shard_id: `${lag.group}`, node: `${lag.node}` }, read(lag)] as const;
    });
    return familyOf(`themis_replica_lag_${name}`, help, series);
  };
  const leaders = meters.flatMap((meter) => meter.leaders());
  const leaderFamily = (name: string, help: string, key: 'hasLeader' | 'isLeader' | 'changes') => {
    const most = new Map<number, number>();
    for (const one of leaders) most.set(one.group, Math.max(most.get(one.group) ?? 0, +one[key]));
    const series = [...most].map(([group, value]) => [{ shard_id: `${group}` }, value] as const);
    return familyOf(`themis_shard_${name}`, help, series);
  };
  return [
    lagFamily('entries', 'Entries of the leader that a replica has not stored.', (l) => l.entries),
    lagFamily('seconds', 'Age of the oldest of those entries.', ({ ms }) => ms / 1000),
    leaderFamily('has_leader', '1 while this replica has a leader.', 'hasLeader'),
    leaderFamily('is_leader', '1 while this replica leads.', 'isLeader'),
    leaderFamily('leader_changes_total', 'Times that another node became leader.', 'changes'),
  ];
}
