/**
 * A bounded pool of threads for short tasks (piscina). Every task has a name, so that an error
 * says which one failed, and the queue has a limit.
 */

import { Piscina } from 'piscina';
import { messageOf, ThemisError } from '../base/index.js';
import { limits } from '../config/index.js';
import { queueMicrotask, whyNoThreads } from '../io/index.js';
import { contentOf, enveloped } from './envelope.js';
import { LoadingThreads } from './loading-threads.js';
import { type Outcome, outcomeValue } from './outcome.js';

export interface ThreadPoolOptions {
  /** For messages: `compute`. */
  readonly name: string;
  /** Its export `run` is made by `poolEntry`. */
  readonly url: URL;
  readonly threads: number;
  /** Tasks that may wait; one more is refused with THEMIS_OVERLOADED. */
  readonly queueMax: number;
}

export interface ThreadPool {
  /**
   * Runs one task. A pool with one thread runs tasks in call order. Rejects with the task's own
   * error, or with THEMIS_OVERLOADED, THEMIS_CLOSED, or THEMIS_TASK_FAILED if its thread exited.
   */
  run<T>(task: string, argument: unknown): Promise<T>;
  /** Tasks waiting for a thread. */
  readonly queued: number;
  /** Ends the threads; running tasks fail with THEMIS_CLOSED. */
  close(): Promise<void>;
}

export function createThreadPool(options: ThreadPoolOptions): ThreadPool {
  return new PiscinaPool(options);
}

class PiscinaPool implements ThreadPool {
  readonly #options: ThreadPoolOptions;
  /** Created by the first task: many stores never use some of their pools. */
  #piscina: Piscina | null = null;
  #closed = false;
  /** Tasks that run or wait. */
  #unfinished = 0;
  readonly #loading = new LoadingThreads();

  constructor(options: ThreadPoolOptions) {
    this.#options = options;
  }

  get queued(): number {
    return this.#piscina?.queueSize ?? 0;
  }

  async run<T>(task: string, argument: unknown): Promise<T> {
    if (this.#closed) throw this.#closedError(task);
    const { name, threads, queueMax } = this.#options;
    if (this.#unfinished >= threads + queueMax) {
      const message = `Pool ${name} has ${queueMax} tasks waiting; retry ${task} later.`;
      throw new ThemisError('THEMIS_OVERLOADED', message);
    }
    let outcome: Outcome<T>;
    this.#piscina ??= this.#start();
    this.#unfinished++;
    try {
      const running = this.#piscina.run(enveloped({ task, argument }));
      this.#loading.watch(this.#piscina.threads);
      outcome = contentOf(await running);
    } catch (error) {
      throw this.#translate(task, error);
    } finally {
      this.#unfinished--;
    }
    return outcomeValue(outcome, task);
  }

  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    await this.#loading.settled();
    await this.#piscina?.destroy();
  }

  #start(): Piscina {
    const { url, threads } = this.#options;
    const piscina = new Piscina({
      filename: url.href,
      name: 'run',
      minThreads: 0,
      maxThreads: threads,
      idleTimeout: 10_000,
      // Otherwise a task that finds no free thread is requeued after later tasks.
      stricterFIFO: true,
      // A task may await file and LevelDB calls; 'sync' would stop its event loop between tasks.
      atomics: 'disabled',
      resourceLimits: { maxYoungGenerationSizeMb: limits.threadYoungMiB },
    });
    // A thread's exit rejects its task; unhandled, the pool's event would end the process.
    piscina.on('error', () => undefined);
    piscina.on('workerDestroy', () => queueMicrotask(() => this.#replaceStranded(piscina)));
    return piscina;
  }

  /**
   * piscina replaces an exited thread only when the next task arrives. Queued tasks, and tasks
   * whose thread exited during startup, would hang until then, so this fails them.
   */
  #replaceStranded(piscina: Piscina): void {
    const isStranded = piscina.threads.length === 0 && piscina.queueSize > 0;
    if (!isStranded || this.#closed || piscina !== this.#piscina) return;
    this.#piscina = this.#start();
    void piscina.destroy();
  }

  #translate(task: string, error: unknown): ThemisError {
    if (this.#closed) return this.#closedError(task);
    const { name } = this.#options;
    const why = whyNoThreads() ?? messageOf(error);
    const message = `The thread of task ${task} of pool ${name} died: ${why}`;
    return new ThemisError('THEMIS_TASK_FAILED', message, error);
  }

  #closedError(task: string): ThemisError {
    const { name } = this.#options;
    return new ThemisError('THEMIS_CLOSED', `Pool ${name} is closed; ${task} was not run.`);
  }
}
