/** Introductions have the bytes of metadata.proto, and those with one directory share it. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { IntroduceRequest } from '../../../src/network/rpc/generated/themis/v1/metadata.ts';
import { introduceMethod } from '../../../src/network/rpc/services/introduce-method.ts';
import { membershipOf } from '../../../src/network/rpc/services/membership-messages.ts';
import { foundingTopology, type Introduction } from '../../../src/protocols/metadata/index.ts';

const { encode, decode } = introduceMethod.requestType;

function introductionOf(node: number, shards = 4) {
  const self = { node, incarnation: 1, boot: 2, address: `a:${node}` };
  const membership = {
    ...foundingTopology(['a:1', 'a:2', 'a:3'], shards),
    ...{ clusterId: 'ab'.repeat(16), groups: shards + 1, founders: 3, revision: 7, self },
    phase: 'member',
    starts: [{ ...self, node: 1, address: 'a:1' }],
  } as const;
  const rest = { zone: 'z', plan: null, heard: [1, 2], led: [], fragments: 3, journals: [] };
  return { address: self.address, membership, featureLevel: 7, ...rest } satisfies Introduction;
}

test('the generated code reads what it writes, and the other way round', () => {
  for (const own of [introductionOf(1), introductionOf(2, 9), introductionOf(3)]) {
    const generated = IntroduceRequest.decode(encode(own).finish());
    assert.equal(membershipOf(generated.introduction?.membership), own.membership);
    assert.equal(decode(IntroduceRequest.encode(generated).finish()), own);
  }
  const stranger = { ...introductionOf(1), membership: null };
  assert.equal(decode(encode(stranger).finish()), stranger);
});

test('a node that leads last arrives as such, and as restoring outside of that field', () => {
  for (const isRestoring of [false, true]) {
    const load = { percent: 1, isBusy: false, isRestoring, leadsLast: true };
    const bytes = encode({ ...introductionOf(1), load }).finish();
    assert.equal(decode(bytes).load, load);
    assert.is(IntroduceRequest.decode(bytes).introduction?.load?.isRestoring, true);
  }
});

test('the replicas and the feature level arrive', () => {
  const first = introductionOf(1);
  const plan = { peers: ['a:1'], shards: null, replicas: 5 };
  const own = {
    ...first,
    plan,
    featureLevel: 2,
    membership: { ...first.membership, replicasWanted: 5, level: 7 },
  };
  assert.equal(decode(encode(own).finish()), own);
});

test('introductions of different nodes share their directory', () => {
  const [a, b] = [1, 2].map((node) => decode(encode(introductionOf(node)).finish()).membership);
  assert.ok(a?.shards.length === 5 && a.shards === b?.shards && a.starts === b.starts);
  assert.equal([a?.self.node, b?.self.node], [1, 2]);
});

test('a directory with the same nodes and other shards is encoded again', () => {
  const first = introductionOf(1);
  const { shards, slots } = introductionOf(1, 9).membership;
  for (const change of [{}, { shards }, { shards, slots }]) {
    const own = { ...first, membership: { ...first.membership, ...change } };
    const bytes = encode(own).finish();
    const decoded = decode(bytes);
    bytes.fill(0);
    assert.equal(decoded, own);
  }
});

test('a cut message is refused', () => {
  const bytes = encode(introductionOf(1)).finish();
  for (let length = 0; length < bytes.length; length++) {
    assert.throws(() => decode(bytes.subarray(0, length)));
  }
});

test.run();
