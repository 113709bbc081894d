/**
 * Sagas of one database: begins them, and resumes those that an earlier process has left
 * unfinished, as soon as their functions are registered again.
 *
 * Where several processes use one database, each writes heartbeats to its sagas. Clocks are not
 * compared: a process takes a saga over after it has seen the record unchanged for
 * `sagaAbandonedMs`.
 */

import { isDeepStrictEqual } from 'node:util';
import {
  assert,
  type CallerContext,
  callerContext,
  harmless,
  invalid,
  isThemisError,
  ThemisError,
} from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { type Runtime, type TimerHandle, within } from '../../runtime/io/index.ts';
import { Closing } from './closing.ts';
import { Coordinator, type CoordinatorDeps } from './coordinator.ts';
import {
  type CheckedStep,
  checkDistinctKeys,
  checkedSteps,
  checkName,
  type SagaDefinition,
} from './definition.ts';
import { advance, isCalled, type SagaEvent } from './protocol.ts';
import { readAny, readOpen, writeRecord } from './records.ts';
import { repeat, warnOfResumption } from './repeat.ts';
import type { SagaDatabase, SagaRecords } from './saga-database.ts';
import {
  decodeRecord,
  endedKey,
  isSagaRecord,
  jsonOf,
  newRecord,
  noRunner,
  openKey,
  openPrefix,
  type SagaRecord,
} from './saga-record.ts';
import { errorOf, openSagas, type SagaStatus, statusOf } from './saga-status.ts';

export interface SagasDeps<Tx>
  extends Omit<CoordinatorDeps<Tx>, 'closing'>,
    Pick<Runtime, 'keepAlive'> {
  /** Names this process among those that use the database. */
  readonly runner: string;
  /** No other process runs sagas of this database. */
  readonly isAlone: boolean;
}

interface RunningSaga<Tx> {
  readonly coordinator: Coordinator<Tx>;
  /** Resolves with the final record, or with null if another process has taken the saga over. */
  readonly ended: Promise<SagaRecord | null>;
}

interface RegisteredSaga<Tx> {
  readonly steps: readonly CheckedStep<Tx>[];
  /** Resumed sagas run in the context of `register`, because any request may cause a scan. */
  readonly context: CallerContext;
}

/** The last observed progress of another process's saga, and when it was first seen. */
interface SeenSaga {
  readonly progress: string;
  readonly sinceMs: number;
}

/**
 * Invariants:
 * - Scans run one at a time, and a scan claims one saga at a time.
 * - Concurrent `run` calls with one id share one write of the first record.
 */
export class Sagas<Tx> {
  readonly #deps: SagasDeps<Tx>;
  readonly #closing: Closing;
  readonly #registered = new Map<string, RegisteredSaga<Tx>>();
  readonly #running = new Map<string, RunningSaga<Tx>>();
  /** Sagas whose first record is being written, or read. */
  readonly #beginning = new Map<string, Promise<SagaRecord>>();
  /** The saga that the scan is claiming. */
  #claiming: { readonly id: string; readonly done: Promise<void> } | null = null;
  #seen: ReadonlyMap<string, SeenSaga> = new Map();
  /** Timer for an extra scan, when a saga will count as abandoned before the next poll. */
  #due: TimerHandle | null = null;
  #lastScan = Promise.resolve();
  /** A scan that is queued and has not begun. */
  #nextScan: Promise<void> | null = null;
  /** Set when a claim was refused with THEMIS_READ_ONLY: no saga continues in this open. */
  #refusal: unknown = null;

  constructor(deps: SagasDeps<Tx>) {
    this.#deps = deps;
    this.#closing = new Closing(deps.timers);
  }

