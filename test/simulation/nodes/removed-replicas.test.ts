/** A node keeps no replica of a shard that it is no member of. */
// long: a simulated cluster for each test

import assert from 'node:assert/strict';
import { test } from 'uvu';
import { must } from '../../../src/runtime/base/index.ts';
import { DirectedCluster } from './directed-cluster.ts';

test('a replaced founder deletes the replicas that had moved away', () =>
  DirectedCluster.with(1, (cluster) => {
    const { db, run } = cluster;
    for (let key = 0; key < 16; key++) cluster.wait(db.put(`${key}`, 'value'));
    cluster.addMachine();
    const founder = must(cluster.machines[2], 'a third node');
    const hasLeft = () => founder.dormantGroups.some((group) => group > 0);
    run.until(60_000, 'a move', () => (hasLeft() ? null : 'none has left node 3'));
    cluster.whenWhole();
    cluster.pass(5_000);
    const moved = founder.dormantGroups;

    founder.retire();
    founder.start();
    cluster.whenWhole();
    cluster.pass(5_000);
    assert.deepEqual(founder.dormantGroups, moved);
  }));

test.run();
