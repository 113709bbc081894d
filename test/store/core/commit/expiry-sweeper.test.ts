/** The sweeper: when it looks, how much it takes at once, and how it takes a clock that jumps. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { Expiry } from '../../../../src/storage/state/index.ts';
import {
  debtMax,
  ExpirySweeper,
  steadyMs,
  sweepKeysMax,
} from '../../../../src/store/core/commit/expiry-sweeper.ts';
import { backgroundOn, ManualClock, memoryTimers } from '../../../doubles/index.ts';

/** A list of expiries, and a sweeper over it. */
class World {
  readonly clock = new ManualClock();
  list: Expiry[] = [];
  /** Entries that each round took. */
  readonly rounds: number[] = [];
  looks = 0;
  entriesRead = 0;
  failure: Error | null = null;
  /** While it is an array, each round waits until the test calls its entry. */
  gates: (() => void)[] | null = null;
  /** Times that held writers were let go. */
  releases = 0;
  readonly reported: unknown[] = [];
  readonly background = backgroundOn({ clock: this.clock, timers: memoryTimers(this.clock) });
  readonly sweeper: ExpirySweeper = new ExpirySweeper({
    clock: this.clock,
    timers: memoryTimers(this.clock),
    background: this.background,
    isOnCallerTime: false,
    whenApplied: async () => undefined,
    earliest: async (count, after) => {
      this.looks++;
      this.entriesRead += Math.min(count, this.list.length);
      return this.list.filter((one) => one.expiresMs >= (after?.expiresMs ?? 0)).slice(0, count);
    },
    expire: async (due) => {
      if (this.gates !== null) await new Promise<void>((resolve) => this.gates?.push(resolve));
      if (this.failure !== null) throw this.failure;
      this.rounds.push(due.length);
      const deleted = new Set(due);
      this.list = this.list.filter((entry) => !deleted.has(entry));
    },
    roundBytesMax: 16_384,
    released: () => {
      if (!this.sweeper.holdsWriters) this.releases++;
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

  /** Writes values that live for an hour until the sweeper holds writers; returns their number. */
  writeUntilHeld(): number {
    let written = 0;
    for (; !this.sweeper.holdsWriters && written < 10 * debtMax; written++) {
      this.sweeper.schedule(this.clock.wallMs() + 3_600_000);
    }
    return written;
  }

  async endRound(): Promise<void> {
    this.gates?.shift()?.();
    await new Promise((resolve) => setImmediate(resolve));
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

/** A sweeper within its first round, at a backlog that is overdue by 10 s. */
async function behind(rounds: number): Promise<World> {
  const world = new World();
  world.sweeper.start();
  await world.pass(1);
  world.gates = [];
  world.put(-9_000, rounds * sweepKeysMax);
  await world.pass(1);
  return world;
}

test('behind a backlog, writers get one value for two deletions, until it is gone', async () => {
  const world = await behind(10);
  assert.is(world.sweeper.lagMs, 10_000);
  assert.is(world.writeUntilHeld(), debtMax / 2 + 1);
  for (let round = 1; round < 10; round++) {
    await world.endRound();
    assert.is(world.releases, round);
    assert.is(world.writeUntilHeld(), sweepKeysMax / 2);
  }
  await world.endRound();
  assert.equal([world.list.length, world.sweeper.lagMs], [0, 0]);
  assert.is(world.writeUntilHeld(), 10 * debtMax);
});

test('a sweeper that is on time holds no writer', async () => {
  const world = new World();
  world.sweeper.start();
  await world.pass(1);
  world.gates = [];
  world.put(0, 10 * sweepKeysMax);
  await world.pass(1);
  assert.equal([world.gates.length, world.sweeper.lagMs], [1, 1_000]);
  assert.is(world.writeUntilHeld(), 10 * debtMax);
});

test('a round that hangs or fails holds no writer, and the lag shows it', async () => {
  const [hanging, failing] = [await behind(10), await behind(10)];
  for (const world of [hanging, failing]) world.writeUntilHeld();
  failing.failure = new RangeError('the disk is full');
  await failing.endRound();
  assert.is(failing.releases, 1);
  for (const world of [hanging, failing]) {
    await world.pass(1);
    assert.equal([world.releases, world.sweeper.lagMs], [1, 11_000]);
    assert.is(world.writeUntilHeld(), 10 * debtMax);
  }
});

test('a sweep that never catches up still deletes an entry from before its position', async () => {
  const world = await behind(20);
  await world.endRound();
  world.put(-60_000);
  const [late] = world.list;
  for (let second = 0; second < 12; second++) {
    await world.pass(1);
    await world.endRound();
  }
  assert.ok(world.list.length > 0 && !world.list.includes(late as Expiry));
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
