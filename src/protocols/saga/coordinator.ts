/**
 * Runs one saga: calls the function that its record names, records the result, and repeats until
 * the end. After any interruption, another process can continue from the record.
 *
 * Invariants:
 * - A function is called only after the record that names it is durable.
 * - Every write checks the record's fencing token, `turn`. After a takeover, neither this
 *   coordinator nor a function that it called can write.
 * - At most one call is awaited at a time.
 */
import {
  assert,
  inCallerContext,
  invalid,
  isThemisError,
  must,
  ThemisError,
} from '../../runtime/base/index.ts';
import { isOutage, type Timing } from '../../runtime/io/index.ts';
import type { Closing } from './closing.ts';
import type { CheckedStep, CompensationContext, StepTransactionOptions } from './definition.ts';
import { advance, type CalledState, isCalled, type SagaEvent, type StepPlan } from './protocol.ts';
import { readAny, readOpen, writeRecord } from './records.ts';
import { repeat, retryDelayMs } from './repeat.ts';
import type { SagaDatabase } from './saga-database.ts';
import type { SagaMeter } from './saga-metrics.ts';
import {
  type Direction,
  type Effect,
  encodeRecord,
  jsonOf,
  openKey,
  type SagaRecord,
} from './saga-record.ts';
import { storedFailure } from './step-failure.ts';

export interface CoordinatorDeps<Tx> extends Timing {
  readonly database: SagaDatabase<Tx>;
  readonly closing: Closing;
  /** Null while the database is not open. */
  readonly meter: () => SagaMeter | null;
}

type CallContext<Tx> = CompensationContext<unknown, Record<string, unknown>, Tx>;

/** The transaction of one call of a step's function. */
interface CallTransaction {
  hasBegun: boolean;
  /** The function has begun a write or a transaction of any kind. */
  hasWritten: boolean;
  /** Holds the transaction until it has settled and the function has awaited it. */
  readonly running: Set<Promise<unknown>>;
}

export class Coordinator<Tx> {
  readonly #deps: CoordinatorDeps<Tx>;
  readonly #steps: readonly CheckedStep<Tx>[];
  #record: SagaRecord;
  #turnAtLastBeat = 0;
  /** Interrupts the function that is being called. */
  #stop: ((reason: ThemisError) => void) | null = null;
  /** The `turn` of the last call if it may have taken effect; null if it certainly failed. */
  #calledTurn: number | null = null;
  /** Adds a note about the last call to the record, in the write of its outcome. */
  #mark: ((record: SagaRecord) => SagaRecord) | null = null;
  #lastThrown: unknown;
  #cause: unknown;

  /** The `runner` of `record` must be this process. */
  constructor(deps: CoordinatorDeps<Tx>, steps: readonly CheckedStep<Tx>[], record: SagaRecord) {
    this.#deps = deps;
    this.#steps = steps;
    this.#record = record;
  }

  /** The thrown value that made the saga compensate or park, if this process caught it. */
  get cause(): unknown {
    return this.#record.state.kind === 'parked' ? this.#lastThrown : this.#cause;
  }

  /**
   * Resolves with the record when the saga has ended or is parked, and with null when another
   * process has taken it over. Rejects when the database is closed or fails.
   */
  async run(): Promise<SagaRecord | null> {
    for (;;) {
      const { state } = this.#record;
      if (!isCalled(state)) return this.#record;
      if (state.failures > 0) await this.#deps.closing.pause(retryDelayMs(state.failures));
      const event = await this.#call(this.#record, state);
      if (event.kind === 'failed' && event.isInDoubt !== true) this.#calledTurn = null;
      this.#deps.meter()?.called(state.kind, event.kind !== 'failed');
      const next = await this.#advance(event);
      if (next === null) return null;
      if (state.kind === 'running') this.#cause = this.#lastThrown;
      this.#record = next;
      this.#countEnd();
    }
  }

  /**
   * Writes a heartbeat for other processes, unless the saga has advanced since the last call.
   * Interrupts the function if another process has taken the saga over.
   */
  async beat(): Promise<void> {
    const [own, stop] = [this.#record, this.#stop];
    const { id, turn } = own;
    const hasMoved = turn !== this.#turnAtLastBeat;
    this.#turnAtLastBeat = turn;
    if (hasMoved) return;
    const isOwn = await this.#deps.database.update(async (records) => {
      const record = await readOpen(records, id);
      if (record === null || !isTurnOf(own, record)) return false;
      records.put(openKey(id), encodeRecord({ ...record, beats: record.beats + 1 }, 'notes'));
      return true;
    });
    // If the call has returned meanwhile, this coordinator may have changed `turn` itself.
    if (isOwn || stop !== this.#stop) return;
    const message = `Another process has taken saga ${id} over; end this call.`;
    stop?.(new ThemisError('THEMIS_TRANSACTION_ENDED', message));
  }

