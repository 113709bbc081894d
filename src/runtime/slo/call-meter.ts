/**
 * Counts and times calls on the hot path. Every call is counted. Reading the clock and following a
 * promise would add a tenth to a cached read, so above about 1,000 calls a second only a sample is
 * timed, and each sample is weighted by the calls that were skipped.
 */
import { codeOf } from '../base/index.ts';
import type { Clock, Timers } from '../io/index.ts';
import type { CallSampler, CallSubject, SampledKeys } from './call-sampler.ts';
import { columns, type KindNumber, kinds, shardAt, shardColumns, Tally } from './tally.ts';

/** Errors that are the store's fault. Conflicts, bad input and errors that routers retry are not. */
const faults: ReadonlySet<string | undefined> = new Set([
  'THEMIS_ASSERTION',
  'THEMIS_BLOB_LOST',
  'THEMIS_DEVICES_TOO_FEW',
  'THEMIS_DEVICE_FAILED',
  'THEMIS_DEVICE_FULL',
  'THEMIS_DISK_FULL',
  'THEMIS_IO',
  'THEMIS_LOG_CORRUPT',
  'THEMIS_LOG_FAILED',
  'THEMIS_OVERLOADED',
  'THEMIS_RESOURCES_EXHAUSTED',
  'THEMIS_SHARDS_MISSING',
  'THEMIS_RANGE_DAMAGED',
  'THEMIS_STATE_CORRUPT',
  'THEMIS_TASK_FAILED',
  'THEMIS_UNAVAILABLE',
]);

/** A router tries again after these. */
const repeated: ReadonlySet<string | undefined> = new Set([
  'THEMIS_NOT_LEADER',
  'THEMIS_SESSION_EXPIRED',
  'THEMIS_SESSION_GAP',
  'THEMIS_SLOT_MOVED',
  'THEMIS_TRANSACTION_CONFLICT',
]);

/** A router tries again after these, or counts the call itself. */
const unanswered: ReadonlySet<string | undefined> = new Set([
  'THEMIS_DEADLINE_EXCEEDED',
  'THEMIS_OUTCOME_UNKNOWN',
  'THEMIS_OVERLOADED',
  'THEMIS_UNAVAILABLE',
]);

const excused = new WeakSet<object>();

/** Marks an error as the caller's own, whatever its code: that of a callback, or of a signal. */
export function excuse(error: object): void {
  excused.add(error);
}

export function isExcused(error: unknown): boolean {
  return excused.has(error as object);
}

export function isGivenUp(kind: number, error: unknown): boolean {
  const code = codeOf(error);
  // The time of a transaction includes its callback.
  if (kind === kinds.transaction && code === 'THEMIS_DEADLINE_EXCEEDED') return false;
  return unanswered.has(code);
}

/** Whether this error ends the call, so that the node counts it. Otherwise the router retries. */
export function endsCall(kind: number, error: unknown): boolean {
  const code = codeOf(error);
  // A router then reads each key by a cursor.
  if (kind === kinds.read && code === 'THEMIS_VALUE_TOO_LARGE') return false;
  return !repeated.has(code) && !isGivenUp(kind, error);
}

/**
 * The longest stride between samples. A prime, so that it does not align with a pattern of calls.
 */
const strideMax = 251;
/** The first calls of a kind in each window are all timed; then the stride grows with the count. */
const windowMs = 100;
const timedCallsMin = 100;
/** Bounds the share of calls that follow a window's last sample, and are not timed. */
const stridesOfWindowMin = 16;
const kindCount = Object.keys(kinds).length;

/** The result of `begin` for a call that is not timed. */
export const untimed = -1;

export type CallTimer = Pick<CallMeter, 'begin' | 'end' | 'ended' | 'count'>;

/** For calls that another process measures. */
export const unmeasured: CallTimer = {
  begin: () => untimed,
  end: (_kind, _beganMs, call) => call,
  ended: () => undefined,
  count: (_kind, call) => call,
};

export interface CallMeterDeps {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly timers: Pick<Timers, 'after'>;
  /** Its work yields to the timed calls. */
  readonly background?: { readonly load: { observe(ms: number, calls: number): void } };
}

export class CallMeter {
  /** Receives the timed calls; set by the monitor. */
  sampler: CallSampler | null = null;
  /** Set while the handler of a client's call runs synchronously, so that no call has to pass it. */
  client: string | null = null;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #timers: Pick<Timers, 'after'>;
  readonly #background: CallMeterDeps['background'];
  readonly #followsAll: boolean;
  /** Cumulative, without the calls in `#skipped`. */
  readonly #tally = new Tally();
  /** By kind: calls since the last timed one, how many to skip, and the calls of the window. */
  readonly #skipped = new Int32Array(kindCount);
  readonly #strides = new Int32Array(kindCount);
  readonly #inWindow = new Float64Array(kindCount);
  #windowEndMs = Number.NEGATIVE_INFINITY;
  #hasTimer = false;
  readonly #sumsMs = new Float64Array(kindCount);
  /** The weight of the last sample: the number of calls that it represents. */
  readonly #weights = new Int32Array(kindCount);

  /** With `failures: 'reported'` the store calls `failed` itself, so successes cost nothing. */
  constructor({ clock, timers, background }: CallMeterDeps, failures: 'followed' | 'reported') {
    this.#clock = clock;
    this.#timers = timers;
    this.#background = background;
    this.#followsAll = failures === 'followed';
  }

