/** Who waits at a replica is answered once, with what became of it. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { DrivenGroup } from '../../../../src/cluster/replica/driver/driven-group.ts';
import { ThemisError as Failure, type ThemisError } from '../../../../src/runtime/base/index.ts';
import { notLeader } from '../../../../src/store/contract/index.ts';

function world(isJournalled = false) {
  const told: string[] = [];
  const listener = { role: () => undefined, membership: () => undefined };
  const parts = { group: 1, replica: { leader: 3 }, listener };
  const hosted = new DrivenGroup(
    parts as never,
    { baseIndex: 0 } as never,
    isJournalled ? null : 2,
  );
  const deliver = (effect: object): void => hosted.deliver(effect as never);
  const waiter = (name: string) => ({
    resolve: (value: unknown) => told.push(`${name} ${value ?? 'done'}`),
    reject: (error: ThemisError) => told.push(`${name} ${error.code}`),
  });
  return { told, hosted, waiter, deliver };
}

test('reads are answered by their id, once', () => {
  const { told, hosted, waiter, deliver } = world();
  hosted.reads.set(1, waiter('first'));
  hosted.reads.set(2, waiter('second'));
  deliver({ type: 'readReady', id: 2, index: 17 });
  deliver({ type: 'readFailed', id: 1 });
  deliver({ type: 'readReady', id: 2, index: 18 });
  assert.equal(told, ['second 17', 'first THEMIS_NOT_LEADER']);
  assert.match(notLeader(3).message, /node 3/);
  assert.match(notLeader(null).message, /nobody/);
});

test('who waits for a journal hears of its first record, or at once if there is one', async () => {
  const { hosted } = world();
  let isThere = false;
  const waiting = hosted.whenJournalled().then(() => {
    isThere = true;
  });
  hosted.journalled(1);
  await Promise.resolve();
  assert.not(isThere);
  hosted.journalled(2);
  await waiting;
  await world(true).hosted.whenJournalled();
  const ended = world().hosted;
  const refused = ended.whenJournalled();
  ended.fail(new Failure('THEMIS_CLOSED', 'It ended.'));
  await refused.then(
    () => assert.unreachable(),
    (error: ThemisError) => assert.is(error.code, 'THEMIS_CLOSED'),
  );
});

test('a change that was begun is unknown when leadership is lost', () => {
  const { told, hosted, waiter, deliver } = world();
  hosted.changes.push(waiter('a'));
  deliver({ type: 'membership', committed: true });
  hosted.changes.push(waiter('b'));
  deliver({ type: 'membershipRefused', why: 'no quorum' });
  hosted.changes.push(waiter('c'));
  deliver({ type: 'role', role: { kind: 'follower' } });
  deliver({ type: 'membership', committed: true });
  assert.equal(told, ['a done', 'b THEMIS_UNAVAILABLE', 'c THEMIS_OUTCOME_UNKNOWN']);
});

test('the end of a node answers everybody', () => {
  const { told, hosted, waiter } = world();
  hosted.reads.set(1, waiter('read'));
  hosted.changes.push(waiter('change'));
  hosted.transfers.push((done) => told.push(`transfer ${done}`));
  hosted.fail(new Failure('THEMIS_CLOSED', 'gone'));
  assert.equal(told.sort(), ['change THEMIS_CLOSED', 'read THEMIS_CLOSED', 'transfer false']);
});

test.run();
