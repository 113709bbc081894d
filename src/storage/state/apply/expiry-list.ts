/**
 * The expiry index: one key (FF 't') for each value that was put with a time, in order of time,
 * written in the same batch as the value. A value that is replaced earlier leaves its key there
 * until it is due, so the value is checked before it is deleted. An erasure removes such *stale*
 * entries earlier, at each replica by itself: they change no read.
 *
 * The leader reads the due keys and proposes `expire` commands. Every replica applies them alike: a
 * value that still has that expiry is deleted as by a user, and the key leaves the list.
 *
 * For watches, the leader also logs which of them take effect. Those come first, after a header: an
 * `expire` of `lapsedKey` whose time is their count plus 1. Applying the header changes nothing.
 */
import { limits } from '../../../runtime/config/index.ts';
import type { Kernel } from '../../../runtime/kernel/index.ts';
import type { KeyValueBatch, KeyValueStore } from '../kv/key-value-store.ts';
import {
  commandHeaderBytes,
  commandOperations,
  isExpiryCommand,
  leavesNoValue,
  nextOperation,
  operationBytes,
  operationExpiry,
  operationKey,
  operationKind,
  operationKinds,
  writeOperation,
} from '../records/command.ts';
import { lapsedKey } from '../records/reserved-keys.ts';
import {
  type Expiry,
  expiryKey,
  expiryOfKey,
  expiryRange,
  toStoredKey,
} from '../records/state-key.ts';
import { checkCurrent, corrupt, currentExpiry } from '../records/state-record.ts';
import { pagesOf } from '../records/store-cursor.ts';
import type { OperationGroup } from './operation-group.ts';
import type { PendingIndex } from './pending-index.ts';

/** Up to `count` entries after `after`, the earliest first. Throws THEMIS_STATE_CORRUPT. */
export async function earliestExpiries(
  store: KeyValueStore,
  count: number,
  after: Expiry | null = null,
): Promise<readonly Expiry[]> {
  const { gte, lt } = expiryRange;
  const range = after === null ? { gte, lt } : { gt: expiryKey(after.expiresMs, after.key), lt };
  const found: Expiry[] = [];
  for await (const entries of pagesOf(store.iterate(range), count, count)) {
    for (const [stored] of entries) {
      const expiry = expiryOfKey(stored);
      if (expiry === null) throw corrupt('an entry of the list of expiries', stored);
      found.push(expiry);
    }
  }
  return found;
}

/** Whether each value still has its expiry. Throws THEMIS_STATE_CORRUPT. */
async function haveExpiries(
  store: KeyValueStore,
  kernel: Kernel,
  due: readonly Expiry[],
): Promise<boolean[]> {
  const records = await store.getMany(due.map(({ key }) => toStoredKey(key)));
  return due.map(({ key, expiresMs }, at) => {
    const record = records[at];
    if (record === undefined) return false;
    checkCurrent(kernel, key, record);
    return currentExpiry(record) === expiresMs;
  });
}

/**
 * `haveExpiries` for the newest values, including the unapplied writes in `memory`. A key that is
 * written after the call may get either answer.
 */
export async function newestHaveExpiries(
  store: KeyValueStore,
  kernel: Kernel,
  { pending, memory }: { readonly pending: PendingIndex; readonly memory: Uint8Array },
  due: readonly Expiry[],
): Promise<boolean[]> {
  const unapplied = due.map(({ key, expiresMs }) => {
    const at = pending.find(key, Number.POSITIVE_INFINITY);
    if (at < 0) return null;
    return !leavesNoValue(operationKind(memory, at)) && operationExpiry(memory, at) === expiresMs;
  });
  const stored = await haveExpiries(store, kernel, due);
  return stored.map((hasExpiry, at) => unapplied[at] ?? hasExpiry);
}

/** Deletes the stale entries of a page. Resolves with its last entry, or null after the last page. */
export async function removeStaleExpiries(
  store: KeyValueStore,
  kernel: Kernel,
  after: Expiry | null,
): Promise<Expiry | null> {
  const page = await earliestExpiries(store, limits.erasureStepExpiries, after);
  const areCurrent = await haveExpiries(store, kernel, page);
  const stale = page.filter((_, at) => !areCurrent[at]);
  if (stale.length > 0) {
    const batch = store.batch();
    for (const { key, expiresMs } of stale) batch.delete(expiryKey(expiresMs, key));
    await store.write(batch, { sync: false });
  }
  return page.length < limits.erasureStepExpiries ? null : (page.at(-1) ?? null);
}

export function lapsedHeader(count: number): Expiry {
  return { key: lapsedKey, expiresMs: count + 1 };
}

/** How many expiries of a command take effect; null for a command without that header. */
export function lapsedCount(command: Uint8Array): number | null {
  if (!isExpiryCommand(command, 0)) return null;
  if (Buffer.compare(operationKey(command, commandHeaderBytes), lapsedKey) !== 0) return null;
  const count = operationExpiry(command, commandHeaderBytes) - 1;
  return Math.min(count, commandOperations(command, 0) - 1);
}

/**
 * Indexes those expiries of a command that take effect, so that the caches drop their values too.
 * Only the state can determine whether the other expiries delete anything.
 */
export function indexLapsed(
  pending: PendingIndex,
  memory: Uint8Array,
  offset: number,
  version: number,
): void {
  let at = offset + commandHeaderBytes;
  for (let left = lapsedCount(memory.subarray(offset)) ?? 0; left > 0; left--) {
    at = nextOperation(memory, at);
    pending.add(at, version);
  }
}

/**
 * Replaces a group of `expire` operations by deletes of the values that still have their expiry.
 * Everything before the group must be in the store.
 */
export async function resolveExpiries(
  store: KeyValueStore,
  kernel: Kernel,
  group: OperationGroup,
  batch: KeyValueBatch,
): Promise<void> {
  const due = Array.from({ length: group.size }, (_, at) => expiryIn(group, at));
  const areCurrent = await haveExpiries(store, kernel, due);
  for (const { key, expiresMs } of due) batch.delete(expiryKey(expiresMs, key));
  const ended = due.filter((_, at) => areCurrent[at]);
  const bytes = ended.reduce((sum, { key }) => sum + operationBytes(key.length, 0), 0);
  const memory = new Uint8Array(bytes);
  group.clear();
  group.memory = memory;
  let at = 0;
  for (const { key, version } of ended) {
    group.add(at, version);
    at = writeOperation(memory, at, operationKinds.delete, key, null);
  }
}

function expiryIn({ memory, offsets, versions }: OperationGroup, at: number) {
  const offset = offsets[at] as number;
  const key = Uint8Array.from(operationKey(memory, offset));
  return { key, expiresMs: operationExpiry(memory, offset), version: versions[at] as number };
}
