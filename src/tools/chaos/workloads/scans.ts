/**
 * Each worker deletes keys of a range of its own and puts them back, and scans the range as soon as
 * a write is acknowledged. At that time the write may be only in the log, and not yet in the
 * tables. The range has no other writer, so each scan has one right answer.
 */
import type { AbstractIteratorOptions } from 'abstract-level';
import { type PrefixRange, rangeOf } from '../../checker/index.ts';
import { drawOne } from './draws.ts';
import { shuffled, type WorkloadWrite } from './reads.ts';
import { type AimedCalls, timed, type Workload, type WorkloadWorker } from './workload.ts';

export interface ScanEntry {
  readonly prefix: string;
  /** The call that was just acknowledged. */
  readonly write: keyof typeof deletes | 'put';
  /** The keys of the range after that call, in order and without the prefix. */
  readonly stored: readonly string[];
  readonly scan: keyof typeof allScans;
  readonly reverse: boolean;
  readonly limit: number;
  /** A count finds a number, and has no direction or limit. */
  readonly found: readonly string[] | number;
}

type ScanWorker = WorkloadWorker<ScanEntry>;
type ScanOptions = Pick<AbstractIteratorOptions<string, string>, 'reverse' | 'limit' | 'values'>;
type RangeScan = (
  worker: ScanWorker,
  range: PrefixRange,
  options: ScanOptions,
) => Promise<[string, string][] | number>;

const keyNames = [...'abcdefgh'];
const deletedKeysMax = 3;
/** Then the worker takes a new range, whose keys lie in other shards. */
const writesOfRange = 8;

const deletes = {
  del: ({ keys }, names) => Promise.all(names.map((key) => keys.del(key))),
  batch: ({ keys }, names) => keys.batch(names.map(deleteOf)),
  transaction: ({ keys, protocol }, names) =>
    keys.transaction((tx) => tx.batch(names.map(deleteOf)), { protocol }),
} satisfies Record<string, (worker: ScanWorker, names: readonly string[]) => Promise<unknown>>;

const allScans = {
  iterator: ({ keys }, range, options) => keys.iterator({ ...range, ...options }).all(),
  count: ({ keys }, range) => keys.count(range),
  async snapshot({ keys }, range, options) {
    await using snapshot = keys.snapshot();
    return await keys.iterator({ ...range, ...options, snapshot }).all();
  },
  transaction: ({ keys, protocol }, range, options) =>
    keys.transaction((tx) => tx.iterator({ ...range, ...options }).all(), { protocol }),
} satisfies Record<string, RangeScan>;

/** An iterator follows each write, and one of these beside it. */
const furtherScans = ['count', 'snapshot', 'transaction'] as const;
const deleteCalls = Object.keys(deletes) as (keyof typeof deletes)[];

export const scans: Workload<ScanEntry> = {
  workers: 1,
  pauseMsMax: 600,
  needs: [
    ...deleteCalls.map((write) => ({
      what: `iterators after a delete by ${write}`,
      needed: 3,
      counts: (one: ScanEntry) => one.write === write && one.scan === 'iterator',
    })),
    ...furtherScans.map((scan) => ({
      what: `scans by ${scan} after a delete`,
      needed: 2,
      counts: (one: ScanEntry) => one.write !== 'put' && one.scan === scan,
    })),
  ],
  open(worker) {
    const scanner = new RangeScanner(worker);
    return () => scanner.step();
  },
  findEarly: (entries) => entries.flatMap(findInScan),
  judge: async (entries) => entries.flatMap(findInScan),
};

/**
 * For a store without other calls. Their snapshots and long writes make the tables catch up at
 * once, so a scan beside them rarely meets a delete that is only in the log. Ready at the end.
 */
export const scanAlone: AimedCalls<ScanEntry> = async (worker, aim) => {
  const scanner = new RangeScanner(worker);
  for (let count = 0; count < 2 * writesOfRange && !aim.isOver(); count++) await scanner.step();
  aim.ready();
};

class RangeScanner {
  readonly #worker: ScanWorker;
  #ranges = 0;
  #writesLeft = 0;
  #prefix = '';
  #stored: readonly string[] = [];
  /** The calls take turns, so that a short run has each of them. */
  #turn: number;

  constructor(worker: ScanWorker) {
    this.#worker = worker;
    this.#turn = worker.seat;
  }

  async step(): Promise<void> {
    if (this.#writesLeft-- === 0) this.#beginRange();
    const write = await (this.#stored.length > deletedKeysMax ? this.#delete() : this.#fill());
    if (write === null) {
      // The write may still take effect, so the range has no right answer any more.
      this.#writesLeft = 0;
      return;
    }
    const further = furtherScans[(this.#turn + this.#worker.seat) % furtherScans.length] ?? 'count';
    await Promise.all([this.#scan(write, 'iterator'), this.#scan(write, further)]);
  }

  #beginRange(): void {
    const { number, seat } = this.#worker;
    const name = `scan/${number}.${this.#ranges++}`;
    // Braces put every second range into one shard, whose scans take another path.
    this.#prefix = (this.#ranges + seat) % 2 === 0 ? `${name}/` : `{${name}}/`;
    this.#stored = [];
    this.#writesLeft = writesOfRange - 1;
  }

  /** Resolves with the name of the call; with null if it failed. */
  async #fill(): Promise<'put' | null> {
    const missing = keyNames.filter((name) => !this.#stored.includes(name));
    const puts = missing.map((name): WorkloadWrite => {
      return { type: 'put', key: this.#prefix + name, value: name };
    });
    const { kind } = await timed(this.#worker, () => this.#worker.keys.batch(puts));
    this.#stored = keyNames;
    return kind === 'done' ? 'put' : null;
  }

  /** Resolves as `#fill` does. */
  async #delete(): Promise<keyof typeof deletes | null> {
    const { random } = this.#worker;
    const call = deleteCalls[this.#turn++ % deleteCalls.length] ?? 'del';
    const names = shuffled(this.#stored, random).slice(0, 1 + random.below(deletedKeysMax));
    const keys = names.map((name) => this.#prefix + name);
    const { kind } = await timed<unknown>(this.#worker, () => deletes[call](this.#worker, keys));
    this.#stored = this.#stored.filter((name) => !names.includes(name));
    return kind === 'done' ? call : null;
  }

  async #scan(write: ScanEntry['write'], scan: ScanEntry['scan']): Promise<void> {
    const [worker, prefix, stored] = [this.#worker, this.#prefix, this.#stored];
    const { random } = worker;
    const reverse = random.chance(0.3);
    const limit = drawOne(random, [1 + random.below(keyNames.length), 100]);
    const read: RangeScan = allScans[scan];
    const options = { reverse, limit, values: random.chance(0.7) };
    const call = await timed(worker, () => read(worker, rangeOf(prefix), options));
    if (call.kind !== 'done') return;
    const { value } = call;
    const found =
      typeof value === 'number' ? value : value.map(([key]) => key.slice(prefix.length));
    worker.record({ prefix, write, stored, scan, reverse, limit, found });
  }
}

function deleteOf(key: string) {
  return { type: 'del', key } as const;
}

function findInScan({ prefix, write, stored, scan, reverse, limit, found }: ScanEntry): string[] {
  const ordered = reverse ? [...stored].reverse() : stored;
  const expected = typeof found === 'number' ? stored.length : ordered.slice(0, limit);
  if (`${found}` === `${expected}`) return [];
  const after = write === 'put' ? 'a put' : `a delete by ${write}`;
  return [`after ${after}, a scan of ${prefix} by ${scan} found [${found}], not [${expected}]`];
}
