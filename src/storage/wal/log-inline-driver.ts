/**
 * Drives the log in the thread that uses it: for the simulator and for tests, with the same loop
 * and the same bytes. Steps run when the injected scheduler says so.
 */
import { isTransient } from '../../runtime/io/index.ts';
import { afterError, answerRequest, type LogDriver } from './log-driver.ts';
import type { LogLoop, StepResult } from './log-loop.ts';
import type { LogWriter } from './log-writer.ts';
import { spaceLevels } from './space-plan.ts';

/** A request that failed transiently and will be retried. */
interface Postponed {
  readonly task: string;
  readonly perform: () => unknown;
  readonly resolve: (answer: unknown) => void;
  readonly reject: (error: unknown) => void;
}

export class LogInlineDriver implements LogDriver {
  readonly #loop: LogLoop;
  readonly #writer: LogWriter;
  readonly #defer: (task: () => void) => void;
  #scheduled = false;
  #changed: (() => void) | null = null;
  #failure: unknown = null;
  #stopped = false;
  #postponed: Postponed[] = [];

  constructor(loop: LogLoop, writer: LogWriter, defer: (task: () => void) => void) {
    this.#loop = loop;
    this.#writer = writer;
    this.#defer = defer;
  }

  wake(): void {
    if (this.#scheduled) return;
    this.#scheduled = true;
    this.#defer(() => this.#run());
  }

  watch(_seen: number, changed: () => void): void {
    this.#changed = changed;
    if (this.#failure !== null) this.wake();
  }

  /**
   * Background work of an idle log thread: retries refused requests, prepares spares, and marks
   * the end of the log.
   */
  background(): void {
    if (this.#failure !== null || this.#stopped) return;
    for (const request of this.#postponed.splice(0)) this.#answer(request);
    try {
      while (this.#writer.prepareSpare());
      this.#loop.acceptIfSpace();
      if (!this.#loop.waiting) this.#writer.mark();
    } catch (error) {
      if (isTransient(error)) {
        if (error.code === 'THEMIS_DISK_FULL') this.#loop.refuse(spaceLevels.deletesOnly);
        return;
      }
      this.#loop.fail();
      this.#failure = error;
    }
    this.wake();
  }

  /** A request that fails ends the log, as in its thread, unless the failure is transient. */
  request<T>(task: string, argument: unknown): Promise<T> {
    return new Promise<T>((resolve, reject) => {
      const perform = () => this.#perform(task, argument);
      this.#answer({ task, perform, resolve: (answer) => resolve(answer as T), reject });
    });
  }

  #answer(request: Postponed): void {
    try {
      request.resolve(request.perform());
    } catch (error) {
      const next = afterError(request.task, error);
      if (next === 'repeat') {
        this.#postponed.push(request);
        return;
      }
      if (next === 'end') {
        this.#loop.fail();
        this.#failure ??= error;
        this.wake();
      }
      request.reject(error);
    }
  }

  async failure(): Promise<unknown> {
    return this.#failure;
  }

  async close(): Promise<void> {
    this.#changed = null;
  }

  get #isRunning(): boolean {
    return this.#failure === null && !this.#stopped;
  }

  #run(): void {
    this.#scheduled = false;
    try {
      if (this.#isRunning) this.#writeAll();
    } catch (error) {
      this.#failure = error;
    }
    const changed = this.#changed;
    this.#changed = null;
    changed?.();
  }

  #writeAll(): void {
    let result: StepResult;
    do {
      result = this.#loop.step();
    } while (result.kind === 'worked');
    if (result.kind !== 'blocked') return;
    if (result.failure.code === 'THEMIS_DISK_FULL') this.#loop.refuse(spaceLevels.blocked);
  }

  #perform(task: string, argument: unknown): unknown {
    if (task !== 'stop') return answerRequest(this.#writer, task, argument);
    this.#stopped = true;
    this.#writeAll();
    this.#writer.close();
    this.#loop.stop();
    return null;
  }
}
