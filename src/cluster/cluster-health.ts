/** The health of a cluster, from what its nodes say. */
import { type ShardHealthReport, sumOfReports } from '../blob/index.js';
import type { GroupStatus, Health } from '../shard/index.js';
import { blobFindings } from '../store/index.js';

/** `shards`: the large values of each shard that has some, as its leader knows them. */
export function clusterHealth(
  findings: readonly string[],
  groups: readonly GroupStatus[],
  shards: readonly ShardHealthReport[],
): Health {
  const values = sumOfReports(shards);
  const all = [
    ...findings,
    ...blobFindings({ devices: [], reports: [values], garbageFailure: null }),
  ];
  const isFailed = groups.some(({ leader }) => leader === null) || values.status === 'FAILED';
  const isWell = all.length === 0 ? 'healthy' : 'degraded';
  return { verdict: isFailed ? 'failed' : isWell, findings: all, devices: [], shards };
}
