/**
 * Reads the log's backlog by key, after a start. Keys of one tick share tasks, few tasks run at
 * once, and further keys wait in order, so no call can fill the queue of the compute threads. A
 * call is refused only if too many keys are waiting already.
 */

import { assert, must, ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { queueMicrotask } from '../../../runtime/io/index.ts';
import type { KeyOperation } from '../../../storage/state/index.ts';

export interface LogSearchOptions {
  /** Reads the log in a compute thread; returns one result per key, in order. */
  readonly find: (keys: readonly Uint8Array[]) => Promise<readonly KeyOperation[]>;
  /** False once the state has applied the backlog; the log need not be read then. */
  readonly isNeeded: () => boolean;
}

interface WaitingKey {
  readonly key: Uint8Array;
  readonly resolve: (found: KeyOperation) => void;
  readonly reject: (error: unknown) => void;
}

/** Invariants: at most `limits.logReadTasksMax` tasks run; keys are dispatched in call order. */
export class LogSearch {
  readonly #options: LogSearchOptions;
  /** Keys requested in this tick. */
  #arriving: WaitingKey[] = [];
  #waiting: WaitingKey[] = [];
  #next = 0;
  #running = 0;

  constructor(options: LogSearchOptions) {
    this.#options = options;
  }

  /** The newest operation on the key. After `absent`, the caller reads the state. */
  find(key: Uint8Array): Promise<KeyOperation> {
    const waiting = this.#waiting.length - this.#next;
    if (waiting >= limits.logReadsWaitingMax) {
      const message = `${waiting} reads wait for the log that is being applied; retry in a moment.`;
      return Promise.reject(new ThemisError('THEMIS_OVERLOADED', message));
    }
    if (this.#arriving.length === 0) queueMicrotask(() => this.#enter());
    return new Promise((resolve, reject) => {
      this.#arriving.push({ key, resolve, reject });
    });
  }

  #enter(): void {
    this.#waiting = this.#waiting.slice(this.#next).concat(this.#arriving);
    this.#next = 0;
    this.#arriving = [];
    this.#run();
  }

  #run(): void {
    while (this.#running < limits.logReadTasksMax && this.#next < this.#waiting.length) {
      const end = Math.min(this.#waiting.length, this.#next + limits.readBatchKeysMax);
      const keys = this.#waiting.slice(this.#next, end);
      this.#next = end;
      if (this.#options.isNeeded()) void this.#read(keys);
      else for (const { resolve } of keys) resolve({ kind: 'absent' });
    }
    if (this.#next < this.#waiting.length) return;
    this.#waiting = [];
    this.#next = 0;
  }

  async #read(wanted: readonly WaitingKey[]): Promise<void> {
    assert(this.#running < limits.logReadTasksMax, 'reads of the log are bounded');
    this.#running++;
    try {
      const found = await this.#options.find(wanted.map(({ key }) => key));
      for (const [at, { resolve }] of wanted.entries()) {
        resolve(must(found[at], 'one answer a key'));
      }
    } catch (error) {
      for (const { reject } of wanted) reject(error);
    } finally {
      this.#running--;
      this.#run();
    }
  }
}
