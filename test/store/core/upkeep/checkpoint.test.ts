/** Checkpoints: the order of their steps, what is truncated, and what becomes of failures. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { BackgroundScheduler } from '../../../../src/runtime/background/index.ts';
import { GiB, isThemisError, MiB, ThemisError } from '../../../../src/runtime/base/index.ts';
import { limits } from '../../../../src/runtime/config/index.ts';
import { keepProcessAlive, nodeClock, nodeTimers } from '../../../../src/runtime/io/index.ts';
import {
  Checkpoint,
  type CheckpointOptions,
} from '../../../../src/store/core/upkeep/checkpoint.ts';
import { ManualClock, memoryTimers } from '../../../doubles/index.ts';

interface World {
  readonly checkpoint: Checkpoint;
  readonly steps: string[];
  /** Only the checkpoint reads it. */
  readonly clock: ManualClock;
  /** What the next snapshot contains, how large it is, and what is synced. */
  index: number;
  bytes: number;
  synced: number;
  logBytes: number;
  failAt: string | null;
}

function world(overrides: Partial<CheckpointOptions> = {}): World {
  const steps: string[] = [];
  const step = async (name: string): Promise<void> => {
    steps.push(name);
    await new Promise((resolve) => setImmediate(resolve));
    if (made.failAt === name) throw new RangeError(`${name} failed`);
  };
  const runtime = { clock: nodeClock(), timers: nodeTimers(), keepAlive: keepProcessAlive };
  const [clock, background] = [new ManualClock(), new BackgroundScheduler(runtime)];
  const checkpoint = new Checkpoint({
    backend: { ...runtime, clock, timers: memoryTimers(clock), background, computeQueued: () => 0 },
    snapshotLogBytes: 1000,
    snapshots: [],
    loggedBytes: 0,
    whenApplied: () => step('applied'),
    write: async () => {
      await step('write');
      return { kind: 'copy', index: made.index, bytes: made.bytes };
    },
    prune: () => step('prune'),
    syncState: async () => {
      await step('sync');
      return made.synced;
    },
    truncateLog: (index) => step(`truncate ${index}`),
    logBytes: () => made.logBytes,
    taken: ({ index }) => steps.push(`taken ${index}`),
    ...overrides,
  });
  const made: World = {
    checkpoint,
    steps,
    clock,
    index: 10,
    bytes: 100,
    synced: 1e6,
    logBytes: 0,
    failAt: null,
  };
  return made;
}

/** Until the snapshot that `committed` began has ended. */
async function settled(steps: readonly string[]): Promise<void> {
  let before = -1;
  while (before !== steps.length) {
    before = steps.length;
    for (let turn = 0; turn < 3; turn++) await new Promise((resolve) => setImmediate(resolve));
  }
}

test('the steps come in the order that a crash anywhere survives', async () => {
  const it = world();
  await it.checkpoint.take();
  assert.equal(it.steps, ['applied', 'write', 'prune', 'sync', 'taken 10']);
  assert.is(it.checkpoint.index, 10);
});

test('a snapshot from before the start of the log is no sign of a full disk', async () => {
  const it = world({ logStart: 15 });
  await it.checkpoint.take();
  assert.equal([it.checkpoint.failure, it.checkpoint.conditions.plan.action], [null, 'protect']);
  it.index = 15;
  await it.checkpoint.take();
  assert.equal([it.checkpoint.failure, it.checkpoint.conditions.plan.action], [null, 'serve']);
});

test('the log is truncated behind the older of two snapshots, never further', async () => {
  const it = world({ snapshots: [{ kind: 'copy', index: 5, bytes: 100 }] });
  await it.checkpoint.take();
  assert.equal(it.steps.slice(-2), ['truncate 5', 'taken 10']);
  it.index = 20;
  await it.checkpoint.take();
  assert.equal(it.steps.slice(-2), ['truncate 10', 'taken 20']);
});

test('the log is not truncated past what is synced of the state', async () => {
  const it = world({ snapshots: [{ kind: 'copy', index: 8, bytes: 100 }] });
  it.synced = 3;
  await it.checkpoint.take();
  assert.ok(it.steps.includes('truncate 3'));
  it.synced = 0;
  await it.checkpoint.take();
  assert.is(it.steps.filter((name) => name.startsWith('truncate')).length, 1);
});

