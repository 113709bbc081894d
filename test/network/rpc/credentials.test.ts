/** Mutual TLS over sockets of the loopback interface: who gets in, and how certificates change. */
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { connect as connectHttp2 } from 'node:http2';
import { type AddressInfo, connect as connectTcp } from 'node:net';
import { type ConnectionOptions, connect, type TLSSocket } from 'node:tls';
import { promisify } from 'node:util';
import { Client, credentials } from '@grpc/grpc-js';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { dial } from '../../../src/network/rpc/client/dial.ts';
import { ShardingServiceDefinition } from '../../../src/network/rpc/generated/themis/v1/sharding.ts';
import {
  clusterAt,
  metadataService,
  type RpcChannel,
  RpcClient,
} from '../../../src/network/rpc/index.ts';
import { PeerStream } from '../../../src/network/rpc/network/peer-network.ts';
import type {
  CertificateFolder,
  CertificateIdentity,
} from '../../../src/network/security/index.ts';
import { bufferOf, codeOf, messageOf } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { nodeTimers } from '../../../src/runtime/io/index.ts';
import { ManualClock, memoryTimers } from '../../doubles/index.ts';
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
import {
  consensusMethods,
  echoes,
  type Fixture,
  type FixtureOptions,
  startFixture,
} from './rpc-fixture.ts';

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
  const verified = { ...serverFolder.material, identity: node(1), expiresMs: Infinity };
  return {
    material: { ...serverFolder.material, ...issued, ca: bothCas },
    identify: () => verified,
    admit: () => ({
      ...verified,
      checkExpiry: () => undefined,
      fingerprints: '',
      release: () => undefined,
    }),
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

/** The first pauses of a stream between nodes; each is ended at once. */
async function pausesOf(channel: RpcChannel, count: number): Promise<number[]> {
  const pauses: number[] = [];
  const timers = memoryTimers(new ManualClock());
  let paused = (_: () => void): void => undefined;
  const after: typeof timers.after = (delayMs, run) => {
    pauses.push(delayMs);
    paused(run);
    return timers.after(delayMs, run);
  };
  const nextPause = () =>
    new Promise<() => void>((resolve) => {
      paused = resolve;
    });
  const stream = new PeerStream(channel, { ...timers, after }, '');
  for (let left = count; left > 1; left--) (await nextPause())();
  await nextPause();
  stream.certificatesChanged();
  await nextPause();
  stream.close();
  return pauses;
}

test('a node backs off after a refusal by either end, until its certificates change', async () => {
  const { rpcReconnectMs: first, rpcRefusedPauseMsMax: most } = limits;
  const doubled = [0, 1, 2, 3, 4, 5].map((times) => Math.min(first * 2 ** times, most));
  const strange = trusting(node(2), {}, stranger);
  const wary = strange && {
    ...strange,
    material: { ...strange.material, ca: stranger.certificate },
  };
  let closed: RpcChannel | undefined;
  const body: Parameters<typeof withServer>[1] = async (open) => {
    for (const own of [trusting(node(2), { endMs: nowMs - 1000 }), strange, wary]) {
      assert.equal(await pausesOf(await open(own), doubled.length), [...doubled, first]);
    }
    closed = await open(trusting(node(2)));
  };
  await withServer(serverFolder, body, { methods: consensusMethods() });
  assert.equal(closed && (await pausesOf(closed, 3)), [first, first, first, first], 'no server');
});

test('a load balancer is tried again after a node has refused the client', async () => {
  await withServer(
    serverFolder,
    async (_, { server }) => {
      let dialled = 0;
      const client = new RpcClient({
        certificates: trusting(web, { endMs: nowMs - 1000 }),
        timers: nodeTimers(),
        dial: (address, tls) => {
          dialled++;
          return dial(address, tls);
        },
      });
      const address = `127.0.0.1:${server.port}`;
      await failure(get(client.shared(address)));
      await failure(get(client.shared(address)));
      assert.is(dialled, 2, 'a refused connection is not used again');
      assert.match(await failure(clusterAt(client, address, true)), /^THEMIS_UNAUTHENTICATED/);
      assert.is(dialled, 2 + limits.refusedTriesMax);
    },
    { methods: metadataService({} as Parameters<typeof metadataService>[0]) },
  );
});

test('clients that a server refuses, and what they get', async () => {
  const refused: readonly [why: string, own: Certificates, expected: RegExp][] = [
    ['another CA', trusting(web, {}, stranger), /^THEMIS_UNAVAILABLE.*may lack the CA/],
    ['expired', trusting(web, { endMs: nowMs - 1000 }), /^THEMIS_UNAUTHENTICATED .* expired on/],
    [
      'a role beside a sublevel',
      trusting(web, {
        uris: ['urn:themis:client:shop:web', 'urn:themis:role:read', 'urn:themis:sublevel:a:read'],
      }),
      /^THEMIS_UNAUTHENTICATED .* has both a role for all keys and a sublevel/,
    ],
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

test('a port that speaks HTTP is named as one without TLS', async () => {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const certificates = await new TestFolder('client', issueFor(web)).open();
  const rpc = new RpcClient({ certificates, timers: nodeTimers() });
  const channel = rpc.channel(`127.0.0.1:${(server.address() as AddressInfo).port}`);
  const message = await failure(get(channel));
  channel.close();
  server.close().closeAllConnections();
  assert.match(message, /^THEMIS_UNAVAILABLE.*does not speak TLS/s);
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

test('a socket without a handshake is closed in time, and holds up no stop', async () => {
  const clock = new ManualClock();
  const own = await new TestFolder('client', issueFor(web)).open();
  const closed: Promise<unknown>[] = [];
  await withServer(
    serverFolder,
    async (open, { server }) => {
      const channel = await open(own);
      const stall = async (): Promise<void> => {
        const socket = connectTcp(server.port, '127.0.0.1').on('error', () => undefined);
        closed.push(new Promise((resolve) => socket.resume().once('close', resolve)));
        await once(socket, 'connect');
        // The server accepts in order.
        await get(await open(own));
      };
      await get(channel);
      await stall();
      clock.advance(limits.rpcHandshakeMs);
      await closed[0];
      await get(channel);
      await stall();
    },
    { timers: memoryTimers(clock) },
  );
  await closed[1];
});

test('a socket that is silent after its handshake is closed as soon', async () => {
  const clock = new ManualClock();
  const tls = { ...keyPair(issueFor(web)), ca: authority.certificate };
  const checked = { ...tls, checkServerIdentity: () => undefined };
  await withServer(
    serverFolder,
    async (_, { server: { port } }) => {
      const closed: Promise<unknown>[] = [];
      for (const protocol of ['h2', 'themis/1']) {
        const socket = connect({ ...checked, port, host: '127.0.0.1', ALPNProtocols: [protocol] });
        socket.on('error', () => undefined).resume();
        closed.push(new Promise((resolve) => socket.once('close', resolve)));
        await once(socket, 'secureConnect');
      }
      const greeted = connectHttp2(`https://127.0.0.1:${port}`, checked);
      const ping = promisify(greeted.ping.bind(greeted));
      await once(greeted, 'localSettings');
      await ping();
      clock.advance(limits.rpcHandshakeMs);
      await Promise.all(closed);
      await ping();
      greeted.destroy();
    },
    { timers: memoryTimers(clock) },
  );
});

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

/** Each makes one end refuse the certificate of the other, which is valid for a day. */
const losses: readonly [RegExp, (folder: TestFolder, serial: string) => void][] = [
  [/is revoked/, (folder, serial) => folder.write({ revoked: serial })],
  [/expired on/, (folder) => folder.clock.jumpWall(dayMs)],
  [/not lead to a CA|CA is not in/, (folder) => folder.write({ 'ca.crt': authority.certificate })],
];
const brief = { endMs: nowMs + dayMs };

async function poll(folder: TestFolder, opened: CertificateFolder): Promise<void> {
  folder.clock.advance(limits.certificatePollMs);
  await opened.refresh();
}

/** Resolves when a session is open; `ended` has `CODE message` of its end. */
async function openSession(channel: RpcChannel): Promise<{ readonly ended: Promise<string> }> {
  const port = channel.openSession();
  assert.is(await echoes(port)('hello'), 'hello');
  const ended = new Promise((_, reject) => {
    port.listener = { ...port.listener, ended: reject };
  });
  return { ended: failure(ended) };
}

/** The same through HTTP/2, as a client in another language has it. */
async function openGrpcSession(port: number, { certificate, key }: ReturnType<typeof issueFor>) {
  const tls = credentials.createSsl(
    Buffer.from(bothCas),
    Buffer.from(key),
    Buffer.from(certificate),
    {
      checkServerIdentity: () => undefined,
    },
  );
  const grpc = new Client(`127.0.0.1:${port}`, tls, {
    'grpc.ssl_target_name_override': 'node',
    'grpc.enable_http_proxy': 0,
  });
  const path = `/${ShardingServiceDefinition.fullName}/${methods.session.name}`;
  const stream = grpc.makeBidiStreamRequest<Uint8Array, Buffer>(path, bufferOf, bufferOf);
  await once(stream.resume(), 'metadata');
  const ended = once(stream, 'error').then(([{ message }]) => String(message));
  return { ended: ended.finally(() => grpc.close()) };
}

test('a client is cut off on both carriers and told why, and others stay', async () => {
  for (const [reason, lose] of losses) {
    const server = new TestFolder();
    server.write({ 'ca.crt': bothCas });
    const certificates = await server.open();
    const issued = issueFor(web, brief, stranger);
    const own = new TestFolder('client', issued);
    own.write({ 'ca.crt': bothCas });
    await withServer(certificates, async (open, fixture) => {
      const channel = await open(await own.open());
      const other = echoes((await open(trusting(client('other', 'read')))).openSession());
      assert.is(await other('hello'), 'hello');
      const bare = await openSession(channel);
      const grpc = await openGrpcSession(fixture.server.port, issued);
      lose(server, new X509Certificate(issued.certificate).serialNumber);
      await poll(server, certificates);
      for (const told of [await bare.ended, await grpc.ended]) {
        assert.match(told, /UNAVAILABLE:? Certificate/);
        assert.match(told, reason);
      }
      const refusal = await failure(get(channel));
      assert.match(refusal, /^THEMIS_UNAUTHENTICATED/);
      assert.match(refusal, reason);
      assert.is(await other('still here'), 'still here');
    });
  }
});

test('no call begins after an expiry, even before the next poll', async () => {
  const server = new TestFolder();
  await withServer(await server.open(), async (open) => {
    const channel = await open(trusting(web, brief));
    await get(channel);
    server.clock.jumpWall(dayMs);
    assert.match(await failure(get(channel)), /^THEMIS_UNAUTHENTICATED .* expired on/);
  });
});

test('a client leaves a node that it no longer accepts, and does not come back', async () => {
  for (const [reason, lose] of losses) {
    const server = new TestFolder('node', issueFor(node(1), brief, stranger));
    const own = new TestFolder('client', issueFor(web));
    for (const one of [server, own]) one.write({ 'ca.crt': bothCas });
    const [serverSide, clientSide] = [await server.open(), await own.open()];
    await withServer(serverSide, async (open) => {
      const channel = await open(clientSide);
      const { ended } = await openSession(channel);
      lose(own, serverSide.material.serial);
      await poll(own, clientSide);
      for (const told of [await ended, await failure(get(channel))]) {
        assert.match(told, /^THEMIS_UNAVAILABLE/);
        assert.match(told, reason);
      }
    });
  }
});

test.run();
