/**
 * A bounded pool of threads for short tasks. Every task has a name, so that an error says which one
 * failed, and the queue has a limit.
 *
 * A thread's start takes about 100 ms of processor time, so the pool avoids starts beside calls:
 *
 *   a task that finds no idle thread   starts one, and runs in the first thread that is idle
 *   a background task                  waits for a thread that exists, unless all seem to hang
 *   a task that reads devices          leaves its place to a new thread once it seems to hang
 *   an idle thread                     exits only after the process's load has ended, too
 *
 * Each thread has a piscina of its own, because piscina alone decides when its threads start.
 *
 * Invariants: no thread is idle while a task waits; while a task waits, a thread runs or starts.
 */

import { Piscina } from 'piscina';
import { Deferred, harmless, isThemisError, messageOf, ThemisError } from '../base/index.ts';
import { limits } from '../config/index.ts';
import { queueMicrotask, type TimerHandle } from '../io/index.ts';
import { contentOf, enveloped } from './envelope.ts';
import { type Outcome, outcomeValue } from './outcome.ts';
import { notStarted, threadFailure } from './thread-failure.ts';
import { processThreadKeeper, type ThreadKeeper, type WarmablePool } from './thread-keeper.ts';

export interface ThreadPoolOptions {
  /** For messages: `compute`. */
  readonly name: string;
  /** Its export `run` is made by `poolEntry`. */
  readonly url: URL;
  readonly threads: number;
  /** Tasks that may wait; one more is refused with THEMIS_OVERLOADED. */
  readonly queueMax: number;
  /** Default: that of the process. */
  readonly keeper?: ThreadKeeper;
}

/** No call waits for a `background` task. A `device` task is prompt, and may hang on a device. */
export type TaskUrgency = 'prompt' | 'device' | 'background';

export interface ThreadPool {
  /**
   * Runs one task. Tasks of one urgency begin in call order. Rejects with the task's own error, or
   * with THEMIS_OVERLOADED, THEMIS_CLOSED, or THEMIS_TASK_FAILED if its thread exited or could not
   * start. The next task starts another thread.
   */
  run<T>(task: string, argument: unknown, urgency?: TaskUrgency): Promise<T>;
  /** Tasks waiting for a thread. A background task counts once it is overdue. */
  readonly queued: number;
  /** Ends the threads; running tasks fail with THEMIS_CLOSED. */
  close(): Promise<void>;
}

export function createThreadPool(options: ThreadPoolOptions): ThreadPool & WarmablePool {
  return new PiscinaPool(options);
}

interface PoolTask {
  readonly task: string;
  readonly argument: unknown;
  readonly urgency: TaskUrgency;
  readonly outcome: Deferred<Outcome<unknown>>;
}

interface PoolThread {
  readonly piscina: Piscina;
  phase: 'starting' | 'busy' | 'blocked' | 'idle';
  idleSinceMs: number;
  exitTimer: TimerHandle | null;
}

class PiscinaPool implements ThreadPool, WarmablePool {
  readonly #options: ThreadPoolOptions;
  readonly #keeper: ThreadKeeper;
  /** The oldest idle thread takes a task: its code is compiled, and the others may exit. */
  readonly #threads = new Set<PoolThread>();
  readonly #waiting = { prompt: [] as PoolTask[], background: [] as PoolTask[] };
  /** Runs while background tasks wait and none of them begins. */
  #overdueTimer: TimerHandle | null = null;
  #closed = false;
  /** Tasks that run or wait. */
  #unfinished = 0;

  constructor(options: ThreadPoolOptions) {
    this.#options = options;
    this.#keeper = options.keeper ?? processThreadKeeper();
  }

  get queued(): number {
    return this.#waiting.prompt.length;
  }

