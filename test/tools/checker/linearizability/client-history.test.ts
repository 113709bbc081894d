/** Recording, joining, merging and writing out histories. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { seededRandom } from '../../../../src/runtime/io/index.ts';
import {
  type ClientEvent,
  mergedOperationsOf,
  operationsOf,
} from '../../../../src/tools/checker/linearizability/client-history.ts';
import { ClientRecorder } from '../../../../src/tools/checker/linearizability/client-recorder.ts';
import type {
  KeyValueInput,
  KeyValueOutput,
} from '../../../../src/tools/checker/linearizability/key-value-model.ts';
import {
  type HistoryCodec,
  historyFromLines,
  historyToLines,
  keyValueCodec,
  type RegisterInput,
  type RegisterOutput,
  registerCodec,
} from './history-file.ts';
import { RandomHistory } from './random-history.ts';

function recorder(times: Iterator<number>): ClientRecorder<RegisterInput, RegisterOutput> {
  return new ClientRecorder(() => times.next().value ?? Number.NaN);
}

const read = { f: 'read' } as const;
const write = (value: number): RegisterInput => ({ f: 'write', value });

test('what was answered returns, what was not stays open, what failed is gone', () => {
  const history = recorder([10, 11, 12, 13, 14, 15, 16][Symbol.iterator]());
  const a = history.invoke(1, write(1));
  const b = history.invoke(2, write(2));
  const c = history.invoke(3, write(3));
  history.invoke(4, read);
  history.failed(b);
  history.ok(a, true);
  history.unknown(c);
  const open = { kind: 'open' };
  assert.equal(operationsOf(history.events()), [
    {
      process: 1,
      input: write(1),
      outcome: { kind: 'answered', output: true },
      invoked: 0,
      returned: 5,
    },
    { process: 3, input: write(3), outcome: open, invoked: 2, returned: Infinity },
    { process: 4, input: read, outcome: open, invoked: 3, returned: Infinity },
  ]);
  assert.equal(
    history.events().map(({ time }) => time),
    [10, 11, 12, 13, 14, 15, 16],
  );
});

test('every event is handed on at once', () => {
  const seen: string[] = [];
  const history = new ClientRecorder<RegisterInput, RegisterOutput>(
    () => 0,
    ({ type }) => seen.push(type),
  );
  const id = history.invoke(1, read);
  assert.equal(seen, ['invoke']);
  history.ok(id, 4);
  assert.equal(seen, ['invoke', 'ok']);
});

test('a process does one thing at a time, and nothing after an unknown outcome', () => {
  const history = recorder([0, 1, 2, 3, 4, 5][Symbol.iterator]());
  const id = history.invoke(1, read);
  assert.throws(() => history.invoke(1, read), /idle/);
  history.unknown(id);
  assert.throws(() => history.invoke(1, read), /idle/);
  assert.throws(() => history.ok(id, 1), /is running/);
  const place = { process: 1, time: 0 };
  const invoke = { ...place, type: 'invoke', input: read } as const;
  const info = { ...place, type: 'info' } as const;
  assert.throws(() => operationsOf([invoke, invoke]), /one thing at a time/);
  assert.throws(() => operationsOf([invoke, info, invoke]), /unknown outcome/);
  assert.throws(() => operationsOf([info]), /completes nothing/);
});

test('time that goes back is noticed', () => {
  const history = recorder([5, 4][Symbol.iterator]());
  const id = history.invoke(1, read);
  assert.throws(() => history.ok(id, 1), /goes back/);
});

test('recordings merge by time, and what has equal times is concurrent', () => {
  const first = recorder([10, 20, 20, 30][Symbol.iterator]());
  first.ok(first.invoke(1, write(1)), true);
  first.ok(first.invoke(1, write(2)), true);
  const second = recorder([20, 25, 31][Symbol.iterator]());
  second.ok(second.invoke(2, read), 1);
  second.invoke(2, read);
  const operations = mergedOperationsOf([first.events(), second.events()]);
  const [a, b, c, d] = [write(1), write(2)]
    .map((input) => find(operations, input))
    .concat(operations.filter(({ process }) => process === 2));
  assert.ok(a && b && c && d);
  assert.ok(c.invoked < a.returned, 'a return and a call at one time');
  assert.ok(b.invoked < c.returned && c.returned < b.returned);
  assert.ok(b.returned < d.invoked, 'in order where times say so');
  assert.is(d.returned, Infinity);
  assert.equal(
    operations.map(({ invoked }) => invoked),
    operations.map(({ invoked }) => invoked).sort((x, y) => x - y),
  );
});

function find<T extends { readonly input: unknown }>(items: readonly T[], input: unknown) {
  return items.find((item) => JSON.stringify(item.input) === JSON.stringify(input));
}

function assertKept<Input, Output>(
  codec: HistoryCodec<Input, Output>,
  events: readonly ClientEvent<Input, Output>[],
): string {
  const text = historyToLines(codec, events);
  assert.equal(historyFromLines(codec, text), events);
  return text;
}

test('a history of a store is the same after it was written out and read back', () => {
  const mix = { get: 2, put: 1, append: 1, delete: 1, cas: 2 };
  const shape = { operations: 500, clients: 5, keys: 3, unknown: 0.1, failed: 0.1, mix };
  const events = new RandomHistory(seededRandom(1).stream('file'), shape).run();
  const text = assertKept<KeyValueInput, KeyValueOutput>(keyValueCodec, events);
  for (const type of ['invoke', 'ok', 'fail', 'info']) assert.match(text, `"type":"${type}"`);
  assert.match(text, '"error":"mismatch"');
});

test('a history of a register is written as Jepsen writes it', () => {
  const history = recorder([0, 5, 7, 9, 11, 12][Symbol.iterator]());
  history.ok(history.invoke(0, write(3)), true);
  history.ok(history.invoke(0, { f: 'cas', from: 1, to: 2 }), false);
  history.ok(history.invoke(1, read), 3);
  assert.is(
    assertKept(registerCodec, history.events()),
    [
      '{"index":0,"time":0,"process":0,"type":"invoke","f":"write","value":3}',
      '{"index":1,"time":5,"process":0,"type":"ok","f":"write","value":3}',
      '{"index":2,"time":7,"process":0,"type":"invoke","f":"cas","value":[1,2]}',
      '{"index":3,"time":9,"process":0,"type":"fail","f":"cas","value":[1,2],"error":"mismatch"}',
      '{"index":4,"time":11,"process":1,"type":"invoke","f":"read","value":null}',
      '{"index":5,"time":12,"process":1,"type":"ok","f":"read","value":3}',
      '',
    ].join('\n'),
  );
});

test('a line that was cut short is left out, one that is wrong is refused', () => {
  const line = '{"index":0,"time":0,"process":0,"type":"invoke","f":"write","value":3}\n';
  assert.is(historyFromLines(registerCodec, line + line.slice(0, 30)).length, 1);
  const bad = ['{"process":0}', '[]', '3', line.replace('3}', '"3"}'), line.replace('write', 'wr')];
  for (const text of bad) assert.throws(() => historyFromLines(registerCodec, `${text}\n`));
  assert.throws(() => historyFromLines(registerCodec, line.replace('invoke', 'ok')), /was invoked/);
});

test.run();
