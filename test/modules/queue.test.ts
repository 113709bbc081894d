/** The rules of a queue's workers, in virtual time. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { describeFailure } from '../../src/modules/queue/failure.ts';
import type { QueueJob } from '../../src/modules/queue/index.ts';
import { QueueWorld } from './queue-world.ts';

const claimMs = 6_000;
const hang = () => new Promise(() => undefined);
const numbers = (count: number) => Array.from({ length: count }, (_, at) => at);

/** Kills workers as they begin their jobs. The claims of the last one are fresh. */
async function interrupt(world: QueueWorld, times: number): Promise<void> {
  for (const at of numbers(times)) {
    if (at > 0) await world.pass(claimMs);
    const { faults, work } = world.spawn();
    void work(hang, { concurrency: 8 });
    await world.pass(0);
    faults.isDead = true;
  }
}

for (const attemptsMax of [1, 3]) {
  test(`only the jobs that kill their process fail, with ${attemptsMax} attempts`, async () => {
    const world = new QueueWorld();
    for (const data of numbers(20)) await world.queue.add(data);
    const deadly: unknown[] = [0, 3, 12];
    const done = new Set();
    for (let starts = 0; starts < 30 && world.parts.states.size > 0; starts++) {
      const { faults, work } = world.spawn({ attemptsMax });
      const handle = async ({ data }: { data: unknown }) => {
        faults.isDead ||= deadly.includes(data);
        await world.sleep(10);
        if (!faults.isDead) done.add(data);
      };
      void work(handle, { concurrency: 8 });
      await world.pass(2 * claimMs);
    }
    const failed = world.failed.map(({ data }) => Number(data)).sort((a, b) => a - b);
    assert.equal([failed, done.size], [deadly, 17]);
  });
}

test('a job that hangs holds up a suspect for claimMs at most', async () => {
  const world = new QueueWorld();
  await world.queue.add('suspect');
  await interrupt(world, 2);
  await world.pass(claimMs / 2);
  await world.queue.add('long');
  const begun: unknown[] = [];
  void world.spawn().work(({ data }) => begun.push(data) && hang(), { concurrency: 3 });
  await world.pass(claimMs - 1);
  assert.equal(begun, ['long']);
  await world.pass(claimMs / 6);
  assert.equal(begun, ['long', 'suspect']);
});

for (const [kills, together] of [
  [1, 8],
  [2, 1],
] as const) {
  test(`after ${kills} kills, ${together} jobs run at once`, async () => {
    const world = new QueueWorld();
    for (const data of numbers(8)) await world.queue.add(data);
    await interrupt(world, kills);
    let begun = 0;
    void world.spawn().work(() => ++begun && hang(), { concurrency: 8 });
    await world.pass(1.5 * claimMs);
    assert.is(begun, together);
  });
}

test('a suspect that outlasts a worker does not hold up the next', async () => {
  const world = new QueueWorld();
  await world.queue.add('long');
  await interrupt(world, 2);
  await world.pass(claimMs + 1);
  await world.queue.add('other');
  for (const expected of [['long'], ['long', 'other']]) {
    const begun: unknown[] = [];
    const stop = new AbortController();
    const options = { concurrency: 2, signal: stop.signal, shutdownMs: 1 };
    void world.spawn().work(({ data }) => begun.push(data) && hang(), options);
    await world.pass(100);
    stop.abort();
    await world.pass(100);
    assert.equal(begun, expected);
  }
});

test('workers that die between the claim and the run do not fail a job', async () => {
  const world = new QueueWorld();
  await world.queue.add('healthy');
  for (const _ of numbers(10)) {
    const { faults, work } = world.spawn();
    faults.commitsLeft = 1;
    void work(hang);
    await world.pass(claimMs);
  }
  const done: unknown[] = [];
  void world.spawn().work(({ data }) => done.push(data));
  await world.pass(claimMs);
  assert.equal([done, world.failed], [['healthy'], []]);
});

for (const [commitMs, expected] of [
  [claimMs / 2, '0 left'],
  [2 * claimMs, 'THEMIS_DEADLINE_EXCEEDED'],
] as const) {
  test(`a shutdown stores a success or rejects, with commits of ${commitMs} ms`, async () => {
    const world = new QueueWorld();
    await world.queue.add('done');
    const stop = new AbortController();
    const { faults, work } = world.spawn();
    const handle = () => {
      faults.commitMs = commitMs;
      stop.abort();
    };
    const ending = work(handle, { signal: stop.signal, shutdownMs: 1 }).then(
      () => `${world.parts.states.size} left`,
      ({ code }) => code,
    );
    await world.pass(3 * claimMs);
    assert.is(await ending, expected);
  });
}

