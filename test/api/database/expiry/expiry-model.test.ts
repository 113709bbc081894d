/**
 * Random writes, time that passes, restarts and power cuts, against a map with a time for each
 * value: reads are the map's at every moment, and in the end so is the disk.
 */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { seededRandom } from '../../../../src/runtime/io/index.ts';
import { type Machine, newMachine, powerCut } from '../../../crash/memory-machine.ts';
import { FaultyFileSystem, ManualClock } from '../../../doubles/index.ts';
import { testSeed as seed } from '../../../fixtures/test-seed.ts';
import { keysOnDisk, openWorld, pass, type World } from './expiry-world.ts';

interface Timed {
  readonly value: string;
  readonly expiresMs: number | undefined;
}

class Model {
  readonly #random;
  readonly #clock = new ManualClock();
  readonly #kept = new Map<string, Timed>();
  #machine: Machine = newMachine();
  #world: World | null = null;
  #values = 0;

  constructor(lifeSeed: number) {
    this.#random = seededRandom(lifeSeed).stream('expiry');
  }

  async run(steps: number): Promise<void> {
    await this.#open();
    for (let i = 0; i < steps; i++) {
      await this.#step();
      await this.#check();
    }
    await pass(this.#opened, 12);
    await this.#check();
    await this.#opened.db.close();
    const alive = this.#alive();
    const timed = alive.filter(([key]) => this.#kept.get(key)?.expiresMs !== undefined);
    assert.is((await keysOnDisk(this.#opened)).length, alive.length + timed.length);
  }

  get #opened(): World {
    assert.ok(this.#world !== null);
    return this.#world;
  }

  async #open(): Promise<void> {
    this.#world = await openWorld(this.#machine, {}, this.#clock);
  }

  async #step(): Promise<void> {
    const { db } = this.#opened;
    const kind = this.#random.below(20);
    if (kind < 6) await this.#put(1);
    else if (kind < 9) await this.#put(3);
    else if (kind < 11) {
      const key = this.#key();
      this.#kept.delete(key);
      await db.del(key);
    } else if (kind < 13) await this.#update();
    else if (kind < 18) await pass(this.#opened, this.#random.below(4));
    else if (kind < 19) {
      await db.close();
      await this.#open();
    } else await this.#cutPower();
  }

  /** Time goes on by parts of a second, too: values expire between the rounds of the sweeper. */
  async #put(count: number): Promise<void> {
    const { db } = this.#opened;
    this.#clock.advance(this.#random.below(300));
    const puts = Array.from({ length: count }, () => {
      const ttlMs = this.#random.chance(0.7) ? 1 + this.#random.below(8_000) : undefined;
      const [key, value] = [this.#key(), `${this.#values++}`];
      const expiresMs = ttlMs === undefined ? undefined : this.#clock.wallMs() + ttlMs;
      this.#kept.set(key, { value, expiresMs });
      return { type: 'put' as const, key, value, ttlMs };
    });
    await db.batch(puts);
  }

  async #update(): Promise<void> {
    const key = this.#key();
    const before = new Map(this.#alive()).get(key);
    const value = `${before ?? 'new'}+`;
    const expiresMs = before === undefined ? undefined : this.#kept.get(key)?.expiresMs;
    this.#kept.set(key, { value, expiresMs });
    await this.#opened.db.update(key, (found = 'new') => `${found}+`);
  }

  /** Acknowledged writes stay; deletions of expired values may be lost. */
  async #cutPower(): Promise<void> {
    this.#machine = powerCut(this.#machine, { random: this.#random });
    await this.#opened.db.close();
    await this.#open();
  }

  async #check(): Promise<void> {
    const { db } = this.#opened;
    const alive = this.#alive();
    assert.equal(await db.iterator().all(), alive);
    const values = new Map(alive);
    assert.equal(
      await db.getMany([...keys]),
      [...keys].map((key) => values.get(key)),
    );
  }

  #alive(): [string, string][] {
    const nowMs = this.#clock.wallMs();
    return [...this.#kept]
      .filter(([, { expiresMs }]) => expiresMs === undefined || expiresMs > nowMs)
      .map(([key, { value }]): [string, string] => [key, value])
      .sort(([a], [b]) => (a < b ? -1 : 1));
  }

  #key(): string {
    return keys[this.#random.below(keys.length)] ?? 'a';
  }
}

const keys = 'abcdefgh';

test('reads and the disk are those of a map whose values have a time', async () => {
  for (let life = seed; life < seed + 25; life++) {
    try {
      await new Model(life).run(60);
    } catch (error) {
      throw new Error(`THEMIS_TEST_SEED=${life}: ${error}`, { cause: error });
    }
  }
});

test('a power cut at any step of a deletion loses nothing else', async () => {
  let cuts = 0;
  for (let step = 0; step === cuts; step++) {
    const machine = newMachine();
    const clock = new ManualClock();
    let cut: Machine | null = null;
    let calls = -1;
    const fileSystem = new FaultyFileSystem(machine.files, {
      onCall: (_call, phase) => {
        if (calls < 0 || phase === 'after') return;
        if (calls++ === step) {
          cut = powerCut(machine, { random: seededRandom(seed + step).stream('cut') });
          cuts++;
        }
      },
    });
    const world = await openWorld(machine, {}, clock, fileSystem);
    for (const key of keys) await world.db.put(key, key, { ttlMs: key < 'e' ? 1_500 : 600_000 });
    await world.db.takeSnapshot();
    calls = 0;
    await pass(world, 3);
    await world.db.takeSnapshot();
    await world.db.close();
    if (cut === null) break;
    const again = await openWorld(cut, {}, clock);
    assert.equal(await again.db.keys().all(), [...'efgh'], `step ${step}`);
    await pass(again, 3);
    await again.db.close();
    assert.is((await keysOnDisk(again)).length, 8, 'four values, and four times');
  }
  assert.ok(cuts > 10, `${cuts} steps`);
});

test.run();
