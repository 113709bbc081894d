/** The scheduler of background work in virtual time: shares, deadlines, rates and ends. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import {
  type BackgroundJob,
  type BackgroundPass,
  BackgroundScheduler,
  backgroundJobs,
  jobShares,
  RateLimit,
  restsOf,
} from '../../../src/runtime/background/index.ts';
import { codeOf } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { pause } from '../../../src/runtime/io/index.ts';
import { ManualClock } from '../../doubles/clock-memory.ts';
import { memoryTimers } from '../../doubles/timers-memory.ts';

const callMs = { idle: null, busy: 1, slow: 2 * limits.delayedCallMs };
type Level = keyof typeof callMs;
const stepMs = 2;

class Rig {
  readonly clock = new ManualClock();
  readonly timers = memoryTimers(this.clock);
  holds = 0;
  readonly keepAlive = () => {
    this.holds++;
    return () => void this.holds--;
  };
  readonly scheduler = new BackgroundScheduler(this);

  /** Repeats steps of a pass for ever, or `steps` times. */
  work(pass: BackgroundPass, { steps = Number.POSITIVE_INFINITY, bytes = 0 } = {}) {
    const done = { steps: 0 };
    const loop = async () => {
      while (done.steps < steps) {
        await pass.step(() => pause(this.timers, stepMs), bytes);
        pass.progress = ++done.steps / steps;
      }
    };
    void loop();
    return done;
  }

  async run(level: Level, durationMs: number): Promise<void> {
    const ms = callMs[level];
    for (let left = durationMs; left > 0; left--) {
      if (ms !== null) this.scheduler.load.observe(ms, limits.busyCallsMin);
      await new Promise(setImmediate);
      this.clock.advance(1);
    }
  }

  /** The share of each job by the metric, after a time to settle. */
  async shares(level: Level): Promise<(job: BackgroundJob) => number> {
    const seconds = 8;
    const read = () =>
      new Map(this.scheduler.family().series.map((s) => [s.labels['work'], s.value]));
    await this.run(level, 1_000);
    const before = read();
    await this.run(level, seconds * 1_000);
    const after = read();
    return (job) => (Number(after.get(job)) - Number(before.get(job))) / seconds;
  }
}

function assertNear(actual: number, expected: number, what = 'the value'): void {
  assert.ok(Math.abs(actual / expected - 1) < 0.1, `${what} is ${actual}, not ${expected}`);
}

for (const job of ['backup', 'tombstones', 'audit'] as const) {
  const { priority } = backgroundJobs[job];
  test(`the share of ${priority} work follows the load`, async () => {
    const rig = new Rig();
    rig.work(rig.scheduler.begin(job, { passMs: 1e9 }));
    for (const level of ['busy', 'slow', 'idle'] as const) {
      const expected = level === 'idle' ? 1 : jobShares[level][priority];
      assertNear((await rig.shares(level))(job), expected, level);
    }
  });
}

test('without calls, routine work yields to urgent work until that has ended', async () => {
  const rig = new Rig();
  rig.work(rig.scheduler.begin('comparison'));
  rig.work(rig.scheduler.begin('backup'), { steps: 9_000 / stepMs });
  const beside = await rig.shares('idle');
  assertNear(beside('backup'), 1);
  assert.ok(beside('comparison') > 0 && beside('comparison') <= jobShares.busy.routine);
  const alone = await rig.shares('idle');
  assertNear(alone('comparison'), 1);
});

test('the passes of many shards divide one share evenly', async () => {
  const rig = new Rig();
  await rig.run('busy', 1);
  const passes = Array.from({ length: 64 }, () => rig.work(rig.scheduler.begin('audit')));
  assertNear((await rig.shares('busy'))('audit'), jobShares.busy.routine);
  const counts = passes.map(({ steps }) => steps);
  assert.ok(Math.max(...counts) - Math.min(...counts) <= 1, `${counts}`);
});

test('jobs stay within the total, by priority, and none starves', async () => {
  const rig = new Rig();
  const jobs = ['backup', 'survey', 'tombstones', 'audit'] as const;
  for (const job of jobs) rig.work(rig.scheduler.begin(job));
  const shareOf = await rig.shares('busy');
  const claimOf = (job: BackgroundJob): number => jobShares.busy[backgroundJobs[job].priority];
  const claimed = jobs.reduce((sum, job) => sum + claimOf(job), 0);
  for (const job of jobs) {
    assertNear(shareOf(job), (jobShares.busy.total * claimOf(job)) / claimed, job);
  }
});

