/** Notices a peer that has calls open and answers none. One timer serves all of its calls. */
import { limits } from '../../runtime/config/index.js';
import type { TimerHandle, Timing } from '../../runtime/io/index.js';
import type { LoadLimit } from './load-limit.js';

/** A peer counts as silent only after this multiple of its usual latency. */
const usualAnswers = 4;
/** Late checks that are ignored: a busy event loop needs several turns to send and receive. */
const busyLooksMax = 4;

type WatchedQueue = Pick<LoadLimit, 'open' | 'answers' | 'usualMs'>;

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

  /** `silent` is called repeatedly during a silence, with backoff after `leaderElectionMs`. */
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
    else if (this.#allAnswers !== this.#answers) this.#restart();
    else if (!wasBusy || ++this.#busyLooks > busyLooksMax) {
      this.#silentMs += limits.leaderSilenceMs;
      const usualMs = Math.max(...this.#queues.map((queue) => queue.usualMs));
      const lateMs = this.#reportedMs - limits.leaderElectionMs;
      const gapMs = Math.min(lateMs, limits.leaderSilenceMsMax);
      if (this.#silentMs < Math.max(usualAnswers * usualMs, this.#reportedMs + gapMs)) return;
      this.#reportedMs = this.#silentMs;
      this.#silent(this.#silentMs);
    }
  }

  #restart(): void {
    this.#answers = this.#allAnswers;
    this.#silentMs = 0;
    this.#reportedMs = 0;
    this.#busyLooks = 0;
  }

  get #allAnswers(): number {
    return this.#queues.reduce((sum, { answers }) => sum + answers, 0);
  }
}
