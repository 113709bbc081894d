/** Which nodes a node that starts has to meet. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import {
  type HandshakeState,
  isAnnounced,
  nextStep,
} from '../../../../src/cluster/member/directory/handshake.ts';
import {
  featureLevel,
  foundingTopology,
  type Introduction,
  type NodeMembership,
  type NodeState,
} from '../../../../src/protocols/metadata/index.ts';
import { ThemisError } from '../../../../src/runtime/base/index.ts';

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
      const shared = {
        zone: 'default',
        plan: null,
        heard: [],
        led: [],
        fragments: 0,
        featureLevel,
      };
      return [address, { ...shared, address, membership }];
    }),
  );
  const address = addresses[node - 1] ?? '';
  const { kind } = nextStep({ address, given: [], plan: null, own, damage: null, answers });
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

test('a founder does not wait for its own former address', () => {
  const own = { ...membershipOf(1, ['ACTIVE']), phase: 'founding', starts: [] } as const;
  const state = { address: 'new:1', given: [], plan: null, damage: null, answers: new Map() };
  assert.is(nextStep({ ...state, own }).kind, 'enter');
});

test('an empty folder joins without an archive only if another node has none', () => {
  const three = ['ACTIVE', 'ACTIVE', 'ACTIVE'] as const;
  const stepOf = (hasArchive: boolean, others: readonly boolean[]): string => {
    const answers = others.map((has, at): [string, Introduction] => {
      const [address = '', membership] = [addresses[at + 1], membershipOf(at + 2, three)];
      const rest = { zone: '', plan: null, heard: [], led: [], fragments: 0, featureLevel };
      return [address, { ...rest, address, membership, ...(has && { hasArchive: true }) }];
    });
    const empty = { address: 'a:1', given: [], plan: null, own: null, damage: null };
    return nextStep({ ...empty, hasArchive, answers: new Map(answers) }).kind;
  };
  assert.is(stepOf(false, [true, true]), 'refuse');
  assert.is(stepOf(false, [true, false]), 'join');
  assert.is(stepOf(true, [true, true]), 'join');
});

test('one that joins counts the others only', () => {
  const joining = ['ACTIVE', 'ACTIVE', 'ACTIVE', 'JOINING'] as const;
  assert.is(progressOf(4, joining, [1, 2]), 'start');
  assert.is(progressOf(4, joining, [1]), 'wait, not announced');
});

test('an empty folder at the address of a node, in another spelling, is no new node', () => {
  const membership = membershipOf(1, ['ACTIVE', 'ACTIVE', 'ACTIVE']);
  const shared = { zone: 'default', plan: null, heard: [], led: [], fragments: 0, featureLevel };
  const answers = new Map([['a:1', { ...shared, address: 'a:1', membership }]]);
  for (const address of ['C:1', 'c.:1']) {
    const step = nextStep({
      address,
      given: ['a:1'],
      plan: null,
      own: null,
      damage: null,
      answers,
    });
    assert.match(step.kind === 'refuse' ? step.error.message : step.kind, 'write it as c:1');
  }
});

test('a node that runs under the same name is met, whichever node hears it', () => {
  const states = ['ACTIVE', 'ACTIVE', 'ACTIVE', 'ACTIVE'] as const;
  const own = membershipOf(4, states);
  const stepAfter = (boot: number, heard: readonly number[]) => {
    const membership = { ...own, self: { ...own.self, boot } };
    const shared = { zone: 'default', plan: null, led: [], fragments: 0, featureLevel };
    const answers = new Map([['d:1', { ...shared, address: 'd:1', heard, membership }]]);
    return nextStep({ address: 'd:2', given: [], plan: null, own, damage: null, answers });
  };
  assert.is(stepAfter(1, []).kind, 'wait', 'that one waits, too');
  const why = 'd:1 is another process that is node 4.';
  assert.equal(stepAfter(1, [4]), { kind: 'taken', why, isCopy: true });
  assert.equal(stepAfter(0, [4]), { kind: 'taken', why, isCopy: false }, 'it will end');
});

/** The next step of the node at a:1 after one answer, with the code and the words of a refusal. */
function stepWith(state: Partial<HandshakeState>, answer: Partial<Introduction> = {}): string {
  const empty = { plan: null, membership: null, heard: [], led: [], fragments: 0, featureLevel };
  const other = { ...empty, address: 'b:1', zone: 'default', ...answer };
  const answers = new Map([[other.address, other]]);
  const shared = { address: 'a:1', given: [], plan: null, own: null, damage: null };
  const step = nextStep({ ...shared, answers, ...state });
  if (step.kind === 'refuse') return `${step.error.code}: ${step.error.message}`;
  return step.kind === 'wait' ? step.why : step.kind;
}

