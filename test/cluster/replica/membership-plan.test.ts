/** Any members become any others by changes that never leave the group with fewer voters. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { changesTo } from '../../../src/cluster/replica/membership-reconciler.ts';
import type { MemberName, Membership } from '../../../src/protocols/consensus/index.ts';
import { changeOf } from '../../../src/protocols/consensus/membership-change.ts';
import { must } from '../../../src/runtime/base/index.ts';
import { firstMembership } from '../../../src/store/core/log/first-group.ts';
import * as fc from '../../fixtures/properties.ts';

const everybody = { isReachable: () => true, isCaughtUp: () => true };

function voters({ members }: Membership): number {
  return members.filter(({ role }) => role === 'voter').length;
}

const nodes = fc.uniqueArray(fc.integer({ min: 1, max: 7 }), { minLength: 1, maxLength: 5 });

test('members become those that are wanted, and joining comes first', async () => {
  await fc.assert(
    fc.property(nodes, nodes, fc.integer({ min: 1, max: 2 }), (before, after, incarnation) => {
      let membership = firstMembership(before.map((node) => ({ node, incarnation: 1 })));
      const wanted = after.map((node): MemberName => ({ node, incarnation }));
      const replaced = incarnation === 1 ? 0 : after.filter((node) => before.includes(node)).length;
      const least = Math.min(before.length - replaced, after.length);
      // A new incarnation takes the place of the old one, and cannot be the only voter.
      fc.pre(before.length - replaced > 0);
      for (let steps = 0; steps < 30; steps++) {
        const [change] = changesTo(wanted, membership);
        if (change === undefined) break;
        const result = changeOf(membership, change, everybody);
        assert.is(result.kind, 'changed', JSON.stringify({ before, after, change, result }));
        if (result.kind === 'changed') membership = result.membership;
        assert.ok(voters(membership) >= least, JSON.stringify({ before, after, membership }));
      }
      const found = membership.members.map(({ node, incarnation: one, role }) => [node, one, role]);
      const expected = [...after].sort((a, b) => a - b).map((node) => [node, incarnation, 'voter']);
      assert.equal(found, expected);
    }),
  );
});

test('while a new member learns nobody is removed', () => {
  const membership = firstMembership([1, 2, 3].map((node) => ({ node, incarnation: 1 })));
  const learner = { node: 4, incarnation: 1, role: 'learner' } as const;
  const learning = { ...membership, members: [...membership.members, learner] };
  const wanted = [2, 3, 4].map((node) => ({ node, incarnation: 1 }));
  assert.equal(changesTo(wanted, learning), [{ type: 'promote', node: 4 }]);
  assert.equal(must(changesTo(wanted, membership)[0], 'there is one').type, 'addLearner');
});

test.run();
