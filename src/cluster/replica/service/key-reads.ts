/**
 * A leader's reads of keys, before its leadership is confirmed. They resolve with committed
 * values, and judge expiry by one reading of the clock.
 */
import { votersOf } from '../../../protocols/consensus/index.ts';
import { nameOf, trackedRead } from '../../../protocols/transaction/index.ts';
import { isBytes, isThemisError, must } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { inSlices, type SlicePace } from '../../../runtime/io/index.ts';
import {
  far,
  type HasExpired,
  isProbeKey,
  omittedValues,
  type StoredValue,
} from '../../../storage/state/index.ts';
import type { KeyEntry, LeaderClaim, StaleValue } from '../../../store/contract/index.ts';
import { type Store, withinOneAnswer } from '../../../store/core/index.ts';
import type { OpenReplica } from '../shard/open-replica.ts';

/**
 * How the leadership is proved.
 *
 *   witnesses  by answers from any time during the call
 *   round      by a round that begins after the read, because a value has expired: a later leader
 *              may have replaced it in time, after the witnesses answered
 *   confirmed  the read has included a round
 */
type LeaderProof = 'witnesses' | 'round' | 'confirmed';

export interface LeaderEntry extends KeyEntry {
  readonly proof: LeaderProof;
}

export interface LeaderValues {
  readonly values: (Buffer | undefined)[];
  readonly proof: LeaderProof;
}

export function claimOf({ log, driver, group }: OpenReplica, isConfirmed: boolean): LeaderClaim {
  const { membership } = must(driver.replica(group), 'a leader has a group');
  const voters = votersOf(membership).map((voter) => {
    return { node: voter.node, incarnation: voter.incarnation, boot: driver.bootOf(voter.node) };
  });
  return { isConfirmed, ballot: log.ballot, voters };
}

/** Reads at the store's horizon. No transaction over shards may be committing the keys. */
export async function readValues(
  store: Store,
  keys: readonly Uint8Array[],
  keysOnly: boolean,
): Promise<LeaderValues> {
  let proof: LeaderProof = 'witnesses';
  const values = await store.horizon.read(keys, (version, hasExpired) => {
    return valuesOf(store, keys, keysOnly, version, (expiresMs, of) => {
      if (!hasExpired(expiresMs, of)) return false;
      proof = 'round';
      return true;
    });
  });
  return { values, proof };
}

/** Without keys it reads nothing: the caller only wanted leadership confirmed. */
export async function valuesOf(
  store: Store,
  keys: readonly Uint8Array[],
  keysOnly: boolean,
  version?: number,
  hasExpired?: HasExpired,
): Promise<(Buffer | undefined)[]> {
  const first = keys[0];
  if (first === undefined) return [];
  if (keys.length > 1) {
    if (keysOnly) return omittedValues(await store.hasMany(keys, version, hasExpired));
    return store.getMany(keys, version, hasExpired);
  }
  if (isProbeKey(first)) return [await store.getRecord(first)];
  if (keysOnly) return omittedValues([await store.has(first, version, hasExpired)]);
  return [await store.get(first, version, hasExpired)];
}

/** See `ShardService.getStale`. The replica need not lead. */
export function readStale({ reader, committedIndex }: Store, key: Uint8Array): StaleValue {
  try {
    const value = reader.get(key, committedIndex, () => false);
    return value instanceof Promise ? value.then(ifInline, unreadable) : ifInline(value);
  } catch (error) {
    return unreadable(error);
  }
}

function ifInline(value: StoredValue | undefined): Buffer | undefined {
  return isBytes(value) ? value : undefined;
}

/** The reader has reported the failure, and the caller asks the leader. */
function unreadable(error: unknown): undefined {
  if (!isThemisError(error)) throw error;
}

type ShardNow = () => Store['transactionShard'];

/**
 * Reads at the proposed version, as a transaction does, and waits for its commit: the next leader
 * may reuse the version of a write that was only proposed. `shardNow` is as for `trackedRead`.
 */
export async function readEntry(shardNow: ShardNow, key: Uint8Array): Promise<LeaderEntry> {
  const shard = shardNow();
  const { proposedVersion } = shard;
  const name = nameOf(key);
  const isOver = shard.expiredBy(shard.wallMs);
  let expiresMs = 0;
  const hasExpired: HasExpired = (found, of) => {
    expiresMs = found;
    return isOver(found, of);
  };
  const value = shard.getNear(name, key, hasExpired);
  const version = value === far ? far : shard.versionNear(key, isOver);
  if (value === far || version === far) return readTracked(shardNow, key);
  shard.raiseHorizon(proposedVersion);
  await shard.whenReadCommitted([name], proposedVersion);
  if (value !== undefined) return { value, version, expiresMs, proof: 'witnesses' };
  return { value, version: 0, expiresMs: 0, proof: expiresMs > 0 ? 'round' : 'witnesses' };
}

/** For a key that is locked, or not in memory. */
async function readTracked(shardNow: ShardNow, key: Uint8Array): Promise<LeaderEntry> {
  const request = { keys: [key], span: null, withVersions: true, keepMs: limits.transactionTurnMs };
  const { values, since, lapsedMs = 0 } = await trackedRead(shardNow, request);
  await shardNow().whenCommitted(since);
  return { ...must(values[0], 'a key has an answer'), proof: lapsedMs > 0 ? 'round' : 'witnesses' };
}

/** Every slice reads the same version, and judges expiry by the same reading of the clock. */
export async function valuesInSlices(
  store: Store,
  keys: readonly Uint8Array[],
  keysOnly: boolean,
  version: number,
  pace: SlicePace,
): Promise<(Buffer | undefined)[]> {
  const hasExpired = store.reader.expiredBy(store.reader.wallMs);
  const values: (Buffer | undefined)[] = [];
  const count = withinOneAnswer();
  // The caller may release its version between two slices.
  store.acquireSnapshotAt(version);
  try {
    await inSlices(keys.length, limits.sliceKeys, pace, async (from, to) => {
      const asked = [keys.slice(from, to), version, hasExpired] as const;
      const found = keysOnly
        ? store.hasMany(...asked).then(omittedValues)
        : store.getMany(...asked);
      const slice = await found;
      slice.forEach(count);
      values.push(...slice);
      return slice.reduce((sum, value) => sum + (value?.length ?? 0), 0);
    });
  } finally {
    store.releaseSnapshot(version);
  }
  return values;
}
