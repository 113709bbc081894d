/**
 * A database in memory that is as isolated as it is told to be, to see which workload and which
 * check find what. Seeded: after each call other transactions may go on.
 */
import { ThemisError } from '../../../../src/runtime/base/index.ts';
import type { RandomStream } from '../../../../src/runtime/io/index.ts';
import type { WorkloadDatabase, WorkloadTransaction } from './database.ts';

export type Isolation =
  /** Keys that were read or written are unchanged at the commit. */
  | 'serializable'
  /** Written keys are unchanged. */
  | 'snapshot'
  /** The same, but the snapshot may be an old one. */
  | 'old-snapshot'
  /** The same, but the snapshot may lack one of the last commits. */
  | 'torn-snapshot'
  | 'read-committed'
  | 'read-uncommitted';

type Values = ReadonlyMap<string, string>;

/** How many commits an old or torn snapshot may lack, or look back. */
const lateMax = 3;

export class WeakDatabase implements WorkloadDatabase {
  readonly #isolation: Isolation;
  readonly #random: RandomStream;
  readonly #commits: Values[] = [];
  /** Before each commit, and after the last one. */
  readonly #states: Values[] = [new Map()];

  constructor(isolation: Isolation, random: RandomStream) {
    this.#isolation = isolation;
    this.#random = random;
  }

  async transaction<T>(work: (tx: WorkloadTransaction) => Promise<T>): Promise<T> {
    const snapshot = this.#snapshot();
    const read = new Set<string>();
    const own = new Map<string, string>();
    const hasSnapshot = !this.#isolation.startsWith('read-');
    const result = await work({
      get: async (key) => {
        await this.#others();
        read.add(key);
        return own.get(key) ?? (hasSnapshot ? snapshot : this.#newest()).get(key);
      },
      put: async (key, value) => {
        await this.#others();
        if (this.#isolation === 'read-uncommitted') this.#commit(new Map([[key, value]]));
        else own.set(key, value);
      },
    });
    const checked = this.#isolation === 'serializable' ? [...read, ...own.keys()] : [...own.keys()];
    if (hasSnapshot && checked.some((key) => snapshot.get(key) !== this.#newest().get(key))) {
      throw new ThemisError('THEMIS_TRANSACTION_CONFLICT', 'Another write came between.');
    }
    if (own.size > 0) this.#commit(own);
    return result;
  }

  #commit(writes: Values): void {
    this.#states.push(new Map([...this.#newest(), ...writes]));
    this.#commits.push(writes);
  }

  #newest(): Values {
    return this.#states.at(-1) ?? new Map();
  }

  #snapshot(): Values {
    const late = Math.min(this.#random.below(lateMax + 1), this.#commits.length);
    const old = this.#states.at(-1 - late) ?? new Map();
    if (this.#isolation === 'old-snapshot') return old;
    if (this.#isolation !== 'torn-snapshot' || late === 0) return this.#newest();
    const later = this.#commits.slice(this.#commits.length - late + 1);
    return new Map([...old, ...later.flatMap((writes) => [...writes])]);
  }

  async #others(): Promise<void> {
    for (let turns = this.#random.below(4); turns > 0; turns--) await undefined;
  }
}
