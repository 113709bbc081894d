/** Reads of a store, each compared with the map. */
import type { Themis } from '../../src/index.ts';
import type { RandomStream } from '../../src/runtime/io/index.ts';
import { boundBefore, keyAt, type Versions, valueAt } from './entries.ts';
import type { Counts, Plan } from './plan.ts';

/** A store at one point in time: the latest, unless `snapshot` is given. */
export interface View {
  /** For messages. */
  readonly name: string;
  readonly db: Themis;
  readonly versions: Versions;
  readonly snapshot?: ReturnType<Themis['snapshot']>;
}

/** The numbers of the keys in [from, to). */
export interface Span {
  readonly from: number;
  readonly to: number;
}

/** One of the four ways to write the bounds of a span. */
export function boundsOf({ from, to }: Span, random: RandomStream) {
  const lower = random.chance(0.5) && from > 0 ? { gt: keyAt(from - 1) } : { gte: keyAt(from) };
  const upper = random.chance(0.5) ? { lte: keyAt(to - 1) } : { lt: boundBefore(to) };
  return { ...lower, ...upper };
}

function optionsOf({ snapshot }: View) {
  return snapshot === undefined ? {} : { snapshot };
}

export class Reader {
  readonly #plan: Plan;
  readonly #counts: Counts;

  constructor(plan: Plan, counts: Counts) {
    this.#plan = plan;
    this.#counts = counts;
  }

  expected(versions: Versions, index: number): string | undefined {
    const version = versions[index] ?? 0;
    return version === 0 ? undefined : valueAt(index, version, this.#plan.valueBytes);
  }

  /** `index` is that of the key which the call should have read. */
  compare(call: string, index: number, actual: unknown, expected: unknown): void {
    this.#counts.reads++;
    if (actual === expected) return;
    const [is, wanted] = [actual, expected].map((value) => {
      if (typeof value !== 'string') return String(value);
      return `"${value.slice(0, 24)}" of length ${value.length}`;
    });
    throw new Error(`Wrong read: ${call} at ${keyAt(index)} gives ${is} instead of ${wanted}.`);
  }

  /** Reads the keys by one of the calls for point reads. */
  async points(view: View, indexes: readonly number[], random: RandomStream): Promise<void> {
    const { db, versions } = view;
    const keys = indexes.map(keyAt);
    const options = optionsOf(view);
    const calls = {
      get: () => Promise.all(keys.map((key) => db.get(key, options))),
      getMany: () => db.getMany(keys, options),
      has: () => Promise.all(keys.map((key) => db.has(key, options))),
      hasMany: () => db.hasMany(keys, options),
      getSync: () => keys.map((key) => db.getSync(key, options)),
    };
    // A client has no getSync.
    const last = this.#plan.form === 'nodes' ? 'getMany' : 'getSync';
    const names = ['get', 'get', 'getMany', 'getMany', 'has', 'hasMany', last] as const;
    const name = names[random.below(names.length)] ?? 'get';
    const results = await calls[name]();
    const call = `${name} of ${view.name}`;
    indexes.forEach((index, at) => {
      const value = this.expected(versions, index);
      this.compare(call, index, results[at], name.startsWith('has') ? value !== undefined : value);
    });
  }

  async count(view: View, span: Span, random: RandomStream): Promise<void> {
    const actual = await view.db.count({ ...boundsOf(span, random), ...optionsOf(view) });
    const present = view.versions.subarray(span.from, span.to).filter((version) => version !== 0);
    this.compare(`count of ${view.name}`, span.from, actual, present.length);
  }

  /** Reads every key of a span by a point read and by a scan, which search LevelDB differently. */
  async everything(view: View, { from, to }: Span, random: RandomStream): Promise<void> {
    const most = this.#plan.keysPerCall;
    for (let first = from; first < to; first += most) {
      const indexes = Array.from({ length: Math.min(most, to - first) }, (_, at) => first + at);
      const values = await view.db.getMany(indexes.map(keyAt), optionsOf(view));
      indexes.forEach((index, at) => {
        const expected = this.expected(view.versions, index);
        this.compare(`getMany of ${view.name}`, index, values[at], expected);
      });
    }
    const scan = new Scan(this, view, { from, to }, random);
    while (await scan.read(most));
    await scan.close();
  }
}

/** An open iterator in a random direction, and its position in the map. */
export class Scan {
  readonly #reader: Reader;
  readonly #view: View;
  readonly #span: Span;
  readonly #step: 1 | -1;
  readonly #iterator;
  #index: number;

  /** `view.versions` must not change while the scan is open. */
  constructor(reader: Reader, view: View, span: Span, random: RandomStream) {
    const reverse = random.chance(0.4);
    this.#reader = reader;
    this.#view = view;
    this.#span = span;
    this.#step = reverse ? -1 : 1;
    this.#index = reverse ? span.to - 1 : span.from;
    this.#iterator = view.db.iterator({ ...boundsOf(span, random), ...optionsOf(view), reverse });
  }

  seek(random: RandomStream): void {
    const { from, to } = this.#span;
    this.#index = from + random.below(to - from);
    this.#iterator.seek(keyAt(this.#index));
  }

  /** Compares up to `count` entries; false at the end. */
  async read(count: number): Promise<boolean> {
    const entries =
      count > 1
        ? await this.#iterator.nextv(count)
        : [await this.#iterator.next()].filter((entry) => entry !== undefined);
    const call = `a ${this.#step < 0 ? 'reverse' : 'forward'} scan of ${this.#view.name}`;
    for (const [key, value] of entries) {
      const expectedKey = this.#nextKey();
      const index = this.#index;
      this.#reader.compare(call, index, key === expectedKey ? value : `key ${key}`, this.#value());
      this.#index += this.#step;
    }
    if (entries.length > 0) return true;
    const missed = this.#nextKey();
    this.#reader.compare(`the end of ${call}`, this.#index, undefined, missed);
    return false;
  }

  close(): Promise<void> {
    return this.#iterator.close();
  }

  get #isInside(): boolean {
    return this.#index >= this.#span.from && this.#index < this.#span.to;
  }

  /** Moves over the keys that have no value. */
  #nextKey(): string | undefined {
    while (this.#isInside && this.#view.versions[this.#index] === 0) this.#index += this.#step;
    return this.#isInside ? keyAt(this.#index) : undefined;
  }

  #value(): string | undefined {
    return this.#isInside ? this.#reader.expected(this.#view.versions, this.#index) : undefined;
  }
}
