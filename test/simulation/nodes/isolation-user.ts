/** Clients of the public API in a simulated process (isolation/api-client.ts), and their verdict. */

import type { ClientStore } from '../../../src/api/client/client-store.ts';
import { RemoteThemis, type Themis } from '../../../src/api/database/index.ts';
import type { ProtocolName } from '../../../src/protocols/transaction/index.ts';
import type { Random } from '../../../src/runtime/io/index.ts';
import { ApiClient } from '../../../src/tools/chaos/workloads/api-client.ts';
import {
  type ClientRecord,
  isolationOf,
  judge,
} from '../../../src/tools/chaos/workloads/observations.ts';
import { mustBeClean } from '../../tools/checker/verdicts.ts';
import type { Scheduler } from '../scheduler.ts';
import { SimClock } from '../sim-clock.ts';

/** The part of a client process that users need; both are null while it is down. */
export interface UserProcess {
  readonly store: ClientStore | null;
  readonly clock: SimClock | null;
}

export interface IsolationDeps {
  readonly scheduler: Scheduler;
  readonly random: Random;
  readonly protocol: ProtocolName;
  readonly fail: (error: unknown) => void;
}

const generationMs = 700;
const thinkMsMax = 80;
const pollMs = 20;

/** The public class over the store of a simulated client. */
export async function publicStoreOf(store: ClientStore, scheduler: Scheduler): Promise<Themis> {
  const db = new RemoteThemis('simulated', {}, async () => store, new SimClock(scheduler, 1, 0));
  await db.open();
  return db;
}

/** The history that the users of all processes share. */
export class IsolationHistory {
  readonly deps: IsolationDeps;
  readonly observations: ClientRecord[] = [];
  #clients = 0;
  /** Orders events that happen at one virtual time. */
  #ticks = 0;
  #lastGeneration = 0;
  #isChecked = false;

  constructor(deps: IsolationDeps) {
    this.deps = deps;
  }

  clientOf(db: Themis, seat: number, pause: () => Promise<void>): ApiClient {
    const { scheduler, random, protocol } = this.deps;
    const number = this.#clients++;
    return new ApiClient({
      ...{ db, number, seat, protocol, pause },
      commit: (operations) => db.commit(operations),
      random: random.stream(`calls ${number}`),
      now: () => this.#ticks++,
      generation: () => {
        this.#lastGeneration = Math.floor(scheduler.nowMs / generationMs);
        return this.#lastGeneration;
      },
      record: (observation) => this.observations.push(observation),
    });
  }

  /** Waits until no shard has a lock or a record of a transaction, then throws anomalies. */
  async check(store: ClientStore): Promise<void> {
    if (this.#isChecked) return;
    this.#isChecked = true;
    const { scheduler, protocol } = this.deps;
    const db = await publicStoreOf(store, scheduler);
    while ((await db.transactions.list()).length > 0) {
      await new Promise<void>((resolve) => scheduler.after(pollMs, resolve));
    }
    const generations = this.#lastGeneration;
    await this.clientOf(db, -1, async () => undefined).readAll(generations);
    try {
      mustBeClean(judge(this.observations), isolationOf(protocol));
    } catch (error) {
      throw new Error(`isolation: ${protocol}: ${error}`);
    }
  }
}

export class IsolationUser {
  /** Longest pause between two reads of one call. */
  pauseMsMax = 10;
  readonly #history: IsolationHistory;
  readonly #process: UserProcess;
  readonly #seats: readonly number[];
  /** The store that the running clients use. */
  #store: ClientStore | null = null;
  #running = new Set<number>();
  #isStopped = false;

  constructor(history: IsolationHistory, process: UserProcess, seats: readonly number[]) {
    this.#history = history;
    this.#process = process;
    this.#seats = seats;
    this.#poll();
  }

  get isBusy(): boolean {
    return this.#running.size > 0;
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** Calls of the dead process never end; those that write stay in the history as unknown. */
  lost(): void {
    this.#running = new Set();
  }

  check(store: ClientStore): Promise<void> {
    return this.#history.check(store);
  }

  #poll(): void {
    if (this.#isStopped) return;
    const { scheduler, fail } = this.#history.deps;
    const { store, clock } = this.#process;
    if (store !== null && clock !== null && store !== this.#store) {
      this.#store = store;
      this.#run(store, clock).catch(fail);
    }
    scheduler.after(pollMs, () => this.#poll());
  }

  async #run(store: ClientStore, clock: SimClock): Promise<void> {
    const { scheduler, random } = this.#history.deps;
    const running = new Set(this.#seats);
    this.#running = running;
    const timers = clock.timers(() => this.#process.store === store);
    const db = await publicStoreOf(store, scheduler);
    const sit = async (seat: number): Promise<void> => {
      const pauses = random.stream(`pauses ${seat} ${scheduler.nowMs}`);
      const pause = (msMax: number) =>
        new Promise<void>((resolve) => timers.after(pauses.float() ** 2 * msMax, resolve));
      const client = this.#history.clientOf(db, seat, () => pause(this.pauseMsMax));
      while (!this.#isStopped) {
        await client.step();
        await pause(thinkMsMax);
      }
      running.delete(seat);
    };
    await Promise.all(this.#seats.map(sit));
  }
}