test('a second snapshot of the same index does not count as the older one', async () => {
  const it = world({ snapshots: [{ kind: 'copy', index: 10, bytes: 100 }] });
  await it.checkpoint.take();
  assert.not(it.steps.some((name) => name.startsWith('truncate')));
});

test('a snapshot is taken when the log has grown enough, and then not at once again', async () => {
  const it = world({ loggedBytes: 400 });
  it.logBytes = 599;
  it.checkpoint.committed();
  assert.equal(it.steps, []);
  it.logBytes = 600;
  it.checkpoint.committed();
  it.checkpoint.committed();
  await settled(it.steps);
  assert.is(it.steps.filter((name) => name === 'write').length, 1);
  it.logBytes = 1599;
  it.checkpoint.committed();
  it.logBytes = 1600;
  it.checkpoint.committed();
  await settled(it.steps);
  assert.is(it.steps.filter((name) => name === 'write').length, 2);
});

test('a large snapshot makes the next one as far away as it is long', async () => {
  const it = world();
  it.bytes = 5000;
  await it.checkpoint.take();
  it.logBytes = 4999;
  it.checkpoint.committed();
  await settled(it.steps);
  assert.is(it.steps.filter((name) => name === 'write').length, 1);
  it.logBytes = 5000;
  it.checkpoint.committed();
  await settled(it.steps);
  assert.is(it.steps.filter((name) => name === 'write').length, 2);
});

test('the interval counts from the start of links, and from the end of a copy', async () => {
  for (const kind of ['links', 'copy'] as const) {
    const it = world({
      write: async () => {
        it.logBytes += 1000;
        return { kind, index: 10, bytes: 100 };
      },
    });
    await it.checkpoint.take();
    assert.is(it.checkpoint.isDue(), kind === 'links');
  }
});

test('one that is wanted is taken at the next commit', async () => {
  const it = world();
  it.checkpoint.want();
  it.checkpoint.committed();
  await settled(it.steps);
  assert.ok(it.steps.includes('taken 10'));
});

test('a failure at any step is kept, truncates nothing, and the next try heals it', async () => {
  for (const name of ['applied', 'write', 'prune', 'sync']) {
    const it = world({ snapshots: [{ kind: 'copy', index: 5, bytes: 100 }] });
    it.failAt = name;
    it.logBytes = 1000;
    it.checkpoint.committed();
    await settled(it.steps);
    assert.ok(isThemisError(it.checkpoint.failure, 'THEMIS_TASK_FAILED'), name);
    assert.not(
      it.steps.some((step) => step.startsWith('truncate')),
      name,
    );
    it.failAt = null;
    it.logBytes = 1999;
    it.checkpoint.committed();
    assert.is(it.steps.at(-1), name, 'not before another interval');
    it.logBytes = 2000;
    it.checkpoint.committed();
    await settled(it.steps);
    assert.is(it.steps.at(-1), 'taken 10', name);
    assert.is(it.checkpoint.failure, null, name);
  }
});

test('a failed snapshot is tried again without more log, after pauses that double', async () => {
  let spaceLeft = GiB;
  const it = world({ spaceLeft: () => spaceLeft });
  const triesAfter = async (ms: number): Promise<number> => {
    it.clock.advance(ms);
    it.checkpoint.committed();
    await settled(it.steps);
    return it.steps.filter((step) => step === 'write').length;
  };
  const pauseMs = limits.snapshotRetryMsMin;
  Object.assign(it, { failAt: 'write', logBytes: 1000 });
  assert.equal([await triesAfter(0), await triesAfter(pauseMs - 1)], [1, 1]);
  assert.equal([await triesAfter(1), await triesAfter(pauseMs)], [2, 2]);
  spaceLeft = 0;
  assert.is(await triesAfter(pauseMs), 2, 'not on a full disk');
  [spaceLeft, it.failAt] = [GiB, null];
  assert.equal([await triesAfter(0), it.checkpoint.failure], [3, null]);
  assert.is(await triesAfter(limits.snapshotRetryMsMax), 3);
});

