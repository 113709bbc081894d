/** The role that a node reports for a replica, by its own log and the directory. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { placedGroups } from '../../../../src/cluster/member/directory/known-nodes.ts';
import type { ReplicaSummary } from '../../../../src/cluster/replica/index.ts';

type Role = ReplicaSummary['role'];

const rows: readonly [what: string, isPlaced: boolean, applied: number, own: Role, role: Role][] = [
  ['a voter', true, 9, 'follower', 'follower'],
  ['a removed voter', false, 9, 'follower', 'none'],
  ['a learner that replays the log before its own entry', true, 9, 'none', 'learner'],
  ['a host that no leader has reached', true, 0, 'none', 'none'],
];

for (const [what, isPlaced, applied, own, role] of rows) {
  test(`${what} has the role ${role}`, () => {
    const shards = [{ shard: 1, members: isPlaced ? [1, 2, 4] : [1, 2, 3], epoch: 1 }];
    const known = { revision: 1, self: { node: 4, incarnation: 1, boot: 1 }, shards };
    const replica = { group: 1, role: own, applied, isServing: false } as ReplicaSummary;
    assert.is(placedGroups(known, [replica])[0]?.role, role);
  });
}

test.run();
