/** Mutual TLS over sockets of the loopback interface: who gets in, and how certificates change. */
import { once } from 'node:events';
import { type ConnectionOptions, connect, type TLSSocket } from 'node:tls';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf, messageOf } from '../../src/base/index.js';
import { nodeClock, nodeTimers } from '../../src/io/index.js';
import { ShardingServiceDefinition } from '../../src/rpc/generated/themis/v1/sharding.js';
import { type RpcChannel, RpcClient } from '../../src/rpc/index.js';
import type { ServerCall } from '../../src/rpc/server/server-call.js';
import type { CertificateFolder, CertificateIdentity } from '../../src/security/index.js';
import {
  authority,
  client,
  dayMs,
  issueAuthority,
  issueFor,
  node,
  nowMs,
  TestFolder,
} from '../security/certificates.js';
import { echoes, type Fixture, type FixtureOptions, startFixture } from './rpc-fixture.js';

type Certificates = ConstructorParameters<typeof RpcClient>[0]['certificates'];

const { methods } = ShardingServiceDefinition;
const timeoutMs = 10_000;
const stranger = issueAuthority();
const bothCas = authority.certificate + stranger.certificate;
const serverFolder = await new TestFolder().open();
const web = client('web', 'read', 'write');

/** A server and channels to it, closed when the body ends. */
async function withServer(
  certificates: CertificateFolder | null,
  body: (open: (own: Certificates) => Promise<RpcChannel>, fixture: Fixture) => Promise<void>,
  options: Omit<FixtureOptions, 'certificates'> = {},
): Promise<void> {
  const fixture = await startFixture({ ...options, certificates });
  const channels: RpcChannel[] = [];
  const open = async (own: Certificates): Promise<RpcChannel> => {
    const rpc = new RpcClient({ certificates: own, timers: nodeTimers() });
    const channel = rpc.channel(`127.0.0.1:${fixture.server.port}`);
    channels.push(channel);
    return channel;
  };
  try {
    await body(open, fixture);
  } finally {
    for (const channel of channels) channel.close();
    await fixture.close();
  }
}

async function get(channel: RpcChannel): Promise<void> {
  const request = { key: Buffer.from('key'), maxStalenessMs: 0 };
  await channel.call(ShardingServiceDefinition, methods.get, request, { timeoutMs });
}

async function put(channel: RpcChannel): Promise<void> {
  const request = { key: Buffer.from('key'), value: Buffer.from('value'), ttlMs: 0 };
  await channel.call(ShardingServiceDefinition, methods.put, request, { timeoutMs });
}

/** `CODE message` of the failure. */
async function failure(promise: Promise<unknown>): Promise<string> {
  return promise.then(
    () => 'it succeeded',
    (error: unknown) => `${codeOf(error)} ${messageOf(error)}`,
  );
}

/** Of a client that trusts every server, so that the server has to refuse it. */
function trusting(identity: CertificateIdentity, changes = {}, issuer = authority): Certificates {
  const issued = issueFor(identity, changes, issuer);
  const verified = { identity: node(1), expiresMs: Number.POSITIVE_INFINITY };
  return {
    material: { ...serverFolder.material, ...issued, ca: bothCas },
    identify: () => verified,
    admit: () => ({ ...verified, release: () => undefined }),
    isKnown: () => true,
    onChange: () => () => undefined,
  };
}

test('clients call what their roles allow, and nodes everything', async () => {
  await withServer(serverFolder, async (open) => {
    const reader = await open(trusting(client('reader', 'read')));
    await get(reader);
    const refusal = await failure(put(reader));
    assert.match(
      refusal,
      /^THEMIS_PERMISSION_DENIED No role of client reader of shop allows .*Put; .* the role write/,
    );
    const peer = await open(trusting(node(2)));
    await put(peer);
    await get(peer);
  });
});

test('clients that a server refuses, and what they get', async () => {
  const refused: readonly [why: string, own: Certificates, expected: RegExp][] = [
    ['another CA', trusting(web, {}, stranger), /^THEMIS_UNAVAILABLE/],
    ['expired', trusting(web, { endMs: nowMs - 1000 }), /^THEMIS_UNAUTHENTICATED .* expired on/],
    ['no name', trusting(web, { uris: [] }), /^THEMIS_UNAUTHENTICATED .* names no node or client/],
    [
      'another cluster',
      trusting({ ...web, cluster: 'bank' }),
      /^THEMIS_UNAUTHENTICATED .* client web of bank is not of shop/,
    ],
  ];
  await withServer(serverFolder, async (open) => {
    for (const [why, own, expected] of refused) {
      assert.match(await failure(get(await open(own))), expected, why);
    }
  });
});

test('servers that a client refuses', async () => {
  const own = await new TestFolder('client', issueFor(web)).open();
  const bank: CertificateIdentity = { kind: 'node', cluster: 'bank', numbers: new Set([1]) };
  const refused: readonly [why: string, folder: TestFolder, expected: RegExp][] = [
    [
      'another CA',
      new TestFolder('node', issueFor(node(1), {}, stranger)),
      /; its CA is not in ca\.crt/,
    ],
    ['another cluster', new TestFolder('node', issueFor(bank)), /node 1 of bank is not of shop/],
    ['a client’s certificate', new TestFolder('client', issueFor(web)), /purpose/],
  ];
  for (const [why, folder, expected] of refused) {
    folder.write({ 'ca.crt': bothCas });
    await withServer(await folder.open(), async (open) => {
      const message = await failure(get(await open(own)));
      assert.match(message, /^THEMIS_UNAVAILABLE/, why);
      assert.match(message, expected, why);
    });
  }
});

