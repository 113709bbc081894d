/**
 * An async context that costs little. Before Node.js 24 a context slows every promise of the
 * process while it is in use, so it has only a ration of users in each second.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { limits } from '../../runtime/config/index.js';
import { nodeClock } from '../../runtime/io/index.js';

const isRationed = Number.parseInt(process.versions.node, 10) < 24;

/** Invariant: the storage is enabled only while it has users. */
export class RationedContext<Value> {
  readonly #storage = new AsyncLocalStorage<Value>();
  readonly #clock = nodeClock();
  #users = 0;
  #ration = 0;
  #rationEndMs = 0;

  get value(): Value | undefined {
    return this.#users === 0 ? undefined : this.#storage.getStore();
  }

  /** True if the caller may `run` until it calls `leave`. */
  admit(isUrgent: boolean): boolean {
    if (isRationed && !isUrgent && !this.#takeRation()) return false;
    this.#users++;
    return true;
  }

  /** Admits everybody for the rest of this second. */
  liftRation(): void {
    this.#ration = Number.POSITIVE_INFINITY;
  }

  run<Argument, T>(value: Value, work: (argument: Argument) => T, argument: Argument): T {
    return this.#storage.run(value, work, argument);
  }

  leave(): void {
    if (--this.#users === 0 && isRationed) this.#storage.disable();
  }

  #takeRation(): boolean {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs >= this.#rationEndMs) {
      this.#ration = limits.contextsPerSecond;
      this.#rationEndMs = nowMs + 1000;
    }
    return this.#ration-- > 0;
  }
}
