/** An application that fills the disks is refused before the others notice. */
// real-time: nodes on sockets, with TLS
import { randomBytes } from 'node:crypto';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { NodeProcess } from '../../../src/cluster/member/start/node-process.ts';
import { ShardingServiceDefinition as sharding } from '../../../src/network/rpc/generated/themis/v1/sharding.ts';
import { codeOf, KiB, MiB, must } from '../../../src/runtime/base/index.ts';
import { eventually } from '../../deploy/eventually.ts';
import { runCli } from '../../tools/cli/spawn-cli.ts';
import { identities, TwoApplications } from './two-applications.ts';

const cluster = new TwoApplications();
const full = 'THEMIS_DISK_FULL';
const outcomeOf = (call: Promise<unknown>) => call.then(() => 'served', codeOf);

test.before(async () => void (await cluster.start()));
test.after(() => cluster.stop());

function setRoom(node: number, value: number): void {
  const { room } = must((cluster.nodes[node] as NodeProcess).engine?.running, 'it runs');
  Object.defineProperty(room?.disk, 'spaceLeft', { value, configurable: true });
}

test('the largest sublevel takes no puts while a majority is short, and others go on', async () => {
  const admin = await cluster.connect('admin');
  const blogRoot = await cluster.connect('blog');
  const blog = blogRoot.sublevel<string, Buffer>('blog', { valueEncoding: 'buffer' });
  const shop = (await cluster.connect('shop')).sublevel('shop');
  const [small, large] = [Buffer.from('value'), randomBytes(17 * MiB)];
  await Promise.all([blog.put('large', large), blog.put('small', small), shop.put('a', '1')]);
  const refusedAtAll = (wanted: boolean) =>
    eventually(async () => {
      for (const node of cluster.nodes) {
        const [first, second] = (await node.health()).applications ?? [];
        assert.equal(
          [first?.sublevel, first?.isRefused, second?.isRefused],
          ['blog', wanted, false],
        );
        assert.ok(first !== undefined && first.bytes >= 51 * MiB && first.bytes < 52 * MiB);
      }
    });
  setRoom(0, 16 * MiB);
  await refusedAtAll(false);
  setRoom(1, 16 * MiB);
  await refusedAtAll(true);
  for (const node of [0, 1]) setRoom(node, 0);
  await refusedAtAll(true);

  const endpoints = ['--endpoints', must(cluster.nodes[0], 'it runs').address];
  const certs = cluster.folderOf('admin', identities.admin);
  const { out } = await runCli(['status', ...endpoints, '--certs', certs], { cwd: certs });
  assert.match(out, /^Sublevel +On disks +Calls +Puts\nblog +51.* refused\nshop .* ok$/m);

  const keys = [...'abcdef'];
  const grpc = await cluster.channel('blog');
  const [key, inTime] = [Buffer.from('!blog!small'), { timeoutMs: 60_000 }];
  const growing = [
    () => blog.put('a', small),
    () => blog.put('a', large),
    () => blog.batch(keys.map((one) => ({ type: 'put', key: one, value: small }))),
    () => blog.increment('counter'),
    () => blog.transaction((tx) => tx.put('a', small)),
    () => grpc.call(sharding, sharding.methods.put, { key, value: small, ttlMs: 0 }, inTime),
  ];
  for (const call of growing) assert.is(await outcomeOf(call()), full, `${call}`);
  await blog.del('small');
  await blog.batch(keys.map((one) => ({ type: 'del', key: one })));
  await grpc.call(sharding, sharding.methods.delete, { key }, inTime);
  await shop.put('b', '2');
  assert.equal(await blog.keys().all(), ['large']);

  assert.match((await admin.health()).findings.join(), 'puts into the sublevel blog are refused');
  const { applications = [] } = await blogRoot.health();
  assert.equal(
    applications.map(({ sublevel, calls }) => [sublevel, calls > 0]),
    [['blog', true]],
  );
  const metrics = await must(cluster.nodes[0], 'it runs').metrics();
  assert.match(metrics, /^themis_application_bytes\{sublevel="blog"\} 17\d{6}$/m);

  await blog.del('large');
  await eventually(() => blog.put('a', small));
});

test('the space of an application has the entries that are in no table yet', async () => {
  const root = await cluster.connect('shop');
  const shop = root.sublevel<string, Buffer>('shop', { valueEncoding: 'buffer' });
  await Promise.all(Array.from({ length: 100 }, (_, at) => shop.put(`${at}`, randomBytes(KiB))));
  await eventually(async () => {
    const [{ bytes = 0 } = {}] = (await root.health()).applications ?? [];
    assert.ok(bytes >= 300 * KiB && bytes < 360 * KiB, `${bytes} bytes on three nodes`);
  });
});

test.run();
