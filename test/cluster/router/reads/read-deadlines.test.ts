/** Later writes wait for the reads of their keys, for a bounded time, and for no other read. */
import { setImmediate } from 'node:timers/promises';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { ReadDeadlines } from '../../../../src/cluster/router/reads/read-deadlines.ts';
import type { Attempt } from '../../../../src/protocols/transaction/index.ts';
import { codeOf, type KeyRange } from '../../../../src/runtime/base/index.ts';
import { limits } from '../../../../src/runtime/config/index.ts';
import { OrderedWrites } from '../../../../src/store/writes/index.ts';
import { ManualClock, memoryTimers } from '../../../doubles/index.ts';

const a = Buffer.from('a');
const b = Buffer.from('b');

function setUp({ isOtherShardLost = false } = {}) {
  const clock = new ManualClock();
  const timers = memoryTimers(clock);
  const order = new OrderedWrites({ timers, flush: () => null });
  const silent = { areElsewhere: async () => isOtherShardLost };
  const deadlines = new ReadDeadlines({ timers, silent, order, latchesReads: true });
  let unsent = 0;
  const send = async () => void unsent--;
  /** Deletes keys, or clears a range. */
  const write = (scope: Buffer[] | KeyRange): void => {
    unsent++;
    if (Array.isArray(scope)) {
      void order.write({ operations: scope.map((key) => ({ type: 'del', key })) }, 'write', send);
    } else {
      const limit = Number.POSITIVE_INFINITY;
      void order.clear({ range: scope, limit, snapshot: undefined, beforeSend: undefined }, send);
    }
  };
  /** The number of writes that wait. */
  const held = async (): Promise<number> => {
    await setImmediate();
    return unsent;
  };
  /** The result answers the read, and resolves with its outcome. */
  const read = (keys: Buffer[]) => {
    let answer: (value: string) => void = () => undefined;
    const answered = new Promise<string>((resolve) => {
      answer = resolve;
    });
    const outcome = deadlines.forKeys(keys, keys.length > 1, answered).catch(codeOf);
    return () => {
      answer('read');
      return outcome;
    };
  };
  return { clock, deadlines, held, order, read, write };
}

test('a write waits for the earlier reads of its key only', async () => {
  const { held, read, write } = setUp();
  const first = read([a]);
  const second = read([a]);
  write([b]);
  write({ gt: a });
  assert.is(await held(), 0);
  write({ gte: a });
  const later = read([a]);
  await second();
  assert.is(await held(), 1);
  await first();
  assert.is(await held(), 0);
  await later();
  write([a]);
  assert.is(await held(), 0);
});

test('a transaction waits for earlier reads of the keys that it writes', async () => {
  const { order, read, write } = setUp();
  const committed: string[] = [];
  const begin = (name: string, key: Buffer) => {
    const commit = async () => void committed.push(name);
    const work = order.afterReads({ run: async () => undefined, commit });
    const attempt: Pick<Attempt, 'operations'> = { operations: [{ type: 'del', key }] };
    return () => work.commit(attempt as Attempt);
  };
  const earlier = begin('earlier', a);
  const answer = read([a]);
  const same = begin('same key', a);
  const other = begin('other key', b);
  write([a]);
  const commits = [same(), other(), earlier()];
  assert.equal(committed, ['other key', 'earlier']);
  await Promise.all([answer(), ...commits]);
  assert.is(committed.at(-1), 'same key');
});

test('writes overtake a read that takes too long, which then fails', async () => {
  const { clock, held, read, write } = setUp();
  const one = read([a]);
  const several = read([a, b]);
  const unwritten = read([b, b]);
  write([a]);
  clock.advance(limits.readOrderMs);
  assert.is(await held(), 0);
  const outcomes = await Promise.all([one(), several(), unwritten()]);
  assert.equal(outcomes, ['THEMIS_UNAVAILABLE', 'THEMIS_UNAVAILABLE', 'read']);
});

test('the loss of another shard lets no write overtake a read of one shard', async () => {
  const { clock, held, read, write } = setUp({ isOtherShardLost: true });
  const one = read([a]);
  write([a]);
  clock.advance(limits.readOrderMs / 2);
  assert.equal([await held(), await one(), await held()], [1, 'read', 0]);
});

test('a late cut fails only if a key of its range was written meanwhile', async () => {
  const { clock, deadlines, order, write } = setUp();
  const [ofA, ofB, ofC] = [a, b, Buffer.from('c')].map((key) =>
    deadlines.forCut({ gte: key, lte: key }),
  );
  write([a]);
  clock.advance(limits.readOrderMs);
  const work = order.afterReads({ run: async () => undefined, commit: async () => undefined });
  const attempt: Pick<Attempt, 'operations'> = { operations: [{ type: 'del', key: b }] };
  await work.commit(attempt as Attempt);
  for (const taken of [ofA, ofB]) assert.throws(() => taken?.(true), /answered so late/);
  assert.not.throws(() => ofC?.(true));
});

test.run();
