/** When a run of chaos goes on and when it passes, and the judges that its aimed faults need. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { foundingMembers } from '../../../src/protocols/metadata/index.ts';
import { Deferred } from '../../../src/runtime/base/index.ts';
import { evidenceOf, prolong, showViolation } from '../../../src/tools/chaos/evidence.ts';
import { checkOf, type Evidence } from '../../../src/tools/chaos/report/run-report.ts';
import {
  type CommitEntry,
  commits,
  committingAt,
} from '../../../src/tools/chaos/workloads/commits.ts';
import { expiry } from '../../../src/tools/chaos/workloads/expiry.ts';
import { firstShards } from '../../../src/tools/chaos/workloads/first-shards.ts';
import { overwrites } from '../../../src/tools/chaos/workloads/overwrites.ts';
import { everyRead, everyWrite } from '../../../src/tools/chaos/workloads/register-calls.ts';
import { snapshots } from '../../../src/tools/chaos/workloads/snapshots.ts';
import { workloadNames } from '../../../src/tools/chaos/workloads/workload-names.ts';
import { step } from '../../../src/tools/checker/linearizability/key-value-model.ts';
import { Machine } from '../cli/in-process.ts';
import { placeOf, workerOf } from './places.ts';

const recordsOf = (entries: readonly unknown[]) => ({ records: <T>() => entries as T[] });

test('no workload passes without records, and a violation needs no evidence', () => {
  for (const name of workloadNames) {
    const none = evidenceOf(name, recordsOf([]));
    assert.is(checkOf(name, [], none).verdict, 'inconclusive', name);
    assert.is(checkOf(name, ['wrong'], none).verdict, 'failed', name);
  }
});

test('a check passes with the evidence that it states, and not with one less', () => {
  const checkWith = (done: number) => {
    const entries = [{ outcome: 'refused' }, ...Array(done).fill({ outcome: 'done' })];
    return checkOf('writes', [], evidenceOf('writes', recordsOf(entries)));
  };
  assert.is(checkWith(200).verdict, 'passed');
  assert.is(checkWith(199).verdict, 'inconclusive');
  assert.match(checkWith(199).texts.join(), 'acknowledged puts: 199 of the 200');
});

interface Course {
  /** When the calls have given their evidence, and when a violation shows; in seconds. */
  readonly enoughAt: number;
  readonly violatedAt?: number;
  /** For each round that is left, whether it hits; one hit is needed if `isAimed`. */
  readonly rounds: readonly boolean[];
  readonly isAimed?: boolean;
}

/** The starts of the further rounds, which take 8 s each, and the end of a run with 60 s to spare. */
async function prolonged({ enoughAt, violatedAt = 1e9, rounds, isAimed }: Course) {
  let nowMs = 0;
  const starts: number[] = [];
  const sleep = async (ms: number) => {
    nowMs += ms;
  };
  const evidence = (): Evidence[] => {
    const hits = rounds.slice(0, starts.length).filter(Boolean).length;
    return [
      { what: 'calls', found: nowMs / 1000, needed: enoughAt, tries: null },
      { what: 'hits', found: hits, needed: isAimed ? 1 : 0, tries: starts.length },
    ];
  };
  const nextRound = () => {
    if (starts.length === rounds.length) return null;
    starts.push(nowMs / 1000);
    return sleep(8_000);
  };
  const run = { evidence, nextRound, isViolated: () => nowMs >= 1000 * violatedAt };
  await prolong({ sleep, deps: { note: () => undefined } }, run, 60_000, () => nowMs);
  return `${starts} | ${nowMs / 1000}`;
}

test('a run goes on until it has its evidence, a violation, or no time left', async () => {
  const misses = Array<boolean>(20).fill(false);
  const cases: readonly (readonly [Course, string])[] = [
    [{ enoughAt: 0, rounds: misses }, ' | 0'],
    [{ enoughAt: 3, rounds: misses }, ' | 3'],
    [{ enoughAt: 32, rounds: misses }, '5,21 | 32'],
    [{ enoughAt: 32, rounds: [] }, ' | 32'],
    [{ enoughAt: 99, rounds: [] }, ' | 60'],
    [{ enoughAt: 99, violatedAt: 2, rounds: misses }, ' | 2'],
    [{ enoughAt: 0, rounds: [false, true, true], isAimed: true }, '0,8 | 16'],
    [{ enoughAt: 0, rounds: [false], isAimed: true }, '0 | 8'],
    [{ enoughAt: 0, rounds: misses, isAimed: true }, '0,8,16,24,32,40,48,56 | 64'],
  ];
  for (const [course, expected] of cases) assert.is(await prolonged(course), expected);
});

const commit: CommitEntry = {
  ...{ seat: 0, keys: ['commit/a', 'commit/b', 'commit/c'], startMs: 10, endMs: 20 },
  ...{ commit: 'done', put: 'done', isPutBehind: false },
};

test('a fault hits the commits that have begun and have no answer', () => {
  const open = { ...commit, endMs: null };
  const hits = (entries: CommitEntry[]) =>
    [5, 15, 25].map((ms) => committingAt(entries, ms).length);
  assert.equal(hits([open]), [0, 1, 1]);
  assert.equal(hits([open, commit]), [0, 1, 0]);
});

