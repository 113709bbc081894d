/** What etcd is told about a node, and when. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { announcedNode } from '../../../src/api/server/announce-node.ts';
import type { NodeStatus } from '../../../src/cluster/member/index.ts';
import { etcdAddressOf } from '../../../src/network/discovery/index.ts';
import { must, ThemisError } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { backgroundFilesOver } from '../../../src/runtime/io/index.ts';
import { MemoryFileSystem } from '../../doubles/index.ts';
import { VirtualTime } from '../../network/resilience/virtual-time.ts';
import { PlayedNode } from '../../tools/cli/node/played-node.ts';

function announced() {
  const time = new VirtualTime();
  const etcd = { isUp: true, paths: [] as string[] };
  const post = async function* (url: URL, body: object) {
    if (!etcd.isUp) throw new ThemisError('THEMIS_UNAVAILABLE', 'refused');
    await time.after(1);
    const entry = Object.entries(body).filter(([name]) => name === 'key' || name === 'value');
    etcd.paths.push([url.pathname, ...entry.map(([, text]) => atob(text))].join(' '));
    yield { header: {}, ID: '7' };
  };
  const played = new PlayedNode();
  Object.assign(played, {
    status: (): Partial<NodeStatus> => ({ node: 1, nodes: [] }),
    stop: async () => played.fail(new ThemisError('THEMIS_CLOSED', 'stopped')),
  });
  const address = must(etcdAddressOf('etcd:127.0.0.1:2379/shop'), 'an address');
  const files = backgroundFilesOver(new MemoryFileSystem());
  const deps = { calls: { post }, files, timers: time.timers, keepAlive: () => () => undefined };
  return { time, etcd, played, node: announcedNode(played, 'rack-1', address, deps) };
}

const listed = ['/v3/lease/grant', '/v3/kv/put /shop/127.0.0.1:7101 rack-1'];

test('a node is listed when it is ready, and deleted before its stop ends', async () => {
  const { time, etcd, played, node } = announced();
  await time.pass(1000);
  assert.equal(etcd.paths, []);
  played.becomeReady();
  await time.pass(1000);
  assert.equal(etcd.paths, listed);
  await time.until(node.stop());
  assert.equal(etcd.paths, [...listed, '/v3/lease/revoke']);
});

test('a node serves without etcd, reports that, and lists itself when etcd is back', async () => {
  const { time, etcd, played, node } = announced();
  const why = () => node.checks().find(({ name }) => name === 'announce')?.why;
  etcd.isUp = false;
  played.becomeReady();
  await time.pass(1000);
  assert.match(why() ?? '', /cannot list itself in etcd: No member of etcd answers \(refused\)/);
  etcd.isUp = true;
  await time.pass(limits.announcementSeconds * 250);
  assert.equal([why(), etcd.paths], ['', listed]);
});

test('the options of a report on objectives reach the node', async () => {
  const { played, node } = announced();
  const options = {};
  Object.assign(played, { slo: async (given: unknown) => given });
  assert.is(await node.slo(options), options);
});

test.run();
