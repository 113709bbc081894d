/** Readiness of a node without replicas, which has no leaders of its own to miss. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { nodeChecks, readinessOf } from '../../../../src/cluster/member/observe/node-checks.ts';
import { foundingTopology } from '../../../../src/protocols/metadata/index.ts';

function reasonsWith(reachable: readonly number[]): readonly string[] {
  const { nodes } = foundingTopology(['a:1', 'a:2', 'a:3'], 1);
  const quiet = { waitsFor: '', findings: [], security: [], catchingUp: '', notStoring: '' };
  const spare = { ...quiet, phase: 'ready', self: 4, groups: [], isExpired: false } as const;
  return readinessOf(nodeChecks({ ...spare, nodes, reachable: new Set(reachable) })).reasons;
}

test('a spare is ready while it reaches another node', () => {
  assert.equal([reasonsWith([2]), reasonsWith([])], [[], ['it reaches no other active node']]);
});

test.run();