test('a stored claim in a slot `at` holds its id until it expires', async () => {
  for (const change of ['none', 'rerun', 'remove', 'replace']) {
    const world = new QueueWorld();
    const endMs = world.clock.wallMs() + claimMs;
    await world.addAsOld('a', 1, { slot: ['at', endMs, 0, 'a'], claim: 'old', attempts: 1 });
    if (change === 'remove' || change === 'replace') await world.queue.remove('a');
    if (change !== 'remove') await world.queue.add(2, { id: 'a', rerun: change === 'rerun' });
    const runs: unknown[] = [];
    void world.spawn().work(({ data }) => void runs.push([data, world.clock.wallMs() >= endMs]));
    await world.pass(3 * claimMs);
    assert.equal(runs, change === 'remove' ? [] : [[change === 'none' ? 1 : 2, true]], change);
    assert.equal([world.parts.states.size, world.parts.slots.size], [0, 0], change);
  }
});

test('a retry goes to the end', async () => {
  const world = new QueueWorld();
  for (const data of 'abc') await world.queue.add(data, { delayMs: 0.5 });
  let order = '';
  void world.spawn().work(async ({ data }) => {
    order += data;
    await world.sleep(100);
    if (order === 'a') throw new Error('once');
  });
  await world.pass(1_000);
  assert.is(order, 'abca');
});

/** Workers whose runs last `runMs`, and fail while `isDown`. */
function flakyWorkers(world: QueueWorld, processes = 1, runMs = 1) {
  const seen = { isDown: true, runs: [] as [string, number, unknown][], running: 0, most: 0 };
  for (const _ of numbers(processes)) {
    const handle = async ({ id, dueMs, data }: QueueJob<unknown>) => {
      seen.runs.push([id, dueMs, data]);
      seen.most = Math.max(seen.most, ++seen.running);
      await world.sleep(runMs);
      seen.running--;
      if (seen.isDown) throw new Error('down');
    };
    void world.spawn({ attemptsMax: 1 }).work(handle, { concurrency: 4 });
  }
  return seen;
}

test('a retried job keeps its id, due time and data, however often its id has failed', async () => {
  const world = new QueueWorld();
  const { runs } = flakyWorkers(world);
  for (const data of [1, 2]) {
    await world.queue.add(data, { id: 'a'.repeat(1_000) });
    await world.pass(100);
  }
  for (const _ of numbers(3)) {
    assert.ok(await world.queue.retry(String(world.failed.at(-1)?.id)));
    await world.pass(100);
  }
  assert.equal(runs.slice(2), [runs[1], runs[1], runs[1]]);
  const retried = [];
  for (const { id } of world.failed) retried.push(await world.queue.retry(id));
  assert.equal([retried, world.failed.length], [[true, false], 1]);
});

for (const release of ['this release', '0.4.0']) {
  test(`retried runs of a schedule that ${release} has listed are those runs`, async () => {
    const world = new QueueWorld();
    const seen = flakyWorkers(world, 2, 1_500);
    const everyMs = 4_000;
    await world.queue.schedule('report', { everyMs }, 'old');
    while (world.failed.length < 3) await world.pass(100);
    const failedRuns = [...seen.runs];
    await world.queue.schedule('report', { everyMs }, 'new');
    for (const isDown of [true, false]) {
      Object.assign(seen, { isDown, runs: [] });
      for (const { dueMs, scheduleId, ...entry } of world.failed) {
        if (release === '0.4.0') await world.store.failed.put(entry.id, entry);
        if (entry.data === 'old') assert.ok(await world.queue.retry(entry.id));
      }
      await world.pass(5 * everyMs);
      const retried = seen.runs.filter(([, , data]) => data === 'old');
      assert.equal(retried.sort(), failedRuns.sort());
      assert.ok(seen.runs.length > retried.length + 1, 'the schedule goes on');
    }
    assert.is(seen.most, 1, 'runs of a schedule overlap');
    await world.queue.remove('report');
    await world.pass(everyMs);
    assert.equal([...world.parts.states.keys()], []);
  });
}

test('a single job of 0.4.0 keeps an id that looks like that of a run', async () => {
  const world = new QueueWorld();
  const id = 'report@2030-01-01T00:00:00.000Z';
  const entry = { id, data: 1, attempts: 1, priority: 0, error: '', failedMs: 0, token: 't' };
  await world.store.failed.put(id, entry);
  const { runs } = flakyWorkers(world);
  await world.queue.retry(id);
  await world.pass(100);
  assert.is(runs[0]?.[0], id);
});

