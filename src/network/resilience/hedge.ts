/** Sends a read to a second peer when the first one is unusually late; the first answer wins. */
import type { TimerHandle, Timers } from '../../runtime/io/index.js';

export interface Sent<T> {
  readonly answer: Promise<T>;
  /** Called when the answer is no longer needed. */
  abort(): void;
}

export interface Hedge<T> {
  readonly first: Sent<T>;
  readonly delayMs: number;
  /** Null when there is no second peer, or no budget for it. */
  readonly sendSecond: (isRepeated: boolean) => Sent<T> | null;
  /** The interval at which `sendSecond` is repeated while it gives null. */
  readonly repeatMs: number;
  /** Called once with the result, if a second request was sent. */
  readonly ended: (winner: 'first' | 'second' | 'none') => void;
}

/** Rejects when everything that was sent has failed, with the last error. */
export function hedge<T>(timers: Timers, hedged: Hedge<T>) {
  const { first, delayMs, sendSecond, repeatMs, ended } = hedged;
  return new Promise<T>((resolve, reject) => {
    let second: Sent<T> | null = null;
    let underWay = 1;
    const won = (winner: 'first' | 'second', answer: T): void => {
      timer.cancel();
      if (underWay === 0) return;
      underWay = 0;
      resolve(answer);
      if (second === null) return;
      (winner === 'first' ? second : first).abort();
      ended(winner);
    };
    const failed = (error: unknown): void => {
      timer.cancel();
      if (underWay === 0) return;
      underWay--;
      if (underWay > 0) return;
      reject(error);
      if (second !== null) ended('none');
    };
    const begin = (isRepeated = false): void => {
      second = sendSecond(isRepeated);
      if (second === null) {
        timer = timers.after(Math.ceil(repeatMs), () => begin(true));
        return;
      }
      underWay++;
      second.answer.then((answer) => won('second', answer), failed);
    };
    // Wait one more timer turn, for an answer that arrived while the event loop was busy.
    let timer: TimerHandle = timers.after(Math.ceil(delayMs), () => {
      timer = timers.after(1, () => begin());
    });
    first.answer.then((answer) => won('first', answer), failed);
  });
}
