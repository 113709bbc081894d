/** The runs of one transaction's callback, and the state that ends with each. */
import type { Transactions } from '../../protocols/transaction/index.js';
import { limits } from '../../runtime/config/index.js';
import { plainWrites, RepeatedRun, type RepeatedRunDeps } from '../level/index.js';
import type { CallbackScope } from './callback-scopes.js';
import type { CallbackWrites } from './callback-writes.js';

/** Invariant: `#scope` and `#guard` belong to the latest run. */
export class CallbackRuns {
  count = 0;
  readonly #deps: Pick<RepeatedRunDeps, 'transactions' | 'isSerializable'>;
  readonly #plainWrites = plainWrites();
  #scope: CallbackScope | null = null;
  #suspects: RepeatedRunDeps['suspects'] | null = null;
  #guard: RepeatedRun | null = null;

  constructor(transactions: Transactions, isSerializable: boolean) {
    this.#deps = { transactions, isSerializable };
  }

  /** Ends the run before. */
  begin(scope: CallbackScope, writes: CallbackWrites): void {
    const before = this.#scope;
    this.end();
    this.count++;
    this.#scope = scope;
    // Without plain writes, only a nested transaction can be the callback's own write. That cause
    // is rare, so contended transactions pay for the guard late.
    const isSuspect =
      plainWrites() !== this.#plainWrites || this.count > limits.optimisticAttemptsMax;
    if (before === null || !isSuspect) return;
    this.#suspects ??= new Map();
    this.#guard = new RepeatedRun({
      ...this.#deps,
      attempt: scope.attempt,
      before: before.attempt,
      suspects: this.#suspects,
      isCertain: () => scope.isCurrent,
      refused: (error) => writes.refuse(error),
    });
  }

  run<Tx, T>(scope: CallbackScope, callback: (tx: Tx) => T, tx: Tx): T {
    if (this.#guard === null) return scope.run(callback, tx);
    return this.#guard.run(() => scope.run(callback, tx));
  }

  end(): void {
    this.#scope?.closeIterators();
    this.#guard?.end();
    this.#guard = null;
  }
}