for (const [mass, priority, delayMs] of [
  [0, 9, 0],
  [0, 9, 2],
  [-1, 0, 2],
  [100, 1_000, 2],
]) {
  test(`priority ${priority} with delay ${delayMs} passes a due mass at once`, async () => {
    const world = new QueueWorld();
    for (const data of numbers(500)) await world.queue.add(data, { delayMs: 1, priority: mass });
    await world.queue.add('urgent', { priority, delayMs });
    await world.pass(2);
    world.commits = 0;
    const begun: unknown[] = [];
    void world.spawn().work(({ data }) => begun.push(data) && hang());
    await world.pass(0);
    assert.equal([begun, world.commits], [['urgent'], 1]);
  });
}

test('64 workers keep the order, share their commits and scan each slot once', async () => {
  const world = new QueueWorld();
  const all = numbers(64 * 20);
  for (const data of all) await world.queue.add(data);
  world.commits = 0;
  const done: unknown[] = [];
  const { work } = world.spawn();
  for (const _ of numbers(64)) void work(({ data }) => done.push(data));
  await world.pass(0);
  assert.equal(done, all);
  assert.ok(world.commits <= 2 * 20 && world.scannedSlots < 1.1 * all.length);
});

test('a time limit aborts the signal, costs an attempt, and frees the worker', async () => {
  const world = new QueueWorld();
  await world.queue.add('hangs');
  const signals: AbortSignal[] = [];
  void world.spawn({ timeoutMs: 100 }).work(({ signal }) => signals.push(signal) && hang());
  await world.pass(99);
  assert.is(signals[0]?.aborted, false);
  await world.pass(1);
  assert.is(signals[0]?.reason.code, 'THEMIS_DEADLINE_EXCEEDED');
  await world.pass(1_000);
  assert.equal([signals.length, world.failed[0]?.attempts], [3, 3]);
});

test('after shutdownMs a job goes to another worker, at no attempt', async () => {
  const world = new QueueWorld();
  await world.queue.add('hangs');
  const runs: { attempts: number; signal: AbortSignal }[] = [];
  const handle = (job: (typeof runs)[0]) => runs.push(job) && hang();
  const stop = new AbortController();
  const working = world.spawn().work(handle, { signal: stop.signal, shutdownMs: 50 });
  await world.pass(0);
  void world.spawn().work(handle);
  stop.abort();
  await world.pass(49);
  assert.is(runs.length, 1);
  await world.pass(1);
  await working;
  assert.equal(
    runs.map(({ attempts, signal }) => `${attempts} ${signal.aborted}`),
    ['1 true', '1 false'],
  );
});

test('jobs of 0.3.0 run, and unreadable ones end no worker', async () => {
  const world = new QueueWorld();
  const nowMs = world.clock.wallMs();
  const stored = {
    claimed: { claim: 'of a dead worker', attempts: 1 },
    delayed: {},
    garbled: { slot: null },
    martian: { schedule: { cron: '* * * * *', timeZone: 'Mars/Olympus' } },
  };
  for (const [id, fields] of Object.entries(stored)) {
    const slot = ['at', nowMs + 10, 0, id];
    const state = { token: id, slot, dueMs: nowMs, priority: 0, attempts: 0, ...fields };
    await world.store.states.put([id], JSON.stringify(state));
    await world.store.data.put([id], [id, id]);
    await world.store.slots.put(slot, '');
  }
  const done: unknown[] = [];
  void world.spawn().work(({ data }) => done.push(data));
  await world.pass(200_000);
  assert.equal(done, ['claimed', 'delayed', 'martian']);
  assert.equal(
    world.failed.map(({ data }) => data),
    ['garbled', 'martian'],
  );
  assert.equal([...world.parts.states.keys()], ['["martian"]']);
});

test('a failure is bounded, whatever is thrown', () => {
  const circular = new Error('x'.repeat(100_000));
  circular.cause = new AggregateError([circular, ...numbers(100)]);
  const { error, stack = '', causes } = describeFailure(circular);
  assert.equal([error.length, causes?.length], [2_000, 8]);
  assert.ok(stack.length <= 4_000 && stack.includes('queue.test'));
  const hostile = Object.assign(new Error(), { toString: null });
  assert.match(describeFailure(hostile).error, 'cannot be shown');
});

test.run();