  /** Throws THEMIS_CONFIG_INVALID. Resumes the unfinished sagas of this name. */
  register(name: string, definition: SagaDefinition<unknown, Record<string, unknown>, Tx>): void {
    const steps = checkedSteps(name, definition);
    if (this.#registered.has(name)) throw invalid(`Saga ${name} is registered already.`);
    const isFirst = this.#registered.size === 0;
    this.#registered.set(name, { steps, context: callerContext() });
    if (isFirst) {
      const timer = this.#deps.timers.every(limits.sagaPollMs, () => {
        if (!this.#deps.isAlone) this.#beat();
        this.#scan();
      });
      this.#closing.listen(() => {
        timer.cancel();
        this.#due?.cancel();
      });
    }
    this.#scan();
  }

  /**
   * Runs a saga to its end and resolves with the results of its steps. Called again with the same
   * id and input, it gives the outcome of the first call.
   */
  async run(name: string, input: unknown, id: string): Promise<Record<string, unknown>> {
    checkName('The id of a saga', id);
    const steps = this.#registered.get(name)?.steps;
    if (steps === undefined) throw invalid(`Saga ${name} is not registered; register it first.`);
    const isHere = this.#running.has(id) || this.#beginning.has(id);
    if (!isHere && this.#running.size + this.#beginning.size >= limits.sagasAtOnce) {
      const message = `${limits.sagasAtOnce} sagas run here already; start this one later.`;
      throw new ThemisError('THEMIS_OVERLOADED', message);
    }
    const release = this.#deps.keepAlive();
    try {
      const json = jsonOf('The input', input);
      const record = await repeat(this.#closing, () => this.#begin(name, json, steps, id));
      if (record.name !== name) {
        throw invalid(`Saga ${id} is one of ${record.name}; give each saga an id of its own.`);
      }
      if (!isDeepStrictEqual(record.input, json)) {
        throw invalid(
          `Saga ${id} was begun with another input; give each saga an id of its own, and a retry ` +
            'the same input.',
        );
      }
      // Resumes an abandoned saga at once.
      if (!this.#running.has(id)) await this.#scan();
      return await this.#outcome(record);
    } finally {
      release();
    }
  }

  /** Lists the unfinished sagas, ordered by id. */
  list(): Promise<SagaStatus[]> {
    return openSagas(this.#deps.database);
  }

  /** Undefined for an unknown saga, or one that ended long ago. */
  async get(id: string): Promise<SagaStatus | undefined> {
    const record = await this.#deps.database.update((records) => readAny(records, id));
    return record === null ? undefined : statusOf(record);
  }

  /** Resumes a parked saga, in the process that has it registered. */
  async resume(id: string): Promise<SagaStatus> {
    const record = await this.#deps.database.update(async (records) => {
      const parked = await readOpen(records, id);
      if (parked?.state.kind !== 'parked') return null;
      const resumed = advance(parked, [], { kind: 'resumed' });
      writeRecord(records, resumed, 'notes', this.#deps.clock);
      return resumed;
    });
    if (record === null) throw invalid(`No saga ${id} is parked; see the list of sagas.`);
    this.#scan();
    return statusOf(record);
  }

  /** Deletes the record of a saga that has ended or cannot be read, and so frees its id. */
  async delete(id: string): Promise<undefined> {
    checkName('The id of a saga', id);
    await this.#deps.database.update(async (records) => {
      const open = await records.get(openKey(id));
      if (open !== undefined) {
        if (isSagaRecord(open)) throw invalid(`Saga ${id} has not ended; let it end first.`);
        records.del(openKey(id));
      }
      records.del(endedKey(id));
    });
  }

  /**
   * Interrupts the running functions and releases their sagas, so that the next process resumes
   * them at once and does not count a crash. A saga that cannot be released in time is taken over
   * as after a crash. `database` must stay usable while the store closes.
   */
  async close(database: Pick<SagaDatabase<Tx>, 'update'> = this.#deps.database): Promise<void> {
    const writes = new Map<string, Promise<unknown>>(this.#beginning);
    if (this.#claiming !== null) writes.set(this.#claiming.id, this.#claiming.done);
    for (const [id, { ended }] of this.#running) writes.set(id, ended);
    const running = new Map(this.#running);
    this.#closing.close();
    if (writes.size === 0) return;
    const released = [...writes].map(async ([id, write]) => {
      await Promise.allSettled([write]);
      const release = database.update((records) => this.#release(records, id, running.get(id)));
      await release.catch(harmless('the saga is taken over as after a crash'));
    });
    const endKeepAlive = this.#deps.keepAlive();
    await within(this.#deps.timers, limits.sagaReleaseMs, Promise.all(released));
    endKeepAlive();
  }

  async #release(records: SagaRecords, id: string, running?: RunningSaga<Tx>): Promise<void> {
    const record = await readOpen(records, id);
    if (record?.runner !== this.#deps.runner || !isCalled(record.state)) return;
    const plan = running?.coordinator.interruptedPlan(record) ?? [];
    writeRecord(records, advance(record, plan, { kind: 'released' }), 'notes', this.#deps.clock);
  }

  /** Creates and starts a saga, unless its id exists; returns its record. */
  #begin(
    name: string,
    input: unknown,
    steps: readonly CheckedStep<Tx>[],
    id: string,
  ): Promise<SagaRecord> {
    const { database, clock, runner } = this.#deps;
    const write = async (): Promise<SagaRecord> => {
      const { record, isNew } = await database.update(async (records) => {
        const known = await readAny(records, id);
        if (known !== null) return { record: known, isNew: false };
        checkDistinctKeys(name, steps);
        const begunMs = Math.floor(clock.wallMs());
        const added = newRecord({ id, name, input, steps: steps.map(nameOf), runner, begunMs });
        writeRecord(records, added, 'data', clock);
        return { record: added, isNew: true };
      });
      if (isNew) this.#start(record, steps);
      return record;
    };
    return this.#beginning.getOrInsertComputed(id, () =>
      write().finally(() => this.#beginning.delete(id)),
    );
  }

  #start(record: SagaRecord, steps: readonly CheckedStep<Tx>[]): void {
    const { id } = record;
    const coordinator = new Coordinator({ ...this.#deps, closing: this.#closing }, steps, record);
    const release = this.#deps.keepAlive();
    const ended = coordinator.run().finally(() => {
      this.#running.delete(id);
      release();
    });
    // A waiting caller gets the error, too; the next scan finds the saga.
    ended.catch(warnOfResumption);
    this.#running.set(id, { coordinator, ended });
  }

  /** Waits for a saga, whichever process runs it. */
  async #outcome(begun: SagaRecord): Promise<Record<string, unknown>> {
    // Poll quickly at first: most sagas end soon.
    for (let pauseMs = limits.sagaPollMs / 64; ; pauseMs *= 2) {
      const running = this.#running.get(begun.id);
      const record = running === undefined ? await this.#read(begun.id) : await running.ended;
      if (record !== null) {
        const { state, results } = record;
        // Clone, because all callers with this id share the record.
        if (state.kind === 'completed') return structuredClone(results);
        if (!isCalled(state)) throw errorOf(record, running?.coordinator.cause);
      } else if (running === undefined) {
        throw invalid(`Saga ${begun.id} has ended, and was deleted before this call read its end.`);
      }
      if (this.#refusal !== null) throw this.#refusal;
      if (this.#running.has(begun.id)) continue;
      await this.#closing.pause(Math.min(Math.ceil(pauseMs), limits.sagaPollMs));
    }
  }

  #read(id: string): Promise<SagaRecord | null> {
    const { database } = this.#deps;
    return repeat(this.#closing, () => database.update((records) => readAny(records, id)));
  }

  /** Heartbeats run independently, so that one unavailable shard does not delay the others. */
  #beat(): void {
    for (const { coordinator } of this.#running.values()) {
      coordinator.beat().catch(harmless('the next heartbeat comes before any takeover'));
    }
  }

  /** Resumes abandoned sagas. Resolves after a scan that began after this call. */
  #scan(): Promise<void> {
    if (this.#nextScan !== null) return this.#nextScan;
    const scan = this.#lastScan.then(() => {
      this.#nextScan = null;
      return this.#scanOnce().catch(warnOfResumption);
    });
    this.#nextScan = scan;
    this.#lastScan = scan;
    return scan;
  }

  async #scanOnce(): Promise<void> {
    const seen = new Map<string, SeenSaga>();
    for await (const [, bytes] of this.#deps.database.list(openPrefix)) {
      if (this.#closing.isClosed || this.#refusal !== null) return;
      if (!isSagaRecord(bytes)) continue;
      const record = decodeRecord(bytes);
      const { id, name, state } = record;
      const isHere = this.#running.has(id) || this.#beginning.has(id);
      const registered = this.#registered.get(name);
      const isFull = this.#running.size >= limits.sagasAtOnce;
      if (registered === undefined || !isCalled(state) || isFull || isHere) continue;
      if (!this.#isAbandoned(record, seen)) continue;
      // One failed claim does not block the others; the next scan retries it.
      const done = this.#claim(record, registered).catch((error: unknown) => {
        if (isThemisError(error, 'THEMIS_READ_ONLY')) this.#refusal = error;
        else warnOfResumption(error);
      });
      assert(this.#claiming === null, 'one saga is claimed at a time');
      this.#claiming = { id, done };
      await done;
      this.#claiming = null;
    }
    this.#seen = seen;
    this.#scanWhenDue();
  }

  #scanWhenDue(): void {
    const { clock, timers } = this.#deps;
    const nowMs = clock.monotonicMs();
    let delayMs: number = limits.sagaPollMs;
    for (const { sinceMs } of this.#seen.values()) {
      const leftMs = Math.ceil(sinceMs + limits.sagaAbandonedMs - nowMs);
      if (leftMs > 0) delayMs = Math.min(delayMs, leftMs);
    }
    this.#due?.cancel();
    const isBeforePoll = delayMs < limits.sagaPollMs && !this.#closing.isClosed;
    this.#due = isBeforePoll ? timers.after(delayMs, () => void this.#scan()) : null;
  }

  #isAbandoned({ id, runner, turn, beats }: SagaRecord, seen: Map<string, SeenSaga>): boolean {
    const { isAlone, runner: own, clock } = this.#deps;
    if (isAlone || runner === own || runner === noRunner) return true;
    const progress = `${runner} ${turn} ${beats}`;
    const before = this.#seen.get(id);
    const nowMs = clock.monotonicMs();
    const sinceMs = before?.progress === progress ? before.sinceMs : nowMs;
    seen.set(id, { progress, sinceMs });
    return nowMs - sinceMs >= limits.sagaAbandonedMs;
  }

  /** Of several competing processes, exactly one gets the saga. */
  async #claim(seen: SagaRecord, { steps, context }: RegisteredSaga<Tx>): Promise<void> {
    const { database, clock, runner } = this.#deps;
    const isSame = JSON.stringify(steps.map(nameOf)) === JSON.stringify(seen.steps);
    const event: SagaEvent = isSame
      ? { kind: 'claimed' }
      : {
          kind: 'parked',
          error: `it began with the steps ${seen.steps.join(', ')}, and others are registered`,
        };
    const claim = async (records: SagaRecords): Promise<SagaRecord | null> => {
      const record = await readOpen(records, seen.id);
      // An earlier attempt of this claim committed, but its answer was lost.
      if (record?.turn === seen.turn + 1 && record.runner === runner) return record;
      if (record?.turn !== seen.turn || record.runner !== seen.runner) return null;
      const next = { ...advance(record, steps, event), runner };
      writeRecord(records, next, 'notes', clock);
      return next;
    };
    const isOutcomeLost = (error: unknown) => isThemisError(error, 'THEMIS_OUTCOME_UNKNOWN');
    const claimed = await repeat(this.#closing, () => database.update(claim), isOutcomeLost);
    if (claimed === null || this.#closing.isClosed) return;
    context.runInAsyncScope(() => this.#start(claimed, steps));
  }
}

const nameOf = ({ name }: { readonly name: string }): string => name;