  /** Returns the steps if a call for this record began and its outcome is unrecorded; else none. */
  interruptedPlan({ turn }: SagaRecord): readonly StepPlan[] {
    return turn === this.#calledTurn ? this.#steps : [];
  }

  #countEnd(): void {
    const { state, begunMs } = this.#record;
    if (isCalled(state)) return;
    const seconds = Math.max(0, this.#deps.clock.wallMs() - begunMs) / 1000;
    this.#deps.meter()?.stopped(state.kind, seconds);
  }

  async #call(record: SagaRecord, { kind, step: position }: CalledState): Promise<SagaEvent> {
    assert(this.#stop === null, 'a saga awaits one call at a time');
    const step = must(this.#steps[position], 'a step');
    this.#deps.closing.check();
    const { timeoutMs } = step;
    const { closing, timers, database } = this.#deps;
    const controller = new AbortController();
    const { signal } = controller;
    const stop = inCallerContext((reason: unknown) => controller.abort(reason));
    const stopped = new Promise<never>((_, reject) => {
      signal.addEventListener('abort', () => reject(signal.reason), { once: true });
    });
    const ignore = closing.listen(stop);
    const timer = timers.after(timeoutMs, () => {
      const message = `It took longer than ${timeoutMs} ms.`;
      stop(new ThemisError('THEMIS_DEADLINE_EXCEEDED', message));
    });
    this.#stop = stop;
    this.#calledTurn = record.turn;
    this.#mark = null;
    this.#lastThrown = undefined;
    const own: CallTransaction = { hasBegun: false, hasWritten: false, running: new Set() };
    try {
      const context = this.#contextOf(record, step, signal, own);
      const call = () => Promise.race([callOf(kind, step, context), stopped]);
      const onWrite = () => {
        own.hasWritten = true;
      };
      const isObserved = kind === 'running' && step.isCompensated;
      const result = await ((isObserved && database.observeWrites?.(onWrite, call)) || call());
      // A transaction that the function has not awaited still belongs to its step.
      if (own.running.size > 0) await Promise.race([...own.running, stopped]);
      if (kind === 'running' && !own.hasBegun) this.#mark = withReturned;
      else if (kind === 'compensating' && own.hasBegun && isUnsure(record, step.name))
        return this.#parkUnsure(step.name);
      return answerOf(step.name, kind === 'running' ? result : undefined);
    } catch (error) {
      closing.check();
      const what = kind === 'running' ? step.name : `compensation of ${step.name}`;
      this.#lastThrown = error;
      if (own.hasWritten && !own.hasBegun)
        this.#mark = (one) => ({ ...one, unsureStep: step.name });
      return { kind: 'failed', ...storedFailure(what, error), isInDoubt: signal.aborted };
    } finally {
      this.#stop = null;
      timer.cancel();
      ignore();
    }
  }

  /** The compensation's transaction has not run. Only an operator knows whether that is right. */
  #parkUnsure(step: string): SagaEvent {
    this.#mark = (record) => ({ ...record, unsureStep: undefined });
    const error =
      `${step} failed after a write through the database, so its compensation's transaction has ` +
      'not run. Undo that write yourself, and let the step write through its own `transaction`';
    return { kind: 'parked', error };
  }