  /** Counts a call. Pass the result to `end` before the next call of its kind begins. */
  begin(kind: KindNumber): number {
    if (++(this.#skipped[kind] as number) < (this.#strides[kind] as number)) return untimed;
    return this.#sample(kind);
  }

  /** Returns the call. */
  end<T>(kind: KindNumber, beganMs: number, call: Promise<T>, keys?: SampledKeys): Promise<T> {
    if (beganMs !== untimed) this.#time(kind, beganMs, call, keys);
    else if (this.#followsAll) call.then(undefined, this.failed);
    return call;
  }

  /** `end` for a synchronous call. */
  ended(kind: KindNumber, beganMs: number, keys?: SampledKeys): void {
    if (beganMs === untimed) return;
    const [nowMs, weight] = [this.#clock.monotonicMs(), this.#weights[kind] as number];
    this.#observe(kind, nowMs - beganMs, weight);
    this.sampler?.ended(kind, beganMs, nowMs, weight, keys);
  }

  /** Counts a call without timing it, since its caller sets its duration, as with a stream. */
  count<T>(kind: KindNumber, call: Promise<T>): Promise<T> {
    this.#tally.add(kind, 1);
    return this.end(kind, untimed, call);
  }

  /** Like `begin`, for one attempt of a router. Only `endAttempt` counts it. */
  beginAttempt(kind: KindNumber): number {
    this.#tally.add(kind, -1);
    return this.begin(kind);
  }

  /**
   * Counts an attempt when it has ended, if that ends its call. `refusalOf` finds the error of an
   * attempt that resolves with it. Only a timed attempt needs a `subject`. Returns the attempt.
   */
  endAttempt<T>(
    kind: KindNumber,
    beganMs: number,
    attempt: Promise<T>,
    refusalOf?: (result: T) => unknown,
    subject?: CallSubject,
  ): Promise<T> {
    const timed = beganMs === untimed ? null : this.#follow(kind, beganMs, subject ?? {});
    const ended = (error: unknown): void => {
      timed?.(error);
      if (error === null) this.#tally.add(kind, 1);
      else this.refusedAttempt(kind, error);
    };
    attempt.then((result) => ended(refusalOf?.(result) ?? null), ended);
    return attempt;
  }

  /** Counts the attempt, if its error ends the call. */
  refusedAttempt(kind: KindNumber, error: unknown): void {
    if (!endsCall(kind, error)) return;
    this.#tally.add(kind, 1);
    this.failed(error);
  }

  /** Adds calls that failed at their router, which no replica answered. */
  gaveUp(kind: number, calls: number): void {
    for (const column of [kind, columns.failedCalls, columns.givenUpCalls]) {
      this.#tally.add(column, calls);
    }
  }

  /** Counts an error if it is the store's fault. */
  readonly failed = (error: unknown): void => {
    if (!faults.has(codeOf(error)) || isExcused(error)) return;
    this.#tally.add(columns.failedCalls, 1);
  };

  countShard(shard: number): void {
    this.#tally.add(shardAt(shard) + shardColumns.calls, 1);
  }

  elected(ms: number): void {
    this.#tally.add(kinds.election, 1);
    this.#observe(kinds.election, ms, 1);
  }

  /** A copy of everything since the start. */
  total(): Tally {
    const total = new Tally().include(this.#tally);
    for (const [kind, calls] of this.#skipped.entries()) total.add(kind, calls);
    return total;
  }

  /** The sum of a kind's durations. */
  sumMs(kind: KindNumber): number {
    return this.#sumsMs[kind] as number;
  }

  #sample(kind: KindNumber): number {
    const nowMs = this.#clock.monotonicMs();
    const calls = this.#skipped[kind] as number;
    this.#skipped[kind] = 0;
    this.#tally.add(kind, calls);
    this.#weights[kind] = calls;
    if (nowMs >= this.#windowEndMs) {
      this.#windowEndMs = nowMs + windowMs;
      this.#inWindow.fill(0);
    }
    const count = (this.#inWindow[kind] as number) + calls;
    this.#inWindow[kind] = count;
    if (count > timedCallsMin) {
      this.#strides[kind] = Math.min(strideMax, Math.floor(count / stridesOfWindowMin) | 1);
      if (!this.#hasTimer) this.#timers.after(windowMs, this.#endStrides);
      this.#hasTimer = true;
    }
    return nowMs;
  }

  /**
   * A timer resets the strides: skipped calls read no clock, so they cannot detect a burst's end.
   */
  readonly #endStrides = (): void => {
    for (const [kind, calls] of this.#skipped.entries()) this.#tally.add(kind, calls);
    this.#skipped.fill(0);
    this.#strides.fill(0);
    this.#hasTimer = false;
  };

  #time(kind: KindNumber, beganMs: number, call: Promise<unknown>, keys?: SampledKeys): void {
    const timed = this.#follow(kind, beganMs, { keys });
    call.then(
      () => timed(null),
      (error: unknown) => {
        timed(error ?? undefined);
        if (this.#followsAll) this.failed(error);
      },
    );
  }

  /** Returns the function that ends a timed call; its argument is null after a success. */
  #follow(kind: KindNumber, beganMs: number, subject: CallSubject): (error: unknown) => void {
    const weight = this.#weights[kind] as number;
    const sampled = this.sampler?.follow(kind, beganMs, weight, subject);
    return (error) => {
      const nowMs = this.#clock.monotonicMs();
      if (error === null) this.#observe(kind, nowMs - beganMs, weight);
      sampled?.(nowMs, error);
    };
  }

  #observe(kind: KindNumber, ms: number, weight: number): void {
    this.#tally.observe(kind, ms, weight);
    (this.#sumsMs[kind] as number) += ms * weight;
    // The caller decides how long a scan or a transaction takes.
    const isShort = kind === kinds.read || kind === kinds.write;
    if (kind !== kinds.election) this.#background?.load.observe(isShort ? ms : 0, weight);
  }
}
