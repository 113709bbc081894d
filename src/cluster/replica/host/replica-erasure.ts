/** Erases the state and the snapshots of one replica, and moves its journal's base past them. */

import { recordKeys } from '../../../protocols/transaction/index.ts';
import { must } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { type KeyValueStore, pagesOf, toStoredKey } from '../../../storage/state/index.ts';
import type { ErasureWaits, Obstacle } from '../../../store/contract/index.ts';
import { eraseExpired, eraseState, lostKeys } from '../../../store/core/index.ts';
import type { ShardHost } from './shard-host.ts';

export const unreadyReplica: Obstacle = {
  cause: 'replica',
  why: 'The replica lags, moves or is being repaired; wait until the cluster is healthy.',
};

const unfinishedTransaction: Obstacle = {
  cause: 'transaction',
  why: 'A transaction over several shards has not ended; see `themis transaction list`.',
};

const storedRecordKeys = {
  gte: toStoredKey(must(recordKeys.gte, 'the records have a first key')),
  lt: toStoredKey(must(recordKeys.lt, 'the records have an end')),
};

/** `mark` is an entry that the shard's leader has logged after the erasure began. */
export async function eraseReplica(
  host: ShardHost,
  mark: number,
  waits: ErasureWaits,
): Promise<Obstacle[]> {
  const hasCaughtUp = () => !host.isRestoring && host.appliedIndex >= mark;
  const isSettled = await waits.until('replica', () => host.hasLostKeys || hasCaughtUp());
  if (host.hasLostKeys) return [lostKeys];
  const replica = isSettled ? host.replica : null;
  if (replica === null) return [unreadyReplica];
  const { backend, driver, group } = host;
  const { state, checkpoint } = replica;
  // The record of a transaction has its values until every shard has applied them.
  const records = await waits.untilGone('transaction', () => recordsIn(state.store));
  const obstacles = records.length === 0 ? [] : [unfinishedTransaction];
  const inExpiries = await eraseExpired({
    backend,
    state,
    expiries: replica.store.expiries,
    waits,
  });
  if (inExpiries !== null) obstacles.push(inExpiries);
  const version = replica.log.committedIndex;
  const inState = await eraseState({ backend, state, checkpoint, waits }, version);
  if (inState !== null) obstacles.push(inState);

  await checkpoint.take(undefined, 1);
  const hasMovedBase = () => (driver.runningReplica(group)?.journalBase ?? -1) >= version;
  if (!(await waits.until('replica', hasMovedBase))) return [unreadyReplica];
  return obstacles;
}

async function recordsIn(store: KeyValueStore): Promise<string[]> {
  const keys: string[] = [];
  for await (const entries of pagesOf(store.iterate(storedRecordKeys), limits.readKeysMax)) {
    for (const [key] of entries) keys.push(key.toString('latin1'));
  }
  return keys;
}
