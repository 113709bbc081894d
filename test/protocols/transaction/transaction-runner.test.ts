/** Fairness of commits under constant writes, and the memory bound for it. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { type Attempt, RecentWrites } from '../../../src/protocols/transaction/index.ts';
import { codeOf, Deferred } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import type { PlainStore } from '../../../src/store/core/plain/plain-store.ts';
import { bytesOf, newMachine, openOn, textOf } from '../../crash/memory-machine.ts';

const key = bytesOf('k');

/** Reads `k`, lets `meanwhile` happen, and writes `done`; resolves with the number of attempts. */
async function transact(
  store: PlainStore,
  meanwhile: (attempt: Attempt) => Promise<unknown>,
  budget = { timeoutMs: 1_000, attemptsMax: 50 },
): Promise<number> {
  let attempts = 0;
  const run = async (attempt: Attempt): Promise<void> => {
    attempts++;
    await attempt.get(key);
    await meanwhile(attempt);
    attempt.write([{ type: 'put', key: bytesOf('done'), value: key }]);
  };
  const commit = (attempt: Attempt) => attempt.commit(attempt.operations);
  await store.transactions.run({ run, commit }, budget);
  return attempts;
}

test('a transaction commits although plain writes come between all the time', async () => {
  const { store } = await openOn(newMachine());
  const written: Promise<void>[] = [];
  const hammer = async () => {
    written.push(store.put(key, bytesOf(`${written.length}`)));
  };
  const attempts = await transact(store, hammer);
  assert.is(attempts, limits.optimisticAttemptsMax + 1);
  await Promise.all(written);
  assert.is(textOf(await store.get(key)), `${attempts - 1}`, 'those who waited are written');
  await store.close();
});

test('under total contention each transaction gets its turn, in bounded attempts', async () => {
  const { store } = await openOn(newMachine());
  let isOver = false;
  const plain = (async () => {
    while (!isOver) await store.put(bytesOf('other'), key);
  })();
  const increment = async (): Promise<number> => {
    let attempts = 0;
    const run = async (attempt: Attempt): Promise<void> => {
      attempts++;
      const value = Number(textOf(await attempt.get(key)));
      await attempt.get(bytesOf('other'));
      attempt.write([{ type: 'put', key, value: bytesOf(`${value + 1}`) }]);
    };
    const commit = (attempt: Attempt) => attempt.commit(attempt.operations);
    await store.transactions.run({ run, commit }, { timeoutMs: 1_000, attemptsMax: 50 });
    return attempts;
  };
  const attempts = await Promise.all(Array.from({ length: 200 }, increment));
  isOver = true;
  await plain;
  assert.is(textOf(await store.get(key)), '200');
  const most = Math.max(...attempts);
  assert.ok(most <= limits.optimisticAttemptsMax + 1, `one took ${most} attempts`);
  await store.close();
});

test('the waiters for one key leave the slots to other transactions', async () => {
  const { store } = await openOn(newMachine());
  const budget = { timeoutMs: 1_000, attemptsMax: 50 };
  const commit = (attempt: Attempt) => attempt.commit(attempt.operations);
  const [retried, rest] = [new Deferred(), new Deferred()];
  const increment = (name: Uint8Array): Promise<void> => {
    let attempts = 0;
    const run = async (attempt: Attempt): Promise<void> => {
      const value = Number(textOf(await attempt.get(name)) ?? 0);
      if (++attempts > 1) {
        retried.resolve();
        await rest.promise;
      }
      attempt.write([{ type: 'put', key: name, value: bytesOf(`${value + 1}`) }]);
    };
    return store.transactions.run({ run, commit }, budget);
  };
  const count = limits.transactionsAtOnce + 100;
  const flood = Array.from({ length: count }, () => increment(key));
  await retried.promise;
  await increment(bytesOf('other'));
  rest.resolve();
  await Promise.all(flood);
  assert.is(textOf(await store.get(key)), `${count}`);
  await store.close();
});

