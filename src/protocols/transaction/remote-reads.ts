/**
 * A leader's reads for a transaction that runs in another process. The leader keeps no state for
 * the transaction. It returns the values with a ballot and a version, and records the keys of all
 * later writes for a while. The commit names that ballot and version: see remote-validation.ts.
 *
 *   1  wait until no commit over several shards has a write lock on the keys
 *   2  take the newest version, which may be uncommitted, and begin to record writes
 *   3  read the values, which may wait for the disk
 *   4  begin again if a key was written, or the ballot changed, during step 3
 *
 * A scan reads no keys. Its cursor is opened in step 2, at that version.
 *
 * Invariant: all values of an answer are those of its version, with expiry judged at one time.
 */
import { assert, harmless, must } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { nameOf, rangeOf, spanOf } from './common/key-span.ts';
import type { TrackedRead, TrackRequest } from './participant/shard-commits.ts';
import { readConflict } from './remote-validation.ts';
import type { TransactionShard } from './transaction-shard.ts';

/** `currentShard` throws if this replica does not lead, or if a split has moved slots away. */
export async function trackedRead(
  currentShard: () => TransactionShard,
  request: TrackRequest,
): Promise<TrackedRead> {
  const names = request.keys.map(nameOf);
  if (request.span !== null) {
    // A scan must see the commits that lock it.
    const { locks } = currentShard();
    await locks.whenReleased(locks.writesIn(rangeOf(request.span)));
  }
  for (let tries = 0; tries < limits.transactionAttemptsMax; tries++) {
    const shard = currentShard();
    if (!shard.locks.isReadable({ keys: names, spans: [] })) {
      await shard.locks.whenReleased(names);
      continue;
    }
    const read = await (request.scan ? scanNewestVersion : readNewestVersion)(
      shard,
      request,
      names,
    );
    if (read !== null) return read;
  }
  throw readConflict();
}

async function scanNewestVersion(
  shard: TransactionShard,
  request: TrackRequest,
): Promise<TrackedRead | null> {
  const { range, version: earlier } = must(request.scan, 'it is a scan');
  const { recentWrites, proposedVersion: version, wallMs: ownMs } = shard;
  const { wallMs = ownMs } = request;
  const isUnchanged =
    earlier !== null &&
    recentWrites.floor <= earlier &&
    recentWrites.isUnchanged(earlier, { keys: [], spans: [spanOf(range)] });
  // A value that only another node's clock has expired could still be read here afterwards.
  const cursor = shard.iterate(range, shard.expiredBy(Math.min(wallMs, ownMs)), version);
  let read: TrackedRead | null = null;
  try {
    read = await readNewestVersion(shard, { ...request, wallMs }, []);
    return read && { ...read, cursor, since: isUnchanged ? earlier : version };
  } finally {
    if (read === null) cursor.close().catch(harmless('the cursor has no reader'));
  }
}

/** Steps 2 to 4. Null if the read must begin again. */
async function readNewestVersion(
  shard: TransactionShard,
  { keys, span, withVersions, keepMs, keysOnly, wallMs = shard.wallMs }: TrackRequest,
  names: readonly string[],
): Promise<TrackedRead | null> {
  const { ballot, recentWrites, turns, proposedVersion: version } = shard;
  // The transaction may order this version against another shard, so later reads must see it.
  shard.raiseHorizon(version);
  shard.recorded.keep(keepMs);
  assert(recentWrites.isRecording, 'the writes after the version of a read are recorded');

  /** The expiry times of the live values that have a TTL, by key name. */
  const expiries = new Map<string, number>();
  /** The latest expiry time among the expired values. */
  let lapsedMs = 0;
  // The store calls this for each value that it finds. An `expiresMs` of 0 means no TTL.
  const hasExpired = (expiresMs: number, key: Uint8Array): boolean => {
    if (expiresMs === 0) return false;
    if (expiresMs > wallMs) {
      expiries.set(nameOf(key), expiresMs);
      return false;
    }
    lapsedMs = Math.max(lapsedMs, expiresMs);
    turns.foundExpired(key, expiresMs);
    return true;
  };
  const [values, versions] = await Promise.all([
    shard.getMany(keys, hasExpired, keysOnly),
    withVersions ? Promise.all(keys.map((key) => shard.versionOf(key, hasExpired))) : [],
    // A scan reads only committed writes.
    span === null ? null : shard.whenCommitted(version),
  ]);

  const since = recentWrites.unchangedSince(names);
  if (shard.ballot !== ballot || since > version) return null;
  assert(values.length === names.length, 'a read answers each of its keys');
  return {
    point: { ballot, version },
    since,
    wallMs: Math.floor(wallMs),
    lapsedMs,
    values: names.map((name, at) => {
      return { value: values[at], version: versions[at] ?? 0, expiresMs: expiries.get(name) ?? 0 };
    }),
  };
}
