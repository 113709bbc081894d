/**
 * Reads keys of several shards at one point in time, without pausing any of them.
 *
 * Each leader answers with the version since which the values are unchanged. If the router knew
 * that version to be committed before it sent its calls, all values held at that instant, and
 * witnesses prove the leaders. Otherwise the leaders validate the values in a second round.
 */

import { nameOf, readConflict, type TrackedRead } from '../../protocols/transaction/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { readByShard } from './cuts/shards-cut.ts';
import type { ScanPoints } from './reads/leader-round.ts';
import type { RoutedShards } from './routes/shard-route.ts';

/** `scans` has witnesses only for a client. Rejects with THEMIS_TRANSACTION_CONFLICT. */
export async function readTogether(
  { keyShards, routeTo }: RoutedShards,
  scans: ScanPoints | null,
  all: readonly Uint8Array[],
  keysOnly: boolean,
): Promise<(Buffer | undefined)[]> {
  const reads: { shard: number; keys: readonly Uint8Array[]; read: TrackedRead }[] = [];
  let areProved = true;
  const values = await readByShard(all, keyShards(), async (shard, keys) => {
    const { calls, leader } = routeTo(shard);
    const known = scans?.points.get(shard);
    const [read, claim] = await Promise.all([
      calls.track({
        keys,
        span: null,
        withVersions: false,
        keepMs: limits.scanRecordedMs,
        keysOnly,
      }),
      known &&
        scans?.witnessed.read(leader, (at, confirms) => at.readKeys({ keysOnly, confirms }, [])),
    ]);
    const isUnchanged = known?.ballot === read.point.ballot && read.since <= known.version;
    // A later leader may have replaced an expired value in time, after the witnesses answered.
    areProved &&= isUnchanged && claim?.ballot === read.point.ballot && read.lapsedMs === 0;
    reads.push({ shard, keys, read });
    return read.values.map(({ value }) => value);
  });
  if (areProved) return values;
  // A value must not be seen beside a write or an expiry that followed its own expiry.
  const wallMs = Math.max(...reads.map(({ read }) => read.wallMs));
  const checks = reads.map(async ({ shard, keys, read: { point, values } }) => {
    if (values.some(({ expiresMs }) => expiresMs > 0 && expiresMs <= wallMs)) throw readConflict();
    await routeTo(shard).calls.checkReads({
      tracked: { ...point, keys: keys.map(nameOf), spans: [] },
    });
    scans?.points.set(shard, point);
  });
  await Promise.all(checks);
  return values;
}
