/** The sweeper: when it looks, how much it takes at once, and how it takes a clock that jumps. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { Expiry } from '../../../src/storage/state/index.js';
import { ExpirySweeper, steadyMs, sweepKeysMax } from '../../../src/store/core/expiry-sweeper.js';
import { backgroundOn, ManualClock, memoryTimers } from '../../doubles/index.js';

/** A list of expiries, and a sweeper over it. */
class World {
  readonly clock = new ManualClock();
  list: Expiry[] = [];
  /** Entries that each round took. */
  readonly rounds: number[] = [];
  looks = 0;
  entriesRead = 0;
  failure: Error | null = null;
  readonly reported: unknown[] = [];
  readonly background = backgroundOn({ clock: this.clock, timers: memoryTimers(this.clock) });
  readonly sweeper = new ExpirySweeper({
    clock: this.clock,
    timers: memoryTimers(this.clock),
    background: this.background,
    isOnCallerTime: false,
    whenApplied: async () => undefined,
    earliest: async (count) => {
      this.looks++;
      this.entriesRead += Math.min(count, this.list.length);
      return this.list.slice(0, count);
    },
    expire: async (due) => {
      if (this.failure !== null) throw this.failure;
      this.rounds.push(due.length);
      this.list = this.list.filter((entry) => !due.includes(entry));
    },
    failed: (error) => this.reported.push(error),
  });

  put(ttlMs: number, count = 1, keyBytes = 4): void {
    const expiresMs = this.clock.wallMs() + ttlMs;
    const key = new Uint8Array(keyBytes);
    this.list.push(...Array.from({ length: count }, () => ({ key, expiresMs })));
    this.list.sort((a, b) => a.expiresMs - b.expiresMs);
    this.sweeper.schedule(expiresMs);
  }

  /** Lets time pass a second at a time, with whatever happens in it. */
  async pass(seconds: number): Promise<void> {
    for (let i = 0; i < seconds; i++) {
      this.clock.advance(1_000);
      await new Promise((resolve) => setImmediate(resolve));
    }
  }
}

test('while nothing expires there is one look and no timer', async () => {
  const world = new World();
  world.sweeper.start();
  await world.pass(1);
  assert.is(world.looks, 1);
  assert.is(world.clock.nextAlarmMs(), null);
});

test('rounds are bounded in keys and in bytes, and go on until all is gone', async () => {
  const world = new World();
  world.sweeper.start();
  world.put(10, 2 * sweepKeysMax + 5);
  world.put(10, 3, 16_384);
  await world.pass(3);
  assert.is(world.list.length, 0);
  assert.ok(world.rounds.every((keys) => keys <= sweepKeysMax));
  assert.equal(world.rounds.slice(-3), [1, 1, 1]);
});

test('long keys are not read again by every round', async () => {
  const world = new World();
  world.sweeper.start();
  world.put(10, 500, 16_384);
  await world.pass(3);
  assert.is(world.list.length, 0);
  assert.ok(world.entriesRead < 4 * 500, `${world.entriesRead} were read`);
});

test('a clock that is set forward for a moment deletes nothing', async () => {
  const world = new World();
  world.sweeper.start();
  world.put(3_600_000);
  await world.pass(5);
  world.clock.jumpWall(86_400_000);
  await world.pass(steadyMs / 1_000 - 2);
  world.clock.jumpWall(-86_400_000);
  await world.pass(2 * (steadyMs / 1_000));
  assert.equal(world.rounds, []);
  world.clock.jumpWall(86_400_000);
  await world.pass(3 * (steadyMs / 1_000));
  assert.equal(world.rounds, [1], 'a step that lasts is followed');
});

test('a clock that is set back makes values live longer', async () => {
  const world = new World();
  world.sweeper.start();
  world.put(5_000);
  world.clock.jumpWall(-60_000);
  await world.pass(60);
  assert.equal(world.rounds, []);
  await world.pass(10);
  assert.equal(world.rounds, [1]);
});

test('a round that fails is reported and tried again, and none comes after the stop', async () => {
  const world = new World();
  world.sweeper.start();
  world.put(10);
  world.failure = new RangeError('the disk is full');
  await world.pass(30);
  assert.equal(new Set(world.reported), new Set([world.failure]));
  world.failure = null;
  await world.pass(12);
  assert.equal(world.rounds, [1]);
  world.put(10);
  await world.sweeper.stop();
  await world.pass(60);
  assert.equal(world.rounds, [1]);
});

for (const { written, closes, deleted } of [
  { written: 0, closes: true, deleted: sweepKeysMax },
  { written: 500, closes: false, deleted: 2 * sweepKeysMax },
  { written: 1_500, closes: true, deleted: 4 * sweepKeysMax },
]) {
  test(`a short program that writes ${written} values deletes ${deleted}`, async () => {
    const world = new World();
    const expired = { key: new Uint8Array(4), expiresMs: world.clock.wallMs() - 1 };
    world.list = Array.from({ length: 6 * sweepKeysMax }, () => ({ ...expired }));
    world.sweeper.start();
    for (let i = 0; i < written; i++) world.sweeper.schedule(world.clock.wallMs() + 5_000);
    if (closes) await world.sweeper.finish(memoryTimers(world.clock));
    await new Promise((resolve) => setImmediate(resolve));
    assert.is(6 * sweepKeysMax - world.list.length, deleted);
  });
}

test.run();
