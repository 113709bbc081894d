/** A job is charged for its own work, and not for its waits behind calls. In virtual time. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import {
  type BackgroundJob,
  BackgroundScheduler,
  backgroundJobs,
  jobShares,
  type WorkMeter,
} from '../../../src/runtime/background/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import type { Timers } from '../../../src/runtime/io/index.ts';
import { ManualClock, memoryTimers } from '../../doubles/index.ts';

const burstMs = 40;
const nextTick = () => new Promise(setImmediate);

class Rig {
  readonly clock = new ManualClock();
  /** As on an event loop, a timer that is due fires only after the running tick. */
  readonly timers: Timers = {
    ...memoryTimers(this.clock),
    after: (ms, callback) => memoryTimers(this.clock).after(ms, () => setImmediate(callback)),
  };
  readonly keepAlive = () => () => undefined;
  readonly scheduler = new BackgroundScheduler(this);

  /** In each of `count` ticks a slow call ends, and its caller keeps the event loop for `ms`. */
  async bursts(count: number, ms = burstMs): Promise<void> {
    for (let tick = 0; tick < count; tick++) {
      await nextTick();
      this.scheduler.load.observe(2 * limits.delayedCallMs, limits.busyCallsMin);
      this.clock.advance(ms);
    }
    await nextTick();
  }

  /** A task that runs for `ms` in a thread, and whose result arrives after two bursts. */
  task(meter: WorkMeter, ms: number): Promise<void> {
    return meter.task((report) => this.bursts(2).then(() => report(ms)));
  }

  chargedMs(job: BackgroundJob): number {
    const series = this.scheduler.family().series.find(({ labels }) => labels['work'] === job);
    return Math.round(1e6 * Number(series?.value)) / 1000;
  }
}

interface Row {
  readonly name: string;
  readonly step: (rig: Rig, meter: WorkMeter) => Promise<unknown>;
  /** Time on the event loop, or with a disk or a peer. */
  readonly elapsedMs: number;
  readonly threadMs?: number;
  /** Bursts before the last one, during which a single long call goes on. */
  readonly hiddenMs?: number;
}

const rows: readonly Row[] = [
  {
    name: 'its time on the event loop, and not a burst between',
    step: async (rig) => {
      rig.clock.advance(3);
      await rig.bursts(1);
      rig.clock.advance(5);
    },
    elapsedMs: 8,
  },
  {
    name: 'earlier bursts only if its one call works through them',
    step: (rig) => rig.bursts(3),
    elapsedMs: 0,
    hiddenMs: 2 * burstMs,
  },
  {
    name: 'a wait for a disk beside short calls',
    step: (rig) => rig.bursts(16, limits.backgroundStepMs),
    elapsedMs: 16 * limits.backgroundStepMs,
  },
  {
    name: 'its own code in the tick in which a call ends',
    step: async (rig) => {
      rig.scheduler.load.observe(1, 1);
      rig.clock.advance(8);
    },
    elapsedMs: 8,
  },
  {
    name: 'all of a task that bursts hide',
    step: (rig, meter) => rig.task(meter, 70),
    elapsedMs: 0,
    threadMs: 70,
  },
  {
    name: 'no time in the queue of the threads',
    step: (rig, meter) =>
      meter.task(async (report) => {
        await nextTick();
        rig.clock.advance(100);
        report(2);
      }),
    elapsedMs: 0,
    threadMs: 2,
  },
  {
    name: 'concurrent tasks, and its code after them',
    step: async (rig, meter) => {
      await Promise.all([rig.task(meter, 2), rig.task(meter, 3)]);
      rig.clock.advance(8);
    },
    elapsedMs: 8,
    threadMs: 5,
  },
  {
    name: 'a task that runs inline',
    step: (rig, meter) => meter.task(async () => rig.clock.advance(8)),
    elapsedMs: 8,
  },
  {
    name: 'its code after a task that fails',
    step: (rig, meter) =>
      meter
        .task(() => rig.bursts(2).then(() => Promise.reject(new RangeError())))
        .catch(() => rig.clock.advance(8)),
    elapsedMs: 8,
  },
];

