/** Status and health of a cluster, assembled from the reports of its nodes. */

import type { KnownCluster } from '../../network/rpc/index.ts';
import type {
  ClusterReport,
  GroupStatus,
  NodeAnswer,
  StoreStatus,
} from '../../store/contract/index.ts';

export function reportOf(cluster: KnownCluster, answers: readonly NodeAnswer[]): ClusterReport {
  const nodes = cluster.nodes.flatMap(({ state, incarnation, ...record }) => {
    const answer = answers.find(({ node }) => node === record.node);
    return answer === undefined ? [] : [{ ...record, state, incarnation, ...answer }];
  });
  const shards = cluster.shards.map(({ shard, nodes, slots }) => {
    const count = slots.reduce((sum, { first, last }) => sum + last - first + 1, 0);
    return { shard, nodes, slots: count };
  });
  return { kind: 'cluster', nodes, shards };
}

/** Fields of a single log (rings, recovery) are empty: each node reports its own. */
export function statusOf(answers: readonly NodeAnswer[]): StoreStatus {
  const groups = groupsOf(answers);
  const kernel = answers.find(({ report }) => report !== null)?.report?.kernel ?? 'unknown';
  const leaders = answers.flatMap(({ report }) => report?.groups.filter((g) => g.isServing) ?? []);
  const snapshots = answers.flatMap(({ report }) => report?.oldestSnapshot ?? []);
  const committedIndex = groups.reduce((sum, { committed }) => sum + committed, 0);
  return {
    location: '',
    kernel: { name: kernel, reason: 'that of the nodes' },
    durability: 'sync',
    syncMode: 'that of each node',
    redundancy: 'replicas',
    redundancyByPrefix: {},
    committedIndex,
    appliedIndex: committedIndex - groups.reduce((sum, group) => sum + leastLag(group), 0),
    pendingOperations: 0,
    openWriters: 0,
    ringUsedBytes: 0,
    ringBytes: 0,
    liveSnapshots: 0,
    oldestSnapshot: snapshots.toSorted((a, b) => b.ageMs - a.ageMs)[0] ?? null,
    snapshotIndex: leaders.reduce((sum, { snapshotIndex = 0 }) => sum + snapshotIndex, 0),
    stateRebuilds: 0,
    recovery: {
      durationMs: 0,
      logRecords: 0,
      logBytes: 0,
      replayedRecords: 0,
      tornTail: null,
      damages: [],
      rebuilt: null,
      setAside: [],
    },
    groups,
    ...archiveOf(answers),
  };
}

/** The archive status of the node that writes the archive, or else of any standby. */
function archiveOf(answers: readonly NodeAnswer[]): Pick<StoreStatus, 'archive'> {
  const known = answers.flatMap(({ report }) => report?.archive ?? []);
  const archive = known.find(({ state }) => state !== 'standby') ?? known[0];
  return archive === undefined ? {} : { archive };
}

function leastLag({ replicas }: GroupStatus): number {
  return Math.min(...replicas.map(({ lag }) => lag));
}

function groupsOf(answers: readonly NodeAnswer[]): GroupStatus[] {
  const replicas = answers.flatMap(({ node, report }) => {
    return (report?.groups ?? []).map((replica) => ({ ...replica, node }));
  });
  const numbers = [...new Set(replicas.map(({ group }) => group))].sort((a, b) => a - b);
  return numbers.map((group) => {
    const own = replicas.filter((replica) => replica.group === group);
    const committed = Math.max(...own.map(({ commit }) => commit));
    return {
      group,
      leader: own.find(({ role }) => role === 'leader')?.node ?? null,
      committed,
      replicas: own.map(({ node, incarnation, role, commit, applied }) => {
        return { node, incarnation, role, commit, applied, lag: committed - applied };
      }),
    };
  });
}
