/** Every anomaly in a history made by hand, and histories that have none. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { AnomalyName } from '../../../../src/tools/checker/isolation/anomaly.ts';
import { findAnomalies } from '../../../../src/tools/checker/isolation/check.ts';
import { historyOf } from './written-history.ts';

interface Case {
  readonly title: string;
  readonly history: readonly string[];
  readonly found: readonly AnomalyName[];
}

// biome-ignore format: a table
const anomalies: readonly Case[] = [
  { title: 'two transactions write two keys in two orders',
    history: ['x+1 y+1', 'x+2 y+2', 'x=[1 2] y=[2 1]'],
    found: ['G0'] },
  { title: 'a read of an aborted write',
    history: ['x+1 aborted', 'x=[1]'],
    found: ['G1a'] },
  { title: 'a read between two writes of a transaction',
    history: ['x+1 x+2', 'x=[1]', 'x=[1 2]'],
    found: ['G1b'] },
  { title: 'two transactions read what the other one wrote',
    history: ['x+1 y=[1]', 'y+1 x=[1]'],
    found: ['G1c'] },
  { title: 'a read sees half of a transaction',
    history: ['x+1 y+1', 'x=[1] y=[]'],
    found: ['G-single'] },
  { title: 'two reads disagree about which write came first',
    history: ['x+1', 'y+1', 'x=[1] y=[]', 'x=[] y=[1]'],
    found: ['G-nonadjacent'] },
  { title: 'each of two transactions reads what the other one replaces',
    history: ['x=[] y+1', 'y=[] x+1'],
    found: ['G2'] },
  { title: 'an update of a version that was updated already',
    history: ['x=[] x+1', 'x=[] x+2', 'x=[1 2]'],
    found: ['lost-update', 'G-single'] },
  { title: 'a transaction does not see its own write',
    history: ['x=[] x+1 x=[]'],
    found: ['internal'] },
  { title: 'a transaction reads two versions',
    history: ['x+1', 'x=[] x=[1]'],
    found: ['internal'] },
  { title: 'a write takes effect twice',
    history: ['x+1', 'x=[1 1]'],
    found: ['duplicate'] },
  { title: 'a read of what nobody wrote',
    history: ['x+1', 'x=[7]'],
    found: ['garbage'] },
  { title: 'two reads show two orders',
    history: ['x+1', 'x+2', 'x=[1 2]', 'x=[2 1]'],
    found: ['incompatible-order'] },
  { title: 'a process reads what was before its own write',
    history: ['0-1 p1 x+1', '2-3 p1 x=[]'],
    found: ['G-single-process'] },
  { title: 'a read that began after a write does not see it',
    history: ['0-1 x+1', '2-3 x=[]'],
    found: ['G-single-realtime'] },
  { title: 'a later write comes first',
    history: ['0-1 x+1', '2-3 x+2', 'x=[2 1]'],
    found: ['G0-realtime'] },
  { title: 'a read of a write that began after it',
    history: ['0-1 x=[1]', '2-3 x+1'],
    found: ['G1c-realtime'] },
  { title: 'three transactions have an order, and real time is another one',
    history: ['0-1 y+1', '2-4 x=[]', '0-4 x+1 y=[]'],
    found: ['G2-realtime'] },
  { title: 'an unknown write is seen, and then it is not',
    history: ['0 x+1 unknown', '1-2 x=[1]', '3-4 x=[]'],
    found: ['G-single-realtime'] },
];

for (const { title, history, found } of anomalies) {
  test(`${found.join(', ')}: ${title}`, () => {
    const names = findAnomalies(historyOf(history)).map(({ name }) => name);
    assert.equal(names, found);
  });
}

const clean: Readonly<Record<string, readonly string[]>> = {
  nothing: [],
  'own writes': ['x+1 x=[1] x+2 x=[1 2]', 'x=[1 2] x+3 x=[1 2 3]'],
  'transactions one after the other': ['0-1 x+1 y+1', '2-3 x=[1] x+2', '4-5 x=[1 2] y=[1]'],
  'at once, in either order': ['0-9 x+1', '1-8 x=[]', '2-7 x=[1]'],
  'an unknown write that happened late': ['0 x+1 unknown', '1-2 x=[]', '3-4 x=[1]'],
  'an aborted write that nobody saw': ['0-1 x+1 aborted', '2-3 x=[] x+2', '4-5 x=[2]'],
  'writes that nobody read': ['x+1 y+1', 'x+2 y+2', 'x=[]'],
  'updates one after the other': ['x=[] x+1', 'x=[1] x+2', 'x=[1 2] x+3'],
};

for (const [title, history] of Object.entries(clean)) {
  test(`clean: ${title}`, () => assert.equal(findAnomalies(historyOf(history)), []));
}

test('an anomaly is told with its transactions and reasons', () => {
  const [found] = findAnomalies(historyOf(['0-1 x+1', '2-3 y+1', '4-5 x=[] y=[1]']));
  const lines = [
    'G-single-realtime',
    '  process 102: x=[] y=[1]',
    '    read x as it was before',
    '  process 100: x+1',
    '    ended before',
    '  process 101: y+1',
    '    wrote what was read of y by',
    '  the first one',
  ];
  assert.is(found?.text, lines.join('\n'));
});

test.run();
