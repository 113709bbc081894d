/** Drives the state in its own thread, or on its way there (moving-state.ts). */
import { bufferOf, ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import {
  queueMicrotask,
  setImmediate,
  type TimerHandle,
  type Timers,
} from '../../../runtime/io/index.ts';
import { type Outcome, outcomeValue, type ThreadPart } from '../../../runtime/pool/index.ts';
import { asThemisError } from '../../../storage/blob/index.ts';
import { BlobReference, type StateControl, type StateMeta } from '../../../storage/state/index.ts';
import type { StateDriver, StateListener } from './state-client.ts';

/** Events of the state thread: unreferenced blobs, and the end of its loop with the reason. */
export type StateThreadEvent =
  /** The manifests of the blobs. */
  { readonly unreferenced: readonly Uint8Array[] } | { readonly ended: Outcome<StateMeta> };

/** The part of the thread's interface that the driver uses. */
export type StateThread = Omit<ThreadPart, 'request'>;

/** Invariant: the thread keeps the process alive only while a caller waits for it. */
export class StateThreadDriver implements StateDriver {
  readonly #thread: StateThread;
  readonly #control: StateControl;
  readonly #ended: Promise<ThemisError | null>;
  #closing = false;
  #waking = false;
  readonly #timers: Timers;
  #soon: TimerHandle | null = null;

  constructor(thread: StateThread, control: StateControl, timers: Timers, listener: StateListener) {
    this.#timers = timers;
    this.#thread = thread;
    this.#control = control;
    this.#ended = new Promise((resolve) => {
      thread.reported = (reported) => {
        const event = reported as StateThreadEvent;
        if ('unreferenced' in event) listener.unreferenced(event.unreferenced.map(referenceTo));
        else resolve(failureOf(event.ended));
      };
      thread.onExit = (error) => {
        resolve(error);
        if (!this.#closing) control.publishFailure();
      };
    });
  }

  /**
   * Wakes the thread at the end of this tick: a wake-up is a system call, and the writers that are
   * being acknowledged need not wait for it.
   */
  wake(): void {
    if (this.#waking) return;
    this.#waking = true;
    setImmediate(() => {
      this.#waking = false;
      this.#control.wake();
    });
  }

  /**
   * The delay batches the records of a single writer, and keeps LevelDB from competing with its
   * syncs.
   */
  wakeSoon(): void {
    this.#soon ??= this.#timers.after(limits.applyLingerMs, () => {
      this.#soon = null;
      this.#control.wake();
    });
  }

  watch(seen: number, changed: () => void): void {
    this.#thread.ref();
    const done = () => {
      this.#thread.unref();
      changed();
    };
    const { words, signalWord } = this.#control;
    const waiting = Atomics.waitAsync(words, signalWord, seen);
    if (waiting.async) void waiting.value.then(done);
    else queueMicrotask(done);
  }

  async failure(): Promise<ThemisError> {
    this.#thread.ref();
    const error = await this.#ended;
    this.#thread.unref();
    return error ?? new ThemisError('THEMIS_CLOSED', 'The state thread has ended; open again.');
  }

  /** After a stop request: waits until the loop has closed its store. */
  async close(): Promise<void> {
    this.#closing = true;
    this.#soon?.cancel();
    this.#thread.ref();
    await this.#ended;
    this.#thread.unref();
    await this.#thread.close();
  }
}

function referenceTo(manifest: Uint8Array): BlobReference {
  return new BlobReference(bufferOf(manifest));
}

function failureOf(ended: Outcome<StateMeta>): ThemisError | null {
  try {
    outcomeValue(ended, 'state');
    return null;
  } catch (error) {
    return asThemisError(error, 'The state');
  }
}
