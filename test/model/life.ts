/** The calls between an open of the store and its close or kill. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import type { RandomStream } from '../../src/runtime/io/index.ts';
import { seededRandom } from '../../src/runtime/io/time/random-seeded.ts';
import { open, restore } from '../fixtures/shipped.ts';
import { boundBefore, keyAt } from './entries.ts';
import { Orders } from './orders.ts';
import type { Plan } from './plan.ts';
import type { Progress } from './progress.ts';
import { Reader, Scan, type Span, type View } from './reader.ts';
import { kernelOption, type Site } from './site.ts';
import { Writer } from './writer.ts';

/** An iterator, a snapshot or a job that lasts while the writer goes on. */
interface Companion {
  /** Reads a little more. */
  visit?(): Promise<unknown>;
  end(): Promise<unknown>;
}

/** A companion that begins and ends at these parts of the life's writes. */
interface Appointment {
  readonly from: number;
  readonly until: number;
  readonly begin: () => Companion | Promise<Companion>;
}

type Step = readonly [weight: number, run: () => Promise<unknown> | undefined];

export class Life {
  readonly #site: Site;
  readonly #progress: Progress;
  readonly #plan: Plan;
  readonly #folder: string;
  readonly #random: RandomStream;
  readonly #reader: Reader;
  readonly #writer: Writer;
  readonly #latest: View;
  /** With the part of the life at which each ends. */
  readonly #companions = new Map<Companion, number>();

  constructor(site: Site, progress: Progress, folder: string) {
    this.#site = site;
    this.#progress = progress;
    this.#plan = progress.plan;
    this.#folder = folder;
    this.#random = seededRandom(progress.plan.seed).stream(`life ${progress.lives}`);
    this.#reader = new Reader(progress.plan, progress.counts);
    this.#writer = new Writer(site.db, progress, this.#reader, this.#random);
    this.#latest = { name: 'the store', db: site.db, versions: progress.versions };
  }

