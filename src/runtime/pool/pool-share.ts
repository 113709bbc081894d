/**
 * One user's share of a thread pool. It has a bounded queue of its own, and closing it waits for
 * its own tasks only.
 */
import { ThemisError } from '../base/index.ts';
import type { TaskUrgency, ThreadPool } from './thread-pool.ts';

export class PoolShare implements ThreadPool {
  readonly #pool: ThreadPool;
  readonly #tasksMax: number;
  readonly #tasks = new UserTasks();

  /** `tasksMax`: tasks that may run or wait; one more is refused with THEMIS_OVERLOADED. */
  constructor(pool: ThreadPool, tasksMax: number) {
    this.#pool = pool;
    this.#tasksMax = tasksMax;
  }

  /** Tasks of all users that wait for a thread. */
  get queued(): number {
    return this.#pool.queued;
  }

  run<T>(task: string, argument: unknown, urgency?: TaskUrgency): Promise<T> {
    return this.#tasks.run(task, () => {
      if (this.#tasks.size < this.#tasksMax) return this.#pool.run<T>(task, argument, urgency);
      const message = `${this.#tasksMax} tasks of this database run or wait; retry ${task} later.`;
      throw new ThemisError('THEMIS_OVERLOADED', message);
    });
  }

  close(): Promise<void> {
    return this.#tasks.close();
  }
}

/** The tasks that one user of shared threads has started. After `close` it refuses new ones. */
export class UserTasks {
  readonly #running = new Set<Promise<unknown>>();
  #isClosed = false;

  get size(): number {
    return this.#running.size;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** `name` appears in the error that is thrown after close. */
  async run<T>(name: string, begin: () => Promise<T>): Promise<T> {
    if (this.#isClosed) {
      throw new ThemisError('THEMIS_CLOSED', `The database is closed; ${name} was not run.`);
    }
    const running = begin();
    this.#running.add(running);
    try {
      return await running;
    } finally {
      this.#running.delete(running);
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.allSettled(this.#running);
  }
}
