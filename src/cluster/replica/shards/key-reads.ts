/**
 * A leader's read of one key, before its leadership is confirmed. Both functions resolve with a
 * committed value, and judge its expiry by one reading of the clock.
 */
import { nameOf, trackedRead } from '../../../protocols/transaction/index.js';
import { must } from '../../../runtime/base/index.js';
import { limits } from '../../../runtime/config/index.js';
import { far, type HasExpired } from '../../../storage/state/index.js';
import type { KeyEntry } from '../../../store/contract/index.js';
import type { Store } from '../../../store/core/index.js';

export interface LeaderEntry extends KeyEntry {
  /**
   * How the leadership is proved.
   *
   *   witnesses  by answers from any time during the call
   *   round      by a round that begins after the read, because the value has expired: a later
   *              leader may have replaced it in time, after the witnesses answered
   *   confirmed  the read has included a round
   */
  readonly proof: 'witnesses' | 'round' | 'confirmed';
}

/** Reads at the store's horizon. No transaction over shards may be committing the key. */
export async function readValue(store: Store, key: Uint8Array): Promise<LeaderEntry> {
  let proof: LeaderEntry['proof'] = 'witnesses';
  const value = await store.horizon.read([key], (version, hasExpired) => {
    return store.get(key, version, (expiresMs, of) => {
      if (!hasExpired(expiresMs, of)) return false;
      proof = 'round';
      return true;
    });
  });
  return { value, version: 0, expiresMs: 0, proof };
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
