/** A base that moves over entries takes their memberships and sessions along. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { blockOf, entryKinds, logStart } from '../../../src/protocols/consensus/index.ts';
import { encodeMembership } from '../../../src/protocols/consensus/membership-codec.ts';
import { RaisedBase } from '../../../src/protocols/consensus/raised-base.ts';
import { WriteSessionTable } from '../../../src/protocols/consensus/session-table.ts';
import { portableKernel } from '../../../src/runtime/kernel/index.ts';
import { hasCode } from '../../fixtures/failures.ts';
import { baseOf } from './journal-fixture.ts';

const membership = {
  epoch: 1,
  members: [{ node: 1, incarnation: 1, role: 'voter' as const }],
  removed: [],
};
const founding = baseOf(membership, { promised: 9 });
const none = { payload: new Uint8Array(0), client: 0, clientSequence: 0 };

test('memberships, sessions and the name of the last entry move along', () => {
  const next = { ...membership, epoch: 2 };
  const block = blockOf(
    logStart,
    7,
    [
      { ...none, kind: entryKinds.sessionStart },
      { ...none, kind: entryKinds.command, client: 1, clientSequence: 4 },
      { ...none, kind: entryKinds.membership, payload: encodeMembership(next, portableKernel) },
    ],
    portableKernel,
  );
  const base = new RaisedBase(founding, portableKernel);
  assert.is(base.record(), founding);
  base.over(block);
  const later = blockOf(block.last, 8, [{ ...none, kind: entryKinds.noop }], portableKernel);
  base.over(later);
  assert.equal(base.name, later.last);
  const record = base.record();
  const { chain } = later.last;
  assert.equal(
    { ...record, sessions: null },
    {
      ...founding,
      index: 4,
      entryBallot: 8,
      chain,
      commitIndex: 4,
      membership: next,
      sessions: null,
    },
  );
  const sessions = WriteSessionTable.decode(record.sessions, portableKernel);
  assert.equal(sessions.get(1), { sequence: 4, index: 2 });
});

test('a base moves over neither a gap nor the entries of another log', () => {
  const draft = { ...none, kind: entryKinds.command };
  for (const previous of [
    { ...logStart, index: 1 },
    { ...logStart, chain: 1 },
  ]) {
    const block = blockOf(previous, 7, [draft], portableKernel);
    assert.throws(
      () => new RaisedBase(founding, portableKernel).over(block),
      hasCode('THEMIS_ASSERTION'),
    );
  }
});

test.run();
