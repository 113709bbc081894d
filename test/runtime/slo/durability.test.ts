/** The objective of durability agrees with the verdict. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { durabilityOf } from '../../../src/store/health/index.ts';

function group(number: number, slots: number, counts: boolean) {
  const nodes = [1, 2, 3];
  const state = { role: 'follower', applied: 0, lag: 0, isVoter: true, counts } as const;
  const problem = counts ? null : ('copying' as const);
  const replicas = nodes.map((node) => ({ ...state, node, problem }));
  return { group: number, slots, nodes, replicas };
}

test('the new shard of a split needs no replicas until it has keys', () => {
  const replicasWith = (slots: number) => {
    const groups = [group(0, 0, true), group(1, 2_048, true), group(2, slots, false)];
    return durabilityOf({ shards: [], groups }).replicas;
  };
  assert.equal([replicasWith(0), replicasWith(2_048)], [3, 0]);
});

test.run();
