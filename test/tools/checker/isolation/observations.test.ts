/** Written histories of scans, absent keys, the bank and watches: the verdict on each. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { type ClientRecord, judge } from '../../../../src/tools/chaos/workloads/observations.ts';
import type { AnomalyName } from '../../../../src/tools/checker/isolation/anomaly.ts';
import { findAnomalies } from '../../../../src/tools/checker/isolation/check.ts';
import { readOf, writesOf } from '../../../../src/tools/checker/isolation/stored-lists.ts';
import {
  findWatchAnomalies,
  type WatchedChange,
} from '../../../../src/tools/checker/isolation/watch-anomalies.ts';
import { mustBeClean } from '../verdicts.ts';
import { historyOf } from './written-history.ts';

const namesOf = (anomalies: readonly { name: AnomalyName }[]) => anomalies.map(({ name }) => name);

// biome-ignore format: a table
const levels: readonly (readonly [string, string[], AnomalyName, 'snapshot' | 'none'])[] = [
  ['a scan misses an acknowledged transaction',
    ['0-1 x+1 y+1', '2-3 x=[] y=[]'], 'G-single-realtime', 'none'],
  ['a scan shows a write without one that was acknowledged before it',
    ['0-9 x=[] y=[1]', '1-2 x+1', '3-4 y+1'], 'G-single-realtime', 'none'],
  ['a shard that is only read changes before the commit, and a scan sees that',
    ['0-9 x=[] y+1', '1-2 x+1', '3-4 x=[1] y=[]'], 'G2', 'snapshot'],
  ['a moving list is found under neither of its keys',
    ['0-1 m+1', '2-9 m=[] x+1', '3-4 m+2', '10-11 m=[1 2] x=[1]'], 'G-single-realtime', 'none'],
  ['two scans disagree about the order of two puts',
    ['x+1', 'y+1', 'x=[1] y=[]', 'x=[] y=[1]'], 'G-nonadjacent', 'none'],
  ['a late write arrives after its abort was reported',
    ['0-1 x+1 aborted', '2-3 x=[]', '4-5 x=[1]'], 'G1a', 'none'],
];

for (const [title, history, name, allowedBy] of levels) {
  test(`${name}: ${title}`, () => {
    const anomalies = findAnomalies(historyOf(history));
    assert.equal(namesOf(anomalies), [name]);
    assert.throws(() => mustBeClean(anomalies), name);
    if (allowedBy === 'snapshot') mustBeClean(anomalies, 'snapshot');
    else assert.throws(() => mustBeClean(anomalies, 'snapshot'), name);
  });
}

test('a write of unknown outcome may arrive after later calls of its client', () => {
  const history = historyOf(['0 p1 x+1 unknown', '1-2 p1 x=[]', '3-4 p1 x=[1]']);
  assert.equal(findAnomalies(history), []);
});

test('a moving list is under one key after each append, and torn without the deletion', () => {
  const [list, entries] = ['list/0/move-a', new Map<string, string>()];
  for (const value of [1, 2, 3]) {
    for (const write of writesOf(list, readOf(list, entries).step.list, value)) {
      if (write.type === 'put') entries.set(write.key, write.value);
      else entries.delete(write.key);
    }
  }
  assert.equal([...entries], [[`${list}.1`, '1 2 3']]);
  assert.not.ok(readOf(list, entries).isTorn);
  assert.ok(readOf(list, entries.set(`${list}.0`, '1 2')).isTorn);
});

const put = { kind: 'call', call: 'put', process: 1, id: 0, invokedAt: 0, torn: [] } as const;
const steps = [{ f: 'append', key: 'x', value: 1 }] as const;
const begun: ClientRecord = { ...put, steps, outcome: 'unknown', returnedAt: null };
const emptyScan: ClientRecord = {
  ...{ ...put, call: 'scan', process: 2, invokedAt: 2, returnedAt: 3, outcome: 'committed' },
  steps: [{ f: 'read', key: 'x', list: [] }],
};

// biome-ignore format: a table
const observed: readonly (readonly [string, readonly ClientRecord[], readonly AnomalyName[]])[] = [
  ['a put whose client was killed need not be seen', [begun, emptyScan], []],
  ['an acknowledged one must',
    [begun, { ...begun, outcome: 'committed', returnedAt: 1 }, emptyScan], ['G-single-realtime']],
  ['a list under two keys', [{ ...emptyScan, torn: ['x'] }], ['torn']],
  ['whole transfers', [{ kind: 'audit', call: 'scan', balances: [['a', '-2'], ['b', '2']] }], []],
  ['half a transfer', [{ kind: 'audit', call: 'scan', balances: [['a', '-1']] }], ['invariant']],
  ['an error with a code', [{ kind: 'failure', call: 'get', code: 'THEMIS_IO', text: '' }], []],
  ['an error without one', [{ kind: 'failure', call: 'get', code: null, text: '' }], ['error']],
];

for (const [title, observations, found] of observed) {
  test(`observations: ${title}`, () => assert.equal(namesOf(judge(observations)), found));
}

const moving = 'list/0/move-a';
const written = historyOf(['x+1', 'x+2 x+3', 'm+1', 'm+2', 'x=[1 2 3] m=[1 2]']).map((one) => ({
  ...one,
  steps: one.steps.map((step) => (step.key === 'm' ? { ...step, key: moving } : step)),
}));

/** `x=1,2` is a put, `m.1=` a deletion. */
const watched: readonly (readonly [string, string, readonly AnomalyName[]])[] = [
  ['everything', 'x=1 x=1,2 x=1,2,3 m.1=1 m.1= m.0=1,2', []],
  ['shards in any order, the last write of a commit only', 'm.0=1,2 x=1 m.1=1 x=1,2,3 m.1=', []],
  ['a commit is left out', 'x=1,2,3 m.1=1 m.1= m.0=1,2', ['watch-gap']],
  ['a deletion is left out', 'x=1 x=1,2,3 m.1=1 m.0=1,2', ['watch-gap']],
  ['a commit comes twice', 'x=1 x=1 x=1,2,3 m.1=1 m.1= m.0=1,2', ['watch-repeat']],
  ['commits come in another order', 'x=1,2,3 x=1 m.1=1 m.1= m.0=1,2', ['watch-repeat']],
  ['a write that was not committed', 'x=1 x=1,7 x=1,2,3 m.1=1 m.1= m.0=1,2', ['watch-garbage']],
];

for (const [title, text, found] of watched) {
  test(`watch: ${title}`, () => {
    const changes = text.split(' ').map((word): WatchedChange => {
      const [key = '', value = ''] = word.split('=');
      return [key.replace('m', moving), value === '' ? null : value.replaceAll(',', ' ')];
    });
    assert.equal(namesOf(findWatchAnomalies(written, changes)), found);
  });
}

test.run();
