/**
 * Tracks which code runs inside the callback of a transaction, across awaits.
 *
 * From Node.js 24 on an AsyncLocalStorage does that at no cost. In older versions it makes every
 * promise of the process several times slower, so V8's promise hooks carry the scope instead. They
 * do not follow it through timers and listeners.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { promiseHooks } from 'node:v8';

export interface CallbackScopes<S> {
  /** The scope that the caller runs in. */
  readonly current: S | undefined;
  /** Calls a function in a scope, until `disable`. */
  run<T>(scope: S, callback: () => T): T;
  /** Removes the overhead on promises, when no callback runs any more. */
  disable(): void;
}

const firstWithFrames = 24;

export function callbackScopes<S>(): CallbackScopes<S> {
  const major = Number.parseInt(process.versions.node, 10);
  return major >= firstWithFrames ? new StoredScopes() : new HookedScopes();
}

export class StoredScopes<S> implements CallbackScopes<S> {
  readonly #storage = new AsyncLocalStorage<S>();

  get current(): S | undefined {
    return this.#storage.getStore();
  }

  run<T>(scope: S, callback: () => T): T {
    return this.#storage.run(scope, callback);
  }

  disable(): void {
    this.#storage.disable();
  }
}

const scopeKey: unique symbol = Symbol('scope');

/** A promise that was made in a scope. */
interface Scoped<S> extends Promise<unknown> {
  [scopeKey]?: S | undefined;
}

export class HookedScopes<S> implements CallbackScopes<S> {
  #stop: (() => void) | null = null;
  current: S | undefined = undefined;

  run<T>(scope: S, callback: () => T): T {
    this.#stop ??= this.#start();
    const outer = this.current;
    this.current = scope;
    try {
      return callback();
    } finally {
      this.current = outer;
    }
  }

  disable(): void {
    this.#stop?.();
    this.#stop = null;
    this.current = undefined;
  }

  #start(): () => void {
    return promiseHooks.createHook({
      init: (promise: Scoped<S>) => {
        if (this.current !== undefined) promise[scopeKey] = this.current;
      },
      before: (promise: Scoped<S>) => {
        this.current = promise[scopeKey];
      },
      after: () => {
        this.current = undefined;
      },
    }) as () => void;
  }
}
