/** A shard's part in a commit, where its log refuses the end of it. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import {
  defineTransactionMetrics,
  KeyLocks,
  Participant,
} from '../../../../src/protocols/transaction/index.ts';
import { codeOf, ThemisError } from '../../../../src/runtime/base/index.ts';
import { setImmediate } from '../../../../src/runtime/io/index.ts';
import { MetricsArena } from '../../../../src/runtime/telemetry/index.ts';
import { ManualClock, memoryTimers } from '../../../doubles/index.ts';

const turn = () => new Promise<void>((resolve) => setImmediate(resolve));

test('a shard that cannot write a commit at once is not settled until it has', async () => {
  const clock = new ManualClock();
  const written: string[] = [];
  let isHandingOver = false;
  const participant = new Participant({
    locks: new KeyLocks(),
    write: (operations, { check }) => {
      if (isHandingOver) throw new ThemisError('THEMIS_NOT_LEADER', 'Another one may lead soon.');
      check();
      written.push(operations.map(({ type, key }) => `${type} ${key}`).join());
      return Promise.resolve();
    },
    hasRoom: () => true,
    nextIndex: () => written.length + 1,
    confirm: async () => undefined,
    timers: memoryTimers(clock),
    meter: defineTransactionMetrics(new MetricsArena()),
    nowMs: () => clock.monotonicMs(),
  });
  participant.start(() => participant);
  const operations = [{ type: 'put', key: Buffer.from('k'), value: Buffer.from('v') }] as const;
  participant.lock('t', { keys: { writes: ['k'], reads: { keys: [], spans: [] } }, operations });
  await participant.decide('t', [], { check: () => undefined });
  isHandingOver = true;
  const refused = participant.finish('t', true).catch(codeOf);
  assert.is(participant.settle(), false, 'other shards have written in this turn');
  assert.is(await refused, 'THEMIS_NOT_LEADER');
  isHandingOver = false;
  for (let i = 0; i < 10 && participant.open > 0; i++) {
    clock.advance(500);
    await turn();
  }
  assert.is(participant.settle(), true);
  assert.match(written[1] ?? '', /^put k,/);
});

test('a transaction goes on behind those that end in the same turn', async () => {
  const clock = new ManualClock();
  const commands: number[] = [];
  const participant = new Participant({
    locks: new KeyLocks(),
    write: async (operations, { check }) => {
      check();
      commands.push(operations.length);
    },
    hasRoom: () => true,
    nextIndex: () => commands.length + 1,
    confirm: async () => undefined,
    timers: memoryTimers(clock),
    meter: defineTransactionMetrics(new MetricsArena()),
    nowMs: () => clock.monotonicMs(),
  });
  participant.start(() => participant);
  const part = (key: string) => {
    const operations = [{ type: 'put', key: Buffer.from(key), value: Buffer.from('v') }] as const;
    return { keys: { writes: [key], reads: { keys: [], spans: [] } }, operations };
  };
  const pass = () => undefined;
  participant.lock('a', part('at home'));
  await participant.decide('a', [], { check: pass });
  await participant.prepare('b', { ...part('elsewhere'), home: 1 }, pass);
  const isConflict = (error: unknown) => codeOf(error) === 'THEMIS_TRANSACTION_CONFLICT';
  assert.throws(() => participant.lock('b', part('free')), isConflict, 'the name is in use');
  const ends = [participant.finish('b', true), participant.finish('a', true)];
  const next = participant.prepare('c', { ...part('elsewhere'), home: 1 }, pass);
  participant.lock('d', part('at home'));
  const refused = participant.prepare('e', { ...part('elsewhere'), home: 1 }, pass).catch(codeOf);
  await Promise.all([...ends, next]);
  assert.is(await refused, 'THEMIS_TRANSACTION_CONFLICT');
  assert.is(participant.open, 3, 'the record of a is there until it is forgotten');
  participant.stop();
});

/** Has prepared a transaction for each key; its log takes commands of `operationsMax` at most. */
async function preparedFor(keys: readonly string[], operationsMax: number) {
  const clock = new ManualClock();
  const locks = new KeyLocks();
  const commands: string[][] = [];
  const participant = new Participant({
    locks,
    write: async (operations, { check }) => {
      if (operations.length > operationsMax) throw new ThemisError('THEMIS_BATCH_TOO_LARGE', 'No.');
      check();
      commands.push(operations.map(({ key }) => `${key}`).filter((key) => keys.includes(key)));
    },
    hasRoom: (operations) => operations.length <= operationsMax,
    nextIndex: () => commands.length + 1,
    confirm: async () => undefined,
    timers: memoryTimers(clock),
    meter: defineTransactionMetrics(new MetricsArena()),
    nowMs: () => clock.monotonicMs(),
  });
  participant.start(() => participant);
  for (const key of keys) {
    const operations = [{ type: 'put', key: Buffer.from(key), value: Buffer.from('v') }] as const;
    const locked = { writes: [key], reads: { keys: [], spans: [] } };
    await participant.prepare(key, { home: 1, keys: locked, operations }, () => undefined);
  }
  commands.length = 0;
  return { participant, locks, commands, clock };
}

const commit = (transaction: string) => ({ transaction, isCommitted: true });

test('calls that end some of the same transactions write each of them once', async () => {
  const { participant, locks, commands } = await preparedFor(['a', 'b', 'c', 'd'], 100);
  const ends = [
    participant.finishAll(['a', 'b', 'a'].map(commit)),
    participant.finishAll([...['b', 'c'].map(commit), { transaction: 'd', isCommitted: false }]),
  ];
  assert.is(participant.settle(), false, 'c is not written in this tick');
  await Promise.all(ends);
  assert.equal(commands, [['a', 'b'], ['c']]);
  assert.is(participant.open, 0);
  assert.ok(locks.isEmpty);
});

test('ends that do not fit into one command are written one by one', async () => {
  const { participant, locks, commands } = await preparedFor(['a', 'b'], 2);
  await participant.finishAll(['a', 'b'].map(commit));
  assert.equal(commands, [['a'], ['b']]);
  assert.ok(locks.isEmpty);
});

test('a long commit is aborted only after its grace', async () => {
  const { participant, clock } = await preparedFor([], 100);
  for (const graceMs of [0, 10_000]) {
    const keys = { writes: [`${graceMs}`], reads: { keys: [], spans: [] }, graceMs };
    participant.lock(`${graceMs}`, { keys, operations: [] });
  }
  const openAt = async (ms: number): Promise<number> => {
    for (; clock.monotonicMs() - startMs < ms; await turn()) clock.advance(500);
    return participant.open;
  };
  const startMs = clock.monotonicMs();
  assert.equal([await openAt(1_000), await openAt(11_000), await openAt(14_000)], [2, 1, 0]);
});

test.run();
