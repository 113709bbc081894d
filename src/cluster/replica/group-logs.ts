/**
 * Compares the logs that some opened nodes have of one group: whether they can elect a leader,
 * which log is best, and whether it provably has every accepted entry. The nodes must not have
 * started, since a start hands the entries to the replicas.
 *
 * A log, or a state without one, has every accepted entry when the voters that may hold more are
 * too few to commit. The other voters' log ends come from their logs, or from the file that they
 * wrote when they closed (log-ends.ts).
 */

import { type MemberName, type RecoveredGroup, votersOf } from '../../protocols/consensus/index.ts';
import { must } from '../../runtime/base/index.ts';
import type { Backend } from '../../store/core/index.ts';
import type { ClusterNode } from './cluster-node.ts';
import { canElect } from './election-rehearsal.ts';
import { endsAfter, type LogEnd, lastOf, unknownEnd } from './log-ends.ts';
import {
  bestLog,
  endOf,
  type ForcedGroup,
  forceGroup,
  isSameMember,
  logAfterState,
  logOf,
  newestMembership,
  type RepairedLog,
  repairedLog,
} from './unsafe-recover.ts';

export interface OpenedLogs {
  readonly backend: Pick<Backend, 'kernel' | 'random'>;
  readonly nodes: readonly ClusterNode[];
  /** The stored log ends of lost nodes, by node and group. */
  readonly lostEnds?: ReadonlyMap<number, readonly LogEnd[]>;
}

/** The result of comparing one group's logs. */
export interface GroupLogs {
  readonly group: number;
  /** The node with the best log, and the last entry of that log. */
  readonly node: number;
  readonly lastIndex: number;
  readonly canElect: boolean;
  /** The best log has every accepted entry. */
  readonly hasAll: boolean;
  /** The best log names a single voter, as after an earlier recovery. */
  readonly hasOneVoter: boolean;
  /** Returns the state with which `node` continues as the only voter. */
  readonly force: () => ForcedGroup;
}

/** `node` has the log that contradicts most others. */
export interface ForkedLogs {
  readonly node: number;
  readonly others: readonly number[];
}

interface NodeLog extends RepairedLog {
  readonly node: ClusterNode;
}

/** For a cluster in which every node holds every group. Null if no node has a journal of it. */
export function compareLogs(logs: OpenedLogs, group: number): GroupLogs | null {
  return compare(logs, group, () => true);
}

/**
 * For a cluster that places each group on some of its nodes; the others have an empty journal.
 * Null if no node has a replica. With `mayBeEmpty`, an empty journal counts as one.
 */
export function compareReplicas(
  { backend, nodes: all }: OpenedLogs,
  group: number,
  mayBeEmpty: boolean,
): GroupLogs | null {
  const hosting = all.filter(({ hosts }) => hosts[group] !== undefined);
  const replicas = hosting.filter((node) => hasReplica(backend, node, group));
  const nodes = replicas.length === 0 && mayBeEmpty ? hosting : replicas;
  return compare({ backend, nodes }, group, (node, best) => {
    return node.recovered(group) !== null && isMember(backend, node.self, best.recovered);
  });
}

export function hasReplica(backend: OpenedLogs['backend'], node: ClusterNode, group: number) {
  const recovered = node.recovered(group);
  return (
    recovered !== null && isMember(backend, node.self, recovered) && lastOf(recovered).index > 0
  );
}

function isMember({ kernel }: OpenedLogs['backend'], self: MemberName, log: RecoveredGroup) {
  return newestMembership(log, kernel.kernel).members.some((member) => isSameMember(member, self));
}

/** `learns`: whether another node stays in the group, as a learner, when the best log is forced. */
function compare(
  logs: OpenedLogs,
  group: number,
  learns: (node: ClusterNode, best: NodeLog) => boolean,
): GroupLogs | null {
  const { kernel } = logs.backend.kernel;
  const best = furthest(logs, group);
  if (best === null) return null;
  const { self } = best.node;
  const learners = logs.nodes
    .filter((node) => node !== best.node && learns(node, best))
    .map((node) => node.self);
  return {
    group,
    node: self.node,
    lastIndex: endOf(best.recovered).index,
    canElect: canContinue(logs, group),
    hasAll: hasAll(best, logs, group),
    hasOneVoter: votersOf(newestMembership(best.recovered, kernel)).length === 1,
    force: () => forceGroup(best, self, learners, kernel),
  };
}

