/** The workload `counters` of chaos in simulated client processes, and its verdict. */

import type { ClientStore } from '../../../src/api/client/client-store.js';
import type { Themis } from '../../../src/api/database/index.js';
import { codeOf } from '../../../src/runtime/base/index.js';
import type { RandomStream } from '../../../src/runtime/io/index.js';
import {
  type CounterEntry,
  findWrongSums,
  incrementCounter,
} from '../../../src/tools/chaos/workloads/counters.js';
import type { TimedCall } from '../../../src/tools/chaos/workloads/workload.js';
import { isAbort, rangeOf } from '../../../src/tools/checker/index.js';
import type { Scheduler } from '../scheduler.js';
import { publicStoreOf, type UserProcess } from './isolation-user.js';

export interface CounterDeps {
  readonly scheduler: Scheduler;
  readonly random: RandomStream;
  /** Shared by the users of all processes. Its length orders the events of one virtual time. */
  readonly increments: CounterEntry[];
  readonly fail: (error: unknown) => void;
}

const generationMs = 2_000;
const thinkMsMax = 150;
/** So that a lost answer meets other commands of its session. */
const callsAtOnce = 3;

export class CounterUser {
  readonly #deps: CounterDeps;
  readonly #process: UserProcess;
  readonly #dbs = new WeakMap<ClientStore, Promise<Themis>>();
  #running = new Set<object>();
  #isStopped = false;

  constructor(deps: CounterDeps, process: UserProcess) {
    this.#deps = deps;
    this.#process = process;
    this.#plan();
  }

  get isBusy(): boolean {
    return this.#running.size > 0;
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** Calls of the dead process never end, and stay unknown. */
  lost(): void {
    this.#running = new Set();
  }

  async check(store: ClientStore): Promise<void> {
    const stored = await (await this.#dbOf(store)).iterator(rangeOf('counter/')).all();
    const [wrong] = findWrongSums(this.#deps.increments, new Map(stored));
    if (wrong !== undefined) throw new Error(`counters: ${wrong}`);
  }

  #plan(): void {
    const { scheduler, random, fail } = this.#deps;
    scheduler.after(random.float() * thinkMsMax, () => {
      if (this.#isStopped) return;
      this.#plan();
      const { store } = this.#process;
      const running = this.#running;
      if (store === null || running.size === callsAtOnce) return;
      const call = this.#call(store)
        .catch(fail)
        .finally(() => running.delete(call));
      running.add(call);
    });
  }

  async #call(store: ClientStore): Promise<void> {
    const { scheduler, random, increments } = this.#deps;
    const db = await this.#dbOf(store);
    const increment = (key: string): Promise<TimedCall<number>> =>
      db.increment(key).then((value) => ({ kind: 'done', value }), failedCall);
    const client = {
      random,
      generation: () => Math.floor(scheduler.nowMs / generationMs),
      now: () => increments.length,
      record: (entry: CounterEntry) => void increments.push(entry),
      increment,
    };
    await incrementCounter(client, `${increments.length}`);
  }

  #dbOf(store: ClientStore): Promise<Themis> {
    const db = this.#dbs.get(store) ?? publicStoreOf(store, this.#deps.scheduler);
    this.#dbs.set(store, db);
    return db;
  }
}

function failedCall(error: unknown): TimedCall<number> {
  const code = codeOf(error);
  if (isAbort(error)) return { kind: 'refused', code: code ?? null };
  if (code === 'THEMIS_OUTCOME_UNKNOWN' || code === 'THEMIS_CLOSED')
    return { kind: 'unknown', code };
  if (code === 'THEMIS_DISK_FULL') return { kind: 'refused', code };
  throw error;
}
