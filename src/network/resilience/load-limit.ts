/**
 * Sheds load at the caller when a peer is saturated. A queue has no limit until it has kept growing
 * for half a second, so bursts and deep pipelines pass. From then on it admits as many calls as the
 * peer answers within a short wait (Little's law), until a second passes without a refusal. If
 * calls stay slow under that limit, a DepthProbe checks whether the link is the cause.
 */

import { harmless, KiB, ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { Clock, TimerHandle, Timing } from '../../runtime/io/index.ts';
import type { Counter } from '../../runtime/telemetry/index.ts';
import type { ResourceLedger } from './client-shares.ts';
import { DepthProbe } from './depth-probe.ts';

export interface LoadLimitDeps {
  /** Describes the queue's calls in messages, such as `Writes to shard 1`. */
  readonly name: string;
  readonly clock: Clock;
  /**
   * The trend over all of the caller's queues. A fixed number of calls may collect in the slowest
   * queue, which must not count as overload.
   */
  readonly all: QueueTrend;
  readonly refusals: Counter;
  /** Called when a call enters the empty queue. */
  readonly busy: () => void;
}

interface Overload {
  /** Answers per millisecond, smoothed. */
  readonly capacity: number;
  /** The limit: the number of calls that the peer answers within the allowed wait. */
  readonly calls: number;
  readonly probe: DepthProbe;
  /**
   * One rejected promise for all refusals of an interval. A stack trace, a throw or an unhandled
   * rejection would each cost more than the refused call.
   */
  readonly refusal: Promise<never>;
}

/** Weight of a slower sample in the moving average `usualMs`. A faster sample counts at once. */
const riseShare = 1 / 16;
/**
 * Weights of an interval's rate in the moving average of the capacity. A lower limit causes smaller
 * batches and so a lower rate, which must not lower the limit again at once.
 */
const capacityShares = { higher: 1 / 8, lower: 1 / 64 };
/** Factor by which `#ordinaryMs` moves toward each interval's wait; it converges to the median. */
const ordinaryStep = 1.05;
/** The allowed wait under overload, as a multiple of `#ordinaryMs`: larger batches are cheaper. */
const ordinaryWaits = 2.5;

export class LoadLimit {
  readonly #deps: LoadLimitDeps;
  readonly #own = new QueueTrend();
  #overload: Overload | null = null;
  #refusedMs = 0;
  #judgedAnswers = -1;
  /** When a call entered the empty queue; null after the next answer. */
  #busyMs: number | null = null;
  #usualMs: number | null = null;
  /** The median wait while the queue is not overloaded. */
  #ordinaryMs: number | null = null;

  constructor(deps: LoadLimitDeps) {
    this.#deps = deps;
  }

  /** Calls without an answer. */
  get open(): number {
    return this.#own.open;
  }

  get answers(): number {
    return this.#own.answers;
  }

  /** The open calls from which further calls are refused. */
  get callsMax(): number {
    return this.#overload === null ? Number.POSITIVE_INFINITY : callsMaxOf(this.#overload);
  }

  /** The latency of a call that finds the queue empty. */
  get usualMs(): number {
    return this.#usualMs ?? 0;
  }

  /**
   * Returns null if another call may begin, and otherwise a promise rejected with
   * THEMIS_OVERLOADED. With `mayRefuse` false, it only updates the state and returns null.
   */
  refusal(mayRefuse = true): Promise<never> | null {
    // Only answers change the verdict, so the calls of one burst share a reading of the clock.
    if (this.#overload === null && this.#own.answers === this.#judgedAnswers) return null;
    this.#judgedAnswers = this.#own.answers;
    const { clock, all, refusals } = this.#deps;
    const nowMs = clock.monotonicMs();
    const longMs = this.#longMs();
    all.advance(nowMs, longMs);
    if (this.#own.advance(nowMs, longMs)) this.#adjust(nowMs);
    if (this.#overload === null || this.#own.open < callsMaxOf(this.#overload)) return null;
    this.#refusedMs = nowMs;
    if (!mayRefuse) return null;
    refusals.inc();
    return this.#overload.refusal;
  }

  began(): void {
    const { clock, all, busy } = this.#deps;
    all.began();
    this.#own.began();
    const [overload, { open }] = [this.#overload, this.#own];
    if (overload !== null && !overload.probe.isTiming && open === callsMaxOf(overload)) {
      overload.probe.time(clock.monotonicMs(), open);
    }
    if (open > 1) return;
    // Take no sample under overload: a whole batch enters the empty queue, and its latency would
    // raise the limit.
    this.#busyMs = this.#overload === null ? clock.monotonicMs() : null;
    busy();
  }

  /** Must be called once for each `began`. */
  ended(): void {
    this.#deps.all.ended();
    this.#own.ended();
    if (this.#overload?.probe.answered()) {
      const { probe, calls } = this.#overload;
      // While the capacity sets the limit, that limit corrects a slightly long wait by itself.
      const expectedMs = calls > probe.depth ? this.#longMs() : this.#allowedMs();
      probe.judge(this.#deps.clock.monotonicMs(), expectedMs);
    }
    if (this.#busyMs === null) return;
    const tookMs = this.#deps.clock.monotonicMs() - this.#busyMs;
    const usualMs = this.#usualMs ?? tookMs;
    this.#usualMs = Math.min(tookMs, usualMs + (tookMs - usualMs) * riseShare);
    this.#busyMs = null;
  }

  #longMs(): number {
    return limits.overloadWaitMs + 2 * this.usualMs;
  }

  #allowedMs(): number {
    const extraMs = ordinaryWaits * (this.#ordinaryMs ?? 0) - 2 * this.usualMs;
    const { overloadedWaitMs, overloadedWaitMsMax } = limits;
    return 2 * this.usualMs + Math.min(Math.max(extraMs, overloadedWaitMs), overloadedWaitMsMax);
  }

  #followOrdinary(): void {
    const { waitMs } = this.#own;
    if (waitMs === null) return;
    const before = this.#ordinaryMs ?? waitMs;
    const next = waitMs > before ? before * ordinaryStep : before / ordinaryStep;
    this.#ordinaryMs = Math.max(this.usualMs, next);
  }

  #adjust(nowMs: number): void {
    const { isGrowing, rate } = this.#own;
    const { all, name } = this.#deps;
    const isSaturated = isGrowing && all.isGrowing;
    const lasts = this.#overload !== null && nowMs - this.#refusedMs < limits.overloadEndsMs;
    const wayMs = lasts ? 0 : (this.#overload?.probe.wayMs ?? 0);
    // Over a slow link the queue is never empty, so only the probe measures the latency.
    if (wayMs > this.usualMs) this.#usualMs = wayMs;
    if (!isSaturated && !lasts) {
      this.#overload = null;
      this.#followOrdinary();
      return;
    }
    const before = this.#overload?.capacity ?? rate;
    const capacity = before + (rate - before) * capacityShares[rate > before ? 'higher' : 'lower'];
    const message =
      `${name} arrive faster than the ${Math.round(capacity * 1000)} a second that are answered. ` +
      'Nothing was done; await earlier calls, or retry later.';
    const hints = { retryAfterMs: limits.loadIntervalMs };
    const refusal = Promise.reject(new ThemisError('THEMIS_OVERLOADED', message, undefined, hints));
    refusal.catch(harmless('refused callers get it'));
    this.#overload = {
      capacity,
      calls: Math.ceil(capacity * this.#allowedMs()),
      probe: this.#overload?.probe ?? new DepthProbe(),
      refusal,
    };
  }
}

function callsMaxOf({ calls, probe }: Overload): number {
  return Math.max(calls, probe.depth);
}

/** A long queue counts as growing once it has grown by `stepFactor`, `steps` times. */
const stepFactor = 1.5;
const steps = 2;

/** The growth of the queue since it became long. */
interface LongQueue {
  readonly sinceMs: number;
  /** The queue's length at the last growth step. */
  length: number;
  steps: number;
}

/**
 * Tracks whether a long queue of calls keeps growing although calls are answered. A single jump
 * does not count: an election causes one, and so do callers that each await their call.
 */
export class QueueTrend {
  /** Calls without an answer. */
  open = 0;
  /** Answers so far. */
  answers = 0;
  /** Answers per millisecond in the last interval. */
  rate = 0;
  /** The mean wait in the last interval, by Little's law; null if the queue was long. */
  waitMs: number | null = null;
  #long: LongQueue | null = null;
  #beganMs = Number.NEGATIVE_INFINITY;
  #answersBefore = 0;
  /** This field and the next three describe the current interval. */
  #wasEmpty = true;
  #most = 0;
  #calls = 0;
  /** The sum of the queue lengths that arriving calls found. */
  #ahead = 0;

  get isGrowing(): boolean {
    const long = this.#long;
    if (long === null || long.steps < steps) return false;
    return this.#beganMs - long.sinceMs >= limits.overloadAfterMs;
  }

  began(): void {
    this.#calls++;
    this.#ahead += this.open;
    if (++this.open > this.#most) this.#most = this.open;
  }

  ended(): void {
    this.answers++;
    if (--this.open === 0) this.#wasEmpty = true;
  }

  /**
   * Ends the current interval if it is due, and returns whether it did. An interval lasts at least
   * until an answer, because a saturated peer answers in ever larger batches. A queue counts as
   * long if its wait exceeds `longMs`.
   */
  advance(nowMs: number, longMs: number): boolean {
    const tookMs = nowMs - this.#beganMs;
    const answers = this.answers - this.#answersBefore;
    if (tookMs < limits.loadIntervalMs || (answers === 0 && this.open > 0)) return false;
    this.rate = answers / tookMs;
    this.#judge(nowMs, longMs);
    const isKnown = this.#long === null && this.#calls > 0 && answers > 0;
    this.waitMs = isKnown ? this.#ahead / this.#calls / this.rate : null;
    this.#calls = 0;
    this.#ahead = 0;
    this.#wasEmpty = this.open === 0;
    this.#most = this.open;
    this.#beganMs = nowMs;
    this.#answersBefore = this.answers;
    return true;
  }

  #judge(nowMs: number, longMs: number): void {
    const [length, long] = [this.#most, this.#long];
    const isLong = length > Math.max(this.rate * longMs, limits.overloadedCallsMin);
    if (!isLong) this.#long = null;
    else if (long === null || this.#wasEmpty || length * stepFactor < long.length) {
      this.#long = { sinceMs: nowMs, length, steps: 0 };
    } else if (length >= stepFactor * long.length) {
      long.length = length;
      long.steps++;
    }
  }
}

/**
 * Sheds load at a node whose clients each send too little to notice the overload. It refuses calls
 * like a LoadLimit, but never if there are only a few clients, and never the calls of a burst. Such
 * clients detect overload with their own LoadLimit. A client with few calls may use a reserve.
 */
export interface SharedLoad {
  readonly limit: LoadLimit;
  /** Connections with calls that the limit counts. */
  clients: number;
  /** Those calls, by the names of their clients. */
  readonly ledger: ResourceLedger;
  readonly refused: () => void;
}

/** The calls of one connection in a shared queue. */
export class LoadShare {
  readonly #load: SharedLoad;
  readonly #client: string;
  /** Weight of the client's open calls: 1 for each call, plus 1 for each KiB. */
  #weight = 0;
  #counted = 0;
  /** The client is sending a burst. Stays true until all of its calls are answered. */
  #isBurst = false;

  constructor(load: SharedLoad, client: string) {
    this.#load = load;
    this.#client = client;
  }

  /** Begins a call with arguments of this size. Rejects with THEMIS_OVERLOADED. */
  admit<T>(bytes: number, begin: () => Promise<T>): Promise<T> {
    const load = this.#load;
    const refusal = this.#isBurst ? null : load.limit.refusal(this.#mayBeRefused());
    if (refusal !== null) {
      load.refused();
      return refusal;
    }
    const answer = begin();
    const weight = 1 + Math.floor(bytes / KiB);
    this.#weight += weight;
    this.#isBurst ||= this.#weight > limits.burstCalls;
    if (this.#isBurst) while (this.#counted > 0) this.#uncount();
    else {
      if (this.#counted++ === 0) load.clients++;
      load.ledger.add(this.#client, 1);
      load.limit.began();
    }
    const ended = (): void => {
      this.#weight -= weight;
      if (!this.#isBurst) this.#uncount();
      else if (this.#weight === 0) this.#isBurst = false;
    };
    answer.then(ended, ended);
    return answer;
  }

  #mayBeRefused(): boolean {
    const { clients, ledger, limit: queue } = this.#load;
    if (clients < limits.overloadClientsMin) return false;
    const limit = queue.callsMax;
    const reserve = Math.ceil(limit / limits.reserveDivisor);
    return !ledger.admits(this.#client, 1, { limit, reserve });
  }

  #uncount(): void {
    this.#load.ledger.add(this.#client, -1);
    if (--this.#counted === 0) this.#load.clients--;
    this.#load.limit.ended();
  }
}

/** A peer counts as silent only after this multiple of its usual latency. */
const usualAnswers = 4;
/** Late checks that are ignored: a busy event loop needs several turns to send and receive. */
const busyLooksMax = 4;

type WatchedQueue = Pick<LoadLimit, 'open' | 'answers' | 'usualMs'>;

/** Notices a peer that has calls open and answers none. One timer serves all of its calls. */
export class SilenceWatch {
  readonly #time: Timing;
  readonly #queues: readonly WatchedQueue[];
  readonly #silent: (silentMs: number) => void;
  #looks: TimerHandle | null = null;
  #answers = 0;
  #silentMs = 0;
  #reportedMs = 0;
  #lookedMs = 0;
  /** Checks during this silence that ran late, because this process was busy or paused. */
  #busyLooks = 0;

  /** `silent` is called repeatedly during a silence, with backoff after `leaderPollMs`. */
  constructor(time: Timing, queues: readonly WatchedQueue[], silent: (silentMs: number) => void) {
    this.#time = time;
    this.#queues = queues;
    this.#silent = silent;
  }

  /** Watches until the queues are empty. */
  start(): void {
    if (this.#looks !== null) return;
    this.#restart();
    this.#lookedMs = this.#time.clock.monotonicMs();
    this.#looks = this.#time.timers.every(limits.leaderSilenceMs, () => this.#look());
  }

  stop(): void {
    this.#looks?.cancel();
    this.#looks = null;
  }

  #look(): void {
    const nowMs = this.#time.clock.monotonicMs();
    const wasBusy = nowMs - this.#lookedMs > 1.5 * limits.leaderSilenceMs;
    this.#lookedMs = nowMs;
    if (this.#queues.every(({ open }) => open === 0)) this.stop();
    else if (this.#allAnswers() !== this.#answers) this.#restart();
    else if (!wasBusy || ++this.#busyLooks > busyLooksMax) {
      this.#silentMs += limits.leaderSilenceMs;
      const usualMs = Math.max(...this.#queues.map((queue) => queue.usualMs));
      const lateMs = this.#reportedMs - limits.leaderPollMs;
      const gapMs = Math.min(lateMs / 2, limits.leaderSilenceMsMax);
      if (this.#silentMs < Math.max(usualAnswers * usualMs, this.#reportedMs + gapMs)) return;
      this.#reportedMs = this.#silentMs;
      this.#silent(this.#silentMs);
    }
  }

  #restart(): void {
    this.#answers = this.#allAnswers();
    this.#silentMs = 0;
    this.#reportedMs = 0;
    this.#busyLooks = 0;
  }

  #allAnswers(): number {
    return this.#queues.reduce((sum, { answers }) => sum + answers, 0);
  }
}
