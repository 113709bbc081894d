/** The progress of the archive's writer, as the writer and the other nodes see it. */
import { harmless } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { Clock } from '../../../runtime/io/index.ts';
import type { ArchiveProgress } from '../../contract/index.ts';

/** A write waits for the running round and for its own, so less lag than this is out of reach. */
const roundsOfLag = 3;

/** Measures one writer. Times are monotonic. */
export class OwnProgress {
  readonly #clock: Clock;
  /** The time of the newest cut that needs no more shipping. */
  shippedMs: number;
  #fastestRoundMs: number | null = null;
  #answers = 0;
  #answeredMs: number;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.shippedMs = clock.monotonicMs();
    this.#answeredMs = this.shippedMs;
  }

  roundTook(ms: number): void {
    this.#fastestRoundMs = Math.min(ms, this.#fastestRoundMs ?? ms);
  }

  /**
   * `answers` counts the archive's successful requests. Null while neither those nor the shipped
   * time advance: the archive hangs, or a shard has no leader, and slower writes would not help.
   */
  sample(answers: number, cutMs: number): ArchiveProgress | null {
    const nowMs = this.#clock.monotonicMs();
    if (answers > this.#answers) this.#answeredMs = nowMs;
    this.#answers = answers;
    if (nowMs - Math.max(this.#answeredMs, this.shippedMs) > limits.archiveStallMs) return null;
    const reachableMs = Math.max(limits.archiveTargetMs, roundsOfLag * (this.#fastestRoundMs ?? 0));
    return {
      lagMs: nowMs - this.shippedMs,
      targetMs: Math.min(reachableMs, limits.archiveTargetMsMax),
      cutMs,
    };
  }
}

/** Asks another node. Invariant: one request runs at a time. */
export class AskedProgress {
  readonly #clock: Clock;
  #answer: { readonly progress: ArchiveProgress | null; readonly atMs: number } | null = null;
  #isAsking = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns the last answer unless it is outdated, and asks for the next. */
  sample(ask: () => Promise<ArchiveProgress | null>): ArchiveProgress | null {
    if (!this.#isAsking) this.#ask(ask).catch(harmless('the last answer expires'));
    if (this.#answer?.progress == null) return null;
    const { progress, atMs } = this.#answer;
    const ageMs = this.#clock.monotonicMs() - atMs;
    if (ageMs > limits.archiveStallMs) return null;
    // An answer is usually one tick old. A writer that answers later is overloaded.
    return { ...progress, lagMs: progress.lagMs + Math.max(0, ageMs - limits.archiveCutMs) };
  }

  async #ask(ask: () => Promise<ArchiveProgress | null>): Promise<void> {
    this.#isAsking = true;
    try {
      const progress = await ask();
      this.#answer = { progress, atMs: this.#clock.monotonicMs() };
    } finally {
      this.#isAsking = false;
    }
  }
}
