/** Who waits at a replica is answered once, with what became of it. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Requests } from '../../../../src/cluster/replica/shards/hosted-replica.js';
import { ThemisError as Failure, type ThemisError } from '../../../../src/runtime/base/index.js';
import { notLeader } from '../../../../src/store/contract/index.js';

function world(isJournalled = false) {
  const told: string[] = [];
  const requests = new Requests(isJournalled);
  const waiter = (name: string) => ({
    resolve: (value: unknown) => told.push(`${name} ${value ?? 'done'}`),
    reject: (error: ThemisError) => told.push(`${name} ${error.code}`),
  });
  return { told, requests, waiter };
}

test('reads are answered by their id, once', () => {
  const { told, requests, waiter } = world();
  requests.reads.set(1, waiter('first'));
  requests.reads.set(2, waiter('second'));
  requests.readReady(2, 17);
  requests.readFailed(1, 3);
  requests.readReady(2, 18);
  assert.equal(told, ['second 17', 'first THEMIS_NOT_LEADER']);
  assert.match(notLeader(3).message, /node 3/);
  assert.match(notLeader(null).message, /nobody/);
});

test('who waits for a journal hears of its first record, or at once if there is one', async () => {
  const { requests } = world();
  let isThere = false;
  const waiting = requests.whenJournalled().then(() => {
    isThere = true;
  });
  await Promise.resolve();
  assert.not(isThere);
  requests.journalled();
  await waiting;
  await world(true).requests.whenJournalled();
  const ended = world().requests;
  const refused = ended.whenJournalled();
  ended.fail(new Failure('THEMIS_CLOSED', 'It ended.'));
  await refused.then(
    () => assert.unreachable(),
    (error: ThemisError) => assert.is(error.code, 'THEMIS_CLOSED'),
  );
});

test('a change that was begun is unknown when leadership is lost', () => {
  const { told, requests, waiter } = world();
  requests.changes.push(waiter('a'));
  requests.changed();
  requests.changes.push(waiter('b'));
  requests.changeRefused('no quorum');
  requests.changes.push(waiter('c'));
  requests.leadershipLost();
  requests.changed();
  assert.equal(told, ['a done', 'b THEMIS_UNAVAILABLE', 'c THEMIS_OUTCOME_UNKNOWN']);
});

test('the end of a node answers everybody', () => {
  const { told, requests, waiter } = world();
  requests.reads.set(1, waiter('read'));
  requests.changes.push(waiter('change'));
  requests.transfers.push((done) => told.push(`transfer ${done}`));
  requests.fail(new Failure('THEMIS_CLOSED', 'gone'));
  assert.equal(told.sort(), ['change THEMIS_CLOSED', 'read THEMIS_CLOSED', 'transfer false']);
});

test.run();
