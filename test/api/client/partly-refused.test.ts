/** Each node judges certificates by its own files, so some may refuse what others accept. */
// real-time: nodes judge certificates in real TLS handshakes
import { X509Certificate } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { observeCluster } from '../../../src/api/client/index.ts';
import { connect, type RunningNode } from '../../../src/index.ts';
import { codeOf, must } from '../../../src/runtime/base/index.ts';
import { keepProcessAlive } from '../../../src/runtime/io/index.ts';
import type { Issued } from '../../../src/tools/cli/cert/issue-certificate.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { authority, client, issueFor, node } from '../../network/security/certificates.ts';
import { until } from '../../promises/trial.ts';
import { Machine } from '../../tools/cli/in-process.ts';
import { NodeWorld } from '../../worlds/nodes.ts';
import { ClientNetwork } from './client-network.ts';

const release = keepProcessAlive();
const root = temporaryFolder();
const web = client('web', 'read', 'write', 'admin');
const [refusedByTwo, refusedByAll] = [issueFor(web), issueFor(web)];
const [ofSecond, revokedOfThird] = [issueFor(node(2)), issueFor(node(3))];
const engine = { segmentBytes: 2 << 20, computeThreads: 1 };
const world = await NodeWorld.onSockets(3, { shards: 1, engine });
const { peers } = world;

function filesOf({ certificate, key }: Issued, revoked: readonly Issued[] = []) {
  const serials = revoked.map((one) => new X509Certificate(one.certificate).serialNumber);
  const own = { 'tls.crt': certificate, 'tls.key': key, revoked: serials.join('\n') };
  return Object.entries({ 'ca.crt': authority.certificate, ...own });
}

function folderWith(name: string, own: Issued, revoked: readonly Issued[] = []): string {
  const folder = join(root, name);
  mkdirSync(folder, { recursive: true });
  for (const [file, text] of filesOf(own, revoked)) writeFileSync(join(folder, file), text);
  return folder;
}

function start(number: number, own: Issued, revoked: readonly Issued[]): Promise<RunningNode> {
  return world.start(number, { certificates: folderWith(`node-${number}`, own, revoked) });
}

function command(words: string, own: Issued) {
  const machine = new Machine();
  machine.files.makeDirectory('/certs');
  for (const [file, text] of filesOf(own)) machine.write(`/certs/${file}`, text);
  return machine.run([...words.split(' '), '--certs', '/certs', '--endpoints', peers.join()]);
}

function securityOf(running: RunningNode): string {
  return running.checks().find(({ name }) => name === 'security')?.why ?? '';
}

test.before(async () => {
  const revoked = [refusedByTwo, refusedByAll, revokedOfThird];
  await Promise.all([
    start(1, issueFor(node(1)), revoked),
    start(2, ofSecond, revoked),
    start(3, issueFor(node(3)), [refusedByAll]),
  ]);
  await Promise.all(world.nodes.map((one) => one.whenReady()));
});
test.after(async () => {
  await world.close();
  release();
});

test('if all nodes refuse, every way to a cluster fails with the refusal', async () => {
  for (const words of ['cluster status', 'shard list', 'node drain 1', 'cluster leave 1']) {
    assert.match((await command(words, refusedByAll)).err, /UNAUTHENTICATED: .+revoked/, words);
  }
  const options = { certificates: folderWith('all', refusedByAll) };
  assert.is(await observeCluster(peers, options).catch(codeOf), 'THEMIS_UNAUTHENTICATED');
  assert.is(await connect(peers, options).catch(codeOf), 'THEMIS_UNAUTHENTICATED');
});

test('nodes that refuse only this client are no outage', async () => {
  const { exit, out } = await command('cluster status', refusedByTwo);
  assert.is(exit, 0, out);
  assert.not.match(out, 'not answer');
  const observed = await observeCluster(peers, { certificates: folderWith('two', refusedByTwo) });
  const events = await observed.events({}).finally(() => observed.close());
  assert.ok(events.some((event) => event.node === 1));
});

test('connect waits for a silent node although another refuses', () => {
  return ClientNetwork.run(async (network) => {
    const given = [must(peers[0], 'it refuses'), must(peers[2], 'it accepts')];
    const link = await network.intercept(given[1] as string);
    link.stall();
    const options = { certificates: folderWith('two', refusedByTwo) };
    const connecting = connect(given, { ...options, balancer: 'round-robin' });
    link.server.on('connection', () => link.connections > 1 && link.resume());
    const db = await connecting;
    const health = await db.health().finally(() => db.close());
    assert.not(health.nodes.some(({ condition }) => condition === 'silent'));
  });
});

test('a node reports the peers that refuse it, and those that it refuses', async () => {
  await world.stop(3);
  const third = await start(3, revokedOfThird, [ofSecond]);
  const why = (): string => securityOf(third);
  await until('both peers are named', () => peers.slice(0, 2).every((one) => why().includes(one)));
  assert.match(why(), `${peers[0]} refuses this node's certificate: Certificate `);
  assert.match(why(), `This node refuses the certificate of ${peers[1]}: Certificate `);
  await world.stop(3);
  await start(3, issueFor(node(3)), []);
  await until('no node reports a refusal', () =>
    world.nodes.every((one) => securityOf(one) === ''),
  );
});

test.run();
