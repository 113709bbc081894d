/**
 * One attempt of a call. It settles by its deadline, even if the peer never answers. A pause of
 * this process extends the deadline.
 */
import { ThemisError } from '../../runtime/base/index.ts';
import { RunDeadline, type Timers } from '../../runtime/io/index.ts';
import type { Deadline } from './deadline.ts';

export class CallAttempt {
  readonly peer: string;
  readonly deadline: Deadline;
  #isAborted = false;
  #controller: AbortController | null = null;

  constructor(peer: string, deadline: Deadline) {
    this.peer = peer;
    this.deadline = deadline;
  }

  /** Fires when the answer is no longer needed. Created on demand: few transports use it. */
  get signal(): AbortSignal {
    if (this.#controller === null) {
      this.#controller = new AbortController();
      if (this.#isAborted) this.#controller.abort();
    }
    return this.#controller.signal;
  }

  get isAborted(): boolean {
    return this.#isAborted;
  }

  abort(): void {
    this.#isAborted = true;
    this.#controller?.abort();
  }

  /** Rejects with THEMIS_DEADLINE_EXCEEDED, and aborts, when the deadline passes first. */
  run<T>(timers: Timers, send: (attempt: CallAttempt) => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      // Whole milliseconds: Node keeps a list of timers for each distinct delay.
      const delayMs = Math.ceil(this.deadline.leftMs);
      const late = (): void => {
        const message = `${this.peer} did not answer in time; check that it runs, and retry.`;
        reject(new ThemisError('THEMIS_DEADLINE_EXCEEDED', message));
        this.abort();
      };
      if (delayMs === 0) {
        late();
        return;
      }
      const answer = send(this);
      const timer = new RunDeadline(timers, delayMs, late);
      const settle = <V>(pass: (value: V) => void) => {
        return (value: V): void => {
          timer.cancel();
          pass(value);
        };
      };
      answer.then(settle(resolve), settle(reject));
    });
  }
}
