/** Runs the callbacks of transactions, each with a timeout. */
import { printableText, ShortLivedSet, ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { Timers } from '../../runtime/io/index.ts';
import type { RunningAttempt } from './attempts.ts';

export class RunningCallbacks {
  readonly #timers: Timers;
  /** The function that interrupts each callback. */
  readonly #running = new ShortLivedSet<(error: ThemisError) => void>();

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /** Aborts every attempt whose callback is still running. */
  interrupt(error: ThemisError): void {
    for (const interrupt of [...this.#running]) interrupt(error);
  }

  /** Runs a callback until it settles, times out, or `interrupt` is called. */
  run<T>(
    attempt: RunningAttempt,
    callback: (attempt: RunningAttempt) => Promise<T>,
    timeoutMs: number,
    resolve: (result: T) => void,
    reject: (error: unknown) => void,
    elapsedMs = 0,
  ): void {
    const settle = <Outcome>(by: (outcome: Outcome) => void, outcome: Outcome): void => {
      if (!this.#running.delete(interrupt)) return;
      timer.cancel();
      attempt.endCallback();
      by(outcome);
    };
    const interrupt = (error: ThemisError): void => {
      attempt.end(() => error);
      settle(reject, error);
    };
    const threw = (error: unknown): void => {
      const fail = (reason: unknown): void => settle(reject, reason);
      if (!attempt.isOpen || attempt.conflict !== null) fail(error);
      // The error may stem from uncommitted or inconsistent reads, so validate them first.
      else attempt.commit([]).then(() => fail(error), fail);
    };
    const leftMs = Math.max(0, timeoutMs - Math.floor(elapsedMs));
    const timer = this.#timers.after(leftMs, () => interrupt(outOfTime(timeoutMs, attempt)));
    // Register first: the callback may close the store synchronously.
    this.#running.add(interrupt);
    try {
      callback(attempt).then((result) => settle(resolve, result), threw);
    } catch (error) {
      settle(reject, error);
    }
  }
}

function outOfTime(timeoutMs: number, { awaited }: RunningAttempt): ThemisError {
  const message = `The transaction did not end within ${timeoutMs} ms; nothing was written.`;
  return new ThemisError('THEMIS_DEADLINE_EXCEEDED', `${message} ${causeText(awaited)}`);
}

function causeText(awaited: RunningAttempt['awaited']): string {
  const advice = 'Await only the database inside of it, or allow more time with `timeoutMs`.';
  if (awaited === null) return `Its callback was waiting for no read of \`tx\`. ${advice}`;
  const quoted = (key: Uint8Array = new Uint8Array(0)) => {
    return `"${printableText(key.subarray(0, limits.eventKeyBytesMax))}"`;
  };
  if ('from' in awaited) return `Its scan from ${quoted(awaited.from)} had not ended. ${advice}`;
  const [first, ...others] = awaited.keys;
  const keys = others.length === 0 ? '' : ` and ${others.length} more`;
  return (
    `It was reading the key ${quoted(first)}${keys}. health() names a commit that stays ` +
    'unfinished, and a node that does not answer; otherwise allow more time with `timeoutMs`.'
  );
}
