/** A reconnect resumes its TLS session, and is refused whenever a new one would be. */
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { type ConnectionOptions, connect, createServer, type TLSSocket } from 'node:tls';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { dial } from '../../../src/network/rpc/client/dial.ts';
import {
  ClientTls,
  certifiedPeer,
  followCertificates,
  serverTls,
} from '../../../src/network/rpc/credentials.ts';
import { RpcClient } from '../../../src/network/rpc/index.ts';
import { ResumedChains } from '../../../src/network/rpc/resumed-chains.ts';
import type {
  CertificateFolder,
  CertificateIdentity,
} from '../../../src/network/security/index.ts';
import { messageOf } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { nodeTimers } from '../../../src/runtime/io/index.ts';
import type { Issued } from '../../../src/tools/cli/cert/issue-certificate.ts';
import {
  authority,
  client,
  dayMs,
  issueAuthority,
  issueFor,
  node,
  nowMs,
  TestFolder,
} from '../security/certificates.ts';
import { echoes, startFixture } from './rpc-fixture.ts';

const web = client('web', 'read');
const welcome = 'client web of shop';
const other = issueAuthority({ name: 'other' });
const bothCas = authority.certificate + other.certificate;
const serialOf = (one: Issued): string => new X509Certificate(one.certificate).serialNumber;

/** A certificate of `other` that ends in two days. */
function issued(identity: CertificateIdentity): Issued {
  return issueFor(identity, { endMs: nowMs + 2 * dayMs }, other);
}

const losses: readonly [RegExp, (folder: TestFolder, peer: Issued) => void][] = [
  [/^Certificate \w+ is revoked/, (folder, peer) => folder.write({ revoked: serialOf(peer) })],
  [/CN=other", which is revoked/, (folder) => folder.write({ revoked: serialOf(other) })],
  [/^Certificate \w+ expired on/, (folder) => folder.clock.jumpWall(2 * dayMs)],
  [/does not lead to a CA/, (folder) => folder.write({ 'ca.crt': authority.certificate })],
];

function folderOf(kind: CertificateIdentity['kind'], own: Issued): TestFolder {
  const folder = new TestFolder(kind, own);
  folder.write({ 'ca.crt': bothCas });
  return folder;
}

/** Answers each connection with the name of its client, or the reason of its refusal. */
async function serve(certificates: CertificateFolder, endsTickets: boolean) {
  const server = createServer(serverTls(certificates), (socket) => {
    socket.on('error', () => undefined);
    const peer = certifiedPeer(socket, certificates, nodeTimers(), () => undefined);
    try {
      peer.authorize('/themis.v1.ShardingService/Get');
      socket.end(String(peer.name));
    } catch (error) {
      socket.end(messageOf(error));
    }
  });
  if (endsTickets) followCertificates(certificates, server);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return { port: (server.address() as AddressInfo).port, close: () => server.close() };
}

async function outcomeOf(socket: TLSSocket) {
  let isResumed = false;
  socket.prependOnceListener('secureConnect', () => {
    isResumed = socket.isSessionReused();
  });
  const answer = await socket.toArray().then((parts) => parts.join(''), messageOf);
  return { isResumed, answer };
}

/** A client that offers the newest ticket, and trusts every server. */
function returning(port: number, own: ConnectionOptions) {
  const options = { host: '127.0.0.1', port, rejectUnauthorized: false, ...own };
  return () => {
    return outcomeOf(connect(options).on('session', (session) => (options.session = session)));
  };
}

test('a channel resumes its session when it connects again', async () => {
  const fixture = await startFixture({ certificates: await new TestFolder().open() });
  const resumed: boolean[] = [];
  const rpc = new RpcClient({
    certificates: await new TestFolder('client', issueFor(web)).open(),
    timers: nodeTimers(),
    dial: (address, tls) => {
      const socket = dial(address, tls) as TLSSocket;
      return socket.once('secureConnect', () => resumed.push(socket.isSessionReused()));
    },
  });
  const channel = rpc.channel(`127.0.0.1:${fixture.server.port}`);
  for (let i = 0; i < 3; i++) {
    assert.is(await echoes(channel.openSession())('hello'), 'hello');
    channel.close();
  }
  await fixture.close();
  assert.equal(resumed, [false, true, true]);
});

test('a node refuses the ticket of a client that it no longer accepts', async () => {
  const peer = issued(web);
  // Without `endsTickets`: as for a connection that was accepted just before the change.
  for (const endsTickets of [true, false]) {
    for (const [at, [reason, lose]] of losses.entries()) {
      const folder = folderOf('node', issueFor(node(1)));
      const certificates = await folder.open();
      const server = await serve(certificates, endsTickets);
      const call = returning(server.port, { cert: peer.certificate, key: peer.key });
      await call();
      assert.equal(await call(), { isResumed: true, answer: welcome });
      lose(folder, peer);
      await certificates.refresh();
      const [first, second] = [await call(), await call()];
      server.close();
      assert.is(first.isResumed, !endsTickets || at === 2);
      for (const { answer } of [first, second]) assert.match(answer, reason);
    }
  }
});

test('the ticket of a client without a certificate, or of a stranger, opens nothing', async () => {
  const server = await serve(await new TestFolder().open(), true);
  const { certificate: cert, key } = issued(web);
  for (const own of [{}, { cert, key }]) {
    const call = returning(server.port, own);
    for (let i = 0; i < 3; i++) assert.not.match((await call()).answer, /client web|null/);
  }
  server.close();
});

test('a client refuses the resumed session of a node that it no longer accepts', async () => {
  const peer = issued(node(1));
  const server = await serve(await folderOf('node', peer).open(), true);
  const address = `127.0.0.1:${server.port}`;
  for (const [reason, lose] of losses) {
    const folder = folderOf('client', issueFor(web));
    const certificates = await folder.open();
    const tls = new ClientTls(certificates);
    const place = { host: '127.0.0.1', port: server.port };
    const call = () => outcomeOf(tls.connect(address, (one) => connect({ ...place, ...one })));
    await call();
    assert.equal(await call(), { isResumed: true, answer: welcome });
    lose(folder, peer);
    await certificates.refresh();
    const [first, second] = [await call(), await call()];
    assert.equal([first.isResumed, second.isResumed], [true, false]);
    for (const { answer } of [first, second]) assert.match(answer, reason);
  }
  server.close();
});

test('chains are bounded, and the tickets end with them', () => {
  const chains = new ResumedChains();
  let cleared = 0;
  chains.onCleared(() => cleared++);
  const numbered = (i: number) => ({ fingerprint256: `${i}` }) as X509Certificate;
  for (let i = 0; i < limits.resumedPeersMax; i++) chains.add([numbered(i)], true);
  assert.equal([cleared, chains.of(numbered(0), false)], [0, null]);
  assert.ok(chains.of(numbered(0), true));
  chains.add([numbered(-1)], true);
  assert.equal([cleared, chains.of(numbered(0), true)], [1, null]);
});

test.run();