for (const [name, options, share] of [
  ['a requested pass is urgent', { isRequested: true }, jobShares.slow.urgent],
  ['a pass that blocks calls does not yield', { isBlocking: () => true }, 1],
  ['an overdue pass does not yield', { passMs: 1 }, 1],
] as const) {
  test(name, async () => {
    const rig = new Rig();
    rig.work(rig.scheduler.begin('comparison', options));
    assertNear((await rig.shares('slow'))('comparison'), share);
  });
}

test('a pass ends in time although calls stay slow, and no faster than that needs', async () => {
  const rig = new Rig();
  const done = rig.work(rig.scheduler.begin('audit', { passMs: 8_000 }), { steps: 500 });
  await rig.run('slow', 4_000);
  assertNear(done.steps, 250);
  await rig.run('slow', 4_000);
  assert.is(done.steps, 500);
  assert.is(rig.clock.nextAlarmMs(), null, 'no timer is left');
});

test('passes share a rate, also when idle and overdue', async () => {
  const rig = new Rig();
  const rate = new RateLimit(() => 1_000);
  const begin = (job: BackgroundJob) => rig.scheduler.begin(job, { rate, passMs: 1 });
  const audit = rig.work(begin('audit'), { bytes: 100 });
  const tombstones = rig.work(begin('tombstones'), { bytes: 100 });
  await rig.run('idle', 4_000);
  assertNear(audit.steps, 20, 'audit');
  assertNear(tombstones.steps, 20, 'tombstones');
});

test('a step that hangs or throws stops no other', async () => {
  const rig = new Rig();
  await rig.run('busy', 1);
  const pass = rig.scheduler.begin('history');
  void pass.step(() => new Promise(() => undefined));
  const failed = pass.step(() => Promise.reject(new RangeError())).catch((error) => error);
  rig.work(pass);
  assertNear((await rig.shares('busy'))('history'), jobShares.busy.needed);
  assert.instance(await failed, RangeError);
});

test('the end of a pass ends its waits, and releases the process', async () => {
  const rig = new Rig();
  const pass = rig.scheduler.begin('backup', { rate: new RateLimit(() => 1), isRequested: true });
  const looped = pass.next(1e12);
  const stepped = pass.step(() => 'ran').catch(codeOf);
  assert.is(rig.holds, 1);
  pass.end();
  await looped;
  assert.equal([await stepped, rig.holds, rig.clock.nextAlarmMs()], ['THEMIS_CLOSED', 0, null]);
});

test('a resting repair keeps the process alive, and a resting audit does not', async () => {
  for (const [job, holds] of [
    ['repair', 1],
    ['audit', 0],
  ] as const) {
    const rig = new Rig();
    await rig.run('busy', 1);
    for (let shard = 0; shard < 8; shard++) rig.work(rig.scheduler.begin(job));
    assert.is(rig.holds, holds, job);
  }
});

test('a task in a thread rests under load, and its work is counted', async () => {
  const rig = new Rig();
  await rig.run('busy', 1);
  const restedMs = await rig.scheduler.begin('history').inThread(async (throttle) => {
    const rest = restsOf(throttle);
    for (const endMs = performance.now() + stepMs; performance.now() < endMs;);
    const fromMs = performance.now();
    rest();
    return performance.now() - fromMs;
  });
  assert.ok(restedMs >= stepMs * (1 / jobShares.busy.needed - 1) - 1, `${restedMs}`);
  const worked = rig.scheduler.family().series.find(({ labels }) => labels['work'] === 'history');
  assert.ok(Number(worked?.value) >= stepMs / 1_000);
  assert.is(rig.clock.nextAlarmMs(), null);
  const inline = new BackgroundScheduler(rig, 'inline').begin('history');
  assert.is(await inline.inThread(async (throttle) => throttle), null);
});

for (const job of ['tombstones', 'tables'] as const) {
  test(`four shards take turns at ${job}, also on an idle node`, async () => {
    const rig = new Rig();
    const shards = [1, 2, 3, 4].map(() => rig.work(rig.scheduler.begin(job)));
    await rig.run('idle', 400 * stepMs);
    for (const { steps } of shards) assertNear(steps, 100);
  });
}

test.run();
