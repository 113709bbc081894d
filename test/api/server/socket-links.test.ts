/** Nodes that reach each other over sockets. */
// real-time: nodes listen on real ports, with TLS
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { connect } from '../../../src/api/client/index.ts';
import { startNode } from '../../../src/api/server/index.ts';
import { MetadataClient, RpcClient } from '../../../src/network/rpc/index.ts';
import { CertificateFolder } from '../../../src/network/security/index.ts';
import { codeOf, isThemisError } from '../../../src/runtime/base/index.ts';
import { nodeBackgroundFiles, nodeClock, nodeTimers } from '../../../src/runtime/io/index.ts';
import { runCli } from '../../tools/cli/spawn-cli.ts';
import { NodeWorld } from '../../worlds/nodes.ts';

const timers = nodeTimers();

test('two nodes found a cluster over gRPC; a taken port is refused', async () => {
  await using world = await NodeWorld.serving(2, { shards: 1 });
  const { root, peers, nodes: running } = world;
  const [first, second] = running.map((node) => node.status());
  assert.is(first?.clusterId, second?.clusterId);
  const metrics = (await running[0]?.metrics()) ?? '';
  assert.match(metrics, /themis_paxos/);
  assert.match(metrics, /grpc_server_handled_total.*Introduce.*OK/);
  const taken = startNode({ directory: join(root, 'x'), listen: peers[0], certificates: null });
  const error = await taken.then(
    () => null,
    (reason: unknown) => reason,
  );
  assert.ok(isThemisError(error, 'THEMIS_PORT_UNAVAILABLE'), String(error));
});

test('certificates of `themis cert init` make a cluster, which logs changes', async () => {
  await using world = await NodeWorld.onSockets(2, { shards: 1 });
  const { root, peers } = world;
  const certificates = join(root, 'certs');
  const folders: CertificateFolder[] = [];
  const clock = nodeClock();
  /** Asks node 1 for a change, and returns the code of its error. */
  const keep = async (path: string): Promise<string | undefined> => {
    const files = nodeBackgroundFiles();
    const own = await CertificateFolder.open({ path, kind: 'client', files, clock, timers });
    folders.push(own);
    const channel = new RpcClient({ certificates: own, timers }).channel(peers[0] ?? '');
    const client = new MetadataClient(channel);
    try {
      await client.change({ kind: 'keep', node: 2 });
      return 'OK';
    } catch (error) {
      return codeOf(error);
    } finally {
      channel.close();
    }
  };
  try {
    const cwd = root;
    assert.is((await runCli(['cert', 'init'], { cwd })).exit, 0);
    const words = ['cert', 'issue', 'client', 'web', '--roles', 'read,write', '--out', 'web'];
    assert.is((await runCli(words, { cwd })).exit, 0);
    const running = await world.startAll([1, 2], { certificates });
    assert.match(
      (await running[0]?.metrics()) ?? '',
      /\nthemis_certificate_expiry_seconds 2\d{6}\n/,
    );
    assert.ok(running[0]?.checks().find(({ name }) => name === 'security')?.isWell);
    assert.is(await keep(join(root, 'web')), 'THEMIS_PERMISSION_DENIED');
    assert.is.not(await keep(certificates), 'THEMIS_PERMISSION_DENIED');
    await checkRoles(peers, certificates, root);
  } finally {
    for (const folder of folders) folder.close();
    for (const node of [1, 2]) await world.stop(node);
  }
  const lines = readFileSync(join(world.folder(1), 'audit.log'), 'utf8')
    .trimEnd()
    .split('\n');
  // A write is refused by the leader of its shard.
  const all = peers.map((_, at) =>
    readFileSync(join(world.folder(at + 1), 'audit.log'), { flag: 'a+' }),
  );
  assert.match(all.join(''), /client reader.*Session\/(?!takeSnapshot|compact).*PERMISSION_DENIED/);
  const [refused, allowed, ...inSessions] = lines.map((line) => JSON.parse(line));
  assert.equal([refused.who, refused.outcome], ['client web of themis', 'PERMISSION_DENIED']);
  assert.match(refused.what, /MetadataService\/KeepNode$/);
  assert.equal([allowed.who, allowed.request], ['client admin of themis', { node: 2 }]);
  const found = inSessions.map(({ who, what, outcome }) => [who, what.split('/').at(-1), outcome]);
  assert.equal(
    found.filter(([, call]) => call === 'takeSnapshot'),
    [
      ['client reader of themis', 'takeSnapshot', 'PERMISSION_DENIED'],
      ['client admin of themis', 'takeSnapshot', 'OK'],
    ],
  );
});

/** Calls inside a session need the roles of their kind. */
async function checkRoles(peers: readonly string[], admin: string, root: string): Promise<void> {
  const words = ['cert', 'issue', 'client', 'reader', '--roles', 'read', '--out', 'reader'];
  assert.is((await runCli(words, { cwd: root })).exit, 0);
  const db = await connect(peers, { certificates: admin });
  const reader = await connect(peers, { certificates: join(root, 'reader') });
  await db.put('a', 'b');
  assert.is(await reader.get('a'), 'b');
  assert.equal(await reader.keys().all(), ['a']);
  const refused: readonly (() => Promise<unknown>)[] = [
    () => reader.put('a', 'c'),
    () => reader.clear(),
    () => reader.transaction((tx) => tx.put('a', 'c')),
    () => reader.compactRange('a', 'b'),
    () => reader.takeSnapshot(),
  ];
  for (const call of refused) {
    const code = await call().then(() => 'it succeeded', codeOf);
    assert.is(code, 'THEMIS_PERMISSION_DENIED', String(call));
  }
  assert.is(await db.get('a'), 'b');
  await db.takeSnapshot();
  await reader.close();
  await db.close();
}

test.run();