function journalsOf({ nodes }: OpenedLogs, group: number) {
  return nodes.flatMap((node) => {
    const recovered = node.recovered(group);
    return recovered === null ? [] : [{ node, self: node.self, recovered }];
  });
}

/** The log, or the state without one, that has the newest entries. */
function furthest(logs: OpenedLogs, group: number): NodeLog | null {
  const { kernel } = logs.backend.kernel;
  const journals = journalsOf(logs, group);
  const all = journals.map(({ recovered }) => recovered);
  // A sole voter without a state could not lead, and so not get the state of a learner.
  const withState = journals.filter(({ node }) => !node.hasLostState(group));
  const candidates = withState.length > 0 ? withState : journals;
  return bestLog([
    ...candidates.map(({ node, recovered }) => ({ node, ...repairedLog(recovered, all) })),
    ...candidates.map(({ node, recovered }) => {
      const applied = must(node.hosts[group], 'a node has every group').openedEnd;
      return { node, ...logAfterState(recovered, applied, kernel) };
    }),
  ]);
}

/** Whether the nodes that have a journal of the group can elect its leader. */
export function canContinue(logs: OpenedLogs, group: number): boolean {
  const { random } = logs.backend;
  const { kernel } = logs.backend.kernel;
  const candidates = journalsOf(logs, group);
  const isUnsure = candidates.some(({ recovered }) => {
    if (!recovered.tailKnown || endOf(recovered).index < lastOf(recovered).index) return true;
    // A node that rejoined without its data has another incarnation than the voter.
    const voters = votersOf(newestMembership(recovered, kernel));
    const present = voters.filter((voter) => nodeNamed(logs, voter) !== undefined);
    return 2 * present.length <= voters.length;
  });
  return !isUnsure || canElect(group, candidates, { kernel, random });
}

function nodeNamed({ nodes }: OpenedLogs, name: MemberName): ClusterNode | undefined {
  return nodes.find(({ self }) => isSameMember(self, name));
}

/**
 * True only if no quorum has accepted an entry that this log lacks. The bound is half of the
 * voters, which is no larger than a write quorum of this membership or of the previous one.
 */
function hasAll({ recovered }: NodeLog, logs: OpenedLogs, group: number): boolean {
  const end = endOf(recovered);
  const membership = newestMembership(recovered, logs.backend.kernel.kernel);
  const voters = votersOf(membership);
  const uncertain = voters.filter((voter) => {
    const known = nodeNamed(logs, voter)?.logEnd(group) ?? logs.lostEnds?.get(voter.node)?.[group];
    return endsAfter(known ?? unknownEnd, end);
  });
  return uncertain.length < voters.length / 2;
}

/**
 * Finds the node of a copy of the cluster that was written separately. Its identity and its starts
 * may be those of the right node, but logs of one history agree in committed entries, and in
 * entries of one ballot. `counts` selects the logs to compare.
 */
export function findFork(
  nodes: readonly ClusterNode[],
  counts: (node: ClusterNode, group: number) => boolean = () => true,
): ForkedLogs | null {
  const areForked = (a: ClusterNode, b: ClusterNode): boolean =>
    a.hosts.some(({ group }) => {
      const [one, other] = [a.recovered(group), b.recovered(group)];
      if (one === null || other === null) return false;
      return disagree(one, other) && counts(a, group) && counts(b, group);
    });
  const forks = nodes.map((node): ForkedLogs => {
    const others = nodes.filter((other) => other !== node && areForked(node, other));
    return { node: node.self.node, others: others.map(({ self }) => self.node) };
  });
  const [fork] = forks.sort((a, b) => b.others.length - a.others.length);
  return fork === undefined || fork.others.length === 0 ? null : fork;
}

function disagree(a: RecoveredGroup, b: RecoveredGroup): boolean {
  const [one, other] = [logOf(a), logOf(b)];
  // An earlier unsafe recovery may have discarded the entries after a hole.
  const shared = Math.min(one.wholeTo, other.wholeTo);
  const committed = Math.min(shared, a.commitIndex, b.commitIndex);
  return [committed, shared].some((index) => {
    const [mine, theirs] = [one.nameAt(index), other.nameAt(index)];
    if (mine === null || theirs === null || mine.chain === theirs.chain) return false;
    return index === committed || mine.ballot === theirs.ballot;
  });
}
