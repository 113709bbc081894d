/** The judge of the workload `meters` finds each kind of wrong answer and wrong state. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { findWrongMeters, type MeterEntry } from '../../../src/tools/chaos/workloads/meters.ts';

/** Calls that follow each other, as `event verdict total used`. The limit is 2. */
function entriesOf(calls: string): MeterEntry[] {
  return calls.split(', ').map((call, at) => {
    const [event = '', verdict = '', total, used = total] = call.split(' ');
    const begun = { id: `${at}`, meter: 'm/', limit: 2, event, invokedAt: 2 * at };
    if (verdict === 'unknown') return { ...begun, outcome: verdict, answer: null };
    const answer = { verdict, total: Number(total), used: Number(used), returnedAt: 2 * at + 1 };
    return { ...begun, outcome: 'done', answer };
  });
}

/** `events total used`, with a letter for each event. */
function storedOf(state: string): Map<string, string> {
  const [events = '', total = '', used = total] = state.split(' ');
  const stored = new Map([...events].map((event) => [`m/event/${event}`, '']));
  return stored.set('m/total', total).set('m/used', used);
}

const cases = [
  ['a written 1, a exists 1, b written 2, c limit 2', 'ab 2', ''],
  ['a unknown, a exists 1', 'a 1', ''],
  ['a unknown, a written 1', 'a 1', ''],
  ['a unknown, b written 2', 'ab 2', ''],
  ['a written 1, b written 1', 'ab 2', 'two increments returned 1'],
  ['a written 2 1', 'a 1', 'a commit found its counters at 2 and 1'],
  ['a written 1, b written 2, c written 3', 'abc 3', 'it is at 3, above its limit'],
  ['a written 1, a written 2', 'a 2', 'the event a was written twice'],
  ['a exists 1', 'a 1', 'the event a was refused without cause (exists, at 1)'],
  ['a written 1, b limit 1', 'a 1', 'the event b was refused without cause (limit, at 1)'],
  ['a written 1, b written 2, a exists 1', 'ab 2', 'a refusal found 1 after'],
  ['a written 1, b written 2, c limit 2', 'abc 2', 'the refused event c is stored'],
  ['a written 1, b unknown', 'b 1', 'the event a is lost'],
  ['a written 1, b unknown', 'a 2 1', 'it has 1 events, and its counters are 2 and 1'],
] as const;

for (const [calls, state, violation] of cases) {
  test(`${calls}; stored: ${state}`, () => {
    const found = findWrongMeters(entriesOf(calls), storedOf(state)).join('\n');
    if (violation === '') assert.is(found, '');
    else assert.match(found, violation);
  });
}

test.run();
