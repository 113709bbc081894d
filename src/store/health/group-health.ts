/** Judges each group of replicas: its leader, and the replicas that count for its quorum. */
import { limits } from '../../runtime/config/index.ts';
import type {
  ClusterReport,
  GroupHealth,
  NodeReport,
  ReplicaHealth,
  ReplicaReport,
} from '../contract/index.ts';
import { majorityOf } from './without-node.ts';

interface AnsweredReplica extends ReplicaReport {
  readonly node: number;
  readonly report: NodeReport;
}

type ReplicaProblem = NonNullable<ReplicaHealth['problem']>;

/** The facts of a group against which each of its replicas is judged. */
interface GroupStanding {
  readonly voters: readonly number[];
  readonly leading: AnsweredReplica | undefined;
  readonly committed: number;
}

type ProblemRule = readonly [
  ReplicaProblem,
  (own: AnsweredReplica, group: GroupStanding) => boolean,
];

/** A replica that its node reports has the problem of the first row that applies. */
const problemRules: readonly ProblemRule[] = [
  ['copying', lacksVote],
  ['expired', ({ report }) => report.isExpired === true],
  ['cut off', isCutOff],
  ['behind', lags],
  ['not storing', ({ report }) => report.notStoring !== undefined],
  ['behind', ({ dropsEntries, isRestoring }) => dropsEntries === true || isRestoring === true],
];

type MajorityRule = 'yes' | 'no' | 'while the leader changes';

/**
 * Whether a replica with a problem still belongs to the majority that serves reads, and writes.
 * The replicas that have left a leader are cut off from it, until it learns of the next leader.
 */
const majorityRules: Record<ReplicaProblem, Record<'reads' | 'writes', MajorityRule>> = {
  behind: { reads: 'yes', writes: 'yes' },
  'not storing': { reads: 'yes', writes: 'no' },
  'cut off': { reads: 'while the leader changes', writes: 'while the leader changes' },
  copying: { reads: 'no', writes: 'no' },
  expired: { reads: 'no', writes: 'no' },
  silent: { reads: 'no', writes: 'no' },
};

export function judgeGroups(cluster: ClusterReport): GroupHealth[] {
  const replicasIn = (list: 'groups' | 'outgoing') =>
    cluster.nodes.flatMap(({ node, report }) => {
      return report?.[list]?.map((replica) => ({ ...replica, node, report })) ?? [];
    });
  const [answered, outgoing] = [replicasIn('groups'), replicasIn('outgoing')];
  const numbers = [
    ...cluster.shards.map(({ shard }) => shard),
    ...answered.map((one) => one.group),
  ];
  const groupOf = ({ group }: AnsweredReplica): number => group;
  const [answeredOf, outgoingOf] = [Map.groupBy(answered, groupOf), Map.groupBy(outgoing, groupOf)];
  const placedOf = new Map(cluster.shards.map((placed) => [placed.shard, placed]));
  return [...new Set(numbers)]
    .sort((a, b) => a - b)
    .map((group) => {
      const own = { group, placed: placedOf.get(group) };
      return judgeGroup(cluster, own, answeredOf.get(group) ?? [], outgoingOf.get(group) ?? []);
    });
}

/** A new shard holds no keys until its split is done. */
export function usedGroups(groups: readonly GroupHealth[]): GroupHealth[] {
  return groups.filter(({ group, slots }) => group === 0 || slots > 0);
}

function judgeGroup(
  cluster: ClusterReport,
  { group, placed }: { group: number; placed: ClusterReport['shards'][number] | undefined },
  answered: readonly AnsweredReplica[],
  outgoing: readonly AnsweredReplica[],
): GroupHealth {
  const leader = leaderOf(answered);
  const committed = Math.max(0, ...answered.map(({ commit }) => commit));
  const leading = answered.find(({ node }) => node === leader);
  const newest = leading ?? answered.find(({ commit }) => commit === committed);
  const voters = newest?.voters ?? placed?.nodes ?? presumedVoters(cluster, answered);
  const nodes = placed?.nodes ?? voters;
  const present = [...answered, ...outgoing.filter(({ node }) => voters.includes(node))];
  // A replica is not told of its removal, and its node reports it until the directory arrives.
  const learners = answered.filter(({ role }) => role === 'learner').map(({ node }) => node);
  const members = new Set([...nodes, ...voters, ...learners]);
  const replicas = [...members]
    .sort((a, b) => a - b)
    .map((node): ReplicaHealth => {
      const isVoter = voters.includes(node);
      const own = present.find((one) => one.node === node);
      const report = cluster.nodes.find((one) => one.node === node)?.report ?? null;
      const problem =
        own === undefined
          ? absenceOf(report, isVoter)
          : problemOf(own, { voters, leading, committed });
      const { role = 'stopped', applied = 0 } = own ?? {};
      const lag = Math.max(0, committed - applied);
      return { node, role, applied, lag, isVoter, counts: problem === null, problem };
    });
  const majority = majorityOf({ replicas });
  const running = replicas.filter(({ role }) => role !== 'stopped');
  const voting = present.filter(({ node }) => voters.includes(node));
  const isChanging = changesLeader(voting, majority);
  const mayLead = leader !== null || isChanging;
  const reading = servingCount(running, 'reads', isChanging);
  const writing = servingCount(running, 'writes', isChanging);
  // A replica that is behind catches up only if it stores.
  const storing = voting.filter((one) => one.report.notStoring === undefined && !one.dropsEntries);
  const isStalled = hasStalled(leading, voting);
  const isBlocked = isStalled || cluster.areWritesPaused === true;
  const positions = running.map(({ applied }) => applied);
  return {
    group,
    leader,
    nodes,
    slots: placed?.slots ?? 0,
    committed,
    isReadable: mayLead && reading >= majority && (!isStalled || leading?.isServing === true),
    isWritable: mayLead && writing >= majority && storing.length >= majority && !isBlocked,
    mayFail: running.filter(({ counts }) => counts).length - majority,
    behind: positions.length === 0 ? 0 : Math.max(...positions) - Math.min(...positions),
    replicas,
  };
}

