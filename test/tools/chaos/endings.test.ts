/** The end of a run: keys, replicas, collections and jobs are compared with what clients did. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { compareKeysWithHistory } from '../../../src/tools/chaos/compare-keys.ts';
import {
  judgeComparisons,
  type PrintedComparison,
} from '../../../src/tools/chaos/compare-replicas.ts';
import { collections } from '../../../src/tools/chaos/workloads/collections.ts';
import {
  type EmptiedQueue,
  findInJobEnds,
  findInJobRuns,
  type JobEntry,
  type JobFate,
  jobPolicy,
} from '../../../src/tools/chaos/workloads/job-history.ts';
import { everyWrite } from '../../../src/tools/chaos/workloads/register-calls.ts';
import { fireVolley, shapes } from '../../../src/tools/chaos/workloads/shapes.ts';
import type { KeyEvent } from '../../../src/tools/checker/index.ts';
import { Machine } from '../cli/in-process.ts';
import { workerOf } from './places.ts';

const comesTrue = async () => true;

test('every kind of write is in the history, and every change beside it is a violation', () =>
  new Machine().use(async (db) => {
    const events: KeyEvent[] = [];
    const worker = workerOf<unknown>(db, () => undefined, events);
    const compare = () =>
      compareKeysWithHistory({ ...worker, comesTrue, records: <T>() => events as T[] });
    for (const at of everyWrite(worker, '', '').keys())
      await everyWrite(worker, `r${at}`, 'new')[at]?.[1]();
    const step = shapes.open(worker);
    for (let count = 0; count < 12; count++) await step();
    for (const number of [1, 2])
      await fireVolley({ ...worker, number }, { ready: () => undefined, isOver: () => true });
    for (const key of ['lost', 'deleted', 'timed']) await worker.keys.put(key, 'a');
    await worker.keys.del('deleted');
    await worker.keys.put('lasting', 'a', { ttlMs: 3_600_000 });
    assert.equal((await compare()).texts, []);
    const unrecorded = db.sublevel(worker.name);
    await unrecorded.del('lost');
    for (const key of ['deleted', 'foreign', 'lasting']) await unrecorded.put(key, 'a');
    await unrecorded.put('timed', 'a', { ttlMs: 3_600_000 });
    const wrong = (await compare()).texts.map((text) => /found (\w+)/.exec(text)?.[1]);
    assert.equal(wrong.sort(), ['deleted', 'foreign', 'lasting', 'lost', 'timed']);
  }));

test('replicas pass only if all were compared, are equal, and never differed', () => {
  const equal: PrintedComparison = {
    shard: 1,
    result: 'equal',
    differences: [],
    unlistedKeys: 0,
    uncompared: [],
    rebuilt: [],
  };
  const incomplete: PrintedComparison = {
    ...equal,
    result: 'incomplete',
    uncompared: [{ node: 2, why: 'Away.' }],
  };
  const differences = [{ first: { text: 'a' }, keys: 2, nodes: [3], cause: 'data' }] as const;
  const different: PrintedComparison = { ...equal, result: 'different', differences };
  const cases = [
    { shards: [equal, equal], rebuilds: 0, verdict: 'passed' },
    { shards: [equal, incomplete], rebuilds: 0, verdict: 'inconclusive' },
    { shards: [incomplete, different], rebuilds: 0, verdict: 'failed' },
    { shards: [equal], rebuilds: 1, verdict: 'failed' },
  ];
  for (const { shards, rebuilds, verdict } of cases)
    assert.is(judgeComparisons(shards, rebuilds).verdict, verdict);
});

test('a collection passes with its evidence, and fails without its entries or records', () =>
  new Machine().use(async (db) => {
    const entries: Parameters<typeof collections.judge>[0][number][] = [];
    const own = workerOf(db, (entry: (typeof entries)[number]) => entries.push(entry));
    const worker = { ...own, generation: () => 0 };
    const judge = async () =>
      (await collections.judge(entries, { ...worker, comesTrue, records: () => [] })).join('\n');
    const step = collections.open(worker);
    for (let count = 0; count < 60; count++) await step();
    const lacking = collections.needs.filter(
      ({ counts, needed }) => entries.filter(counts).length < needed,
    );
    assert.equal(lacking, []);
    assert.is(await judge(), '');
    await db.clear({ prefix: '!$run$byTag!' });
    assert.match(await judge(), /^byTag lacks [1-9]\d* entries, and has 0 of no record$/);
    await db.clear({ prefix: '!$run!' });
    assert.match(await judge(), /the last scan found record 0\/\d+ absent/);
  }));

const added = (fate: JobFate): JobEntry => ({
  kind: 'add',
  batch: 'b',
  jobs: [{ id: 'j', fate, body: 'data', dueMs: 50 }],
});
const ran = {
  kind: 'ran',
  id: 'j',
  attempts: 1,
  body: 'data',
  fails: false,
  workerMs: 0,
  atMs: 50,
  wallMs: 50,
} as const;
const threw = { ...ran, fails: true };
const settled: JobEntry = { kind: 'settled', ids: ['j'], atMs: 60 };

test('a job runs when due, with its data, and again only after a failure or its claim', () => {
  const retry = { ...ran, attempts: 2 };
  const late = { ...retry, workerMs: 70, atMs: jobPolicy.claimMs };
  const cases: readonly (readonly [JobEntry[], string])[] = [
    [[threw, retry], ''],
    [[ran, late], ''],
    [[{ ...late, attempts: 3, wallMs: 2 * jobPolicy.claimMs }], ''],
    [[ran, retry], 'ran during the claim of another worker'],
    [[ran, settled, late], 'ran again after its success'],
    [[threw, ran], 'ran twice in one attempt'],
    [[{ ...ran, wallMs: 49 }], 'ran 1 ms early'],
    [[{ ...ran, body: 'other' }], 'ran with other data'],
    [[{ ...ran, attempts: 3 }], 'got attempt 3'],
    [[{ kind: 'added again', id: 'j', isNew: true }], 'was added again while it waited'],
  ];
  for (const [entries, problem] of cases) {
    assert.is(findInJobRuns([added('succeeds'), ...entries]).join(), problem && `job j ${problem}`);
  }
});

test('a committed job succeeds, fails for good or waits; any other does not exist', () => {
  const empty: EmptiedQueue = { committed: new Set(['b']), failed: new Map(), removed: new Set() };
  const failedIn = (attempts: number) => ({ failed: new Map([['j', attempts]]) });
  const cases: readonly (readonly [JobFate, JobEntry[], Partial<EmptiedQueue>, string])[] = [
    ['succeeds', [ran], {}, ''],
    ['succeeds', [], { committed: new Set() }, ''],
    ['fails', [threw], failedIn(2), ''],
    ['waits', [], { removed: new Set(['j']) }, ''],
    ['waits', [], {}, 'is lost'],
    ['fails once', [threw], {}, 'is lost'],
    ['fails', [threw], failedIn(1), 'failed for good in attempt 1'],
    ['succeeds', [ran, settled], failedIn(2), 'succeeded, and is listed as failed'],
    ['succeeds', [ran], { committed: new Set() }, 'exists without its transaction'],
  ];
  for (const [fate, entries, queue, problem] of cases) {
    const found = findInJobEnds([added(fate), ...entries], { ...empty, ...queue });
    assert.is(found.join(), problem && `job j ${problem}`);
  }
});

test.run();
