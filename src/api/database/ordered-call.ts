/**
 * Gives the write of a module the call order of `db.put`. The write counts as a conditional one:
 * it latches its keys at the call, runs its transactions after the earlier calls on those keys, and
 * holds back later calls and `close` until it has ended.
 *
 * The keys of a write may be unknown at its call, while a schema checks its records. Such a write
 * latches the key of its group instead, until it has latched its own keys. Later writes of the
 * group queue for that latch, so all latch their keys in call order, and then run side by side.
 *
 * A write with a plan is a command. It needs no latch if the store proposes it within its call.
 */

import { readingWork } from '../../protocols/transaction/index.ts';
import type { KeyRange } from '../../runtime/base/index.ts';
import type { PublicStore } from '../../store/contract/index.ts';
import {
  isKeyList,
  type PlanGet,
  runOwnTransaction,
  type WriteOrder,
} from '../../store/writes/index.ts';
import {
  type AnyLevel,
  abortable,
  checkSignal,
  type EncodedOperation,
  isListened,
  writeOrderOf,
} from '../level/index.ts';

/** Key of the database's method that runs an OrderedCall. */
export const inCallOrder = Symbol('inCallOrder');

/** Marks a callback whose transaction belongs to an OrderedCall, and so may begin during a close. */
export const ofOrderedCall = Symbol('ofOrderedCall');

export interface KeyedWrite {
  readonly scope: readonly Uint8Array[] | KeyRange;
  /** The memory that the write holds while it waits. */
  readonly bytes: number;
}

export interface WritePlan<T> {
  /** The key that the write is about. */
  readonly key: Uint8Array;
  /** Throws the refusal of the write. Null if only a transaction can make the write. */
  readonly compute: (
    get: PlanGet,
  ) => { readonly writes: readonly EncodedOperation[]; readonly result: T } | null;
}

export interface OrderedCall<Write extends KeyedWrite, T> {
  /**
   * A key that all writes name whose scopes may overlap. It lies in none of those scopes. Null if
   * all these writes have their keys at the call.
   */
  readonly group: Uint8Array | null;
  /** A promise must settle within a bounded time. */
  readonly write: Write | Promise<Write>;
  readonly signal: AbortSignal | undefined;
  /** For the plan. `run` applies it itself. */
  readonly lease?: unknown;
  /** The plan of a write, if it has one that does the same as `run`. */
  readonly planOf?: (write: Write) => WritePlan<T> | undefined;
  /** A long write calls `progressed` after each step, which keeps `close` waiting. */
  readonly run: (write: Write, progressed: () => void) => Promise<T>;
}

/** The compiler loses the symbol-keyed methods of `Themis` where a module augments that class. */
export function callInOrder<Write extends KeyedWrite, T>(
  db: object,
  call: OrderedCall<Write, T>,
): Promise<T> {
  return (db as { [inCallOrder](given: typeof call): Promise<T> })[inCallOrder](call);
}

/** The write of a call that would wait for no earlier one; otherwise null. */
export function nextWrite<Write extends KeyedWrite, T>(
  order: WriteOrder,
  { group, write }: OrderedCall<Write, T>,
): Write | null {
  if (write instanceof Promise || !isKeyList(write.scope)) return null;
  return order.isNext(group === null ? write.scope : [group, ...write.scope]) ? write : null;
}

export async function runOrdered<Write extends KeyedWrite, T>(
  order: WriteOrder,
  call: OrderedCall<Write, T>,
): Promise<T> {
  const { signal } = call;
  const group = call.group === null ? [] : [call.group];
  checkSignal(signal);
  let { write } = call;
  if (write instanceof Promise || order.isReserved(group)) {
    const queued = order.reserve(group, write instanceof Promise ? 0 : write.bytes);
    try {
      [write] = await abortable(signal, () => Promise.all([call.write, queued.granted]));
    } finally {
      // The next write of the group resumes in a later microtask.
      queued.release();
    }
  }
  const own = order.reserve(write.scope, write.bytes);
  try {
    const { granted } = own;
    if (granted !== null) await abortable(signal, () => granted);
    return await call.run(write, order.progressed);
  } finally {
    // An abort does not stop a commit that was sent.
    if (signal?.aborted === true) own.releaseAfterCommits();
    else own.release();
  }
}

/** Runs the transaction of a latched key after the earlier writes of that key, and their events. */
export function afterSentWrites<T>(
  { order, transactions }: Pick<PublicStore, 'order' | 'transactions'>,
  { level, key, signal }: { level: AnyLevel; key: Uint8Array; signal: AbortSignal | undefined },
  transact: () => Promise<T>,
): Promise<T> {
  // A put releases its latch when it is sent, and may yet be sent again.
  const visible = order.whenVisible([key]);
  if (visible === null && !isListened(level)) return transact();
  const wait = async (): Promise<void> => {
    await visible;
    if (!isListened(level)) return;
    // A read waits for that put's commit. In one batch, their events could change places.
    const read = readingWork(async (attempt) => void (await attempt.getMany([key], true)));
    await writeOrderOf(level).ordered(runOwnTransaction(transactions, read));
  };
  return abortable(signal, wait).then(transact);
}
