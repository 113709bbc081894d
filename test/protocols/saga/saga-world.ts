/**
 * Sagas on a store in memory, in processes that die at a given write: before it, or after it became
 * durable and before anybody knows.
 */
import { sagaDatabase } from '../../../src/api/database/saga-records.ts';
import { Themis } from '../../../src/api/database/themis.ts';
import type { Transaction } from '../../../src/api/database/transaction.ts';
import {
  defineSagaMetrics,
  type SagaDatabase,
  type SagaRecords,
  Sagas,
} from '../../../src/protocols/saga/index.ts';
import { MetricsArena } from '../../../src/runtime/telemetry/index.ts';
import {
  finished,
  type Machine,
  newMachine,
  openOn,
  powerCut,
} from '../../crash/memory-machine.ts';
import { ManualClock, memoryTimers } from '../../doubles/index.ts';

export type Tx = Transaction<string, string>;

export interface Death {
  /** Number of the write, from 1. */
  readonly at: number;
  readonly side: 'before' | 'after';
}

/** A process with the store open. */
export interface Life {
  readonly db: Themis;
  readonly database: SagaDatabase<Tx>;
  readonly sagas: Sagas<Tx>;
  readonly died: Promise<'died'>;
  /** Resolves with what the work gives, while time passes as it needs to. */
  until<T>(work: Promise<T>): Promise<T>;
}

export class SagaWorld {
  readonly clock = new ManualClock();
  readonly arena = new MetricsArena();
  readonly #meter = defineSagaMetrics(this.arena);
  #machine: Machine = newMachine();
  #lives = 0;

  /** What an earlier process has not synced is lost. */
  async begin(death: Death | null = null): Promise<Life> {
    this.#machine = powerCut(this.#machine, 'drop-unsynced');
    const { clock } = this;
    const { store, backend } = await openOn(this.#machine, {}, undefined, undefined, clock);
    const db = new Themis('/data', {}, async () => store, clock);
    await db.open();
    const mortal = new MortalDatabase(
      sagaDatabase(db, clock, async () => store),
      death,
    );
    const tick = (): void => {
      backend.tick();
      clock.advance(1_000);
    };
    return {
      db,
      database: mortal,
      sagas: this.runner(mortal, true),
      died: mortal.died,
      until: (work) => finished(work, tick),
    };
  }

  /** Lets time pass, with whatever happens in it. */
  async pass(durationMs: number): Promise<void> {
    for (let passedMs = 0; passedMs < durationMs; passedMs += 1_000) {
      this.clock.advance(1_000);
      await new Promise((resolve) => setImmediate(resolve));
    }
  }

  /** Another user of the same database. */
  runner(database: SagaDatabase<Tx>, isAlone: boolean): Sagas<Tx> {
    const { clock } = this;
    const keepAlive = () => () => undefined;
    const runner = `runner ${++this.#lives}`;
    const meter = () => this.#meter;
    const timers = memoryTimers(clock);
    return new Sagas({ database, clock, timers, runner, isAlone, keepAlive, meter });
  }
}

/** Whoever is dead gets no answer any more. */
const never = new Promise<never>(() => undefined);

export class MortalDatabase implements SagaDatabase<Tx> {
  readonly #database: SagaDatabase<Tx>;
  readonly #death: Death | null;
  readonly died: Promise<'died'>;
  #die: () => void = () => undefined;
  #isDead = false;
  #writes = 0;

  constructor(database: SagaDatabase<Tx>, death: Death | null) {
    this.#database = database;
    this.#death = death;
    this.died = new Promise((resolve) => {
      this.#die = () => {
        this.#isDead = true;
        resolve('died');
      };
    });
  }

  update<T>(work: (records: SagaRecords) => Promise<T>): Promise<T> {
    return this.#write(() => this.#database.update(work));
  }

  transaction<T>(
    work: (
      records: SagaRecords,
      withTx: <R>(callback: (tx: Tx) => Promise<R> | R) => Promise<R>,
    ) => Promise<T>,
  ): Promise<T> {
    return this.#write(() => this.#database.transaction(work));
  }

  list(prefix: string) {
    return this.#database.list(prefix);
  }

  async #write<T>(call: () => Promise<T>): Promise<T> {
    if (this.#isDead) return never;
    const isLast = ++this.#writes === this.#death?.at;
    if (isLast && this.#death?.side === 'before') this.#die();
    if (this.#isDead) return never;
    const result = await call();
    if (isLast) this.#die();
    return this.#isDead ? never : result;
  }
}
