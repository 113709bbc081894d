/**
 * Group commit for `db.update`. Updates that are called during an update of their key wait, and
 * then run in one transaction, in call order. No update waits for another's slow `change`.
 */
import { AsyncResource } from 'node:async_hooks';
import { nameOf } from '../../protocols/transaction/index.js';
import { codeOf, Deferred } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import { excuse } from '../../runtime/slo/index.js';
import type { PublicStore } from '../../store/contract/index.js';
import { type AnyLevel, isOptions, storedKey } from '../level/index.js';
import type { UpdateOptions } from './entry-methods.js';

type ChangeValue = (value: unknown) => unknown;
type Transact = (callback: (tx: unknown) => Promise<unknown>) => Promise<unknown>;

/** A call of `db.update`. */
export interface SoleUpdate {
  readonly level: AnyLevel;
  readonly key: () => unknown;
  readonly change: ChangeValue;
  /** Makes the update in a transaction, with a wrapper of `change`. */
  readonly apply: (tx: unknown, change: ChangeValue) => Promise<unknown>;
}

/** A condition, lease, signal or budget would apply to the whole group. */
const groupedOptions = new Set(['keyEncoding', 'valueEncoding', 'ttlMs']);
const slow = Symbol('slow');

/** The name of the key; undefined for an update that needs its own transaction. */
export function groupedKey({ level, key, change }: SoleUpdate, options: UpdateOptions) {
  if (typeof change !== 'function' || !isOptions(options)) return undefined;
  if (!Object.keys(options).every((name) => groupedOptions.has(name))) return undefined;
  try {
    return nameOf(storedKey(level, key(), options.keyEncoding));
  } catch {
    // Its transaction reports the invalid key.
    return undefined;
  }
}

interface WaitingUpdate extends SoleUpdate {
  /** The caller's async context, for `change`. */
  readonly context: AsyncResource;
  readonly result: Deferred<unknown>;
}

/** Invariant: a key is in `#waiting` while a transaction runs that later updates wait for. */
export class UpdateGroups {
  readonly #store: Pick<PublicStore, 'pins' | 'calls'>;
  readonly #transact: Transact;
  readonly #waiting = new Map<string, WaitingUpdate[]>();

  constructor(store: Pick<PublicStore, 'pins' | 'calls'>, transact: Transact) {
    this.#store = store;
    this.#transact = transact;
  }

  run(name: string, update: SoleUpdate): Promise<unknown> {
    const waiting = this.#waiting.get(name);
    if (waiting === undefined) return this.#runFirst(name, update);
    // The limits of transactions take over.
    if (waiting.length >= limits.transactionsWaitingMax) return this.#runAlone(update);
    const result = new Deferred<unknown>();
    waiting.push({ ...update, context: new AsyncResource('ThemisUpdate'), result });
    return result.promise;
  }

  #runAlone({ apply, change }: SoleUpdate): Promise<unknown> {
    return this.#transact((tx) => apply(tx, change));
  }

  #runFirst(name: string, { apply, change }: SoleUpdate): Promise<unknown> {
    const waiting: WaitingUpdate[] = [];
    this.#waiting.set(name, waiting);
    let isReleased = false;
    const release = (): void => {
      if (!isReleased && waiting.length === 0) this.#waiting.delete(name);
      else if (!isReleased) void this.#runWaiting(name, waiting);
      isReleased = true;
    };
    const watched: ChangeValue = (value) => {
      const result = change(value);
      if (typeof Object(result).then === 'function') void this.#store.pins.nextTurn().then(release);
      return result;
    };
    const ended = this.#transact((tx) => apply(tx, watched));
    ended.then(release, release);
    return ended;
  }

  async #runWaiting(name: string, waiting: WaitingUpdate[]): Promise<void> {
    // The callers of the last group call again within a tick, and join the next group.
    for (await this.#store.pins.nextTurn(); waiting.length > 1; await this.#store.pins.nextTurn()) {
      await this.#commit(new Set(waiting.splice(0, limits.updatesOfCommitMax)), waiting);
    }
    this.#waiting.delete(name);
    for (const last of waiting) resume(last, () => this.#runFirst(name, last));
  }

  /** Never rejects. A `change` that throws fails only its update, after the commit. */
  async #commit(group: Set<WaitingUpdate>, later: WaitingUpdate[]): Promise<void> {
    const results = new Map<WaitingUpdate, Promise<unknown>>();
    const change = async (update: WaitingUpdate, value: unknown): Promise<unknown> => {
      const result = (async () => update.context.runInAsyncScope(update.change, null, value))();
      const settled = result.catch((error: unknown) => excuse(Object(error)));
      results.set(update, result);
      const first = await Promise.race([settled, this.#store.pins.nextTurn().then(() => slow)]);
      if (first !== slow) return first;
      // It runs again, as after a conflict. The empty transaction puts a timeout on this run.
      group.delete(update);
      resume(update, () => this.#transact(() => settled).then(() => this.#runAlone(update)));
      return undefined;
    };
    let isSent = false;
    try {
      await this.#transact(async (tx) => {
        isSent = false;
        for (const update of group) await update.apply(tx, (value) => change(update, value));
        isSent = true;
      });
      for (const update of group) update.result.resolve(results.get(update));
    } catch (error) {
      // One update may have caused a refusal. In an outage, the groups would time out one by one.
      const isRefused = !isSent || codeOf(error)?.endsWith('_TOO_LARGE');
      if (!isRefused) for (const { result } of group) result.reject(error);
      const retried = [...(isRefused ? group : []), ...later.splice(0)];
      for (const update of retried) resume(update, () => this.#runAlone(update));
    }
  }
}

function resume({ context, result }: WaitingUpdate, run: () => Promise<unknown>): void {
  result.resolve(context.runInAsyncScope(run));
}