test('a lone node is refused if a peer that it was given is of another cluster', () => {
  const three = ['ACTIVE', 'ACTIVE', 'ACTIVE'] as const;
  const foreign = { membership: { ...membershipOf(2, three), clusterId: 'ff' } };
  const [own, given] = [membershipOf(1, ['ACTIVE']), addresses.slice(0, 3)];
  assert.match(stepWith({ own, given }, foreign), /^THEMIS_FOLDER_FOREIGN: .* b:1 /);
  assert.is(stepWith({ own, given }), 'start', 'the peer is about to join');
  assert.is(stepWith({ own, given, answers: new Map() }), 'start', 'the peers are down');
  assert.is(stepWith({ own, given: ['a:1'] }, foreign), 'start', 'it was not asked for');
  assert.is(stepWith({ own: membershipOf(1, three), given }, foreign), 'waiting for b:1, c:1');
});

test('an empty folder joins neither of two clusters among its peers', () => {
  const empty = { zone: 'default', plan: null, heard: [], led: [], fragments: 0, featureLevel };
  const answers = new Map(
    ['b:1', 'c:1'].map((address, at) => {
      const membership = { ...membershipOf(2, ['ACTIVE', 'ACTIVE']), clusterId: `0${at}` };
      return [address, { ...empty, address, membership }];
    }),
  );
  assert.match(
    stepWith({ answers, given: ['b:1', 'c:1'] }),
    /^THEMIS_CLUSTER_FOREIGN: .*c:1 has 01/,
  );
  assert.is(stepWith({ answers, given: ['b:1'] }), 'join', 'the other one has only called');
});

test('a start that cannot go on names its own cause', () => {
  const peers = addresses.slice(0, 2);
  const otherShards = stepWith({ plan: { peers, shards: 2 } }, { plan: { peers, shards: 3 } });
  assert.match(otherShards, /need the same number of shards\.$/);
  assert.match(stepWith({}, { address: 'a:1' }), /one of them is this node/);
  const twice = { peers: ['a:1', 'alias:1'], shards: null };
  assert.match(stepWith({ plan: twice }, { address: 'a:1' }), /for alias:1; one of them is this/);
  const damage = new ThemisError('THEMIS_SUPERBLOCK_CORRUPT', 'It is damaged.');
  assert.match(stepWith({ own: membershipOf(1, ['ACTIVE']), damage }), /CORRUPT: .* the only copy/);
});

test('founders agree on the replicas', () => {
  const plan = { peers: addresses.slice(0, 2), shards: null };
  const [three, five] = [3, 5].map((replicas) => ({ plan: { ...plan, replicas } }));
  assert.match(stepWith({ ...three }, { ...five }), /same number of replicas\.$/);
  assert.is(stepWith({ plan }, { ...five }), 'found');
  assert.is(stepWith({ ...three }, { plan }), 'found');
});

test('in a cluster of unequal logs, a node may join with the size of any member', () => {
  const three = ['ACTIVE', 'ACTIVE', 'ACTIVE'] as const;
  const shared = { zone: 'default', plan: null, heard: [], led: [], fragments: 0, featureLevel };
  const answers = new Map(
    [2, 3].map((node): [string, Introduction] => {
      const membership = { ...membershipOf(node, three), segmentBytes: node << 20 };
      return [`${node}:1`, { ...shared, address: `${node}:1`, membership }];
    }),
  );
  assert.is(stepWith({ answers, segmentBytes: 3 << 20 }), 'join');
  assert.match(stepWith({ answers, segmentBytes: 4 << 20 }), /^THEMIS_CONFIG_INVALID/);
  const own = { ...membershipOf(1, three), phase: 'joining', segmentBytes: 2 << 20 } as const;
  assert.is(stepWith({ answers, own, segmentBytes: 3 << 20 }), 'enter');
});

test.run();
