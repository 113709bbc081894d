/** Write skew, stale scans, wrong pages and late transactions: their workloads and their judges. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { Themis } from '../../../src/api/database/index.ts';
import { ThemisError } from '../../../src/runtime/base/index.ts';
import { evidenceOf } from '../../../src/tools/chaos/evidence.ts';
import { allWorkloads } from '../../../src/tools/chaos/workloads/all-workloads.ts';
import { type CounterEntry, findWrongSums } from '../../../src/tools/chaos/workloads/counters.ts';
import { firstShardOf } from '../../../src/tools/chaos/workloads/first-shards.ts';
import { leases } from '../../../src/tools/chaos/workloads/leases.ts';
import {
  findWrongPages,
  type PageEntry,
  type RankedItem,
  type ReadPage,
  rankChanges,
} from '../../../src/tools/chaos/workloads/page-history.ts';
import { withMethods } from '../../../src/tools/chaos/workloads/recorded-keys.ts';
import { type ScanEntry, scans } from '../../../src/tools/chaos/workloads/scans.ts';
import { skew } from '../../../src/tools/chaos/workloads/skew.ts';
import type { WorkloadWorker } from '../../../src/tools/chaos/workloads/workload.ts';
import type { WorkloadName } from '../../../src/tools/chaos/workloads/workload-names.ts';
import { type KeyEvent, writtenKeys } from '../../../src/tools/checker/index.ts';
import { Machine } from '../cli/in-process.ts';
import { placeOf, workerOf } from './places.ts';

type AnyWorker = WorkloadWorker<unknown>;

const longTtlMs = 600_000;

const endingOf = (db: Themis) => ({
  ...placeOf(db),
  records: () => [],
  comesTrue: async () => true,
});

/** Runs a worker on a new store. `methodsOf` replaces methods of its keys, to simulate a fault. */
function played(name: WorkloadName, steps: number, methodsOf = (_: AnyWorker): object => ({})) {
  return new Machine().use(async (db) => {
    const [entries, events]: [unknown[], KeyEvent[]] = [[], []];
    const worker = workerOf<unknown>(db, (entry) => entries.push(entry), events);
    const keys = withMethods(worker.keys, methodsOf(worker));
    // A short lease could expire on a busy host.
    const lease = (leased: string) => db.lease(leased, { ttlMs: longTtlMs });
    const step = allWorkloads[name].open({ ...worker, keys, db: withMethods(db, { lease }) });
    for (let count = 0; count < steps; count++) await step();
    const evidence = evidenceOf(name, { records: <T>() => entries as T[] });
    return {
      violations: await allWorkloads[name].judge(entries, endingOf(db)),
      lacking: evidence.filter(({ found, needed }) => found < needed).map(({ what }) => what),
      written: writtenKeys(events),
    };
  });
}

const unknownOutcome = () => Promise.reject(new ThemisError('THEMIS_OUTCOME_UNKNOWN', 'Lost.'));

test('on a sound store each workload gets its evidence, and finds no violation', async () => {
  for (const name of ['skew', 'scans', 'pages', 'leases', 'counters', 'meters'] as const) {
    const { violations, lacking } = await played(name, 48);
    assert.equal([violations, lacking], [[], []], name);
  }
});

test('counters: the sums are distinct, follow the order of the calls, and add up', () => {
  // The outcomes of calls that follow each other, the stored value, and the violation.
  const cases = [
    ['1 2 refused 3', '3', ''],
    ['1 unknown 3', '3', ''],
    ['1 unknown 2', '2', ''],
    ['1 1', '2', 'two increments returned 1'],
    ['2 1', '2', 'an increment returned 1 after another one had returned 2'],
    ['1 2', '1', 'it is 1, but an increment returned 2'],
    ['1 3', '3', 'it is 3, but at most 2 increments took effect'],
    ['1 refused', '2', 'it is 2, but at most 1 increments took effect'],
  ] as const;
  for (const [outcomes, value, violation] of cases) {
    const entries = outcomes.split(' ').flatMap((outcome, at): CounterEntry[] => {
      const begun = {
        id: `${at}`,
        key: 'c',
        invokedAt: 2 * at,
        outcome: 'unknown',
        answer: null,
      } as const;
      if (outcome === 'unknown' || outcome === 'refused') return [begun, { ...begun, outcome }];
      const answer = { sum: Number(outcome), returnedAt: 2 * at + 1 };
      return [begun, { ...begun, outcome: 'done', answer }];
    });
    const found = findWrongSums(entries, new Map([['c', value]]));
    assert.equal(found, violation === '' ? [] : [`c: ${violation}`], outcomes);
  }
});

