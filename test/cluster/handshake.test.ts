/** Which nodes a node that starts has to meet. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { isAnnounced, nextStep } from '../../src/cluster/handshake.js';
import {
  foundingTopology,
  type Introduction,
  type NodeMembership,
  type NodeState,
} from '../../src/metadata/index.js';

const addresses = ['a:1', 'b:1', 'c:1', 'd:1', 'e:1', 'f:1'];

/** What a node stores of a cluster whose nodes are in these states. */
function membershipOf(node: number, states: readonly NodeState[]): NodeMembership {
  const topology = foundingTopology(addresses.slice(0, states.length), 1);
  const nodes = topology.nodes.map((one, at) => ({ ...one, state: states[at] ?? one.state }));
  const self = { node, incarnation: 1, boot: 1 };
  const starts = nodes.map((one) => ({ node: one.node, incarnation: 1, boot: 1 }));
  const shared = { clusterId: '00', phase: 'member', groups: 2, founders: 3, revision: 9 } as const;
  return { ...topology, ...shared, nodes, self, starts };
}

/** How far a node gets that starts again while these others answer. */
function progressOf(node: number, states: readonly NodeState[], others: readonly number[]): string {
  const own = membershipOf(node, states);
  const answers = new Map(
    others.map((other): [string, Introduction] => {
      const address = addresses[other - 1] ?? '';
      const membership = membershipOf(other, states);
      const shared = { zone: 'default', plan: null, heard: [], led: [], fragments: 0 };
      return [address, { ...shared, address, membership }];
    }),
  );
  const address = addresses[node - 1] ?? '';
  const { kind } = nextStep({ address, plan: null, own, damage: null, answers });
  return isAnnounced(own, answers) ? kind : `${kind}, not announced`;
}

test('a majority of the nodes has to answer', () => {
  const three = ['ACTIVE', 'ACTIVE', 'ACTIVE'] as const;
  assert.is(progressOf(1, three, [2]), 'start');
  assert.is(progressOf(1, three, []), 'wait, not announced');
});

test('nodes that have left, are lost or never came do not count', () => {
  const replaced = ['LEFT', 'LEFT', 'LEFT', 'ACTIVE', 'ACTIVE', 'ACTIVE'] as const;
  assert.is(progressOf(4, replaced, [5]), 'start');
  assert.is(progressOf(4, replaced, []), 'wait, not announced');
  assert.is(progressOf(1, ['ACTIVE', 'ACTIVE', 'ACTIVE', 'JOINING', 'LOST'], [3]), 'start');
});

test('one that joins counts the others only', () => {
  const joining = ['ACTIVE', 'ACTIVE', 'ACTIVE', 'JOINING'] as const;
  assert.is(progressOf(4, joining, [1, 2]), 'start');
  assert.is(progressOf(4, joining, [1]), 'wait, not announced');
});

test('a node that runs under the same name is met, whichever node hears it', () => {
  const states = ['ACTIVE', 'ACTIVE', 'ACTIVE', 'ACTIVE'] as const;
  const own = membershipOf(4, states);
  const stepAfter = (boot: number, heard: readonly number[]) => {
    const membership = { ...own, self: { ...own.self, boot } };
    const shared = { zone: 'default', plan: null, led: [], fragments: 0 };
    const answers = new Map([['d:1', { ...shared, address: 'd:1', heard, membership }]]);
    return nextStep({ address: 'd:2', plan: null, own, damage: null, answers });
  };
  assert.is(stepAfter(1, []).kind, 'wait', 'that one waits, too');
  const why = 'd:1 is another process that is node 4.';
  assert.equal(stepAfter(1, [4]), { kind: 'taken', why, isCopy: true });
  assert.equal(stepAfter(0, [4]), { kind: 'taken', why, isCopy: false }, 'it will end');
});

test.run();
