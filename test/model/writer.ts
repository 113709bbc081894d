/** The one writer: each of its calls changes the store and the map alike. */
import type { Themis } from '../../src/index.ts';
import type { RandomStream } from '../../src/runtime/io/index.ts';
import { type Change, keyAt, valueAt } from './entries.ts';
import type { Progress } from './progress.ts';
import { boundsOf, type Reader, type Span } from './reader.ts';

/** Batches whose keys are remembered for reads, of those that wrote their keys several times. */
const rewrittenMax = 256;
/** Few enough that a step meets a counter several times. */
const countersMax = 16;

export class Writer {
  /** Keys with many versions in LevelDB, which are the ones that a compaction can confuse. */
  readonly rewritten: (readonly number[])[] = [];
  readonly #db: Themis;
  readonly #progress: Progress;
  readonly #reader: Reader;
  readonly #random: RandomStream;

  constructor(db: Themis, progress: Progress, reader: Reader, random: RandomStream) {
    this.#db = db;
    this.#progress = progress;
    this.#reader = reader;
    this.#random = random;
  }

  /** Mostly puts. The map gets them from `apply`. */
  changesOf(indexes: readonly number[]): Change[] {
    return indexes.map((index) => {
      return [index, this.#random.chance(0.12) ? 0 : ++this.#progress.lastVersion];
    });
  }

  /** Writes to the store alone. */
  send(changes: readonly Change[]): Promise<void> {
    const operations = changes.map((change) => this.#operationOf(change));
    if (this.#random.chance(0.8)) return this.#db.batch(operations);
    const chained = this.#db.batch();
    for (const operation of operations) {
      if (operation.type === 'put') chained.put(operation.key, operation.value);
      else chained.del(operation.key);
    }
    return chained.write();
  }

  batch(indexes: readonly number[]): Promise<void> {
    const changes = this.changesOf(indexes);
    this.#progress.apply(changes);
    return this.send(changes);
  }

  /** Puts and dels that do not wait for each other; they take effect in the order of the calls. */
  async singles(indexes: readonly number[]): Promise<void> {
    const changes = this.changesOf(indexes);
    this.#progress.apply(changes);
    const operations = changes.map((change) => this.#operationOf(change));
    await Promise.all(
      operations.map((operation) => {
        const { key } = operation;
        return operation.type === 'put' ? this.#db.put(key, operation.value) : this.#db.del(key);
      }),
    );
  }

  /** Writes the same keys in several batches, like jobs that pass through their states. */
  async rewrite(indexes: readonly number[]): Promise<void> {
    this.#remember(indexes);
    const times = 2 + this.#random.below(6);
    for (let time = 0; time < times; time++) await this.batch(indexes);
  }

  /** Writes many versions of a few keys. */
  hammer(indexes: readonly number[], times: number): Promise<void> {
    this.#remember(indexes);
    const pick = () => indexes[this.#random.below(indexes.length)] ?? 0;
    return this.singles(Array.from({ length: times }, pick));
  }

  async update(index: number): Promise<void> {
    const { versions, plan } = this.#progress;
    const version = ++this.#progress.lastVersion;
    const value = valueAt(index, version, plan.valueBytes);
    await this.#db.update(keyAt(index), (old) => {
      this.#reader.compare('update', index, old, this.#reader.expected(versions, index));
      return value;
    });
    this.#progress.counts.bytes += keyAt(index).length + value.length;
    versions[index] = version;
  }

  /** Increments, puts and dels of counters that do not wait for each other. */
  async count(indexes: readonly number[]): Promise<void> {
    const { counters } = this.#progress;
    const random = this.#random;
    const calls = indexes.map(async (index) => {
      const number = index % countersMax;
      const [key, by] = [`counter ${number}`, random.below(2_000) - 500];
      if (random.chance(0.1)) {
        counters.set(number, Math.max(by, 0));
        return by > 0 ? this.#db.put(key, `${by}`) : this.#db.del(key);
      }
      const sum = (counters.get(number) ?? 0) + by;
      counters.set(number, sum);
      this.#reader.compare('increment', number, `${await this.#db.increment(key, by)}`, `${sum}`);
    });
    await Promise.all(calls);
  }

  async clear(span: Span): Promise<void> {
    await this.#db.clear(boundsOf(span, this.#random));
    this.#progress.versions.fill(0, span.from, span.to);
  }

  #remember(indexes: readonly number[]): void {
    if (this.rewritten.push(indexes) > rewrittenMax) this.rewritten.shift();
  }

  #operationOf([index, version]: Change) {
    const { plan, counts } = this.#progress;
    const key = keyAt(index);
    counts.bytes += key.length;
    if (version === 0) return { type: 'del', key } as const;
    const value = valueAt(index, version, plan.valueBytes);
    counts.bytes += value.length;
    return { type: 'put', key, value } as const;
  }
}
