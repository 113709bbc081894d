/**
 * Write skew: two transactions read the same two keys, and each writes one of them. Under snapshot
 * isolation both commit; where transactions are serializable, one of them runs again.
 */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type {
  Attempt,
  ProtocolName,
  Transactions,
} from '../../../../src/protocols/transaction/index.ts';
import { keepProcessAlive } from '../../../../src/runtime/io/index.ts';
import { bytes, clusterOptions, newDisk, openOnDisk } from '../../../worlds/embedded.ts';

const release = keepProcessAlive();
test.after(release);

const budget = { timeoutMs: 20_000, attemptsMax: 1_000 };
/** With four shards, they are in two. */
const doctors = ['ada', 'bob'];

/** Each doctor leaves if the other one is on call. Returns who is then. */
async function leaveTogether(
  transactions: Transactions,
  protocol: ProtocolName,
): Promise<string[]> {
  const transact = <T>(run: (attempt: Attempt) => Promise<T>): Promise<T> => {
    const commit = (attempt: Attempt) => attempt.commit(attempt.operations);
    return transactions.run({ run, commit, protocol }, budget);
  };
  const set = (attempt: Attempt, name: string, value: string): void => {
    attempt.write([{ type: 'put', key: bytes(name), value: bytes(value) }]);
  };
  await transact(async (attempt) => {
    for (const name of doctors) set(attempt, name, 'on call');
  });
  let haveRead = 0;
  let bothHaveRead: () => void = () => undefined;
  const together = new Promise<void>((resolve) => {
    bothHaveRead = resolve;
  });
  const leave = (name: string): Promise<void> =>
    transact(async (attempt) => {
      const states = (await attempt.getMany(doctors.map(bytes))).map(String);
      if (++haveRead === doctors.length) bothHaveRead();
      await together;
      if (states.every((state) => state === 'on call')) set(attempt, name, 'away');
    });
  await Promise.all(doctors.map(leave));
  return transact(async (attempt) => (await attempt.getMany(doctors.map(bytes))).map(String));
}

for (const shards of [1, 4]) {
  test(`write skew happens under percolator alone, with shards: ${shards}`, async () => {
    const store = await openOnDisk(newDisk(), clusterOptions({ shards }));
    const { transactions } = store;
    assert.equal(await leaveTogether(transactions, 'percolator'), ['away', 'away']);
    const kept = await leaveTogether(transactions, 'two-phase');
    assert.equal(kept.sort(), ['away', 'on call']);
    await store.close();
  });
}

test.run();
