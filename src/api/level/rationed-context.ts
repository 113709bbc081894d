/**
 * An async context that costs little. Before Node.js 24 a context slows every promise of the
 * process while it is in use, so each function of the program gets it only a few times a second.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { limits } from '../../runtime/config/index.js';

const isRationed = Number.parseInt(process.versions.node, 10) < 24;
const sourceOf = Function.prototype.toString;

/** Invariant: the storage is enabled only while it has users. */
export class RationedContext<Value> {
  readonly #storage = new AsyncLocalStorage<Value>();
  #users = 0;
  #second = 0;
  /** In that second, by the length of a function's source: each call has another closure. */
  readonly #admitted = new Map<number, number>();
  #isLifted = false;

  get value(): Value | undefined {
    return this.#users === 0 ? undefined : this.#storage.getStore();
  }

  /** Whether the function has a context left in this second. */
  takeRation(user: object, nowMs: number): boolean {
    if (!isRationed) return true;
    const second = Math.floor(nowMs / 1000);
    if (second !== this.#second) {
      this.#second = second;
      this.#admitted.clear();
      this.#isLifted = false;
    }
    if (this.#isLifted) return true;
    const { length } = sourceOf.call(user);
    const admitted = this.#admitted.get(length) ?? 0;
    if (admitted === limits.contextsPerSecond) return false;
    this.#admitted.set(length, admitted + 1);
    return true;
  }

  /** Admits everybody for the rest of this second. */
  liftRation(): void {
    this.#isLifted = true;
  }

  /** The caller may `run` until it calls `leave`. */
  enter(): void {
    this.#users++;
  }

  run<Argument, T>(value: Value, work: (argument: Argument) => T, argument: Argument): T {
    return this.#storage.run(value, work, argument);
  }

  leave(): void {
    if (--this.#users === 0 && isRationed) this.#storage.disable();
  }
}
