/** The judges of chaos on written histories, its figures and page, and its refusals. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { chaosPage, chaosScenarios } from '../../../src/tools/chaos/index.ts';
import {
  checkOf,
  figuresOf,
  inconclusive,
  worstOf,
} from '../../../src/tools/chaos/report/run-report.ts';
import { timelineOf } from '../../../src/tools/chaos/report/timeline.ts';
import { findLeaseViolations } from '../../../src/tools/chaos/workloads/leases.ts';
import { watch } from '../../../src/tools/chaos/workloads/lists-and-bank.ts';
import { sagas } from '../../../src/tools/chaos/workloads/sagas.ts';
import { type CallTiming, isDefect } from '../../../src/tools/chaos/workloads/workload.ts';
import { findInCopy, writes } from '../../../src/tools/chaos/workloads/writes.ts';
import { Machine } from '../cli/in-process.ts';
import { placeOf } from './places.ts';

type LeaseEntries = Parameters<typeof findLeaseViolations>[0];

test('leases: tokens rise, signals do not overlap, and old holders do not write', () => {
  const grants: LeaseEntries = [
    { kind: 'granted', token: 5, askedMs: 0, atMs: 10 },
    { kind: 'granted', token: 9, askedMs: 2, atMs: 50 },
  ];
  const cases: readonly (readonly [LeaseEntries[number], string])[] = [
    [{ kind: 'held', token: 5, atMs: 49 }, ''],
    [{ kind: 'held', token: 9, atMs: 900 }, ''],
    [
      { kind: 'held', token: 5, atMs: 60 },
      'the signal of token 5 stood 10 ms after the next grant',
    ],
    [{ kind: 'granted', token: 7, askedMs: 1, atMs: 80 }, ''],
    [
      { kind: 'granted', token: 7, askedMs: 51, atMs: 80 },
      'token 7 was granted after a higher one',
    ],
    [{ kind: 'granted', token: 9, askedMs: 3, atMs: 55 }, 'token 9 was granted twice'],
    [{ kind: 'wrote', token: 9, found: 5 }, ''],
    [{ kind: 'wrote', token: 5, found: 9 }, 'token 5 wrote after token 9'],
    [{ kind: 'late', token: 5, call: 'del' }, 'token 5 wrote after its release, by del'],
    [{ kind: 'fenced', token: 5, call: 'del' }, ''],
    [{ kind: 'committed', token: 5, atMs: 49 }, ''],
    [{ kind: 'committed', token: 5, atMs: 70 }, 'token 5 wrote 20 ms after the next grant'],
  ];
  for (const [entry, text] of cases)
    assert.is(findLeaseViolations([...grants, entry]).join(), text);
});

test('writes, copies and sagas are judged by the keys of the store', () =>
  new Machine().use(async (db) => {
    const place = placeOf(db);
    const ending = { ...place, records: () => [], comesTrue: async () => true };
    for (const key of ['write/1', 'write/3']) await place.keys.put(key, key.padEnd(100, '.'));
    const entry = (n: number, outcome: 'done' | 'refused' = 'done') => {
      return { key: `write/${n}`, outcome, startMs: 10 * n, endMs: 10 * n + 5 };
    };
    assert.equal(await writes.judge([entry(1), entry(2), entry(3, 'refused')], ending), [
      'write/2 was acknowledged, and is lost',
      'write/3 was refused, and is there',
    ]);
    assert.equal(await findInCopy(place.keys, [entry(1), entry(3), entry(4)], 0, 40), []);
    await place.keys.put('bank/0', '1');
    assert.equal(await findInCopy(place.keys, [entry(1), entry(2), entry(3)], 0, 20), [
      'write/2 was acknowledged, and is lost',
      'a write is 10 ms too new',
      'the balances have a sum of 1',
    ]);
    const counters = { 'a/reserve': '1', 'a/charge': '1', 'b/reserve': '1', 'c/reserve': '0' };
    for (const [key, count] of Object.entries(counters)) await place.keys.put(`saga/${key}`, count);
    const begun = ['a', 'b', 'c'].map((id) => ({ id, state: 'begun', isDoomed: false }) as const);
    const told = { id: 'c', state: 'completed', isDoomed: false } as const;
    assert.equal(await sagas.judge([...begun, told], ending), [
      'b was begun, and its steps count 1,0',
      'c was completed, and its steps count 0,0',
    ]);
  }));

test('no fault excuses an error without a code, an assertion or damaged data', () => {
  const codes = [null, 'THEMIS_ASSERTION', 'THEMIS_LOG_CORRUPT', 'THEMIS_UNAVAILABLE'];
  const found = codes.map((code) => isDefect({ code, text: '' }));
  assert.equal(found, [true, true, true, false]);
});

test('gaps, availability and the page follow from the acknowledged writes', () => {
  const write = (endMs: number): CallTiming => {
    return { workload: 'writes', seat: 0, startMs: endMs - 10, endMs, outcome: 'answered' };
  };
  const fault = { code: 'THEMIS_UNAVAILABLE', text: '<script>' };
  const calls = [100, 500, 1_700, 2_000, 2_400].map(write);
  calls.push({ ...write(1_000), outcome: 'refused', fault }, { ...write(3_000), workload: 'bank' });
  const spans = [600, 2_100].map((ms) => ({ plan: '<b>', hosts: [], startMs: ms, endMs: ms + 50 }));
  const figures = figuresOf(calls, spans, 4_000);
  assert.is(figures.longestGapMs, 1_600);
  assert.is(figures.availability.toFixed(3), '0.300');
  assert.equal(
    figures.faults.map(({ gapMs }) => gapMs),
    [1_200, 1_600],
  );
  const amid = { plan: '', hosts: [], startMs: 495, endMs: 600 };
  assert.is(figuresOf(calls, [amid], 4_000).faults[0]?.callsHit, 1);
  const checks = [inconclusive('lists', 'no answer'), checkOf('writes', ['<i>'])];
  assert.equal([worstOf([]), worstOf(checks.slice(0, 1))], ['passed', 'inconclusive']);
  const about = { scenario: 'a', summary: '', seed: 1, seconds: 4, folder: null };
  const report = {
    ...about,
    ...figures,
    checks,
    verdict: worstOf(checks),
    protocol: 'two-phase',
  } as const;
  const page = chaosPage([{ report, timeline: timelineOf(report, calls, []) }]);
  assert.match(page, 'class="failed">failed');
  assert.match(page, 'no write for 1.2 s');
  assert.not.match(page, /<(script|b|i)>|NaN|https?:/);
});

test('the list names each scenario once', async () => {
  const { out } = await new Machine().run(['chaos', 'list', '--json']);
  const names = new Set(JSON.parse(out).map(({ name }: { name: string }) => name));
  assert.is(names.size, chaosScenarios.length);
  assert.ok(names.size >= 25);
});

test('a wrong command line is refused before anything starts', async () => {
  const cases = {
    '': 'name a scenario',
    'leader-kil': 'did you mean "leader-kill"',
    'leader-kill --all': 'not both',
    'leader-kill --endpoints 127.0.0.1:1': 'a cluster of its own',
    '--all --insecure': 'a cluster of its own',
    '--endpoints 127.0.0.1:1': '--certs is needed',
    'leader-kill --workloads banks': 'no workload "banks"',
    'leader-kill --seconds 0': 'from 1 to 1800',
    'leader-kill --extra-seconds 2000': 'from 0 to 1800',
    'leader-kill --from .': '--from is for',
    'leader-kill --page /none/page.html': 'cannot be written',
    'leader-kill --page /work': 'no regular file',
    'rolling-upgrade': 'needs --from',
    'rolling-upgrade --from .': 'names no package',
    'rolling-upgrade --from . --workloads leases': 'cannot run in',
  };
  for (const [words, expected] of Object.entries(cases)) {
    const machine = new Machine();
    const { exit, err } = await machine.run(`chaos run ${words}`.trim().split(' '));
    assert.is(exit, 2, words);
    assert.match(err, expected);
    assert.equal(machine.files.list('/work'), []);
  }
});

test('watch: records that cannot be judged are no pass', async () => {
  await new Machine().use(async (db) => {
    const judged = watch.judge([], {
      ...placeOf(db),
      generation: () => 0,
      records: (source) => (source === 'watch' ? JSON.parse('[torn') : []),
      // In a run, a failure is a reason to wait.
      comesTrue: (holds) => (async () => holds())().catch(() => false),
    });
    assert.instance(await judged.catch((error) => error), SyntaxError);
  });
});

test.run();
