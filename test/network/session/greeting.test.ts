/** The check of a node's greeting, and of the greeting of a store's process. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Answerer, withGreeting } from '../../../src/network/frames/index.ts';
import { greetedNode, nodeGreeting } from '../../../src/network/session/calls/node-identity.ts';
import { RemoteNode, requireUpgradedOwner } from '../../../src/network/session/index.ts';
import { codeOf } from '../../../src/runtime/base/index.ts';
import { keepProcessAlive, memoryFramePorts } from '../../../src/runtime/io/index.ts';
import { timers } from './recorded-ends.ts';

/** The hello of a node, with this greeting in hexadecimal digits. */
function helloWith(greeting: string): Buffer {
  return withGreeting(Buffer.from('020000000154484d530202', 'hex'), Buffer.from(greeting, 'hex'));
}

const identity = '0663306666656503';
const current = Buffer.from(nodeGreeting({ clusterId: 'c0ffee', node: 3 })).toString('hex');
const previous = `${identity}0705302e362e30`;

for (const [name, greeting, levelOfCluster, refusal] of [
  ['no greeting', '', 7, /Stop all nodes and upgrade them, or .* to 0\.6\.0 first/],
  ['an identity alone', identity, 7, /Stop all nodes/],
  ['a node of 0.5.0', `${identity}0605302e352e30`, 7, /Stop all nodes/],
  ['a node of 0.6.0 after the ratchet', previous, 8, /Upgrade that node/],
  ['a node of 0.6.0 before the ratchet', previous, 7, null],
  ['a node of this release', current, 8, null],
  ['a later node with further fields', `${identity}0905332e302e30ffff`, 9, null],
] as const) {
  test(`${name} is ${refusal === null ? 'accepted' : 'refused'}`, () => {
    const greet = () => greetedNode('a:1', helloWith(greeting), levelOfCluster);
    if (refusal === null) return assert.equal(greet(), { clusterId: 'c0ffee', node: 3 });
    assert.throws(greet, refusal);
    assert.throws(greet, (error: unknown) => codeOf(error) === 'THEMIS_UPGRADE_NEEDED');
  });
}

test('the process of a store is refused if it names a lower feature level, or none', () => {
  const greeting = { version: '0.5.0', process: 1, isCommand: false, ageMs: 0, storeId: null };
  assert.throws(() => requireUpgradedOwner(greeting), /upgrade them together/);
  assert.throws(() => requireUpgradedOwner({ ...greeting, featureLevel: 7 }), /together/);
  requireUpgradedOwner({ ...greeting, featureLevel: 8 });
});

test('a malformed answer fails its call with the connection', async () => {
  const [near, far] = memoryFramePorts({ defer: setImmediate });
  new Answerer(far, { timers, serve: async () => Buffer.from('{'), ended: () => undefined });
  const loop = { timers, keepAlive: keepProcessAlive };
  const node = new RemoteNode({ ...loop, number: 3, connect: () => near, lost: () => undefined });
  assert.is(await node.report().catch(codeOf), 'THEMIS_MESSAGE_INVALID');
  assert.is(node.state, 'closed');
});

test.run();