  #contextOf(
    record: SagaRecord,
    step: CheckedStep<Tx>,
    signal: AbortSignal,
    own: CallTransaction,
  ): CallContext<Tx> {
    const { id, input, results, state } = record;
    const runKey = `${id}/${step.name}`;
    const isRun = state.kind === 'running';
    return {
      id,
      input,
      results,
      key: isRun ? runKey : `${runKey}/compensate`,
      runKey,
      signal,
      transaction: (work, options) => {
        if (own.hasBegun) {
          const message = `Step ${step.name} makes two transactions; make a step for each.`;
          return Promise.reject(invalid(message));
        }
        own.hasBegun = true;
        return trackUntilAwaited(
          this.#effect(record, step.name, isRun ? 'done' : 'undone', work, options),
          own.running,
        );
      },
    };
  }

  /**
   * Runs a step's transaction, and marks it in the saga's record in the same commit, so that it
   * takes effect exactly once.
   */
  #effect<T>(
    called: SagaRecord,
    step: string,
    kind: Effect['kind'],
    work: (tx: Tx) => Promise<T> | T,
    options: StepTransactionOptions | undefined,
  ): Promise<T | undefined> {
    const { database } = this.#deps;
    // An error of `work` says nothing about the commit, whatever its code.
    let hasWorkFailed = false;
    const attempt = (): Promise<T | undefined> =>
      database.transaction(async (records, withTx) => {
        hasWorkFailed = false;
        const record = await readOpen(records, called.id);
        if (record === null || !isTurnOf(called, record)) throw lateError(called, step);
        const before = Object.hasOwn(record.effects, step) ? record.effects[step] : undefined;
        if (before?.kind === kind) return before.result as T | undefined;
        // `run` or its transaction failed, and committed nothing that could be undone.
        if (kind === 'undone' && before === undefined) return undefined;
        hasWorkFailed = true;
        const result = await withTx(work);
        hasWorkFailed = false;
        const effect = { kind, result: jsonOf(`The result of the transaction of ${step}`, result) };
        const effects = { ...record.effects, [step]: effect };
        const change = kind === 'done' ? 'data' : 'notes';
        records.put(openKey(called.id), encodeRecord({ ...record, effects }, change));
        return result;
      }, options);
    return repeat(
      this.#deps.closing,
      attempt,
      (error) => !hasWorkFailed && isOutage(error, 'step'),
    );
  }

  /** Null when another process has taken the saga over. */
  async #advance(event: SagaEvent): Promise<SagaRecord | null> {
    try {
      return await repeat(this.#deps.closing, () => this.#write(event));
    } catch (error) {
      if (event.kind !== 'answered' || !isTooLong(error)) throw error;
      const { state } = this.#record;
      const { name } = must(isCalled(state) ? this.#steps[state.step] : undefined, 'a step');
      return this.#advance({ kind: 'unstorable', error: storedFailure(name, error).error });
    }
  }

  #write(event: SagaEvent): Promise<SagaRecord | null> {
    const { database, clock } = this.#deps;
    return database.update(async (records) => {
      const record = await readAny(records, this.#record.id);
      if (record === null) return null;
      // An earlier attempt of this write committed, but its answer was lost.
      if (isTurnOf({ ...this.#record, turn: this.#record.turn + 1 }, record)) return record;
      if (!isTurnOf(this.#record, record)) return null;
      const next = advance(this.#mark?.(record) ?? record, this.#steps, event);
      const isResult = event.kind === 'answered' && record.state.kind === 'running';
      writeRecord(records, next, isResult ? 'data' : 'notes', clock);
      return next;
    });
  }
}

function isUnsure({ unsureStep, effects }: SagaRecord, step: string): boolean {
  return unsureStep === step && !Object.hasOwn(effects, step);
}

/** Marks the running step as having taken effect elsewhere, so that its compensation may write. */
function withReturned(record: SagaRecord): SagaRecord {
  const { state, steps, effects } = record;
  const step = must(isCalled(state) ? steps[state.step] : undefined, 'a step');
  // An earlier call of `run` may have committed a transaction.
  if (Object.hasOwn(effects, step)) return record;
  return { ...record, effects: { ...effects, [step]: { kind: 'returned' } } };
}

/**
 * Keeps a transaction in `unseen` until it has settled and the step's function has awaited it. So a
 * failure that the function ignores fails the step, instead of being an unhandled rejection.
 */
function trackUntilAwaited<T>(effect: Promise<T>, unseen: Set<Promise<unknown>>): Promise<T> {
  unseen.add(effect);
  effect.catch(() => undefined); // The function or its step gets it.
  // Not a native promise, because `await` would bypass the `then` of a native promise.
  const seen: Promise<T> = Object.create(Promise.prototype);
  // biome-ignore lint/suspicious/noThenProperty: it is meant to be awaited
  seen.then = (fulfilled, rejected) => {
    return effect.finally(() => unseen.delete(effect)).then(fulfilled, rejected);
  };
  return seen;
}

/** Whether the record exceeds the size limit of sagas, or of a log with small segments. */
function isTooLong(error: unknown): boolean {
  const codes = ['THEMIS_CONFIG_INVALID', 'THEMIS_BATCH_TOO_LARGE'] as const;
  return codes.some((code) => isThemisError(error, code));
}

function answerOf(step: string, result: unknown): SagaEvent {
  try {
    // A step that ends with `fetch` has taken effect, and must not fail for its response.
    const isResponse = Object.prototype.toString.call(result) === '[object Response]';
    return { kind: 'answered', result: isResponse ? {} : jsonOf('Its result', result) };
  } catch (error) {
    return { kind: 'unstorable', error: storedFailure(step, error).error };
  }
}

/** Turns a synchronous throw into a rejection. */
async function callOf<Tx>(
  kind: Direction,
  { run, compensate }: CheckedStep<Tx>,
  context: CallContext<Tx>,
): Promise<unknown> {
  if (kind === 'running') return run(context);
  if (compensate !== undefined) return compensate(context);
  // An earlier version of the application began to compensate this step.
  throw invalid('the step is registered without `compensate`; register one, and resume the saga');
}

/** Whether the stored record still has the fencing token and the runner of `own`. */
function isTurnOf(own: SagaRecord, record: SagaRecord): boolean {
  return record.turn === own.turn && record.runner === own.runner;
}

function lateError({ id }: SagaRecord, step: string): ThemisError {
  const message = `Saga ${id} has gone on without this call of ${step}; nothing was written.`;
  return new ThemisError('THEMIS_TRANSACTION_ENDED', message);
}
