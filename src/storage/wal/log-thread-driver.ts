/** Drives the log in its own thread: wakes it through shared words and watches its signal. */
import { ThemisError } from '../../runtime/base/index.ts';
import { setImmediate } from '../../runtime/io/index.ts';
import {
  type Outcome,
  outcomeOf,
  outcomeValue,
  type ThreadPart,
} from '../../runtime/pool/index.ts';
import type { FileChange } from './file-changes.ts';
import type { LogDriver } from './log-driver.ts';
import type { Preparation, PrepareFile } from './preparation.ts';
import { logPhases, logWords } from './ring.ts';

/** Events from the log thread: why it ended, or work on its files. */
export type LogThreadEvent =
  | { readonly ended: Outcome<never> }
  | { readonly changes: readonly FileChange[] }
  | { readonly preparation: Preparation };

export class LogThreadDriver implements LogDriver {
  readonly #thread: ThreadPart;
  readonly #control: Int32Array;
  readonly #words: Int32Array;
  readonly #prepare: PrepareFile;
  readonly #failure: Promise<unknown>;
  #preparing: Promise<void> = Promise.resolve();
  #changing: Promise<void> = Promise.resolve();

  /** `words`: the control block that wakes the thread. */
  constructor(thread: ThreadPart, control: Int32Array, prepare: PrepareFile, words: Int32Array) {
    this.#words = words;
    this.#thread = thread;
    this.#control = control;
    this.#prepare = prepare;
    this.#failure = new Promise((resolve) => {
      thread.reported = (reported) => {
        const event = reported as LogThreadEvent;
        if ('ended' in event) resolve(errorOf(event.ended));
        else if ('preparation' in event) this.#preparing = this.#run(event.preparation, 'prepared');
        else this.#changing = this.#run({ kind: 'changes', changes: event.changes }, 'changed');
      };
      thread.onExit = (error) => {
        resolve(new ThemisError('THEMIS_LOG_FAILED', error.message, error));
        Atomics.store(control, logWords.phase, logPhases.failed);
        Atomics.add(control, logWords.signal, 1);
        Atomics.notify(control, logWords.signal);
      };
    });
  }

  wake(): void {
    // A woken thread checks all published records before it sleeps again.
    if (Atomics.compareExchange(this.#words, logWords.sleeping, 1, 0) === 1) this.#wakeThread();
  }

  watch(seen: number, changed: () => void): void {
    const control = this.#control;
    const signal = Atomics.load(control, logWords.signal);
    if (this.#hasNews(seen)) {
      setImmediate(changed);
      return;
    }
    this.#thread.ref();
    const done = () => {
      this.#thread.unref();
      changed();
    };
    const waiting = Atomics.waitAsync(control, logWords.signal, signal);
    if (waiting.async) void waiting.value.then(done);
    else setImmediate(done);
  }

  #hasNews(seen: number): boolean {
    const control = this.#control;
    if (Atomics.load(control, logWords.durable) >>> 0 !== seen) return true;
    return Atomics.load(control, logWords.phase) !== logPhases.running;
  }

  request<T>(task: string, argument: unknown): Promise<T> {
    const answer = this.#thread.request<T>(task, argument);
    Atomics.add(this.#words, logWords.requests, 1);
    this.#wakeThread();
    return answer;
  }

  async failure(): Promise<unknown> {
    this.#thread.ref();
    const failure = await this.#failure;
    this.#thread.unref();
    return failure;
  }

  /** Ends the thread and waits for the work on its files. */
  async close(): Promise<void> {
    await this.#thread.close();
    await this.#preparing;
    await this.#changing;
  }

  /** Reports success or failure to the log thread, unless that thread has ended. */
  async #run(preparation: Preparation, reply: 'prepared' | 'changed'): Promise<void> {
    const task = { preparation, control: this.#control };
    const outcome = await outcomeOf(() => this.#prepare(task));
    if (Atomics.load(this.#control, logWords.phase) !== logPhases.running) return;
    await outcomeOf(() => this.request(reply, outcome));
  }

  #wakeThread(): void {
    Atomics.add(this.#words, logWords.wake, 1);
    Atomics.notify(this.#words, logWords.wake);
  }
}

function errorOf(ended: Outcome<never>): unknown {
  try {
    return outcomeValue(ended, 'log');
  } catch (error) {
    return error;
  }
}