test('the end of the store ends a transaction whose callback never settles', async () => {
  const { store } = await openOn(newMachine());
  const ended = transact(store, () => new Promise(() => undefined)).catch(codeOf);
  await store.put(bytesOf('a'), key);
  await store.close();
  assert.is(await ended, 'THEMIS_CLOSED');
});

test('the end of the store in the first step of a callback ends it', async () => {
  const { store } = await openOn(newMachine());
  let closed = Promise.resolve();
  const run = (): Promise<never> => {
    closed = store.close();
    return new Promise(() => undefined);
  };
  const budget = { timeoutMs: 1_000, attemptsMax: 1 };
  const ended = store.transactions.run({ run, commit: async () => undefined }, budget);
  assert.is(await ended.catch(codeOf), 'THEMIS_CLOSED');
  await closed;
});

test('a callback that awaits a write of its own database holds up the others once', async () => {
  const { store, clock } = await openOn(newMachine());
  let [attempts, isOver, held] = [0, false, 0];
  const meanwhile = async () => {
    attempts++;
    await store.put(key, key);
  };
  const budget = { timeoutMs: 10 * limits.transactionTurnMs, attemptsMax: 50 };
  const ended = transact(store, meanwhile, budget).then(String, codeOf);
  ended.finally(() => {
    isOver = true;
  });
  while (!isOver) {
    const before = attempts;
    for (let turn = 0; turn < 5; turn++) await new Promise((resolve) => setImmediate(resolve));
    if (isOver || attempts > before) continue;
    held++;
    clock.advance(limits.transactionTurnMs);
  }
  assert.equal([await ended, held], ['THEMIS_TRANSACTION_CONFLICT', 1]);
  await store.close();
});

test('what the callback still calls while its commit is under way is refused', async () => {
  const { store } = await openOn(newMachine());
  const late: unknown[] = [];
  const run = async (attempt: Attempt) => {
    attempt.write([{ type: 'put', key, value: key }]);
    return attempt;
  };
  const commit = async (attempt: Attempt) => {
    const committed = attempt.commit(attempt.operations);
    late.push(await attempt.get(key).catch(codeOf));
    await committed;
  };
  await store.transactions.run({ run, commit }, { timeoutMs: 1_000, attemptsMax: 1 });
  assert.equal(late, ['THEMIS_TRANSACTION_ENDED']);
  await store.close();
});

test('without further attempts the conflict is told, and nothing is written', async () => {
  const { store } = await openOn(newMachine());
  const hammer = () => store.put(key, key);
  assert.is(
    await transact(store, hammer, { timeoutMs: 1_000, attemptsMax: 3 }).catch(codeOf),
    'THEMIS_TRANSACTION_CONFLICT',
  );
  assert.is(await store.get(bytesOf('done')), undefined);
  await store.close();
});

test('writes are recorded only for open transactions, and bounded', () => {
  const recent = new RecentWrites(1_000);
  const reads = (name: string) => ({ keys: [name], spans: [] });
  assert.is(recent.isRecording, false);
  const first = recent.begin(0);
  recent.add(bytesOf('a'), 1);
  const second = recent.begin(1);
  recent.add(bytesOf('b'), 2);
  assert.is(recent.isUnchanged(first.version, reads('a')), false);
  assert.is(recent.isUnchanged(second.version, reads('a')), true);
  assert.is(recent.isUnchanged(0, { keys: [], spans: [{ low: 'b', high: null }] }), false);
  assert.is(recent.isUnchanged(1, { keys: [], spans: [{ low: '', high: 'a' }] }), true);
  recent.end(first);
  assert.is(recent.size, 1, 'what nobody needs is dropped');
  for (let version = 3; version < 1_000; version++) recent.add(bytesOf('c'), version);
  assert.ok(recent.size * 97 <= 1_000, `${recent.size} writes are kept`);
  assert.is(recent.isUnchanged(second.version, reads('x')), false, 'too old to know');
  assert.is(recent.isUnchanged(999, reads('c')), true);
  recent.end(second);
  assert.equal([recent.isRecording, recent.size], [false, 0]);
});

test.run();