test('no node of four has a replica of every shard, so commits run between nodes', () => {
  const members = firstShards.map((shard) => foundingMembers(shard, 4));
  for (const node of [1, 2, 3, 4]) assert.ok(members.some((nodes) => !nodes.includes(node)));
});

test('a commit takes effect once in all shards or in none, and overwrites no put', () =>
  new Machine().use(async (db) => {
    const place = placeOf(db);
    const ending = { ...place, records: () => [], comesTrue: async () => true };
    const cases = [
      ['done', 'done', 'P T T', ''],
      ['done', 'done', 'PT T T', ''],
      ['done', 'unknown', 'T T T', ''],
      ['unknown', 'done', 'P - -', ''],
      ['refused', 'refused', '- - -', ''],
      ['done', 'done', 'T T T', 'lost an acknowledged put'],
      ['done', 'done', 'P - -', 'was acknowledged, and is lost'],
      ['done', 'done', 'P TT TT', 'was committed twice'],
      ['unknown', 'done', 'P T -', 'was committed in some shards only'],
      ['refused', 'done', 'P T T', 'was refused, and is there'],
      ['unknown', 'done', 'PT - -', 'differs in the key of its put'],
      ['done', 'refused', 'P T T', 'differs in the key of its put'],
    ] as const;
    for (const [outcome, put, values, problem] of cases) {
      for (const [at, value] of values.split(' ').entries()) {
        const key = commit.keys[at] ?? '';
        await (value === '-' ? place.keys.del(key) : place.keys.put(key, value));
      }
      const found = await commits.judge([{ ...commit, commit: outcome, put }], ending);
      assert.is(found.join(), problem && `commit/a ${problem}: its keys hold ${values}`);
    }
  }));

test('a value is there until its time, and then only if a put has replaced it', () => {
  const cases = [
    ['read', 'there', null, ''],
    ['read', 'gone', null, ''],
    ['replace', 'there', 'replaced', ''],
    ['read', 'early', null, 'k was gone before its time'],
    ['update', 'there', 'updated', 'after the time of k, get found "updated"'],
    ['replace', 'there', null, 'after the time of k, get found null'],
  ] as const;
  for (const [story, before, get, text] of cases) {
    const entries = [{ story, key: 'k', before, after: { get } }];
    assert.is(expiry.findEarly?.(entries).join(), text);
    assert.is(showViolation(['expiry'], recordsOf(entries)), text !== '');
  }
});

test('a snapshot and its watch show each write once; a watch that lags is no evidence', () => {
  const cases = [
    ['1 2 3', 0, 1],
    ['1 2', 0, 0],
    ['1 3', 1, 1],
    ['1 1 2 3', 1, 1],
  ] as const;
  for (const [a, violations, found] of cases) {
    const seen = { a: a.split(' '), b: ['1', '2', '3'], c: ['1', 'del', '3'] };
    const entries = [{ prefix: '', seen }];
    assert.is(snapshots.findEarly?.(entries).length, violations, a);
    assert.is(evidenceOf('snapshots', recordsOf(entries))[0]?.found, found, a);
  }
});

test('every kind of read and write of a register does what its operation says', () =>
  new Machine().use(async (db) => {
    const worker = workerOf<never>(db, () => undefined);
    for (const before of [null, 'old']) {
      for (const [input, perform] of [
        ...everyRead(worker, 'r'),
        ...everyWrite(worker, 'r', 'new'),
      ]) {
        await (before === null ? worker.keys.del('r') : worker.keys.put('r', before));
        const outcome = { kind: 'answered', output: await perform() } as const;
        const after = step(before, { input, outcome });
        assert.is(after, (await worker.keys.get('r')) ?? null, `${perform}`);
      }
    }
  }));

test('overwrites: a repeated put, a snapshot that changes and a foreign value are violations', () =>
  new Machine().use(async (db) => {
    const entries: Parameters<typeof overwrites.judge>[0][number][] = [];
    const twice = new Deferred<void>();
    const worker = workerOf(db, (entry: (typeof entries)[number]) => {
      entries.push(entry);
      if ('violation' in entry && entry.violation.endsWith('twice')) twice.resolve();
    });
    const [put, { keys }] = [overwrites.open(worker), worker];
    const judged = () =>
      overwrites.judge(entries, { ...worker, records: () => [], comesTrue: async () => true });
    for (let count = 0; count < 3; count++) await put();
    await overwrites.open({ ...worker, number: 1, sleep: put })();
    assert.equal(await judged(), []);
    const iterator: typeof keys.iterator = ({ snapshot: _, ...range }) => keys.iterator(range);
    const moving = { ...keys, snapshot: () => keys.snapshot(), iterator };
    await overwrites.open({ ...worker, keys: moving, number: 1, sleep: put })();
    const key = '{overwrite}/0/1';
    await keys.put(key, `${await keys.get(key)}`);
    await keys.put('{overwrite}/1/1', '1 wrong');
    await twice.promise;
    assert.equal(await judged(), [
      'a snapshot of {overwrite}/0/ changed',
      'put 1 of {overwrite}/0/ took effect twice',
      '{overwrite}/1/1 has a value of no put',
    ]);
  }));

test.run();
