/** Notices a peer that has calls open and answers none. One timer serves all of its calls. */
import { limits } from '../config/index.js';
import type { TimerHandle, Timers } from '../io/index.js';
import type { LoadLimit } from './load-limit.js';

/** A peer is late after so many of its usual answers. */
const usualAnswers = 4;

type WatchedQueue = Pick<LoadLimit, 'open' | 'answers' | 'usualMs'>;

export class SilenceWatch {
  readonly #timers: Timers;
  readonly #queues: readonly WatchedQueue[];
  readonly #silent: (silentMs: number) => void;
  #looks: TimerHandle | null = null;
  #answers = 0;
  #silentMs = 0;
  #reportedMs = 0;

  /** `silent` is called again while the silence lasts, after an election's time ever more rarely. */
  constructor(timers: Timers, queues: readonly WatchedQueue[], silent: (silentMs: number) => void) {
    this.#timers = timers;
    this.#queues = queues;
    this.#silent = silent;
  }

  /** Watches until the queues are empty. */
  start(): void {
    if (this.#looks !== null) return;
    this.#restart();
    this.#looks = this.#timers.every(limits.leaderSilenceMs, () => this.#look());
  }

  stop(): void {
    this.#looks?.cancel();
    this.#looks = null;
  }

  #look(): void {
    if (this.#queues.every(({ open }) => open === 0)) this.stop();
    else if (this.#allAnswers !== this.#answers) this.#restart();
    else {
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
  }

  get #allAnswers(): number {
    return this.#queues.reduce((sum, { answers }) => sum + answers, 0);
  }
}