test('who asks for a snapshot gets its failure, typed as it was', async () => {
  const error = new ThemisError('THEMIS_DISK_FULL', 'no space');
  const it = world({ write: () => Promise.reject(error) });
  const thrown = await it.checkpoint.take().then(
    () => null,
    (reason: unknown) => reason,
  );
  assert.is(thrown, error);
});

test('two that are asked for follow each other; the first one failing stops no other', async () => {
  const it = world();
  it.failAt = 'prune';
  const first = it.checkpoint.take().catch(() => it.steps.push('failed'));
  const second = it.checkpoint.take();
  await first;
  it.failAt = null;
  await second;
  assert.is(it.steps.filter((name) => name === 'write').length, 2);
  assert.is(it.steps.at(-1), 'taken 10');
});

test('close waits for the one under way; none is taken after', async () => {
  const it = world();
  const taking = it.checkpoint.take();
  await it.checkpoint.close();
  assert.is(it.steps.at(-1), 'taken 10');
  await taking;
  const refused = await it.checkpoint.take().catch((error: unknown) => error);
  assert.ok(isThemisError(refused, 'THEMIS_CLOSED'));
  assert.is(it.steps.filter((name) => name === 'write').length, 1);
});

test('linked snapshots get rarer as the state grows, unless space is short', () => {
  const cases = [
    { bytes: 2 * GiB, spaceLeft: 4096 * GiB, interval: 128 * MiB },
    { bytes: 16 * GiB, spaceLeft: 4096 * GiB, interval: 256 * MiB },
    { bytes: 128 * GiB, spaceLeft: 4096 * GiB, interval: 2 * GiB },
    { bytes: 1024 * GiB, spaceLeft: 4096 * GiB, interval: 16 * GiB },
    { bytes: 1024 * GiB, spaceLeft: 32 * GiB, interval: GiB },
  ];
  for (const { bytes, spaceLeft, interval } of cases) {
    const snapshots = [{ kind: 'links', index: 1, bytes }] as const;
    const it = world({ snapshots, snapshotLogBytes: GiB, spaceLeft: () => spaceLeft });
    const isDue = [interval - 1, interval].map((logBytes) => {
      it.logBytes = logBytes;
      return it.checkpoint.isDue();
    });
    assert.equal(isDue, [false, true], `${bytes} bytes, ${spaceLeft} left`);
  }
});

test('a damaged state replaces no snapshot, and does not shed the log', async () => {
  const { checkpoint, steps } = world();
  checkpoint.conditions.stateIs('unreadable');
  await checkpoint.take().then(
    () => assert.unreachable(),
    (error) => assert.ok(isThemisError(error, 'THEMIS_STATE_CORRUPT')),
  );
  checkpoint.shed(5, () => steps.push('shed') > 0);
  await settled(steps);
  assert.equal(steps, ['applied', 'applied', 'sync']);
});

test('a full disk gives up a linked snapshot only over verified tables', async () => {
  for (const damaged of [[], ['000007.ldb']]) {
    const { checkpoint, steps } = world({
      snapshots: [{ kind: 'links', index: 5, bytes: GiB }],
      verifyTables: async () => damaged,
      stateDamaged: ({ message }) => steps.push(message.slice(0, 10)),
    });
    const isDropped = await checkpoint
      .alone(() => checkpoint.dropLinks())
      .then(
        () => true,
        () => false,
      );
    assert.equal([isDropped, steps], damaged.length === 0 ? [true, ['prune']] : [false, damaged]);
    assert.is(checkpoint.conditions.plan.verdict, isDropped ? 'degraded' : 'healthy');
  }
});

