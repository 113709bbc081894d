/**
 * The rules for calls that a transaction's callback makes through the database instead of `tx`.
 * See callback-scopes.ts for the terms.
 *
 *              read                                     write
 *   own        the attempt answers it: see              is refused, and fails the transaction
 *              stored-reads.ts
 *   inherited  the store answers it, and the callback   takes effect; the transaction fails once
 *              runs again unless the attempt agrees     such writes have spoiled two of its runs
 *
 * An inherited call may be another request's, so it is never refused or delayed. A call within
 * `db.outside` is neither own nor inherited.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import {
  joined,
  type KeySpan,
  nameOf,
  overlaps,
  spanOf,
  type Transactions,
} from '../../protocols/transaction/index.ts';
import { invalid, type KeyRange, ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { shown } from './call-options.ts';
import { type CallbackScope, inheritedScope, ownScope, withoutScope } from './callback-scopes.ts';
import { quotedKey } from './key-text.ts';
import { whenStored } from './stored-reads.ts';

type WrittenKeys = readonly { readonly key: Uint8Array }[] | KeyRange;

const writeObserver = new AsyncLocalStorage<(() => void) | undefined>();

/** For the steps of sagas: calls `onWrite` at the start of each write in the context of `call`. */
export async function observeWrites<T>(onWrite: () => void, call: () => Promise<T>): Promise<T> {
  return writeObserver.run(onWrite, call);
}

/** `db.outside`. Throws THEMIS_CONFIG_INVALID. */
export function runOutside<T>(work: () => T): T {
  if (typeof work !== 'function') throw invalid(`outside takes a function, not ${shown(work)}.`);
  return withoutScope(() => writeObserver.run(undefined, work));
}

/** The open scope of this store whose own call is running. */
export function callerScope(transactions: Transactions): CallbackScope | null {
  return ownScope()?.ofStore(transactions) ?? null;
}

/**
 * Call it at the start of each write; the list is empty if its keys are not known yet. Throws
 * THEMIS_TRANSACTION_NESTED.
 */
export function checkWriteBeside(transactions: Transactions, written: WrittenKeys): void {
  const scope = callerScope(transactions);
  if (scope !== null) refuseWrite(scope, written);
  writeObserver.getStore()?.();
  noteInheritedWrite(inheritedScope(transactions), written);
}

function refuseWrite(scope: CallbackScope, written: WrittenKeys): never {
  const key = Array.isArray(written) ? written[0]?.key : undefined;
  const what = key === undefined ? 'makes a write or a transaction' : `writes ${quotedKey(key)}`;
  const message =
    `The callback of a transaction ${what} through the database. That is refused, and so ` +
    'is the transaction. Use tx, or tx.in(…) for a sublevel, a collection or a queue, ' +
    'and pass tx to helper functions. An update that writes further keys must become a ' +
    'transaction. Open collections before the transaction. Put a write that may outlast an ' +
    'abort, such as to a cache, into db.outside(…).';
  const error = new ThemisError('THEMIS_TRANSACTION_NESTED', message);
  scope.writes.refuse(error);
  throw error;
}

export function noteInheritedWrite(scope: CallbackScope | null, written: WrittenKeys): void {
  if (scope === null) return;
  scope.inheritedWrites ??= [];
  if (scope.inheritedWrites.length >= limits.batchOperationsMax) return;
  if (!Array.isArray(written)) scope.inheritedWrites.push(spanOf(written as KeyRange));
  else for (const { key } of written) scope.inheritedWrites.push(spanOfKey(nameOf(key)));
}

/** Whether an inherited write has hit a key that the run has read or written. */
export function hasSpoiledItself({ attempt, inheritedWrites }: CallbackScope): boolean {
  if (inheritedWrites === null) return false;
  const touched = [...(attempt.touched?.().values() ?? [])];
  const used = joined(
    touched.flatMap(({ keys, spans }) => [...[...keys].map(spanOfKey), ...spans]),
  );
  return inheritedWrites.some((span) => overlaps(used, span));
}

function spanOfKey(name: string): KeySpan {
  return { low: name, high: name };
}

/**
 * For an own read that only the store can answer. Adds the key to the reads of the run, and
 * resolves when the store has the value that the run would find.
 */
export async function joinKey({ attempt, writes }: CallbackScope, key: Uint8Array): Promise<void> {
  writes.noteStoredRead([key]);
  await whenStored(attempt, key);
}
