/**
 * A client that mixes all kinds of calls of the public API, one at a time, and records what it
 * observes. Clients share only a clock and the generation, so they may be in any processes.
 *
 * Two workloads run side by side: list-append (stored-lists.ts), and a bank whose balances add up
 * to zero. An account whose balance is zero is deleted.
 */

import type { ProtocolName } from '../../../protocols/transaction/index.ts';
import { codeOf, must } from '../../../runtime/base/index.ts';
import {
  type FoundEntries,
  isAbort,
  isMoving,
  keysOf,
  type ListStep,
  type ListSteps,
  type ListWrite,
  listsOf,
  rangeOf,
  readOf,
  writesOf,
} from '../../checker/index.ts';
import type { ClientRecord } from './observations.ts';
import {
  type ReadDeps,
  readSomehow,
  shuffled,
  storeReads,
  type WantedKeys,
  type WorkloadCommit,
  type WorkloadKeys,
  type WorkloadOperation,
} from './reads.ts';

export interface ApiClientDeps extends ReadDeps {
  readonly db: WorkloadKeys;
  readonly commit: WorkloadCommit;
  /** Unique in a run, also over restarts. */
  readonly number: number;
  /** Client slot, kept across restarts. Seats 0 and 1 each write one list without reading it. */
  readonly seat: number;
  readonly protocol: ProtocolName;
  /** Monotonic, and the same for all clients. */
  readonly now: () => number;
  readonly generation: () => number;
  /** Must keep the observation even if the process is killed next. */
  readonly record: (observation: ClientRecord) => void;
}

/** The steps of a call, and the lists that it found under both of their keys. */
interface Performed {
  readonly steps: ListStep[];
  readonly torn: string[];
}

const accounts: WantedKeys = {
  keys: Array.from({ length: 6 }, (_, at) => `bank/${at}`),
  range: rangeOf('bank/'),
};
/** Weights of the two workloads in `#call`. */
const [listCalls, bankCalls] = [14, 3];
const valuesOfClient = 1_000_000;
const budget = { timeoutMs: 10_000, attemptsMax: 20 };

export class ApiClient {
  readonly #deps: ApiClientDeps;
  #values = 0;
  #calls = 0;
  /** Null if a write of unknown outcome may still arrive; the list is then not written. */
  #own: { readonly generation: number; list: readonly number[] | null };

  constructor(deps: ApiClientDeps) {
    this.#deps = deps;
    // The previous client in this seat may have written the list.
    this.#own = { generation: deps.generation(), list: null };
  }

  /** Makes one random call. Never rejects: failures are observations. */
  step(): Promise<void> {
    return this.#call(this.#deps.random.below(listCalls + bankCalls));
  }

  callOnLists(): Promise<void> {
    return this.#call(this.#deps.random.below(listCalls));
  }

  callOnBank(): Promise<void> {
    return this.#call(listCalls + this.#deps.random.below(bankCalls));
  }

