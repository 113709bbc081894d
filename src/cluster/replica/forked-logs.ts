/**
 * Recognizes the folder of a copy of the cluster that was written separately. Its identity and its
 * starts may be those of the right folder, but logs of one history agree in committed entries, and
 * in entries of one ballot.
 */

import { GroupLog, type RecoveredGroup } from '../../protocols/consensus/index.js';
import { ThemisError } from '../../runtime/base/index.js';
import type { ClusterNode } from './cluster-node.js';

/** For nodes that are opened and not started. Throws THEMIS_FOLDER_FOREIGN. */
export function refuseForks(nodes: readonly ClusterNode[], folderOf: (node: number) => string) {
  const forks = nodes.map((node) => {
    return { node, others: nodes.filter((other) => other !== node && areForked(node, other)) };
  });
  const [fork] = forks.sort((a, b) => b.others.length - a.others.length);
  if (fork === undefined || fork.others.length === 0) return;
  const [odd, ...others] = [fork.node, ...fork.others].map(({ self }) => folderOf(self.node));
  throw new ThemisError(
    'THEMIS_FOLDER_FOREIGN',
    `${odd} has other writes than ${others.join(' and ')}: they are of copies of one store that ` +
      "were written separately. Is a link or mount wrong? Put the store's own folder back, or " +
      "move the copy's away: the node then joins anew. No data changed.",
  );
}

function areForked(a: ClusterNode, b: ClusterNode): boolean {
  return a.hosts.some(({ group }) => {
    const [one, other] = [a.recovered(group), b.recovered(group)];
    return one !== null && other !== null && disagree(one, other);
  });
}

function disagree(a: RecoveredGroup, b: RecoveredGroup): boolean {
  const [one, other] = [logOf(a), logOf(b)];
  // Entries behind a hole may be those that an unsafe recovery gave up.
  const shared = Math.min(one.wholeTo, other.wholeTo);
  const committed = Math.min(shared, a.commitIndex, b.commitIndex);
  return [committed, shared].some((index) => {
    const [mine, theirs] = [one.nameAt(index), other.nameAt(index)];
    if (mine === null || theirs === null || mine.chain === theirs.chain) return false;
    return index === committed || mine.ballot === theirs.ballot;
  });
}

function logOf({ baseIndex, baseBallot, baseChain, blocks }: RecoveredGroup): GroupLog {
  return new GroupLog({ index: baseIndex, ballot: baseBallot, chain: baseChain }, blocks);
}
