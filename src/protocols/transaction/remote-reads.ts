/** A leader's reads for transactions in other processes, and their validation at the commit. */
import { ThemisError } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import { expiredBy } from '../../storage/state/index.js';
import type { LockedKeys } from './common/key-locks.js';
import { nameOf, rangeOf } from './common/key-span.js';
import type { Reads } from './common/recent-writes.js';
import { unwritten } from './local-part.js';
import type {
  ShardPart,
  TrackedRead,
  TrackRequest,
  VersionedReads,
} from './participant/shard-commits.js';
import type { TransactionShard } from './transaction-shard.js';

/**
 * Reads keys for a remote transaction, and records later writes so that its commit can be
 * validated. `shardNow` throws if this replica does not lead, or if a split has moved slots away.
 */
export async function trackedRead(
  shardNow: () => TransactionShard,
  request: TrackRequest,
): Promise<TrackedRead> {
  const names = request.keys.map(nameOf);
  if (request.span !== null) {
    const { locks } = shardNow();
    await locks.whenReleased(locks.writesIn(rangeOf(request.span)));
  }
  for (let tries = 0; tries < limits.transactionAttemptsMax; tries++) {
    const shard = shardNow();
    if (!shard.locks.isReadable({ keys: names, spans: [] })) {
      await shard.locks.whenReleased(names);
      continue;
    }
    const read = await readOnce(shard, names, request);
    if (read !== null) return read;
  }
  throw changed();
}

/** Null when one of the keys was written meanwhile. */
async function readOnce(
  shard: TransactionShard,
  names: readonly string[],
  { keys, span, withVersions, keepMs, keysOnly, wallMs = shard.wallMs }: TrackRequest,
): Promise<TrackedRead | null> {
  const { ballot, recentWrites, turns, proposedVersion: version } = shard;
  // The transaction may read other shards, too.
  shard.raiseHorizon(version);
  shard.recorded.keep(keepMs);
  const expiries = new Map<string, number>();
  let lapsedMs = 0;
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
    span === null ? null : shard.whenCommitted(version),
  ]);
  const since = recentWrites.unchangedSince(names);
  if (shard.ballot !== ballot || since > version) return null;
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

function namesOf({ keys, ranges, tracked }: VersionedReads): Reads {
  return {
    keys: [...keys.map(({ key }) => nameOf(key)), ...(tracked?.keys ?? [])],
    spans: [...ranges.map(({ span }) => span), ...(tracked?.spans ?? [])],
  };
}

/** The locks that a part needs: a key that it writes needs no shared lock. */
export function lockedKeysOf({ reads, operations, ticket, graceMs }: ShardPart): LockedKeys {
  const writes = operations.map(({ key }) => nameOf(key));
  return { writes, reads: unwritten(namesOf(reads), writes), ticket: ticket ?? undefined, graceMs };
}

/**
 * Returns a function that throws THEMIS_TRANSACTION_CONFLICT if a value that was read is locked or
 * expired, or if a tracked one is overwritten.
 */
export function unchangedCheck(shard: TransactionShard, reads: VersionedReads): () => void {
  const { tracked, expiresMs } = reads;
  const { recentWrites, locks, ballot } = shard;
  const names = namesOf(reads);
  return () => {
    // The caller may hold locks, too, so waiting for another transaction's could deadlock.
    if (shard.ballot !== ballot || !locks.isReadable(names)) throw changed();
    if (expiresMs !== undefined && expiresMs <= shard.wallMs) throw changed();
    if (tracked === null) return;
    const isRecorded = ballot === tracked.ballot && recentWrites.floor <= tracked.version;
    if (!isRecorded || !recentWrites.isUnchanged(tracked.version, tracked)) throw changed();
  };
}

/**
 * Validates the reads and calls `work`, synchronously if no stored versions must be compared.
 * `work` gets a `check`, which throws THEMIS_TRANSACTION_CONFLICT if a value that was read is
 * overwritten, locked or expired.
 */
export async function whileUnchanged(
  shard: TransactionShard,
  reads: VersionedReads,
  work: (check: () => void) => Promise<void>,
): Promise<void> {
  const check = unchangedCheck(shard, reads);
  if (reads.keys.length === 0 && reads.ranges.length === 0) return work(check);
  const { recentWrites } = shard;
  const names = namesOf(reads);
  check();
  const reader = shard.beginTransaction();
  try {
    await checkVersions(shard, reads);
    await work(() => {
      check();
      if (!recentWrites.isUnchanged(reader.version, names)) throw changed();
    });
  } finally {
    recentWrites.end(reader);
  }
}

async function checkVersions(shard: TransactionShard, reads: VersionedReads): Promise<void> {
  const hasExpired = expiredBy(shard.wallMs);
  const versions = await Promise.all(reads.keys.map(({ key }) => shard.versionOf(key, hasExpired)));
  if (reads.keys.some(({ version }, at) => version !== versions[at])) throw changed();
  for (const { span, version } of reads.ranges) {
    if (await shard.hasChanged(rangeOf(span), version)) throw changed();
  }
}

function changed(): ThemisError {
  const message = 'Something that the transaction has read was written; it has to run again.';
  return new ThemisError('THEMIS_TRANSACTION_CONFLICT', message);
}
