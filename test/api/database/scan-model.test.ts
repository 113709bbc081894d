/**
 * Scans against a model: iterators that are read a page at a time, between writes of all kinds,
 * time that passes, snapshots and transactions. Each sees what was there when it was created.
 */

import type { AbstractSnapshot } from 'abstract-level';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { must } from '../../../src/runtime/base/index.ts';
import { seededRandom } from '../../../src/runtime/io/index.ts';
import { testSeed as seed } from '../../fixtures/test-seed.ts';
import { openWorld, pass, type World } from './expiry/expiry-world.ts';

const keysMax = 99;

interface Timed {
  readonly value: string;
  /** Infinity for never. */
  readonly expiresMs: number;
}
type Contents = ReadonlyMap<string, Timed>;

type Operation =
  | { readonly type: 'del'; readonly key: string }
  | {
      readonly type: 'put';
      readonly key: string;
      readonly value: string;
      readonly ttlMs?: number;
    };

interface Range {
  readonly gte?: string;
  readonly gt?: string;
  readonly lt?: string;
  readonly lte?: string;
  readonly reverse?: boolean;
  readonly limit?: number;
}

/** An iterator, and what it must still return. */
interface Scan {
  readonly iterator: ReturnType<World['db']['iterator']>;
  readonly contents: Contents;
  readonly range: Range;
  /** The names that are left, in their order. */
  left: string[];
  returned: number;
}

class ScanModel {
  readonly #random;
  readonly #world: World;
  #contents = new Map<string, Timed>();
  #scans: Scan[] = [];
  #snapshots: { readonly snapshot: AbstractSnapshot; readonly contents: Contents }[] = [];
  #values = 0;

  constructor(world: World, lifeSeed: number) {
    this.#world = world;
    this.#random = seededRandom(lifeSeed).stream('scans');
  }

  async run(steps: number): Promise<void> {
    for (let i = 0; i < steps; i++) await this.#step();
    for (const scan of this.#scans) await scan.iterator.close();
    for (const { snapshot } of this.#snapshots) await snapshot.close();
  }

  async #step(): Promise<void> {
    const kind = this.#random.below(40);
    if (kind < 8) await this.#write(1);
    else if (kind < 11) await this.#write(4);
    else if (kind < 12) await this.#clear();
    else if (kind < 13) await pass(this.#world, 1);
    else if (kind < 15) await this.#transact();
    else if (kind < 16) this.#takeSnapshot();
    else if (kind < 17) await this.#snapshots.shift()?.snapshot.close();
    else if (kind < 24) await this.#scanAll();
    else if (kind < 30) this.#scans.push(this.#open(this.#range(), this.#contents));
    else await this.#readOn();
  }

  async #write(count: number): Promise<void> {
    const operations = Array.from({ length: count }, () => this.#operation());
    const written = this.#world.db.batch(operations);
    // Some scans begin while a write is on its way, some are read then.
    const read = this.#random.below(3) === 0 ? this.#readOn() : undefined;
    await written;
    this.#apply(operations);
    await read;
  }

  #operation(): Operation {
    const key = this.#key();
    if (this.#random.below(3) === 0) return { type: 'del', key };
    const value = `${this.#values++}`.padEnd(this.#random.below(4) * 80, '.');
    const ttlMs = this.#random.below(4) === 0 ? 1 + this.#random.below(3_000) : undefined;
    return { type: 'put', key, value, ...(ttlMs !== undefined && { ttlMs }) };
  }

  #apply(operations: readonly Operation[]): void {
    this.#contents = new Map(this.#contents);
    for (const operation of operations) {
      if (operation.type === 'del') this.#contents.delete(operation.key);
      else {
        const { key, value, ttlMs = Number.POSITIVE_INFINITY } = operation;
        this.#contents.set(key, { value, expiresMs: this.#now + ttlMs });
      }
    }
  }

  async #clear(): Promise<void> {
    const { limit: _, ...range } = this.#range();
    await this.#world.db.clear(range);
    const cleared = namesIn(this.#contents, range);
    this.#apply(cleared.map((key) => ({ type: 'del', key })));
  }

  /** A transaction sees its own writes in its scans, and they are there behind it. */
  async #transact(): Promise<void> {
    const operations = [this.#operation(), this.#operation()];
    const range = this.#range();
    await this.#world.db.transaction(async (tx) => {
      await tx.batch(operations);
      const found = await tx.iterator(range).all();
      const before = this.#contents;
      this.#apply(operations);
      assert.equal(found, this.#expected(this.#contents, range));
      this.#contents = before;
    });
    this.#apply(operations);
  }

  #takeSnapshot(): void {
    this.#snapshots.push({ snapshot: this.#world.db.snapshot(), contents: this.#contents });
  }

