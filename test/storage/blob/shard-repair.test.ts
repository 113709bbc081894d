/**
 * The repair that devices and nodes share, over places in memory: order, races, retries, reports.
 */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf, ThemisError } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { EventLog } from '../../../src/runtime/events/index.ts';
import { seededRandom } from '../../../src/runtime/io/index.ts';
import { portableKernel as kernel } from '../../../src/runtime/kernel/index.ts';
import { MetricsArena } from '../../../src/runtime/telemetry/index.ts';
import {
  defineRepairMetrics,
  type FragmentHosts,
  ShardRepair,
  SharedSlab,
} from '../../../src/storage/blob/index.ts';
import { allBlobs } from '../../../src/storage/blob/repair-watch.ts';
import { backgroundOn, ManualClock, memoryTimers } from '../../doubles/index.ts';
import { listBlobs } from './catalog-twin.ts';

/** Values of 1+1 with the numbers 1 to `count`; fragment n lies on place n. */
function shardOf(count: number) {
  const world = {
    blobs: Array.from({ length: count }, (_, at) => at + 1),
    /** As `blob/number`. */
    missing: new Set<string>(),
    appended: [] as string[],
    blocker: null as ThemisError | null,
    onLocate: (): unknown => undefined,
    onVerify: (): unknown => undefined,
  };
  const places: FragmentHosts = {
    slab: new SharedSlab(seededRandom(1).stream('slab'), 64 * limits.blockBytes),
    valuesAtOnce: 1,
    stripesAtOnce: 1,
    get blocker() {
      return world.blocker;
    },
    tooFew: () => new ThemisError('THEMIS_DEVICES_TOO_FEW', 'too few'),
    async locate(values) {
      world.onLocate();
      const missing = new Set(world.missing);
      return values.map(({ manifest }) => ({
        manifest,
        copies: ({ blob, number }) =>
          missing.has(`${blob}/${number}`) ? [] : [{ place: number, state: 'sound' }],
        targets: () => [0, 1],
        rebuild: async (_stripe, wanted) => {
          if (wanted.length > 1) throw new ThemisError('THEMIS_BLOB_LOST', 'lost');
        },
        append: async ({ blob, number }, place) => {
          world.missing.delete(`${blob}/${number}`);
          world.appended.push(`${blob}/${number}`);
          return { place, state: 'sound' };
        },
        verify: async () => {
          await world.onVerify();
          return null;
        },
        drop: async () => assert.unreachable('there are no surplus copies'),
      }));
    },
  };
  const clock = new ManualClock();
  const events = new EventLog(clock);
  const arena = new MetricsArena();
  const repair = new ShardRepair({
    shardId: '3',
    catalog: { list: async (after, most) => listBlobs(world.blobs, after, most) },
    places,
    blobs: { pin: () => undefined, unpin: () => undefined },
    kernel,
    clock,
    timers: memoryTimers(clock),
    metrics: defineRepairMetrics(arena, '3'),
    background: backgroundOn({ clock, timers: memoryTimers(clock) }),
    isBusy: () => false,
    listener: {},
    events,
  });
  repair.start();
  const run = async (): Promise<number[]> => {
    const { repaired, failures } = await repair.repair(allBlobs, () => repair.survey());
    return [repaired, failures.size];
  };
  const metric = (name: string) => arena.read(`themis_shard_repair_${name}_total`).series[0]?.value;
  return { world, repair, run, clock, metric, events };
}

/** Everything here runs in microtasks. */
function idle(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

test('a survey covers every page; a lost value comes last and stops no other', async () => {
  const { world, repair, run, metric } = shardOf(2 * limits.surveyBatch + 1);
  for (const name of ['1/0', '1/1', '2/1', '201/0']) world.missing.add(name);
  assert.equal(await run(), [2, 1]);
  await idle();
  assert.equal(world.appended, ['2/1', '201/0']);
  const { status, documentsScanned, documentsUnrecoverable, lastError } = repair.report;
  assert.equal([status, documentsScanned, documentsUnrecoverable], ['FAILED', 201, 1]);
  assert.is(lastError, 'lost');
  assert.equal(['attempts', 'successes', 'failures'].map(metric), [3, 2, 1]);
  world.blobs.shift();
  assert.equal(await run(), [0, 0]);
  assert.equal([repair.report.status, repair.report.lastError], ['HEALTHY', null]);
});

test('a lost value is forgotten, with its error, as soon as it is deleted', async () => {
  const { world, repair, run, events } = shardOf(3);
  world.missing = new Set(['1/0', '1/1', '2/0', '2/1']);
  assert.equal(await run(), [0, 2]);
  await idle();
  const named = events.all.filter(({ event }) => event === 'value unreadable');
  assert.equal(
    named.map(({ message }) => /key "k" /.test(message)),
    [true, true],
  );
  world.blobs = [1, 3];
  repair.unreferenced([{ blob: 2 }]);
  assert.equal([repair.report.documentsUnrecoverable, repair.report.lastError], [1, null]);
  world.blobs = [3];
  repair.unreferenced([{ blob: 1 }]);
  assert.is(repair.report.status, 'HEALTHY');
});

test('a value whose fragments return is no longer said to be lost', async () => {
  const { world, repair, run } = shardOf(1);
  world.missing = new Set(['1/0', '1/1']);
  await run();
  await idle();
  world.missing.delete('1/0');
  await repair.survey();
  assert.equal([repair.report.documentsDegraded, repair.report.lastError], [1, null]);
});

test('a value that is deleted during a survey is never reported as lost', async () => {
  const { world, repair } = shardOf(1);
  await idle();
  world.onLocate = () => {
    world.blobs = [];
    world.missing = new Set(['1/0', '1/1']);
  };
  await repair.inspect(listBlobs([1], 0, 1));
  assert.is(repair.report.status, 'HEALTHY');
});

test('a repair that stops during a survey warns of no fragment out of reach', async () => {
  const { world, repair, events } = shardOf(1);
  await idle();
  world.onLocate = () => {
    void repair.stop();
    world.missing = new Set(['1/0', '1/1']);
  };
  await repair.survey();
  assert.equal(events.all, []);
});

test('damage found during a repair of the value is repaired before a job ends', async () => {
  const { world, repair, run } = shardOf(1);
  await idle();
  world.missing.add('1/0');
  world.onVerify = () => {
    world.onVerify = () => undefined;
    world.missing.add('1/1');
    return repair.inspect(listBlobs([1], 0, 1));
  };
  assert.equal(await run(), [1, 0]);
  assert.equal(world.appended, ['1/0', '1/1']);
});

test('a blocked repair fails its job, and is retried when a place changes or later', async () => {
  for (const isChange of [true, false]) {
    const { world, repair, run, clock } = shardOf(1);
    world.missing.add('1/0');
    world.blocker = new ThemisError('THEMIS_DEVICES_TOO_FEW', 'away');
    assert.equal(await run(), [0, 1]);
    world.blocker = null;
    await idle();
    assert.equal([repair.report.status, repair.report.redundancyLeft], ['DEGRADED', 0]);
    if (isChange) repair.placesChanged();
    else clock.advance(limits.repairRetryMs + limits.repairPollMs);
    await idle();
    assert.is(repair.report.status, 'HEALTHY');
  }
});

test('a stop ends a job that waits for a repair', async () => {
  const { world, repair, run } = shardOf(2);
  world.missing = new Set(['1/0', '2/0']);
  world.onVerify = async () => {
    await idle();
    void repair.stop();
  };
  assert.is(await run().catch(codeOf), 'THEMIS_CLOSED');
  await repair.stop();
  assert.equal(world.appended, ['1/0']);
});

test.run();
