/**
 * Refuses a write that a transaction's callback makes through the database instead of `tx`, if the
 * callback is running again and uses that key. The write would conflict with each run, and take
 * effect in each. The first run is not guarded.
 *
 * After an `await` of anything but `tx`, only an async context shows the callback's writes. A
 * shared queue may run another caller's job in that context, so such a write is refused only if an
 * earlier run made it, too. Before Node.js 24 the context slows every promise of the process, so it
 * is enabled only while a guarded run lasts.
 */

import { AsyncLocalStorage } from 'node:async_hooks';
import {
  type Attempt,
  isInRange,
  isInSpans,
  joined,
  nameOf,
  type Reads,
  spanOf,
  type Transactions,
} from '../../protocols/transaction/index.js';
import { type KeyRange, ThemisError } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import { quotedKey } from './key-text.js';

const context = new AsyncLocalStorage<RepeatedRun>();
let guardedRuns = 0;
let writes = 0;

/** Changes with each write that this process calls outside of a transaction. */
export function plainWrites(): number {
  return writes;
}

/** Counts a write outside of transactions. Returns the guarded run that calls it, if any. */
export function countWrite(transactions: Transactions): RepeatedRun | null {
  writes = (writes + 1) & 0x3fffffff;
  return guardedRuns === 0 ? null : callingRun(transactions);
}

export function callingRun(transactions: Transactions): RepeatedRun | null {
  const run = context.getStore();
  return run?.deps.transactions === transactions ? run : null;
}

interface RepeatedRunDeps {
  readonly transactions: Transactions;
  /** The attempt of this run, and that of the run before it. */
  readonly attempt: Attempt;
  readonly before: Attempt;
  /** False under snapshot isolation, where a key may change after it was only read. */
  readonly isSerializable: boolean;
  /** Whether the running code certainly belongs to the callback. */
  readonly isCertain: () => boolean;
  /** Shared by all runs: the attempt in whose context each conflicting write was first called. */
  readonly suspects: Map<string, Attempt>;
  /** Fails the transaction, also if the callback catches the error. */
  readonly refused: (error: ThemisError) => void;
}

/**
 * The checks pass once the callback has ended: work that it has left running is no part of it.
 *
 * Invariant: `guardedRuns` counts a run from its construction until `end`, which is called once.
 */
export class RepeatedRun {
  readonly deps: RepeatedRunDeps;

  constructor(deps: RepeatedRunDeps) {
    this.deps = deps;
    guardedRuns++;
  }

  run<T>(callback: () => T): T {
    return context.run(this, callback);
  }

  end(): void {
    if (--guardedRuns === 0) context.disable();
  }

  /** Throws THEMIS_TRANSACTION_NESTED. */
  checkKeys(operations: readonly { readonly key: Uint8Array }[]): void {
    const { attempt, before, isSerializable } = this.deps;
    if (!attempt.isOpen) return;
    const [isUsedNow, wasUsed] = [usedBy(attempt), usedBy(before)];
    const written = new Set(
      [...attempt.operations, ...before.operations].map(({ key }) => nameOf(key)),
    );
    const conflicts = (name: string) =>
      isUsedNow(name) ? isSerializable || written.has(name) : wasUsed(name);
    const used = operations.find(({ key }) => conflicts(nameOf(key)) && this.#isOwn(nameOf(key)));
    if (used === undefined) return;
    this.#refuse(`the key ${quotedKey(used.key)}`);
  }

  /** Throws THEMIS_TRANSACTION_NESTED. */
  checkRange(range: KeyRange): void {
    if (!this.deps.attempt.isOpen) return;
    const { keys, spans } = touchedBy(this.deps.attempt, this.deps.before);
    const disjoint = joined(spans);
    const overlaps = joined([...disjoint, spanOf(range)]).length <= disjoint.length;
    const conflicts = overlaps || [...keys].some((name) => isInRange(name, range));
    if (conflicts && this.#isOwn(JSON.stringify(spanOf(range)))) this.#refuse('a range');
  }

  #isOwn(name: string): boolean {
    const { attempt, suspects, isCertain } = this.deps;
    const first = suspects.get(name) ?? attempt;
    if (suspects.size < limits.batchOperationsMax) suspects.set(name, first);
    return first !== attempt || isCertain();
  }

  #refuse(what: string): never {
    const message =
      `The callback of a transaction writes ${what} through the database, and so conflicts with ` +
      'itself; write through tx. This write was refused, and the writes of tx were discarded. ' +
      'Writes through the database in earlier runs of the callback have taken effect.';
    const error = new ThemisError('THEMIS_TRANSACTION_NESTED', message);
    this.deps.refused(error);
    throw error;
  }
}

function touchedBy(...attempts: Attempt[]): Reads {
  const all = attempts.flatMap((attempt) => [...(attempt.touched?.().values() ?? [])]);
  return { keys: all.flatMap(({ keys }) => [...keys]), spans: all.flatMap(({ spans }) => spans) };
}

function usedBy(attempt: Attempt): (name: string) => boolean {
  const { keys, spans } = touchedBy(attempt);
  const [names, disjoint] = [new Set(keys), joined(spans)];
  return (name) => names.has(name) || isInSpans(name, disjoint);
}
