/**
 * Paces the reads of several keys on one connection. The length of an answer is unknown before its
 * read, and may be `valueBytesMax`, so a burst must not begin at once. A read has a slot from its
 * start until its answer is sent, and the answers set the number of slots:
 *
 *   while reads wait   each answer adds one, so short reads soon get the slots that they need
 *   a long answer      leaves as many as `windowBytes` has room for
 *   unused slots       go after `readWindowMs`
 *
 * A read that takes long, as for a lock or a leader, gives up its slot until it has its answer.
 * Other calls need no slot, so they pass a burst.
 */
import { limits } from '../../../runtime/config/index.ts';
import type { TimerHandle, Timers } from '../../../runtime/io/index.ts';

export type AnswerBody = Uint8Array | undefined;

/** Below the bytes at which the connection stops reading calls. */
const windowBytes = limits.answersWaitingBytesMax / 2;

/** Invariants: reads begin in their order, and wait only while all slots are taken. */
export class ReadWindow {
  readonly #timers: Timers;
  readonly #whenSent: (answer: Uint8Array) => Promise<void> | null;
  readonly #waiting: (() => void)[] = [];
  /** The slots of reads that have no answer yet. */
  readonly #reading = new Set<object>();
  #sending = 0;
  #slots: number = limits.readWindowSlots;
  /** Most slots taken since the last check for unused ones. */
  #peak = 0;
  #isLastLong = false;
  #patience: TimerHandle | null = null;
  #shrinking: TimerHandle | null = null;

  /** `whenSent`: see Answerer. */
  constructor(timers: Timers, whenSent: (answer: Uint8Array) => Promise<void> | null) {
    this.#timers = timers;
    this.#whenSent = whenSent;
  }

  run(read: () => Promise<AnswerBody>): Promise<AnswerBody> {
    // The row `answers` alone paces such a flood, and refuses it if it must.
    if (this.#waiting.length >= limits.rpcCallsMax) return read();
    return new Promise((resolve) => {
      this.#waiting.push(() => resolve(this.#read(read)));
      this.#admit();
    });
  }

  get #taken(): number {
    return this.#reading.size + this.#sending;
  }

  #admit(): void {
    while (this.#waiting.length > 0 && this.#taken < this.#slots) this.#waiting.shift()?.();
    this.#peak = Math.max(this.#peak, this.#taken);
    if (this.#waiting.length > 0 && this.#reading.size > 0) this.#patience ??= this.#losePatience();
    if (this.#slots !== limits.readWindowSlots) this.#shrinking ??= this.#shrinkLater();
  }

  async #read(read: () => Promise<AnswerBody>): Promise<AnswerBody> {
    const slot = {};
    this.#reading.add(slot);
    try {
      const answer = await read();
      this.#answered(answer);
      return answer;
    } finally {
      this.#reading.delete(slot);
      this.#admit();
    }
  }

  #answered(answer: AnswerBody): void {
    const fitting = Math.max(1, Math.floor(windowBytes / (answer?.length ?? 0)));
    this.#slots = Math.min(fitting, this.#slots + (this.#waiting.length > 0 ? 1 : 0));
    const sent = answer && this.#whenSent(answer);
    this.#isLastLong = Boolean(sent);
    if (!sent) return;
    this.#sending++;
    void sent.then(() => {
      this.#sending--;
      this.#admit();
    });
  }

  /** After a long answer, a slow read is more likely long than blocked. */
  #losePatience(): TimerHandle {
    const begun = [...this.#reading];
    const delayMs = this.#isLastLong ? limits.rpcStalledMs / 2 : limits.readSlotMs;
    return this.#timers.after(delayMs, () => {
      this.#patience = null;
      for (const slot of begun) this.#reading.delete(slot);
      this.#admit();
    });
  }

  #shrinkLater(): TimerHandle {
    return this.#timers.after(limits.readWindowMs, () => {
      this.#shrinking = null;
      const needed = Math.max(limits.readWindowSlots, 2 * this.#peak);
      this.#slots = this.#peak === 0 ? needed : Math.min(this.#slots, needed);
      this.#peak = 0;
      this.#admit();
    });
  }
}
