/** A caller reads the release of a node from its greeting, whichever release sent that. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Answerer } from '../../../src/network/frames/index.js';
import { RemoteNode } from '../../../src/network/session/index.js';
import { nodeGreeting } from '../../../src/network/session/node-identity.js';
import { codeOf } from '../../../src/runtime/base/index.js';
import {
  keepProcessAlive,
  memoryFramePorts,
  packageVersion,
} from '../../../src/runtime/io/index.js';
import { timers } from './recorded-ends.js';

const identity = Buffer.from('0663306666656503', 'hex');
const current = nodeGreeting({ clusterId: 'c0ffee', node: 3 });
const later = Buffer.concat([identity, Buffer.from('\x09\x053.0.0 and more')]);

for (const [name, greeting, level, version] of [
  ['no greeting', undefined, 0, '0.1.0'],
  ['an identity alone', identity, 1, '0.1.0'],
  ['the greeting of this release', current, 7, packageVersion()],
  ['a greeting with later fields', later, 9, '3.0.0'],
] as const) {
  test(`${name} means feature level ${level}`, async () => {
    const [near, far] = memoryFramePorts({ defer: setImmediate });
    let served = 0;
    const serve = async () => (++served === 1 ? undefined : Buffer.from('7'));
    const deps = { timers, serve, ended: () => undefined };
    new Answerer(far, greeting === undefined ? deps : { ...deps, greeting });
    const loop = { timers, keepAlive: keepProcessAlive };
    const node = new RemoteNode({ ...loop, number: 3, connect: () => near, lost: () => undefined });
    assert.is(node.caller().peer, null);
    await node.takeSnapshot();
    assert.equal(node.caller().peer, { level, version });
    const refusal = await node.wallClock().catch(codeOf);
    assert.is(refusal, level === 0 ? 'THEMIS_CALL_UNKNOWN' : 7);
    assert.is(served, level === 0 ? 1 : 2, 'a call that the node lacks is not sent');
    node.close();
  });
}

test('the greeting begins with the bytes that feature level 1 reads', () => {
  assert.ok(identity.equals(current.subarray(0, identity.length)));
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
