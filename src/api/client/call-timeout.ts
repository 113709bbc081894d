/** The option `timeoutMs`: a call ends by then, whatever its retries and the nodes do. */
import { harmless, ThemisError } from '../../runtime/base/index.ts';
import type { Timers } from '../../runtime/io/index.ts';
import { readThrough, type StoreCursor } from '../../storage/state/index.ts';

const advice = {
  read: 'Read again, or raise timeoutMs.',
  write: 'A write may still take effect; read it before you write it again.',
} as const;

export type BoundedKind = keyof typeof advice;

export class CallTimeout {
  readonly #timers: Timers;
  readonly #timeoutMs: number;

  constructor(timers: Timers, timeoutMs: number) {
    this.#timers = timers;
    this.#timeoutMs = timeoutMs;
  }

  /** Shorter than the timeout, because this wait's error guarantees that nothing was written. */
  get leaderWaitMs(): number {
    return Math.ceil(0.9 * this.#timeoutMs);
  }

  /** Rejects with THEMIS_DEADLINE_EXCEEDED; the call itself goes on. */
  of<T>(call: Promise<T>, kind: BoundedKind, late?: (error: ThemisError) => void): Promise<T> {
    return new Promise((resolve, reject) => {
      const timer = this.#timers.after(this.#timeoutMs, () => {
        const message = `No answer came within timeoutMs (${this.#timeoutMs}). ${advice[kind]}`;
        const error = new ThemisError('THEMIS_DEADLINE_EXCEEDED', message);
        late?.(error);
        reject(error);
      });
      call.then(resolve, reject).finally(() => timer.cancel());
    });
  }

  /** Bounds each step. A timeout fails the cursor for good: its entries would be skipped. */
  ofCursor(cursor: StoreCursor): StoreCursor {
    let failure: ThemisError | null = null;
    const late = (error: ThemisError): void => {
      failure = error;
    };
    return {
      ...readThrough(cursor, (step) =>
        failure === null ? this.of(step(), 'read', late) : Promise.reject(failure),
      ),
      seek: (target) => {
        if (failure === null) cursor.seek(target);
      },
      close: async () => {
        const closed = cursor.close().catch(harmless('the end of the session closes the cursor'));
        if (failure === null) await this.of(closed, 'read').catch(harmless('it closes later'));
      },
    };
  }
}
