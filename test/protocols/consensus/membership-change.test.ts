/** Which changes of a membership are allowed: one member at a time, and never without a quorum. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type {
  Member,
  Membership,
  MembershipChange,
} from '../../../src/protocols/consensus/index.ts';
import { memberOf, quorumOf, votersOf } from '../../../src/protocols/consensus/membership.ts';
import { changeOf, type Reachable } from '../../../src/protocols/consensus/membership-change.ts';
import * as fc from '../../fixtures/properties.ts';

const all: Reachable = { isReachable: () => true, isCaughtUp: () => true };

function membershipOf(...members: readonly Member[]): Membership {
  return { epoch: 5, members, removed: [] };
}

const voter = (node: number, incarnation = 1): Member => ({ node, incarnation, role: 'voter' });
const three = membershipOf(voter(1), voter(2), voter(3));

function changed(from: Membership, change: MembershipChange, reachable = all): Membership {
  const result = changeOf(from, change, reachable);
  if (result.kind === 'refused') assert.unreachable(result.why);
  return (result as Extract<typeof result, { kind: 'changed' }>).membership;
}

function refused(from: Membership, change: MembershipChange, reachable = all): string {
  const result = changeOf(from, change, reachable);
  return result.kind === 'refused' ? result.why : 'allowed';
}

test('a node joins as a learner and becomes a voter when it is caught up', () => {
  const joined = changed(three, { type: 'addLearner', member: { node: 4, incarnation: 1 } });
  assert.is(memberOf(joined, 4)?.role, 'learner');
  assert.is(joined.epoch, 6);
  const behind = { ...all, isCaughtUp: () => false };
  assert.match(refused(joined, { type: 'promote', node: 4 }, behind), /caught up/);
  const promoted = changed(joined, { type: 'promote', node: 4 });
  assert.is(votersOf(promoted).length, 4);
});

test('a lost disk: the new incarnation replaces the old one, which is never heard again', () => {
  const replaced = changed(three, { type: 'addLearner', member: { node: 3, incarnation: 2 } });
  assert.equal(memberOf(replaced, 3), { node: 3, incarnation: 2, role: 'learner' });
  assert.equal(replaced.removed, [{ node: 3, incarnation: 1 }]);
  const back = { type: 'addLearner', member: { node: 3, incarnation: 1 } } as const;
  assert.match(refused(replaced, back), /is a member as incarnation 2/);
  const removed = changed(replaced, { type: 'remove', node: 3 });
  assert.match(refused(removed, back), /was a member as incarnation 2/);
  assert.is(removed.removed.length, 1, 'the newest name of a node stands for all before it');
  const again = changed(removed, { type: 'addLearner', member: { node: 3, incarnation: 2 } });
  assert.equal(again.removed, [], 'it has kept what it promised');
});

test('what would leave too few reachable voters is refused', () => {
  const alone = { ...all, isReachable: (node: number) => node === 1 };
  assert.match(refused(three, { type: 'remove', node: 2 }, alone), /only 1 of 2/);
  const two = { ...all, isReachable: (node: number) => node !== 3 };
  assert.is(refused(three, { type: 'remove', node: 3 }, two), 'allowed');
  assert.match(refused(three, { type: 'remove', node: 2 }, two), /only 1 of 2/);
  assert.match(refused(membershipOf(voter(1)), { type: 'remove', node: 1 }), /no voter/);
});

test('what is not there, or there already, is refused', () => {
  assert.match(refused(three, { type: 'remove', node: 9 }), /no member/);
  assert.match(refused(three, { type: 'promote', node: 9 }), /no member/);
  assert.match(refused(three, { type: 'promote', node: 1 }), /voter already/);
  for (const node of [0, 256]) {
    const change = { type: 'addLearner', member: { node, incarnation: 1 } } as const;
    assert.match(refused(three, change), /no node number/);
  }
});

test('changes move at most one voter at a time and never forget an incarnation', async () => {
  const node = fc.integer({ min: 1, max: 6 });
  const change: fc.Arbitrary<MembershipChange> = fc.oneof(
    fc.record({ type: fc.constant('remove' as const), node }),
    fc.record({ type: fc.constant('promote' as const), node }),
    fc.record({
      type: fc.constant('addLearner' as const),
      member: fc.record({ node, incarnation: fc.integer({ min: 1, max: 4 }) }),
    }),
  );
  await fc.assert(
    fc.property(fc.array(change, { maxLength: 30 }), (changes) => {
      let now = three;
      for (const next of changes) {
        const result = changeOf(now, next, all);
        if (result.kind === 'refused') continue;
        const { membership } = result;
        const before = new Set(votersOf(now).map((m) => `${m.node}.${m.incarnation}`));
        const after = new Set(votersOf(membership).map((m) => `${m.node}.${m.incarnation}`));
        const moved = [...before, ...after].filter((m) => before.has(m) !== after.has(m));
        assert.ok(moved.length <= 1, `${moved}`);
        const overlap = quorumOf(now) + quorumOf(membership);
        assert.ok(overlap > Math.max(before.size, after.size));
        const nodes = membership.members.map((member) => member.node);
        assert.equal(
          nodes,
          [...new Set(nodes)].sort((a, b) => a - b),
        );
        for (const gone of now.removed) {
          const kept = [...membership.removed, ...membership.members].some(
            (name) => name.node === gone.node && name.incarnation >= gone.incarnation,
          );
          assert.ok(kept);
        }
        now = membership;
      }
    }),
  );
});

test.run();
