/**
 * Reserves the memory of an answer before its read, for one connection. The size is unknown then,
 * so a read reserves as much as the last answer took, and `answerGuessBytes` at least. An answer
 * that is longer, and finds no room for the rest, is dropped and read again in its turn. A read
 * that waits long, as for a lock or a leader, returns its memory, so that other reads go on.
 *
 * A read that gathers several keys from the leaders has no bound there. It reserves for each key,
 * at first for the longest value, and keeps a large reservation however long it takes.
 */
import { SerialQueue, ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { Timers } from '../../runtime/io/index.ts';
import type { ShareHolding } from './shared-resources.ts';

type Reserved = ShareHolding | Promise<ShareHolding>;

export interface AnswerRead<T> {
  /** The number of keys, if it gathers several. */
  readonly keys?: number | undefined;
  /** May run twice. */
  read(): Promise<T>;
  bytesOf(answer: T): number;
  /** Takes over the memory, and releases it when the answer has left. */
  made(answer: T, memory: ShareHolding): void;
}

/** Invariant: one call of a connection at most waits in the row; the others wait behind it. */
export class AnswerReads {
  /** While it is pending, no read begins. */
  pause: Promise<void> | null = null;
  readonly #wait: (bytes: number) => Reserved;
  readonly #timers: Timers;
  readonly #queue = new SerialQueue();
  #waiting = 0;
  #guessBytes: number = limits.answerGuessBytes;
  /** The bytes for each key in the last answer that was gathered. */
  #keyBytes: number = limits.clusterInlineBytesMax;

  /** The memory of running reads. A timer runs while `#isTimed`. */
  readonly #running = new Set<ShareHolding>();
  #isTimed = false;

  constructor(wait: (bytes: number) => Reserved, timers: Timers) {
    this.#timers = timers;
    this.#wait = wait;
  }

  /** It calls `bytes` at the call's turn. Throws THEMIS_OVERLOADED. */
  reserve(bytes: () => number): Reserved {
    const isFirst = this.#waiting === 0 && this.pause === null;
    const first = isFirst ? this.#wait(bytes()) : null;
    if (first !== null && !(first instanceof Promise)) return first;
    if (this.#waiting >= limits.rpcCallsMax) {
      const message = `${this.#waiting} reads of this connection wait for memory; retry later.`;
      const hints = { retryAfterMs: limits.rpcRetryAfterMs };
      throw new ThemisError('THEMIS_OVERLOADED', message, undefined, hints);
    }
    this.#waiting++;
    const next = async () => {
      if (first === null) await this.pause;
      return first ?? this.#wait(bytes());
    };
    return this.#queue.take(next).finally(() => this.#waiting--);
  }

  run<T>(call: AnswerRead<T>): Promise<T> {
    const reserved = this.reserve(() => this.#guessFor(call.keys));
    if (reserved instanceof Promise) return reserved.then((memory) => this.#read(call, memory));
    return this.#read(call, reserved);
  }

  #guessFor(keys: number | undefined): number {
    if (keys === undefined) return this.#guessBytes;
    const bytes = Math.min(keys * this.#keyBytes, limits.valueBytesMax);
    return Math.max(limits.gatheredCopies * bytes, limits.answerGuessBytes);
  }

  #read<T>(call: AnswerRead<T>, memory: ShareHolding, least = 0): Promise<T> {
    const isKept = call.keys !== undefined && memory.amount > limits.valueBytesMax;
    if (!isKept) this.#running.add(memory);
    this.#releaseLater();
    const failed = (error: unknown): never => {
      this.#running.delete(memory);
      memory.release();
      throw error;
    };
    const made = (answer: T): T | Promise<T> => {
      this.#running.delete(memory);
      const bytes = call.bytesOf(answer);
      if (call.keys === undefined) this.#guessBytes = Math.max(bytes, limits.answerGuessBytes);
      else this.#keyBytes = Math.ceil(bytes / call.keys);
      let room: Reserved = memory;
      if (bytes > Math.max(memory.amount, least, limits.answerGuessBytes)) {
        memory.release();
        room = this.reserve(() => bytes);
      }
      if (room instanceof Promise) return this.#readAgain(call, room, bytes);
      call.made(answer, room);
      return answer;
    };
    try {
      return call.read().then(made, failed);
    } catch (error) {
      return failed(error);
    }
  }

  #releaseLater(): void {
    if (this.#isTimed || this.#running.size === 0) return;
    this.#isTimed = true;
    const begun = [...this.#running];
    this.#timers.after(limits.rpcStalledMs / 2, () => {
      this.#isTimed = false;
      for (const memory of begun) if (this.#running.delete(memory)) memory.release();
      this.#releaseLater();
    });
  }

  /** A method of its own, so that no closure keeps the dropped answer. */
  async #readAgain<T>(call: AnswerRead<T>, room: Promise<ShareHolding>, bytes: number): Promise<T> {
    return this.#read(call, await room, bytes);
  }
}
