/** The health of a cluster, computed from the reports of its nodes. */
import { type ShardHealthReport, sumOfReports } from '../blob/index.js';
import type { GroupStatus, Health } from '../shard/index.js';
import { blobFindings } from '../shard/index.js';

/** `shards`: each leader's report on large values, for the shards that have any. */
export function clusterHealth(
  findings: readonly string[],
  groups: readonly GroupStatus[],
  shards: readonly ShardHealthReport[],
  caveats: readonly string[],
): Health {
  const values = sumOfReports(shards);
  const all = [
    ...findings,
    ...blobFindings({ devices: [], reports: [values], garbageFailure: null }),
  ];
  const isFailed = groups.some(({ leader }) => leader === null) || values.status === 'FAILED';
  const unlessFailed = all.length === 0 ? 'healthy' : 'degraded';
  const verdict = isFailed ? 'failed' : unlessFailed;
  return { verdict, findings: all, caveats, devices: [], shards };
}