for (const { name, step, elapsedMs, threadMs = 0, hiddenMs = 0 } of rows) {
  test(`a step of every job is charged ${name}`, async () => {
    for (const job of Object.keys(backgroundJobs) as BackgroundJob[]) {
      const { overlap = 1, waitsOnce = false } = backgroundJobs[job];
      const expectedMs = threadMs + (elapsedMs + (waitsOnce ? hiddenMs : 0)) / overlap;
      const [stepped, looped] = [new Rig(), new Rig()];
      await stepped.scheduler.begin(job).step((meter) => step(stepped, meter));
      const pass = looped.scheduler.begin(job);
      await pass.next();
      await step(looped, pass);
      pass.end();
      assert.equal([stepped.chargedMs(job), looped.chargedMs(job)], [expectedMs, expectedMs], job);
    }
  });
}

for (const [taskMs, name] of [
  [2, 'short tasks never rest'],
  [60, 'long tasks stay within their share'],
] as const) {
  test(`beside calls that fill the event loop, ${name}`, async () => {
    const rig = new Rig();
    const turns = 200;
    const pass = rig.scheduler.begin('scrub', { isRequested: true });
    let steps = 0;
    const working = (async () => {
      for (await pass.next(); !pass.isEnded; await pass.next()) {
        const endMs = rig.clock.monotonicMs() + taskMs;
        await pass.task(async (report) => {
          while (rig.clock.monotonicMs() < endMs && !pass.isEnded) await nextTick();
          report(taskMs);
        });
        steps++;
      }
    })();
    for (let turn = 0; turn < turns; turn++) await rig.bursts(1);
    pass.end();
    await working;
    const expected = Math.min(turns, (jobShares.slow.urgent * turns * burstMs) / taskMs);
    assert.ok(Math.abs(steps / expected - 1) < 0.1, `${steps} steps, not ${expected}`);
  });
}

test('repairs that wait for one sync share its time, and other steps do not', async () => {
  const [steps, syncMs] = [64, 16];
  const chargedMs = async (job: BackgroundJob): Promise<number> => {
    const rig = new Rig();
    const pass = rig.scheduler.begin(job);
    const sync = nextTick().then(() => rig.clock.advance(syncMs));
    await Promise.all(Array.from({ length: steps }, () => pass.step(() => sync)));
    return rig.chargedMs(job);
  };
  const repairMs = await chargedMs('repair');
  assert.ok(repairMs >= syncMs && repairMs < 4 * syncMs, `${repairMs} ms`);
  assert.is(await chargedMs('backup'), steps * syncMs);
});

/** Steps of 2 ms that begin while `count` bursts of `ms` go by; all wait from the start. */
async function begunBeside(count: number, ms: number): Promise<number> {
  const rig = new Rig();
  await rig.bursts(1);
  const pass = rig.scheduler.begin('scrub', { isRequested: true });
  let begun = 0;
  const work = (meter: WorkMeter) =>
    meter.task(async (report) => {
      begun++;
      report(2);
    });
  const steps = Array.from({ length: 1_000 }, () => pass.step(work));
  for (let turn = 0; turn < count; turn++) await rig.bursts(1, ms);
  pass.end();
  await Promise.allSettled(steps);
  return begun;
}

test('concurrent steps get their share although every rest ends late', async () => {
  const [begun, expected] = [
    await begunBeside(50, burstMs),
    (jobShares.slow.urgent * 50 * burstMs) / 2,
  ];
  assert.ok(Math.abs(begun / expected - 1) < 0.1, `${begun} steps, not ${expected}`);
});

test('a job makes up for a stall of the event loop only within a bound', async () => {
  const begun = await begunBeside(1, limits.loadWindowMs - 10);
  assert.ok(2 * begun <= limits.backgroundLateCreditMs + 8, `${begun} steps`);
});

test.run();