function servingCount(
  running: readonly ReplicaHealth[],
  calls: 'reads' | 'writes',
  isChanging: boolean,
): number {
  return running.filter(({ problem }) => {
    const rule = problem === null ? 'yes' : majorityRules[problem][calls];
    return rule === 'while the leader changes' ? isChanging : rule === 'yes';
  }).length;
}

/** A follower may be stalled by itself, so followers decide only together, and without a leader. */
function hasStalled(
  leading: AnsweredReplica | undefined,
  voters: readonly AnsweredReplica[],
): boolean {
  return (leading ? [leading] : voters).every(({ isStalled }) => isStalled === true);
}

/** The node that most replicas name: a deposed leader may still name itself. */
function leaderOf(answered: readonly AnsweredReplica[]): number | null {
  const named = answered.flatMap(({ leader }) => {
    const own = answered.find(({ node }) => node === leader);
    return leader === null || (own !== undefined && own.role !== 'leader') ? [] : [leader];
  });
  const votes = (leader: number): number => named.filter((one) => one === leader).length;
  return named.toSorted((a, b) => votes(b) - votes(a))[0] ?? null;
}

/**
 * Calls wait for the end of a handover or an election, and reports from both sides of it name no
 * leader. It ends if some voter is connected to a majority.
 */
function changesLeader(voters: readonly AnsweredReplica[], majority: number): boolean {
  const hears = ({ report }: AnsweredReplica, { node }: AnsweredReplica): boolean => {
    return report.hears?.includes(node) !== false;
  };
  const mayLead = (one: AnsweredReplica): boolean => {
    return voters.filter((other) => hears(one, other) && hears(other, one)).length >= majority;
  };
  return voters.some(({ hasLeftLeader }) => hasLeftLeader === true) && voters.some(mayLead);
}

/** The problem of a replica that its node does not report. A node that starts has yet to read it. */
function absenceOf(report: NodeReport | null, isVoter: boolean): ReplicaHealth['problem'] {
  if (report === null) return 'silent';
  return isVoter && report.waitsFor !== undefined ? 'behind' : 'copying';
}

/** Guesses the metadata shard's voters, if no replica reports them. Silent nodes come last. */
function presumedVoters({ nodes }: ClusterReport, answered: readonly AnsweredReplica[]): number[] {
  const voting = answered.filter(({ role }) => role !== 'learner').map(({ node }) => node);
  const silent = nodes.filter(({ report, state }) => report === null && state === 'ACTIVE');
  const size = Math.max(voting.length, nodes.length < 5 ? 3 : 5);
  return [...voting, ...silent.map(({ node }) => node)].slice(0, size);
}

function problemOf(own: AnsweredReplica, group: GroupStanding): ReplicaHealth['problem'] {
  return problemRules.find(([, applies]) => applies(own, group))?.[0] ?? null;
}

function lacksVote(own: AnsweredReplica, { voters, leading }: GroupStanding): boolean {
  // A replica learns of its promotion after its leader, which counts its vote from then on.
  const isPromoted = leading?.voters !== undefined && own.commit > 0;
  return !voters.includes(own.node) || (own.role === 'learner' && !isPromoted);
}

function isCutOff(own: AnsweredReplica, { leading }: GroupStanding): boolean {
  if (leading === undefined || leading === own) return false;
  const isUnheard = leading.report.hears?.includes(own.node) === false;
  const isDeaf = own.leader !== leading.node && own.report.hears?.includes(leading.node) === false;
  return isUnheard || isDeaf;
}

function lags(own: AnsweredReplica, { leading, committed }: GroupStanding): boolean {
  if (leading === own || own.isCaughtUp === true) return false;
  // Reports are not simultaneous, so under load a lag in entries says little.
  const isMeasured = own.isCaughtUp !== undefined;
  const ignored = isMeasured ? limits.lagEntriesIgnored : limits.lagEntriesOfUnmeasured;
  return committed - own.commit > ignored;
}
