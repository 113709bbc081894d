/** Memberships: who votes, how many decide, and that any two quorums that must meet do. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import {
  isMember,
  type Member,
  type Membership,
  memberOf,
  quorumOf,
  votersOf,
} from '../../../src/protocols/consensus/membership.ts';

function membershipOf(voters: number, learners = 0): Membership {
  const members = Array.from({ length: voters + learners }, (_, i): Member => {
    return { node: i + 1, incarnation: 2, role: i < voters ? 'voter' : 'learner' };
  });
  return { epoch: 1, members, removed: [{ node: 9, incarnation: 1 }] };
}

test('any two quorums have a voter in common, and learners do not count', () => {
  for (let voters = 1; voters <= 9; voters++) {
    const quorum = quorumOf(membershipOf(voters, 2));
    assert.ok(2 * quorum > voters && quorum <= voters);
  }
  assert.equal([quorumOf(membershipOf(3)), quorumOf(membershipOf(5))], [2, 3]);
});

test('one change of the voters keeps a member in common with every majority before', () => {
  for (let voters = 1; voters < 9; voters++) {
    const [before, after] = [quorumOf(membershipOf(voters)), quorumOf(membershipOf(voters + 1))];
    assert.ok(before + after > voters + 1);
  }
});

test('learners are members and do not vote; a group without voters is a defect', () => {
  const membership = membershipOf(2, 1);
  assert.equal(
    votersOf(membership).map(({ node }) => node),
    [1, 2],
  );
  assert.is(memberOf(membership, 3)?.role, 'learner');
  assert.is(memberOf(membership, 4), undefined);
  assert.throws(() => quorumOf(membershipOf(0, 1)), /a group has a voter/);
});

test('a member is a node in one incarnation', () => {
  const membership = membershipOf(3);
  assert.ok(isMember(membership, { node: 1, incarnation: 2 }));
  assert.not(isMember(membership, { node: 1, incarnation: 1 }));
  assert.not(isMember(membership, { node: 1, incarnation: 3 }));
  assert.not(isMember(membership, { node: 9, incarnation: 1 }));
});

test.run();
