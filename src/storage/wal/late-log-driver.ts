/**
 * Drives a log that was only read so far: its thread starts with the first record, or with the
 * first request that changes something. While space or file descriptors are lacking for that, the
 * records wait, later ones are refused, and the start is repeated.
 */
import { Deferred, messageOf, ThemisError } from '../../runtime/base/index.js';
import { isTransient, keepProcessAlive, pause, type Timers } from '../../runtime/io/index.js';
import type { LogDriver } from './log-driver.js';
import type { LogWriterStatus } from './log-writer.js';
import { logPhases, logWords, refusalBits } from './ring.js';
import { spaceLevels } from './space-plan.js';

const retryMs = 100;

export interface LateLogDeps {
  readonly control: Int32Array;
  /** Of the log as it was found. */
  readonly status: LogWriterStatus;
  readonly timers: Timers;
  /** Opens the log in a thread. Can be repeated after a transient failure. */
  readonly start: () => Promise<LogDriver>;
}

export class LateLogDriver implements LogDriver {
  readonly #deps: LateLogDeps;
  #driver: LogDriver | null = null;
  /** Null until a thread is needed; resolves with null if the log ends without one. */
  #starting: Promise<LogDriver | null> | null = null;
  /** Resolves after the running or next attempt to start. */
  #attempted = new Deferred();
  #failure: ThemisError | null = null;
  #isStopping = false;

  constructor(deps: LateLogDeps) {
    this.#deps = deps;
  }

  wake(): void {
    if (this.#driver !== null) this.#driver.wake();
    else if (Atomics.load(this.#deps.control, logWords.published) !== 0) void this.#start();
  }

  watch(seen: number, changed: () => void): void {
    if (this.#driver !== null) this.#driver.watch(seen, changed);
    else void this.#attempted.promise.then(changed);
  }

  async request<T>(task: string, argument: unknown): Promise<T> {
    if (this.#starting === null && task === 'status') return this.#deps.status as T;
    // The files are as the last writer has left them.
    if (this.#starting === null && task === 'rest') return null as T;
    if (task === 'stop') {
      this.#isStopping = true;
      this.#starting ??= Promise.resolve(null);
    }
    const driver = await this.#start();
    if (driver !== null) return driver.request(task, argument);
    if (this.#failure !== null) throw this.#failure;
    if (task !== 'stop')
      throw new ThemisError('THEMIS_CLOSED', 'The log is closed; open it again.');
    return null as T;
  }

  async failure(): Promise<unknown> {
    return this.#failure ?? this.#driver?.failure();
  }

  async close(): Promise<void> {
    await this.#driver?.close();
  }

  #start(): Promise<LogDriver | null> {
    this.#starting ??= this.#keepTrying().finally(keepProcessAlive());
    return this.#starting;
  }

  async #keepTrying(): Promise<LogDriver | null> {
    const { control, timers, start } = this.#deps;
    for (;;) {
      try {
        // The thread would take it for a lack of space.
        Atomics.and(control, logWords.refusal, ~refusalBits.noResources);
        this.#driver = await start();
        this.#attempted.resolve();
        return this.#driver;
      } catch (error) {
        if (!isTransient(error) || this.#isStopping) return this.#end(error);
        // The thread lifts a refusal for lack of space.
        const isFull = error.code === 'THEMIS_DISK_FULL';
        Atomics.or(
          control,
          logWords.refusal,
          isFull ? spaceLevels.blocked : refusalBits.noResources,
        );
        this.#attempted.resolve();
        this.#attempted = new Deferred();
      }
      await pause(timers, retryMs);
    }
  }

  #end(error: unknown): null {
    const { control } = this.#deps;
    const message = `The log failed (${messageOf(error)}); close the store and open it again.`;
    if (!isTransient(error)) this.#failure = new ThemisError('THEMIS_LOG_FAILED', message, error);
    Atomics.store(control, logWords.refusal, spaceLevels.ok);
    Atomics.store(control, logWords.phase, logPhases[isTransient(error) ? 'stopped' : 'failed']);
    this.#attempted.resolve();
    return null;
  }
}
