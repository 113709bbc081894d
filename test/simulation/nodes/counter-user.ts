/** The workloads `counters` and `meters` of chaos in simulated clients, and their verdicts. */

import type { ClientStore } from '../../../src/api/client/client-store.ts';
import type { Themis } from '../../../src/api/database/index.ts';
import { codeOf } from '../../../src/runtime/base/index.ts';
import type { RandomStream } from '../../../src/runtime/io/index.ts';
import {
  type CounterEntry,
  findWrongSums,
  incrementCounter,
} from '../../../src/tools/chaos/workloads/counters.ts';
import {
  findWrongMeters,
  type MeterClient,
  type MeterEntry,
  meterEvent,
  storedMeters,
} from '../../../src/tools/chaos/workloads/meters.ts';
import type { TimedCall } from '../../../src/tools/chaos/workloads/workload.ts';
import { isAbort, rangeOf } from '../../../src/tools/checker/index.ts';
import type { Scheduler } from '../scheduler.ts';
import { publicStoreOf, type UserProcess } from './isolation-user.ts';

export interface CounterDeps {
  readonly scheduler: Scheduler;
  readonly random: RandomStream;
  /** Shared by the users of all processes. Its length orders the events of one virtual time. */
  readonly increments: CounterEntry[];
  /** The same for commits. */
  readonly metered: MeterEntry[];
  readonly fail: (error: unknown) => void;
}

const generationMs = 2_000;
const thinkMsMax = 90;
/** After the keys of EngineClient, whose scans read only the first entries of the store. */
const prefix = 'usage/';
/** So that a lost answer meets other commands of its session. */
const callsAtOnce = 3;

export class CounterUser {
  readonly #deps: CounterDeps;
  readonly #process: UserProcess;
  readonly #dbs = new WeakMap<ClientStore, Promise<Themis>>();
  #running = new Set<object>();
  #isStopped = false;
  #lastMetered: MeterEntry | undefined;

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
    const db = await this.#dbOf(store);
    const stored = await db.iterator(rangeOf('counter/')).all();
    const [wrong] = findWrongSums(this.#deps.increments, new Map(stored));
    if (wrong !== undefined) throw new Error(`counters: ${wrong}`);
    const [wrongMeter] = findWrongMeters(this.#deps.metered, await storedMeters(db, prefix));
    if (wrongMeter !== undefined) throw new Error(`meters: ${wrongMeter}`);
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
    const generation = () => Math.floor(scheduler.nowMs / generationMs);
    if (random.chance(0.4)) return this.#meter(db, generation);
    const increment = (key: string): Promise<TimedCall<number>> =>
      db.increment(key).then((value) => ({ kind: 'done', value }), failedCall);
    const client = {
      random,
      generation,
      now: () => increments.length,
      record: (entry: CounterEntry) => void increments.push(entry),
      increment,
    };
    await incrementCounter(client, `${increments.length}`);
  }

  async #meter(db: Themis, generation: () => number): Promise<void> {
    const { random, metered } = this.#deps;
    const client: MeterClient = {
      ...{ db, prefix, random, generation },
      now: () => metered.length,
      record: (entry) => void metered.push(entry),
      call: (commit) => commit().then((value) => ({ kind: 'done', value }), failedCommit),
    };
    this.#lastMetered = await meterEvent(client, `${metered.length}`, this.#lastMetered);
  }

  #dbOf(store: ClientStore): Promise<Themis> {
    const db = this.#dbs.get(store) ?? publicStoreOf(store, this.#deps.scheduler);
    this.#dbs.set(store, db);
    return db;
  }
}

/** A commit over several shards has the deadline of a transaction. */
function failedCommit(error: unknown): TimedCall<never> {
  const code = codeOf(error);
  return code === 'THEMIS_DEADLINE_EXCEEDED' ? { kind: 'unknown', code } : failedCall(error);
}

function failedCall(error: unknown): TimedCall<never> {
  const code = codeOf(error);
  if (isAbort(error)) return { kind: 'refused', code: code ?? null };
  if (code === 'THEMIS_OUTCOME_UNKNOWN' || code === 'THEMIS_CLOSED')
    return { kind: 'unknown', code };
  if (code === 'THEMIS_DISK_FULL') return { kind: 'refused', code };
  throw error;
}
