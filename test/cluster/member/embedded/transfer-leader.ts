/** Moves the leader of a group in an embedded cluster. */
import type { Cluster } from '../../../../src/cluster/member/embedded/cluster.ts';

/** Resolves with whether the transfer succeeded. */
export async function transferLeader(cluster: Cluster, group: number, to: number) {
  const leader = cluster.leaderOf(group);
  if (leader === null) return false;
  leader.log.flush();
  return leader.driver.transfer(group, to);
}