  async #scanAll(): Promise<void> {
    const range = this.#range();
    const taken = this.#snapshots[this.#random.below(2 * this.#snapshots.length + 1)];
    const options = taken === undefined ? range : { ...range, snapshot: taken.snapshot };
    const found = await this.#world.db.iterator(options).all();
    assert.equal(found, this.#expected(taken?.contents ?? this.#contents, range));
  }

  #open(range: Range, contents: Contents): Scan {
    const iterator = this.#world.db.iterator(range);
    return { iterator, contents, range, left: namesIn(contents, range), returned: 0 };
  }

  /** Reads a page of one scan, or moves it. */
  async #readOn(): Promise<void> {
    const at = this.#random.below(this.#scans.length + 1);
    const scan = this.#scans[at];
    if (scan === undefined) return;
    const { iterator, contents, range } = scan;
    if (this.#random.below(6) === 0) {
      const target = this.#key();
      iterator.seek(target);
      const all = namesIn(contents, range);
      const isReached = (name: string) => (range.reverse ? name <= target : name >= target);
      scan.left = isWithin(target, range) ? all.filter(isReached) : [];
    }
    const room = (range.limit ?? Number.POSITIVE_INFINITY) - scan.returned;
    const count = 1 + this.#random.below(12);
    const page = await iterator.nextv(count);
    assert.ok(page.length <= Math.min(count, room));
    for (const [name, value] of page as [string, string][]) {
      this.#leaveOut(scan, scan.left.indexOf(name));
      assert.is(scan.left.shift(), name, 'names are in order, and there');
      assert.is(value, contents.get(name)?.value);
    }
    scan.returned += page.length;
    if (page.length > 0) return;
    if (room > 0) this.#leaveOut(scan, scan.left.length);
    await iterator.close();
    this.#scans.splice(at, 1);
  }

  /** A page may lack what has expired; it may also have that, when it was read ahead. */
  #leaveOut({ left, contents }: Scan, count: number): void {
    for (const name of left.splice(0, count)) {
      assert.not(this.#isAlive(must(contents.get(name), name)), `${name} is missing`);
    }
  }

  #expected(contents: Contents, range: Range): [string, string][] {
    return namesIn(contents, range)
      .map((name): [string, Timed] => [name, must(contents.get(name), name)])
      .filter(([, timed]) => this.#isAlive(timed))
      .slice(0, range.limit)
      .map(([name, { value }]) => [name, value]);
  }

  #isAlive({ expiresMs }: Timed): boolean {
    return expiresMs > this.#now;
  }

  get #now(): number {
    return this.#world.clock.wallMs();
  }

  #key(): string {
    return `k${`${this.#random.below(keysMax)}`.padStart(2, '0')}`;
  }

  #range(): Range {
    const [low, high] = [this.#random.below(3), this.#random.below(3)];
    return {
      ...(low > 0 && { [low === 1 ? 'gte' : 'gt']: this.#key() }),
      ...(high > 0 && { [high === 1 ? 'lt' : 'lte']: this.#key() }),
      ...(this.#random.below(3) === 0 && { reverse: true }),
      ...(this.#random.below(2) === 0 && { limit: this.#random.below(20) }),
    };
  }
}

function namesIn(contents: Contents, range: Range): string[] {
  const names = [...contents.keys()].filter((name) => isWithin(name, range)).sort();
  return range.reverse === true ? names.reverse() : names;
}

function isWithin(name: string, { gte, gt, lt, lte }: Range): boolean {
  return (
    (gte === undefined || name >= gte) &&
    (gt === undefined || name > gt) &&
    (lt === undefined || name < lt) &&
    (lte === undefined || name <= lte)
  );
}

test('a scan returns what was there when it was created, whatever comes between', async () => {
  for (let life = 0; life < 20; life++) {
    const world = await openWorld();
    await new ScanModel(world, seed + life).run(250);
    await world.db.close();
  }
});

test.run();
