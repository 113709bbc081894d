/**
 * An async context that costs little. Before Node.js 24 a context slows every promise of the
 * process while it is in use, so each function of the program has a ration of runs with it.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { limits } from '../../runtime/config/index.js';

const isRationed = Number.parseInt(process.versions.node, 10) < 24;
const sourceOf = Function.prototype.toString;

/** A bucket of tokens. */
export interface Ration {
  left: number;
  atMs: number;
}

export const unlimited: Ration = { left: 0, atMs: 0 };

/** For a function that has turned out to need its context. */
export function refill(ration: Ration): void {
  ration.left = limits.contextsAtOnce;
}

/** Invariant: the storage is enabled only while it has users. */
export class RationedContext<Value> {
  readonly #storage = new AsyncLocalStorage<Value>();
  #users = 0;
  /** By the length of a function's source, because each call has another closure. */
  readonly #rations = new Map<number, Ration>();

  get value(): Value | undefined {
    return this.#users === 0 ? undefined : this.#storage.getStore();
  }

  /** Null if the function has no context left now. */
  takeFrom(user: object, nowMs: number): Ration | null {
    if (!isRationed) return unlimited;
    const { length } = sourceOf.call(user);
    let ration = this.#rations.get(length);
    if (ration === undefined) {
      ration = { left: limits.contextsAtOnce, atMs: nowMs };
      this.#rations.set(length, ration);
    }
    const grown = (Math.max(0, nowMs - ration.atMs) / 1000) * limits.contextsPerSecond;
    ration.left = Math.min(limits.contextsAtOnce, ration.left + grown);
    ration.atMs = nowMs;
    if (ration.left < 1) return null;
    ration.left--;
    return ration;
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
