/** themis transaction list | show | resolve */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { listingOf, type TransactionStatus } from '../../../src/protocols/transaction/index.ts';
import { ThemisError } from '../../../src/runtime/base/index.ts';
import { Machine } from './in-process.ts';

const transaction: TransactionStatus = {
  id: '2-17-4',
  protocol: 'two-phase',
  state: 'committed',
  home: 2,
  shards: [2, 5],
  ageMs: 1_500,
  waiting: 3,
};

async function machineWith(
  transactions: readonly TransactionStatus[],
  missingShards: readonly number[] = [],
): Promise<Machine> {
  const machine = new Machine();
  await machine.use((store) => store.put('a', 'b'));
  machine.transactions = {
    list: async () => listingOf(transactions, missingShards),
    get: async (id) => transactions.find((one) => one.id === id),
    resolve: async () => 'committed',
  };
  return machine;
}

test('transactions that have not ended are listed, shown and ended', async () => {
  const machine = await machineWith([transaction]);
  const listed = await machine.run(['transaction', 'list', '--dir', 'd']);
  assert.is(listed.exit, 0);
  assert.match(listed.out, /^ID +PROTOCOL +STATE +SHARDS +AGE +WAITING\n2-17-4 +two-phase +comm/);
  const json = await machine.run(['transaction', 'list', '--dir', 'd', '-o', 'json']);
  assert.equal(JSON.parse(json.out), [transaction]);
  const shown = await machine.run(['transaction', 'show', '2-17-4', '--dir', 'd']);
  assert.match(shown.out, /state +committed\ndecided by +shard 2\nshards +2, 5\n/);
  const resolved = await machine.run(['transaction', 'resolve', '2-17-4', '--dir', 'd']);
  assert.is(resolved.out, '2-17-4 is committed in all of its shards\n');
});

test('an incomplete list says so, and ends with 3', async () => {
  for (const listed of [[transaction], []]) {
    const machine = await machineWith(listed, [1, 4]);
    const { exit, out, err } = await machine.run(['transaction', 'list', '--dir', 'd']);
    assert.equal([exit, err], [3, 'The list is incomplete: no answer from shard 1, 4.\n']);
    assert.match(out, listed.length > 0 ? '2-17-4' : 'The other shards have no');
    const resolved = await machine.run(['transaction', 'resolve', '2-17-4', '--dir', 'd']);
    assert.is(resolved.out, '2-17-4 is committed; a part in shard 1, 4 ends when that answers\n');
  }
});

test('a store with one shard has none', async () => {
  const machine = new Machine();
  await machine.use((store) => store.put('a', 'b'));
  const listed = await machine.run(['transaction', 'list', '--dir', 'd']);
  assert.equal([listed.exit, listed.out], [0, 'All transactions have ended.\n']);
  const shown = await machine.run(['transaction', 'show', '1-1-1', '--dir', 'd']);
  assert.is(shown.exit, 4);
  assert.match(shown.err, 'there is no transaction "1-1-1", or it has ended');
  const resolved = await machine.run(['transaction', 'resolve', '1-1-1', '--dir', 'd']);
  assert.is(resolved.exit, 1);
  assert.match(resolved.err, 'it has ended, or never was');
});

test('a transaction whose home has no leader stays', async () => {
  const machine = await machineWith([transaction]);
  const resolve = async () => {
    throw new ThemisError('THEMIS_UNAVAILABLE', 'Shard 2 has no leader.');
  };
  if (machine.transactions !== null) machine.transactions = { ...machine.transactions, resolve };
  const resolved = await machine.run(['transaction', 'resolve', '2-17-4', '--dir', 'd']);
  assert.is(resolved.exit, 1);
  assert.match(resolved.err, 'Shard 2 has no leader.');
});

test.run();