test('skew: of two committed transactions, exactly one has found the key of the other', () =>
  new Machine().use(async (db) => {
    const isSkew = "write skew: each transaction of skew/0 missed the other's key";
    const isInvented = 'a transaction of skew/0 read a key that no earlier one wrote';
    // The acknowledged values, the stored ones, and the violation.
    const cases = [
      ['first second', 'first second', ''],
      ['second first', 'second first', ''],
      ['second', 'first second', ''],
      ['', 'first -', ''],
      ['', '- -', ''],
      ['first first', 'first first', isSkew],
      ['first', 'first first', isSkew],
      ['', 'first first', isSkew],
      ['second second', 'second second', isInvented],
      ['second', '- second', isInvented],
    ] as const;
    const ending = endingOf(db);
    for (const [answers, stored, text] of cases) {
      for (const [at, value] of stored.split(' ').entries()) {
        const key = `skew/0/${at}/0`;
        await (value === '-' ? ending.keys.del(key) : ending.keys.put(key, value));
      }
      const values = answers.split(' ').filter(Boolean);
      const entries = [{ pair: 'skew/0', protocol: 'two-phase', values, isRace: true } as const];
      assert.is((await skew.judge(entries, ending)).join(), text, `${answers} | ${stored}`);
      assert.is(skew.findEarly?.(entries).join(), values.length === 2 ? text : '');
    }
  }));

test('skew: each pair shows it under snapshot isolation, with its keys in two shards', async () => {
  const { violations, written } = await played('skew', 8, ({ keys }) => ({
    transaction: (run: () => unknown) => keys.transaction(run, { protocol: 'percolator' }),
  }));
  assert.is(violations.length, 8);
  for (let pair = 0; pair < 8; pair++) {
    const own = written.filter((key) => key.startsWith(`skew/0.${pair}/`));
    assert.is(new Set(own.map((key) => firstShardOf(`!run!${key}`))).size, 2);
  }
});

test('skew: a transaction that fails before its read does not hold up the other', async () => {
  let calls = 0;
  const { violations, written } = await played('skew', 6, ({ keys }) => ({
    transaction: (run: () => unknown) => (calls++ % 3 ? keys.transaction(run) : unknownOutcome()),
  }));
  assert.equal([violations, written.filter((key) => key.startsWith('skew/')).length], [[], 8]);
});

test('scans: a scan finds just the stored keys, in its direction and up to its limit', () => {
  const scan = { prefix: 'p/', write: 'del', scan: 'iterator', stored: [...'acd'] } as const;
  const cases: readonly (readonly [Partial<ScanEntry>, string])[] = [
    [{ found: [...'acd'] }, ''],
    [{ found: [...'dc'], reverse: true, limit: 2 }, ''],
    [{ found: 3, limit: 1 }, ''],
    [{ found: [...'abcd'] }, '[a,b,c,d], not [a,c,d]'],
    [{ found: [...'ab'], limit: 2 }, '[a,b], not [a,c]'],
    [{ found: [...'ad'] }, '[a,d], not [a,c,d]'],
    [{ found: [...'acd'], reverse: true }, '[a,c,d], not [d,c,a]'],
    [{ found: 4 }, '[4], not [3]'],
  ];
  for (const [own, text] of cases) {
    const found = scans.findEarly?.([{ ...scan, reverse: false, limit: 100, found: [], ...own }]);
    const start = 'after a delete by del, a scan of p/ by iterator found';
    assert.is(found?.join(), text && `${start} ${text}`);
  }
});

test('scans: a lost delete is a violation only if it was acknowledged', async () => {
  const lost = await played('scans', 8, () => ({ del: async () => undefined }));
  assert.match(lost.violations[0] ?? '', /^after a delete by del/);
  let calls = 0;
  const unknown = await played('scans', 24, ({ keys }) => ({
    del: (key: string) => (calls++ % 2 ? keys.del(key).then(unknownOutcome) : unknownOutcome()),
  }));
  assert.equal([unknown.violations, calls > 3], [[], true]);
});

/** `a1@3` is the record 1 at rank 3, as the write `a` left it. */
function itemsOf(text: string): RankedItem[] {
  return Array.from(text.matchAll(/(\w)(\d)@(\d+)/g), ([, stamp = '', id, rank]) => {
    return { period: 0, id: Number(id), rank: Number(rank), stamp };
  });
}

function moveOf(id: string, group: number, items: string, startMs: number): KeyEvent {
  return { kind: 'write', id, startMs, changes: rankChanges(0, group, itemsOf(items)) };
}