test('one side without TLS is an error, not a downgrade', async () => {
  const own = await new TestFolder('client', issueFor(web)).open();
  await withServer(serverFolder, async (open) => {
    assert.match(await failure(get(await open(null))), /^THEMIS_UNAVAILABLE .*both ends/);
  });
  await withServer(null, async (open) => {
    assert.match(await failure(get(await open(own))), /^THEMIS_UNAVAILABLE/);
  });
});

/** Resolves with the end of a connection that was made by hand. */
async function handshake(port: number, options: ConnectionOptions): Promise<string> {
  const socket: TLSSocket = connect({
    port,
    host: '127.0.0.1',
    ALPNProtocols: ['h2'],
    ca: authority.certificate,
    checkServerIdentity: () => undefined,
    ...options,
  });
  socket.resume();
  try {
    await once(socket, 'end');
    return 'ended';
  } catch (error) {
    return String(codeOf(error));
  } finally {
    socket.destroy();
  }
}

test('a certificate and TLS 1.3 are required, also after certificates were replaced', async () => {
  const folder = new TestFolder();
  const certificates = await folder.open();
  await withServer(certificates, async (_, { server }) => {
    for (const round of ['at first', 'after a change']) {
      const old = { ...keyPair(issueFor(web)), maxVersion: 'TLSv1.2' } as const;
      assert.match(await handshake(server.port, old), /PROTOCOL_VERSION/, round);
      assert.match(await handshake(server.port, {}), /^(ended|ECONNRESET)$/, round);
      folder.issue(issueFor(node(1)));
      await certificates.refresh();
    }
  });
});

function keyPair({ certificate, key }: ReturnType<typeof issueFor>): ConnectionOptions {
  return { cert: certificate, key };
}

test('replacing certificates and the CA fails no call, and new connections use them', async () => {
  const server = new TestFolder();
  const own = new TestFolder('client', issueFor(web));
  const [serverSide, clientSide] = [await server.open(), await own.open()];
  await withServer(serverSide, async (open) => {
    const channel = await open(clientSide);
    const session = channel.openSession();
    const echo = echoes(session);
    let isRunning = true;
    let calls = 0;
    const load = Array.from({ length: 8 }, async () => {
      for (; isRunning; calls += 1) await get(channel);
    });
    const steps = [
      () => [server, own].map((one) => one.write({ 'ca.crt': bothCas })),
      () => server.issue(issueFor(node(1), {}, stranger)),
      () => own.issue(issueFor(web, {}, stranger)),
    ];
    for (const step of steps) {
      step();
      await Promise.all([serverSide.refresh(), clientSide.refresh()]);
      const before = calls;
      while (calls < before + 50) await get(channel);
      assert.is(await echo('still here'), 'still here');
    }
    isRunning = false;
    await Promise.all(load);
    const ended = echo('');
    for (const one of [server, own]) one.write({ 'ca.crt': stranger.certificate });
    await Promise.all([serverSide.refresh(), clientSide.refresh()]);
    assert.is(await ended, 'ended THEMIS_UNAVAILABLE', 'it began with certificates of the old CA');
    await get(channel);
    assert.equal([...serverSide.findings(), ...clientSide.findings()], []);
    const late = await failure(get(await open(trusting(web))));
    assert.match(late, /^THEMIS_UNAUTHENTICATED .* does not lead to a CA in ca\.crt/);
  });
});

test('a connection outlives no certificate, and no call fails for it', async () => {
  const addresses = new Set<string>();
  const real = nodeClock();
  let isLater = false;
  const clock = {
    monotonicMs: () => real.monotonicMs(),
    wallMs: () => real.wallMs() + (isLater ? 31 * dayMs : 0),
  };
  const handlers = {
    get: async (_: unknown, { peer }: ServerCall) => {
      addresses.add(peer.address);
      return { value: undefined };
    },
  };
  const body = async (open: (own: Certificates) => Promise<RpcChannel>): Promise<void> => {
    const channel = await open(trusting(web));
    for (let i = 0; i < 5; i += 1) await get(channel);
    assert.is(addresses.size, 1);
    isLater = true;
    for (let i = 0; i < 5; i += 1) await Promise.all([get(channel), get(channel)]);
    assert.ok(addresses.size > 1);
  };
  await withServer(serverFolder, body, { handlers, clock });
});

test('a client leaves a node whose certificate is revoked, and does not come back', async () => {
  const own = new TestFolder('client', issueFor(web));
  const certificates = await own.open();
  await withServer(serverFolder, async (open) => {
    const channel = await open(certificates);
    const echo = echoes(channel.openSession());
    assert.is(await echo('hello'), 'hello');
    const ended = echo('');
    own.write({ revoked: serverFolder.material.serial });
    await certificates.refresh();
    assert.is(await ended, 'ended THEMIS_UNAVAILABLE');
    assert.match(await failure(get(channel)), /^THEMIS_UNAVAILABLE .* is revoked/);
  });
});

test('a revoked client loses its connection, and does not get another', async () => {
  const server = new TestFolder();
  const certificates = await server.open();
  const own = await new TestFolder('client', issueFor(web)).open();
  await withServer(certificates, async (open) => {
    const channel = await open(own);
    const other = await open(trusting(client('other', 'read')));
    const echo = echoes(channel.openSession());
    assert.is(await echo('hello'), 'hello');
    await get(other);
    const ended = echo('');
    server.write({ revoked: own.material.serial });
    await certificates.refresh();
    assert.match(await ended, /^ended THEMIS_/);
    const again = await failure(get(channel));
    assert.match(again, /^THEMIS_(UNAUTHENTICATED Certificate \w+ is revoked|UNAVAILABLE)/);
    assert.match(await failure(get(channel)), /^THEMIS_UNAUTHENTICATED Certificate \w+ is revoked/);
    await get(other);
  });
});

test.run();
