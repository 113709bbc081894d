/** What etcd is told about a node, and when. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { must } from '../../src/base/index.js';
import type { NodeStatus } from '../../src/cluster/index.js';
import { etcdAddressOf } from '../../src/discovery/index.js';
import { type JsonCalls, nodeTimers } from '../../src/io/index.js';
import { announceNode } from '../../src/server/announce-node.js';

const etcd = must(etcdAddressOf('etcd:127.0.0.1:2379/shop'), 'an address');

function recorded(): { readonly calls: JsonCalls; readonly paths: string[] } {
  const paths: string[] = [];
  const post = async function* (url: URL, body: object) {
    const entry = Object.entries(body).filter(([name]) => name === 'key' || name === 'value');
    paths.push([url.pathname, ...entry.map(([, text]) => atob(text))].join(' '));
    yield { ID: '7' };
  };
  return { calls: { post }, paths };
}

test('a node is listed when it is ready, and deleted when it has stopped', async () => {
  const { calls, paths } = recorded();
  let [ready, stop] = [(): void => undefined, (_: null): void => undefined];
  const [isReady, isStopped] = [
    new Promise<void>((resolve) => {
      ready = resolve;
    }),
    new Promise<null>((resolve) => {
      stop = resolve;
    }),
  ];
  const node = {
    address: '127.0.0.1:7101',
    status: () => ({ node: 1, nodes: [] }) as Partial<NodeStatus> as NodeStatus,
    whenReady: () => isReady,
    whenStopped: () => isStopped,
  };
  const ended = announceNode(node, 'rack-1', etcd, calls, nodeTimers());
  assert.equal(paths, []);
  ready();
  stop(null);
  await ended;
  const listed = ['/v3/lease/grant', '/v3/kv/put /shop/127.0.0.1:7101 rack-1'];
  assert.equal(paths, [...listed, '/v3/lease/revoke']);
});

test('a node that never serves is never listed', async () => {
  const { calls, paths } = recorded();
  const never = Promise.reject(new TypeError('no quorum'));
  const node = {
    address: '127.0.0.1:7101',
    status: () => assert.unreachable() as never,
    whenReady: () => never,
    whenStopped: async () => null,
  };
  await announceNode(node, 'rack-1', etcd, calls, nodeTimers());
  assert.equal(paths, []);
});

test.run();
