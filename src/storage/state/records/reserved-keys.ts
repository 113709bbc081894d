/**
 * Keys that Themis keeps for records of its own, such as those of transactions. They are ordinary
 * keys of a store's state, so the log, snapshots and replicas need no special handling. Users can
 * neither name nor list them: every key from a user is checked here.
 */

import { compareBytes, type KeyRange, ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';

const prefixBytes = 16;

/** All keys from here on are reserved. */
export const reservedKeysStart: Uint8Array = new Uint8Array(prefixBytes).fill(0xff);

function reservedKey(name: string): Uint8Array {
  return Buffer.concat([reservedKeysStart, Buffer.from(name)]);
}

/** The key under which a shard records the slots that it has moved to other shards. */
export const territoryKey = reservedKey('territory');

/** Key of the header in an expiry command that counts the effective expiries; never stored. */
export const lapsedKey = reservedKey('lapsed');

/** Prefix of the records of leases. */
export const leaseKeysStart = reservedKey('lease/');

/** Prefix of the records of writes that had an idempotency key. */
export const requestKeysStart = reservedKey('request/');

/** Prefix of the records of sagas. */
export const sagaKeysStart = reservedKey('saga/');

/** Prefix of the records of cross-shard transactions. */
export const transactionKeysStart = reservedKey('transaction/');

/** The key that a plain store has while it has records of clears. */
export const clearsFlagKey = reservedKey('unfinished-clear');

/** The records of the clears that have begun in a shard: see unfinished-clears.ts. */
export const clearKeys = {
  gte: reservedKey('unfinished-clear/'),
  lt: reservedKey('unfinished-clear0'),
};

export function isClearRecord(key: Uint8Array): boolean {
  return beginsWith(key, clearKeys.gte);
}

/** The keys of empty records, one for each time that a shard has discarded lost ranges. */
export const discardKeys = { gte: reservedKey('unrecovered/'), lt: reservedKey('unrecovered0') };

const versionKeysStart = reservedKey('version-');

/** The key under which every shard has the floor of its versions: see version-floor.ts. */
export const versionFloorKey = reservedKey('version-floor');

/** The key under which every shard has the runs of its log: see runs.ts. */
export const runsKey = reservedKey('version-runs');

/** The key under which a shard of nodes has the ballot of its last leader: see leader-runs.ts. */
export const leaderKey = reservedKey('writer-ballot');

/** Prefix of the records in which each shard keeps its history for an archive. */
export const historyKeysStart = reservedKey('write-history/');

/** Prefix of the receipts of writes to a shared folder. They are only deleted, and never stored. */
export const writeReceiptsStart = reservedKey('written/');

/** Whether the key at `start` is a receipt. It allocates nothing. */
export function isWriteReceipt(memory: Uint8Array, start = 0, keyBytes = memory.length): boolean {
  return keyBytes > writeReceiptsStart.length && beginsWith(memory, writeReceiptsStart, start);
}

/** Prefix of the records that belong to a running store, and not to a copy of its data. */
export const localKeysStart = reservedKey('local/');

/** Prefix of the keys that the probes of nodes write. */
export const probeKeysStart = reservedKey('local/probe/');

/** The gates of a restore: a shard that stores one refuses the writes of clients. */
export const restoreGates = {
  gte: reservedKey('local/restore/-'),
  lt: reservedKey('local/restore/.'),
};

export function isRestoreGate(key: Uint8Array): boolean {
  return beginsWith(key, restoreGates.gte);
}

export function isProbeKey(key: Uint8Array | undefined): boolean {
  return key !== undefined && beginsWith(key, probeKeysStart);
}

/** Whether the store writes this key on its own, even while idle. */
export function isUpkeepKey(key: Uint8Array | undefined): boolean {
  return key !== undefined && (isProbeKey(key) || beginsWith(key, historyKeysStart));
}

function beginsWith(key: Uint8Array, reserved: Uint8Array, start = 0): boolean {
  return compareStart(key, reserved, start) === 0;
}

/** Orders the start of a key against `reserved`. A native comparison costs several such loops. */
function compareStart(key: Uint8Array, reserved: Uint8Array, start = 0): number {
  for (let at = 0; at < reserved.length; at++) {
    if (start + at === key.length) return -1;
    const order = (key[start + at] as number) - (reserved[at] as number);
    if (order !== 0) return order;
  }
  return 0;
}

/** Whether a backup includes the entry: user data, or a record such as a saga's or a lease's. */
export function belongsToData(key: Uint8Array): boolean {
  return !beginsWith(key, localKeysStart) && !staysWithShard(key);
}

/** Inclusive ranges with all keys that belong to the data, and no other key that is stored. */
export const dataKeys: readonly (readonly [first: Uint8Array, last: Uint8Array])[] = [
  [new Uint8Array(0), reservedKey('local')],
  [reservedKey('local0'), reservedKey('t')],
];

/** Whether a record stays with its shard when slots move: slots, transactions, floor, history. */
export function staysWithShard(key: Uint8Array): boolean {
  if (key[0] !== 0xff) return false;
  if (compareStart(key, transactionKeysStart) >= 0) return true;
  return key.length === territoryKey.length && beginsWith(key, territoryKey);
}

export function isReserved(key: Uint8Array): boolean {
  // Nearly every key is decided by its first byte.
  return key[0] === 0xff && beginsWith(key, reservedKeysStart);
}

/** Whether the key is `versionFloorKey` or `runsKey`, whose records give the floors of versions. */
export function isVersionFloor(key: Uint8Array): boolean {
  return beginsWith(key, versionKeysStart);
}

/** Throws THEMIS_CONFIG_INVALID. */
export function checkUserKey(key: Uint8Array): void {
  if (!isReserved(key)) return;
  const message = `Keys that begin with ${prefixBytes} bytes FF are reserved; give another key.`;
  throw new ThemisError('THEMIS_CONFIG_INVALID', message);
}

/** A copy, since callers may change their key's bytes while it is read. Throws as `checkUserKey`. */
export function ownKey(key: Uint8Array): Uint8Array {
  checkUserKey(key);
  return new Uint8Array(key);
}

/** `userRange` with copies of the bounds, since a read may begin after its call has returned. */
export function ownRange({ gt, gte, lt, lte, reverse }: KeyRange): KeyRange {
  const own: { -readonly [Name in keyof KeyRange]: KeyRange[Name] } = { reverse };
  if (gt !== undefined) own.gt = copyOf(gt);
  if (gte !== undefined) own.gte = copyOf(gte);
  const high = lte ?? lt;
  if (high === undefined || isReserved(high)) own.lt = reservedKeysStart;
  else own[lte === undefined ? 'lt' : 'lte'] = copyOf(high);
  return own;
}

/** The same range without reserved keys. */
export function userRange<Range extends KeyRange>(range: Range): Range {
  const high = range.lte ?? range.lt;
  if (high !== undefined && !isReserved(high)) return range;
  const { lte: _, ...others } = range;
  return { ...others, lt: reservedKeysStart } as Range;
}

/**
 * Maps seek targets in `range` into its `userRange`, because a seek outside the range ends a
 * cursor. A reverse seek to a reserved key continues at the last possible user key.
 */
export function userTargets(range: KeyRange): (target: Uint8Array) => Uint8Array {
  const high = range.lte ?? range.lt;
  if (range.reverse !== true || (high !== undefined && !isReserved(high))) return copyOf;
  const [bound, orderMax] = [high && copyOf(high), range.lte === undefined ? -1 : 0];
  return (target) => {
    const isInside = bound === undefined || Math.sign(compareBytes(target, bound)) <= orderMax;
    if (!isInside || !isReserved(target)) return copyOf(target);
    return Buffer.alloc(limits.keyBytesMax, 0xff).fill(0xfe, prefixBytes - 1, prefixBytes);
  };
}

function copyOf(bytes: Uint8Array): Uint8Array {
  return Buffer.from(bytes);
}

/** A range or an operation. */
export interface MaybeInternal {
  readonly isInternal?: true;
}

/**
 * Distinguishes Themis's own traffic from user calls; only user calls count toward the SLOs.
 *
 * Users cannot name reserved keys, so any call that names one is internal: probes, leases, sagas.
 * Internal work on user keys, such as a split or a backup, carries a flag instead. The flag is sent
 * in a spare bit, and is never stored.
 */
export function asInternal<T extends object>(rangeOrOperation: T): T {
  return { ...rangeOrOperation, isInternal: true };
}

export function isUserRead([first]: readonly Uint8Array[]): boolean {
  return first !== undefined && !isReserved(first);
}

/** A user's range always ends before the reserved keys: see `userRange`. */
export function isUserScan({ lt, lte, isInternal }: KeyRange & MaybeInternal): boolean {
  if (isInternal === true) return false;
  if (lte !== undefined) return !isReserved(lte);
  return lt !== undefined && compareBytes(lt, reservedKeysStart) <= 0;
}

/** A user's write may include internal records, such as that of its idempotency key. */
export function isUserWrite(
  operations: readonly ({ readonly key: Uint8Array } & MaybeInternal)[],
): boolean {
  return operations.some(({ key, isInternal }) => isInternal !== true && !isReserved(key));
}