test('pages: a page shows the ranks after its cursor, at one time during its call', () => {
  // The write `b` runs from 20 to 30, `c` has an unknown outcome, and `d` is refused.
  const writes: PageEntry[] = [
    moveOf('a', 0, 'a0@0 a1@6', 0),
    moveOf('x', 1, 'x4@1 x5@7', 0),
    moveOf('b', 0, 'b1@0 b0@9', 20),
    moveOf('c', 1, 'c4@4 c5@10', 50),
    moveOf('d', 2, 'd8@2', 0),
    { kind: 'done', id: 'a', endMs: 5 },
    { kind: 'done', id: 'x', endMs: 5 },
    { kind: 'done', id: 'b', endMs: 30 },
    { kind: 'refused', id: 'd', endMs: 5 },
  ];
  const after = (item: string) => ({ after: itemsOf(item)[0] ?? null });
  const ofTwo = { limit: 2, hasCursor: true };
  const cases: readonly (readonly [number, string, Partial<ReadPage>, string])[] = [
    [10, 'a0@0 x4@1 a1@6 x5@7', {}, ''],
    [25, 'a0@0 x4@1 a1@6 x5@7', {}, ''],
    [25, 'b1@0 x4@1 x5@7 b0@9', {}, ''],
    [60, 'b1@0 x4@1 x5@7 b0@9', {}, ''],
    [60, 'b1@0 c4@4 b0@9 c5@10', {}, ''],
    [10, 'a0@0 x4@1', ofTwo, ''],
    [10, 'x5@7 a1@6', { ...ofTwo, reverse: true }, ''],
    [10, 'a1@6 x5@7', after('x4@1'), ''],
    [10, 'a0@0', { ...after('x4@1'), reverse: true }, ''],
    [40, 'b1@0 x4@1', { ...ofTwo, ...after('a0@0') }, ''],
    [40, 'a0@0 x4@1 a1@6 x5@7', {}, 'found rank 0/0 as "#0 of a"'],
    [10, 'b1@0 x4@1 x5@7 b0@9', {}, 'found rank 0/0 as "#1 of b"'],
    [25, 'a0@0 x4@1 x5@7 b0@9', {}, 'shows a part of a write'],
    [25, 'b1@0 x4@1 x5@7', {}, 'found rank 0/9 absent'],
    [10, 'a0@0 x4@1 d8@2 a1@6 x5@7', {}, 'found rank 0/2 as "#8 of d"'],
    [10, 'x5@7', after('x4@1'), 'found rank 0/6 absent'],
    [10, 'x5@7 x4@1', { ...ofTwo, reverse: true }, 'found rank 0/6 absent'],
    [10, 'a0@0 x4@1', { limit: 2 }, 'found rank 0/6 absent'],
    [10, 'x4@1 a1@6 x5@7', after('x4@1'), 'is out of order, or repeats a record'],
    [10, 'a0@0 a1@6 x4@1 x5@7', {}, 'is out of order, or repeats a record'],
    [10, 'a0@0', ofTwo, 'has 1 records at a limit of 2'],
    [10, 'a0@0 x4@1 a1@6', ofTwo, 'has 3 records at a limit of 2'],
  ];
  const plain = { kind: 'page', call: 'a page', period: 0, reverse: false, limit: 9 } as const;
  for (const [startMs, records, own, text] of cases) {
    const page = { ...plain, after: null, hasCursor: false, startMs, endMs: startMs + 1, ...own };
    const [found = ''] = findWrongPages([...writes, { ...page, records: itemsOf(records) }]);
    assert.is(found.replace(/[:;].*/, ''), text && `a page ${text}`, records);
  }
});

test('leases: a late transaction of each protocol is found, also without its answer', async () => {
  for (const answer of [async () => undefined, unknownOutcome]) {
    const { violations, written } = await played('leases', 1, ({ keys }) => ({
      transaction: (run: () => unknown, { protocol }: Pick<AnyWorker, 'protocol'>) =>
        keys.transaction(run, { protocol }).then(answer),
    }));
    assert.equal(
      violations.map((text) => text.replace(/^token \d+ wrote after its release, by /, '')).sort(),
      ['a percolator transaction', 'a three-phase transaction', 'a two-phase transaction'],
    );
    const stale = written.filter((key) => key.startsWith('lease/stale/'));
    assert.ok(stale.length >= 4);
    assert.ok(stale.every((key) => firstShardOf(`!run!${key}`) !== firstShardOf('run')));
  }
});

test('leases: after a failed release, the holder may still write, so it tries no late write', () =>
  new Machine().use(async (db) => {
    const kinds = new Set<string>();
    const worker = workerOf<Parameters<typeof leases.judge>[0][number]>(db, ({ kind }) => {
      kinds.add(kind);
    });
    await using held = await db.lease('run', { ttlMs: longTtlMs });
    const { name, token, signal } = held;
    const lease = async () => ({ name, token, signal, release: unknownOutcome });
    await leases.open({ ...worker, db: withMethods(db, { lease }) })();
    assert.equal([...kinds], ['granted', 'held', 'wrote']);
    assert.equal(await leases.judge([], endingOf(db)), []);
  }));

test.run();
