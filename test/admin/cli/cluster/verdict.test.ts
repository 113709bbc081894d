/** What a cluster is said to be, by what its nodes answer. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { clusterText } from '../../../../src/admin/cli/cluster/text.js';
import {
  type ClusterOverview,
  type LargeValuesView,
  stateOf,
  verdictOf,
} from '../../../../src/admin/cli/cluster/verdict.js';
import { createTerminal } from '../../../../src/admin/cli/text/terminal.js';
import { must } from '../../../../src/base/index.js';
import { Capture } from '../in-process.js';

/** The same, and what the leader of a shard says of its large values. */
function withValues(view: ClusterOverview, largeValues: LargeValuesView): ClusterOverview {
  const nodes = view.nodes.map(({ answer, ...node }) => {
    if (answer === null || node.node !== 1) return { ...node, answer };
    const [first, ...others] = answer.replicas;
    const replicas = [{ ...must(first, 'shard 1'), largeValues }, ...others];
    return { ...node, answer: { ...answer, replicas } };
  });
  return { ...view, nodes };
}

/** A cluster of so many nodes that each hold both shards; some are silent. */
function clusterOf(nodes: number, silent: readonly number[], leaders = [1, 2]): ClusterOverview {
  const numbers = Array.from({ length: nodes }, (_, i) => i + 1);
  const replicas = leaders.map((leader, i) => ({ shard: i + 1, leader, applied: 10 }));
  return {
    clusterId: 'c0ffee',
    nodes: numbers.map((node) => ({
      node,
      address: `10.0.0.${node}:7101`,
      zone: 'default',
      state: 'ACTIVE',
      answer: silent.includes(node) ? null : { version: '0.1.0', replicas },
      why: silent.includes(node) ? 'connection refused' : '',
    })),
    shards: leaders.map((_, i) => ({ shard: i + 1, nodes: numbers, slots: 2048 })),
  };
}

/** The same while node 1 does not have its new replicas yet. */
function moving(view: ClusterOverview): ClusterOverview {
  const nodes = view.nodes.map(({ answer, ...node }) => {
    const isNew = answer !== null && node.node === 1;
    return { ...node, answer: isNew ? { ...answer, replicas: [] } : answer };
  });
  return { ...view, nodes };
}

const cases: [ClusterOverview, verdict: string, sentence: string][] = [
  [clusterOf(3, []), 'healthy', 'Healthy: 3 nodes, 2 shards; 1 node may fail.'],
  [clusterOf(5, []), 'healthy', 'Healthy: 5 nodes, 2 shards; 2 nodes may fail.'],
  [clusterOf(1, []), 'healthy', 'Healthy: 1 node, 2 shards; no node may fail.'],
  [
    moving(clusterOf(3, [])),
    'healthy',
    'Healthy: 3 nodes, 2 shards; no node may fail while replicas move.',
  ],
  [
    clusterOf(3, [2]),
    'degraded',
    'Node 2 does not answer. All data is available; no further node may fail.',
  ],
  [
    clusterOf(5, [2]),
    'degraded',
    'Node 2 does not answer. All data is available; 1 further node may fail.',
  ],
  [
    clusterOf(3, [1, 3]),
    'failed',
    'Shards 1 and 2 cannot be read or written. Nodes 1 and 3 do not answer.',
  ],
  [clusterOf(3, [], [1, 0]), 'failed', 'Shard 2 cannot be read or written.'],
  [
    withValues(clusterOf(5, []), { degraded: 0, lost: 0, redundancyLeft: 0 }),
    'healthy',
    'Healthy: 5 nodes, 2 shards; 2 nodes may fail.',
  ],
  [
    withValues(clusterOf(5, []), { degraded: 1, lost: 0, redundancyLeft: 0 }),
    'degraded',
    '1 large value lacks fragments. All data is available; no node may fail.',
  ],
  [
    withValues(clusterOf(5, [3]), { degraded: 7, lost: 0, redundancyLeft: 1 }),
    'degraded',
    'Node 3 does not answer. 7 large values lack fragments. All data is available; ' +
      '1 further node may fail.',
  ],
  [
    withValues(clusterOf(5, [3]), { degraded: 7, lost: 2, redundancyLeft: 1 }),
    'failed',
    '2 large values cannot be read: fragments are missing. Node 3 does not answer.',
  ],
];

test('the sentence says what may still fail', () => {
  for (const [view, verdict, sentence] of cases) {
    assert.equal(verdictOf(view), { verdict, sentence });
  }
});

test('a deposed leader that still names itself is outvoted', () => {
  const view = clusterOf(3, []);
  const [first, ...others] = view.nodes;
  const stale = { version: '0.1.0', replicas: [{ shard: 1, leader: 3, applied: 4 }] };
  const nodes = [{ ...must(first, 'node 1'), answer: stale }, ...others];
  const state = stateOf(must(view.shards[0], 'shard 1'), { ...view, nodes });
  assert.equal(state, { leader: 1, spare: 1, behind: 6 });
});

test('the tables fit 80 columns', () => {
  const streams = { stdout: new Capture(80), stderr: new Capture(80), env: {} };
  const view = clusterOf(5, [2]);
  const text = clusterText(view, verdictOf(view), createTerminal(streams, false));
  for (const line of text.split('\n')) assert.ok(line.length <= 80, line);
  assert.match(text, /^ +2 {2}10\.0\.0\.2:7101 +default +silent +- +0 +2$/m);
  assert.match(text, /^ +1 {2}node 1 +1, 2, 3, 4, 5 +2,048 +0$/m);
  assert.match(text, /^node 2 {2}connection refused$/m);
});

test.run();