test('a pause renews links that keep a 64th of the state, in tables and log', async () => {
  const rows = [
    { kind: 'links', bytes: GiB, replacedBytes: 16 * MiB, logBytes: 0, isRenewed: true },
    { kind: 'links', bytes: GiB, replacedBytes: 8 * MiB, logBytes: 8 * MiB, isRenewed: true },
    { kind: 'links', bytes: GiB, replacedBytes: 8 * MiB, logBytes: 7 * MiB, isRenewed: false },
    { kind: 'links', bytes: 4 * MiB, replacedBytes: MiB / 2, logBytes: 0, isRenewed: false },
    { kind: 'copy', bytes: MiB, replacedBytes: 0, logBytes: 32 * MiB, isRenewed: false },
  ] as const;
  for (const row of rows) {
    const it = world({ snapshots: [{ kind: row.kind, index: 1, bytes: row.bytes }] });
    it.logBytes = row.logBytes;
    await it.checkpoint.renew(row.replacedBytes);
    assert.is(it.steps.includes('write'), row.isRenewed, JSON.stringify(row));
  }
});

test('links follow the compactions that replace a sixteenth of the state', async () => {
  const rows = [
    { kind: 'links', bytes: GiB, counts: [64 * MiB], snapshots: 1 },
    { kind: 'links', bytes: GiB, counts: [63 * MiB], snapshots: 0 },
    { kind: 'links', bytes: GiB, counts: [40 * MiB, 80 * MiB, 120 * MiB, 160 * MiB], snapshots: 2 },
    // The state was reopened, and counts from 0 again.
    { kind: 'links', bytes: GiB, counts: [40 * MiB, 30 * MiB], snapshots: 1 },
    { kind: 'links', bytes: 32 * MiB, counts: [15 * MiB], snapshots: 0 },
    { kind: 'links', bytes: GiB, counts: [GiB], spaceLeft: 0, snapshots: 0 },
    { kind: 'copy', bytes: MiB, counts: [GiB], snapshots: 0 },
  ] as const;
  for (const row of rows) {
    const { kind, bytes } = row;
    let [counter, snapshots] = [0, 0];
    const { checkpoint, clock, steps } = world({
      snapshots: [{ kind, index: 1, bytes }],
      replacedBytes: () => counter,
      spaceLeft: () => ('spaceLeft' in row ? row.spaceLeft : GiB),
      write: async () => ({ kind, index: 2 + snapshots++, bytes }),
    });
    checkpoint.followCompactions();
    // Compactions go on after the last commit, and after an open.
    for (counter of row.counts) {
      clock.advance(limits.pauseMs / 2);
      await settled(steps);
    }
    assert.is(snapshots, row.snapshots, JSON.stringify(row));
    clock.advance(limits.pauseMs);
    assert.is(clock.nextAlarmMs(), null, 'an idle store polls nothing');
  }
});

test('links that fail are tried again after more compactions, not at each poll', async () => {
  let counter = 64 * MiB;
  const it = world({
    snapshots: [{ kind: 'links', index: 1, bytes: GiB }],
    replacedBytes: () => counter,
  });
  it.failAt = 'applied';
  it.checkpoint.committed();
  for (const added of [0, 0, MiB, 64 * MiB]) {
    counter += added;
    it.clock.advance(500);
    await settled(it.steps);
  }
  assert.equal(it.steps, ['applied', 'applied']);
});

test('a snapshot yields to calls, unless the disk is full or other tasks wait', async () => {
  const rows = [
    { spaceLeft: GiB, queued: 0, yields: true },
    { spaceLeft: 0, queued: 0, yields: false },
    { spaceLeft: GiB, queued: 1, yields: false },
  ];
  for (const { spaceLeft, queued, yields } of rows) {
    const clock = { monotonicMs: () => 0, wallMs: () => 0 };
    const background = new BackgroundScheduler({
      clock,
      timers: nodeTimers(),
      keepAlive: keepProcessAlive,
    });
    background.load.observe(1, 1_000);
    let thousandths = Number.NaN;
    const { checkpoint } = world({
      backend: {
        background,
        clock: nodeClock(),
        timers: nodeTimers(),
        keepAlive: keepProcessAlive,
        computeQueued: () => queued,
      },
      spaceLeft: () => spaceLeft,
      write: async ({ throttle }) => {
        thousandths = throttle?.[0] ?? Number.NaN;
        return { kind: 'copy', index: 1, bytes: 1 };
      },
    });
    await checkpoint.take();
    assert.is(thousandths < 1000, yields);
  }
});

test.run();