  #call(kind: number): Promise<void> {
    if (kind < 4) return this.#transaction();
    if (kind < 9) return this.#read(this.#pick(['getMany', 'scan', 'snapshot'] as const));
    if (kind < 10) return this.#get();
    if (kind < 11) return this.#conditional();
    if (kind < 13) return this.#blind();
    if (kind < 14) return this.#commit();
    return kind < 16 ? this.#transfer() : this.#audit();
  }

  /** The last reads of a run: all lists up to a generation, and the bank. Rejects on failure. */
  async readAll(generations: number): Promise<void> {
    const { db, record } = this.#deps;
    for (let generation = 0; generation <= generations; generation++) {
      const { all, range } = listsOf(generation);
      const failure = await this.#perform('last scan', [], async () => {
        return readsOf(all, new Map(await db.iterator(range).all()));
      });
      if (failure !== null) throw failure.error;
    }
    const balances = await db.iterator(accounts.range).all();
    record({ kind: 'audit', call: 'last scan', balances });
  }

  async #transaction(): Promise<void> {
    const { random, db, protocol } = this.#deps;
    const { all, shared } = this.#lists();
    const plan = Array.from({ length: 1 + random.below(4) }, (): ListStep => {
      if (random.chance(0.4)) return this.#append(this.#pick(shared));
      return { f: 'read', key: this.#pick(all), list: null };
    });
    const appends = plan.filter(({ f }) => f === 'append');
    await this.#perform('transaction', appends, () =>
      db.transaction(
        async (tx) => {
          const done: Performed = { steps: [], torn: [] };
          for (const planned of plan) {
            const wanted = { keys: keysOf(planned.key), range: rangeOf(planned.key) };
            const { step, isTorn } = readOf(planned.key, await readSomehow(tx, wanted, this.#deps));
            done.steps.push(step);
            if (isTorn) done.torn.push(step.key);
            if (planned.f === 'read') continue;
            await tx.batch(writesOf(planned.key, step.list, planned.value));
            done.steps.push(planned);
          }
          return done;
        },
        { ...budget, protocol },
      ),
    );
  }

  async #read(call: keyof typeof storeReads): Promise<void> {
    const { all, range } = this.#lists();
    const wanted = { keys: all.flatMap(keysOf), range };
    await this.#perform(call, [], async () => {
      return readsOf(all, await storeReads[call](this.#deps.db, wanted, this.#deps));
    });
  }

  async #get(): Promise<void> {
    const key = this.#pick(this.#lists().all.filter((list) => !isMoving(list)));
    await this.#perform('get', [], async () => {
      const value = await this.#deps.db.get(key);
      return readsOf([key], new Map(value === undefined ? [] : [[key, value]]));
    });
  }

  /** Appends to one fixed list or to both, if their versions are still those that were read. */
  async #conditional(): Promise<void> {
    const { db, random } = this.#deps;
    const fixed = this.#lists().shared.filter((list) => !isMoving(list));
    const appends = shuffled(fixed, random)
      .slice(random.below(2))
      .map((list) => this.#append(list));
    const call = appends.length === 1 ? 'conditional put' : 'conditional batch';
    await this.#perform(call, appends, async () => {
      const steps: ListStep[] = [];
      const puts = [];
      for (const append of appends) {
        const { key } = append;
        const { step, condition } = await readVersioned(db, key);
        puts.push({ key, value: [...step.list, append.value].join(' '), condition });
        steps.push(step, append);
      }
      const [first] = puts;
      if (first !== undefined && puts.length === 1) {
        await db.put(first.key, first.value, first.condition);
      } else {
        await db.batch(
          puts.map(({ condition, ...put }) => ({ type: 'put', ...put, ...condition })),
        );
      }
      return { steps, torn: [] };
    });
  }

  /** Appends to one fixed list, if both still have the versions that were read. */
  async #commit(): Promise<void> {
    const { db, commit, random } = this.#deps;
    const fixed = this.#lists().shared.filter((list) => !isMoving(list));
    const append = this.#append(this.#pick(fixed));
    await this.#perform('commit', [append], async () => {
      const steps: ListStep[] = [];
      const operations: WorkloadOperation[] = [];
      for (const key of shuffled(fixed, random)) {
        const { step, condition } = await readVersioned(db, key);
        const value = [...step.list, append.value].join(' ');
        const own =
          key === append.key ? ({ type: 'put', value } as const) : ({ type: 'check' } as const);
        operations.push({ ...own, key, ...condition });
        steps.push(step);
      }
      await this.#deps.pause();
      await commit(operations);
      return { steps: [...steps, append], torn: [] };
    });
  }

  /** A plain put or batch: the only writer of a list needs no read to append to it. */
  async #blind(): Promise<void> {
    const { db, seat } = this.#deps;
    const generation = this.#deps.generation();
    if (generation > this.#own.generation) this.#own = { generation, list: [] };
    const [list, before] = [listsOf(generation).owned[seat], this.#own.list];
    if (list === undefined || before === null) return this.#read('scan');
    const append = this.#append(list);
    const writes = writesOf(list, before, append.value);
    const [first] = writes;
    const put = writes.length === 1 && first?.type === 'put' ? first : null;
    const failure = await this.#perform(put === null ? 'batch' : 'put', [append], async () => {
      await (put === null ? db.batch(writes) : db.put(put.key, put.value));
      return { steps: [append], torn: [] };
    });
    this.#own.list = failure === null ? [...before, append.value] : null;
  }

  async #transfer(): Promise<void> {
    const { db, random, protocol, record } = this.#deps;
    const pair = shuffled(accounts.keys, random).slice(0, 2);
    try {
      await db.transaction(
        async (tx) => {
          const balances = await tx.getMany(pair);
          const writes = pair.map((key, at): ListWrite => {
            const balance = Number(balances[at] ?? 0) + (at === 0 ? -1 : 1);
            return balance === 0 ? { type: 'del', key } : { type: 'put', key, value: `${balance}` };
          });
          await tx.batch(writes);
        },
        { ...budget, protocol },
      );
      record({ kind: 'transfer' });
    } catch (error) {
      this.#failed('transfer', error);
    }
  }

  async #audit(): Promise<void> {
    const { db, protocol, record } = this.#deps;
    const way = this.#pick(['getMany', 'scan', 'snapshot', 'transaction'] as const);
    try {
      const entries = await (way === 'transaction'
        ? db.transaction((tx) => readSomehow(tx, accounts, this.#deps), { ...budget, protocol })
        : storeReads[way](db, accounts, this.#deps));
      record({ kind: 'audit', call: way, balances: [...entries] });
    } catch (error) {
      this.#failed('audit', error);
    }
  }

  /** Records a call that writes before it begins, and again with its outcome. */
  async #perform(call: string, appends: ListSteps, work: () => Promise<Performed>) {
    const { number: process, now, record } = this.#deps;
    const begun = { kind: 'call', process, id: this.#calls++, call, invokedAt: now() } as const;
    const writes = appends.length > 0;
    if (writes)
      record({ ...begun, steps: appends, outcome: 'unknown', returnedAt: null, torn: [] });
    try {
      const done = await work();
      record({ ...begun, ...done, outcome: 'committed', returnedAt: now() });
      return null;
    } catch (error) {
      if (writes && isAbort(error)) {
        record({ ...begun, steps: appends, outcome: 'aborted', returnedAt: now(), torn: [] });
      }
      this.#failed(call, error);
      return { error };
    }
  }

  #failed(call: string, error: unknown): void {
    const code = codeOf(error) ?? null;
    const text = code === null && error instanceof Error ? `${error.stack}` : String(error);
    this.#deps.record({ kind: 'failure', call, code, text });
  }

  #append(key: string) {
    const value = this.#deps.number * valuesOfClient + ++this.#values;
    return { f: 'append', key, value } satisfies ListStep;
  }

  #lists() {
    return listsOf(this.#deps.generation());
  }

  #pick<T>(items: readonly T[]): T {
    return must(items[this.#deps.random.below(items.length)], 'there is a choice');
  }
}

/** Reads a fixed list, with the condition that it is unchanged. */
async function readVersioned(db: WorkloadKeys, key: string) {
  const entry = await db.getEntry(key);
  const { step } = readOf(key, new Map(entry === undefined ? [] : [[key, entry.value]]));
  return { step, condition: entry ? { ifVersion: entry.version } : ({ ifAbsent: true } as const) };
}

function readsOf(lists: readonly string[], entries: FoundEntries): Performed {
  const reads = lists.map((list) => readOf(list, entries));
  const torn = reads.filter(({ isTorn }) => isTorn).map(({ step }) => step.key);
  return { steps: reads.map(({ step }) => step), torn };
}