  /** Makes this life's share of the writes. Some companions outlast it. */
  async run(afterStep: () => Promise<void>): Promise<void> {
    await this.#settleDoubt();
    const { counts, lives } = this.#progress;
    const bytes = this.#plan.bytes / this.#plan.lives;
    const orders = await Orders.open(this.#site.db, this.#progress, this.#random);
    const steps = this.#steps(orders).flatMap(([weight, run]) => Array<Step[1]>(weight).fill(run));
    const waiting = new Set(this.#appointments());
    for (let part = 0; part < 1 || waiting.size > 0; part = counts.bytes / bytes - lives) {
      for (const appointment of waiting) {
        if (appointment.from > part) continue;
        waiting.delete(appointment);
        this.#companions.set(await appointment.begin(), appointment.until);
      }
      await this.#pick(steps)?.();
      await this.endCompanions(part);
      await afterStep();
    }
  }

  async endCompanions(part = Infinity): Promise<void> {
    for (const [companion, until] of this.#companions) {
      if (until > part) continue;
      this.#companions.delete(companion);
      await companion.end();
    }
  }

  compareAll(): Promise<void> {
    return this.#compareUncached({ from: 0, to: this.#plan.keys });
  }

  /** Kills this process within a few milliseconds of sending a batch. */
  async kill(): Promise<void> {
    const changes = this.#writer.changesOf([...new Set(this.#someKeys())]);
    this.#progress.inDoubt = changes;
    this.#progress.save(this.#folder);
    await Promise.race([this.#writer.send(changes), setTimeout(this.#random.below(4))]);
    process.kill(process.pid, 'SIGKILL');
  }

  /** The last batch before a kill is there whole or not at all. */
  async #settleDoubt(): Promise<void> {
    const { inDoubt, versions } = this.#progress;
    const indexes = inDoubt.map(([index]) => index);
    const values = await this.#site.db.getMany(indexes.map(keyAt));
    const isWritten = indexes.some((index, at) => {
      return values[at] !== this.#reader.expected(versions, index);
    });
    if (isWritten) this.#progress.apply(inDoubt);
    this.#progress.inDoubt = [];
    indexes.forEach((index, at) => {
      const expected = this.#reader.expected(versions, index);
      this.#reader.compare('getMany after a kill', index, values[at], expected);
    });
  }

  #steps(orders: Orders): Step[] {
    const [random, reader, writer] = [this.#random, this.#reader, this.#writer];
    const { keysPerCall: most, writeWeight } = this.#plan;
    return [
      [14 * writeWeight, () => writer.batch(this.#someKeys())],
      [10 * writeWeight, () => writer.rewrite(this.#someKeys())],
      [6, () => writer.hammer(this.#someKeys().slice(0, 3), most)],
      [4, () => writer.singles(this.#someKeys())],
      [4, () => writer.update(this.#keysToRead()[0] ?? 0)],
      [4, () => writer.count(this.#someKeys())],
      [1, () => writer.clear(this.#span(random.chance(0.05) ? this.#plan.keys / 20 : most))],
      [30, () => reader.points(this.#latest, this.#keysToRead(), random)],
      [6, () => reader.everything(this.#latest, this.#span(most), random)],
      [1, () => reader.count(this.#latest, this.#span(4 * most), random)],
      [4, () => this.#compareUncached(this.#span(16 * most))],
      [4, () => orders.write()],
      [8, () => orders.compare()],
      [20, () => this.#pick([...this.#companions.keys()])?.visit?.()],
    ];
  }

  #appointments(): Appointment[] {
    const { db } = this.#site;
    const random = this.#random;
    const at = (lengthMax: number, begin: Appointment['begin']): Appointment => {
      const from = 0.9 * random.float();
      return { from, until: from + lengthMax * random.float(), begin };
    };
    const compact = () => {
      const { from, to } = this.#span(this.#plan.keys / 4);
      return job(db.compactRange(boundBefore(from), boundBefore(to)));
    };
    const appointments = [
      ...[1.5, 1, 0.5, 0.1, 0.1].map((length) => at(length, () => this.#longIterator())),
      ...[0.6, 0.1].map((length) => at(length, () => this.#longSnapshot())),
      at(0.5, compact),
      at(0.5, () => job(db.takeSnapshot())),
    ];
    // A backup reads and writes all data several times.
    if (this.#progress.lives % 12 === 2) appointments.push(at(0.5, () => this.#backup()));
    return appointments;
  }

  async #longIterator(view = this.#frozen('a long iterator')): Promise<Companion> {
    const random = this.#random;
    const span = random.chance(0.5) ? { from: 0, to: this.#plan.keys } : this.#span(Infinity);
    const scan = new Scan(this.#reader, view, span, random);
    let hasMore = await scan.read(1);
    const visit = async () => {
      if (!hasMore || random.chance(0.2)) scan.seek(random);
      hasMore = await scan.read(1 + random.below(this.#plan.keysPerCall));
    };
    return { visit, end: () => visit().then(() => scan.close()) };
  }

  async #longSnapshot(): Promise<Companion> {
    const snapshot = this.#site.db.snapshot();
    const view = { ...this.#frozen('a long snapshot'), snapshot };
    const [random, reader] = [this.#random, this.#reader];
    const iterator = await this.#longIterator(view);
    const visits = [
      () => reader.points(view, this.#keysToRead(), random),
      () => reader.everything(view, this.#span(this.#plan.keysPerCall), random),
      () => iterator.visit?.(),
    ];
    return {
      visit: async () => this.#pick(visits)?.(),
      end: () => iterator.end().then(() => snapshot.close()),
    };
  }

  /** Replaces the backup of an earlier life, whose tables it shares. */
  #backup(): Companion {
    const [backup, restored] = [join(this.#folder, 'backup'), join(this.#folder, 'restored')];
    const frozen = this.#frozen('a restored backup');
    const copy = job(this.#site.db.backup(backup));
    const end = async () => {
      await copy.end();
      const options = kernelOption(this.#plan);
      await restore(backup, restored, { store: options });
      const db = await open(restored, options);
      const all = { from: 0, to: this.#plan.keys };
      await this.#reader.everything({ ...frozen, db }, all, this.#random);
      await db.close();
      rmSync(restored, { recursive: true });
      this.#progress.counts.backups++;
    };
    return { end };
  }

  /** At a snapshot, `getMany` does not look into the cache of values. */
  async #compareUncached(span: Span): Promise<void> {
    const snapshot = this.#site.db.snapshot();
    const view = { ...this.#latest, name: 'a new snapshot', snapshot };
    await this.#reader.everything(view, span, this.#random);
    await snapshot.close();
  }

  #frozen(name: string): View {
    return { name, db: this.#site.db, versions: this.#progress.versions.slice() };
  }

  /** Scattered keys, or neighbours. A key may come twice. */
  #someKeys(): number[] {
    const { keys, keysPerCall } = this.#plan;
    const random = this.#random;
    if (random.chance(0.7)) {
      return Array.from({ length: 1 + random.below(keysPerCall) }, () => random.below(keys));
    }
    const { from, to } = this.#span(keysPerCall);
    return Array.from({ length: to - from }, (_, at) => from + at);
  }

  #keysToRead(): readonly number[] {
    const rewritten = this.#random.chance(0.6) ? this.#pick(this.#writer.rewritten) : undefined;
    return rewritten ?? this.#someKeys();
  }

  #span(lengthMax: number): Span {
    const { keys } = this.#plan;
    const length = 1 + this.#random.below(Math.ceil(Math.min(lengthMax, keys)));
    const from = this.#random.below(keys - length + 1);
    return { from, to: from + length };
  }

  #pick<T>(items: readonly T[]): T | undefined {
    return items.length === 0 ? undefined : items[this.#random.below(items.length)];
  }
}

/** A rejection before the end is unhandled, and so ends the process with its error. */
function job(work: Promise<unknown>): Companion {
  return { end: () => work };
}