  get isWarm(): boolean {
    const wanted = Math.min(this.#options.threads, limits.warmThreadsMax);
    return this.#closed || this.#threads.size >= wanted;
  }

  startThread(): void {
    const piscina = new Piscina({
      filename: this.#options.url.href,
      name: 'run',
      minThreads: 0,
      maxThreads: 1,
      idleTimeout: Number.POSITIVE_INFINITY,
      recordTiming: false,
      // A task may await file and LevelDB calls; 'sync' would stop its event loop between tasks.
      atomics: 'disabled',
      resourceLimits: { maxYoungGenerationSizeMb: limits.threadYoungMiB },
    });
    const thread: PoolThread = { piscina, phase: 'starting', idleSinceMs: 0, exitTimer: null };
    this.#threads.add(thread);
    // Unhandled, this event would end the process.
    piscina.on('error', (error: unknown) => this.#exited(thread, error));
    // piscina never settles a task whose thread exited before it was ready.
    piscina.on('workerDestroy', () => queueMicrotask(() => this.#exited(thread, 'it exited')));
    // `new Worker` may throw, which this turns into a rejection.
    const load = async () => piscina.run(null);
    load().then(
      () => this.#release(thread),
      (error: unknown) => this.#exited(thread, error),
    );
  }

  async run<T>(task: string, argument: unknown, urgency: TaskUrgency = 'prompt'): Promise<T> {
    if (this.#closed) throw this.#closedError(task);
    const { name, threads, queueMax } = this.#options;
    if (this.#unfinished >= threads + queueMax) {
      const message = `Pool ${name} has ${queueMax} tasks waiting; retry ${task} later.`;
      throw new ThemisError('THEMIS_OVERLOADED', message);
    }
    const waiting = { task, argument, urgency, outcome: new Deferred<Outcome<unknown>>() };
    let outcome: Outcome<unknown>;
    this.#unfinished++;
    try {
      this.#waiting[urgency === 'device' ? 'prompt' : urgency].push(waiting);
      this.#dispatch();
      outcome = await waiting.outcome.promise;
    } catch (error) {
      throw this.#translate(task, error);
    } finally {
      this.#unfinished--;
    }
    return outcomeValue(outcome as Outcome<T>, task);
  }

  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    this.#failWaiting(null);
    await Promise.all(Array.from(this.#threads, (thread) => this.#end(thread)));
  }

  #dispatch(): void {
    const { prompt, background } = this.#waiting;
    let [starting, blocked] = [0, 0];
    for (const thread of this.#threads) {
      if (thread.phase === 'starting') starting++;
      if (thread.phase === 'blocked') blocked++;
      if (thread.phase !== 'idle') continue;
      if (prompt.length === 0) this.#cancelOverdueTimer();
      const task = prompt.shift() ?? background.shift();
      if (task === undefined) return;
      void this.#runIn(thread, task);
    }
    const isNeeded =
      prompt.length > starting || (background.length > 0 && this.#threads.size === 0);
    const threadsMax = this.#options.threads + Math.min(blocked, limits.blockedThreadsMax);
    if (isNeeded && this.#threads.size < threadsMax) this.#startForTasks();
    if (background.length === 0) return;
    this.#overdueTimer ??= this.#keeper.timers.after(limits.backgroundTaskWaitMs, () => {
      this.#overdueTimer = null;
      const isStarting = [...this.#threads].some(({ phase }) => phase === 'starting');
      if (!isStarting) prompt.push(...background.splice(0, 1));
      this.#dispatch();
    });
  }

  #startForTasks(): void {
    try {
      this.startThread();
    } catch (error) {
      // The bundle loads piscina on first use, and its files may be gone.
      this.#failWaiting(error);
    }
  }

  async #runIn(thread: PoolThread, { task, argument, urgency, outcome }: PoolTask): Promise<void> {
    thread.phase = 'busy';
    const block = (): void => {
      thread.phase = 'blocked';
      this.#dispatch();
    };
    const timer =
      urgency === 'device' ? this.#keeper.timers.after(limits.blockedTaskMs, block) : null;
    try {
      outcome.resolve(contentOf(await thread.piscina.run(enveloped({ task, argument }))));
    } catch (error) {
      outcome.reject(error);
    }
    timer?.cancel();
    if (thread.piscina.threads.length === 0) this.#exited(thread, 'it exited');
    else this.#release(thread);
  }

  #release(thread: PoolThread): void {
    if (!this.#threads.has(thread)) return;
    thread.phase = 'idle';
    thread.idleSinceMs = this.#keeper.clock.monotonicMs();
    if (thread.exitTimer === null) this.#endIfUnused(thread);
    this.#dispatch();
  }

  #endIfUnused(thread: PoolThread): void {
    thread.exitTimer = null;
    if (thread.phase !== 'idle') return;
    const leftMs = this.#keeper.keptForMs(thread.idleSinceMs);
    if (leftMs <= 0) void this.#end(thread);
    else thread.exitTimer = this.#keeper.timers.after(leftMs, () => this.#endIfUnused(thread));
  }

  /** A thread that fails to start is not replaced at once, because the next would fail too. */
  #exited(thread: PoolThread, why: unknown): void {
    if (!this.#threads.has(thread)) return;
    void this.#end(thread);
    if (thread.phase !== 'starting') this.#dispatch();
    else if (this.#threads.size === 0) this.#failWaiting(why);
  }

  #end(thread: PoolThread): Promise<void> {
    this.#threads.delete(thread);
    thread.exitTimer?.cancel();
    return thread.piscina.destroy().catch(harmless('the thread has left the pool'));
  }

  #failWaiting(why: unknown): void {
    this.#cancelOverdueTimer();
    for (const tasks of Object.values(this.#waiting)) {
      for (const { outcome } of tasks.splice(0))
        outcome.reject(notStarted(this.#options.name, why));
    }
  }

  #cancelOverdueTimer(): void {
    this.#overdueTimer?.cancel();
    this.#overdueTimer = null;
  }

  #translate(task: string, error: unknown): ThemisError {
    if (this.#closed) return this.#closedError(task);
    if (isThemisError(error, 'THEMIS_TASK_FAILED')) return error;
    const thread = `The thread of task ${task} of pool ${this.#options.name}`;
    return threadFailure(`${thread} died: ${messageOf(error)}`, error);
  }

  #closedError(task: string): ThemisError {
    const { name } = this.#options;
    return new ThemisError('THEMIS_CLOSED', `Pool ${name} is closed; ${task} was not run.`);
  }
}
