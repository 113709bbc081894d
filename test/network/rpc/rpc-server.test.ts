/** Calls over real sockets: answers, errors, deadlines, sessions. */
import { once } from 'node:events';
import { connect as connectHttp2 } from 'node:http2';
import { type AddressInfo, connect, createServer } from 'node:net';
import { createServer as createTlsServer } from 'node:tls';
import { ChannelCredentials } from '@grpc/grpc-js';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { greeting } from '../../../src/network/rpc/bare/records.ts';
import {
  HealthCheckResponse_ServingStatus,
  HealthDefinition,
} from '../../../src/network/rpc/generated/grpc/health/v1/health.ts';
import { ShardingServiceDefinition } from '../../../src/network/rpc/generated/themis/v1/sharding.ts';
import { RpcClient } from '../../../src/network/rpc/index.ts';
import { codeOf, ThemisError } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { type FramePort, nodeTimers } from '../../../src/runtime/io/index.ts';
import { ManualClock, memoryTimers } from '../../doubles/index.ts';
import { issueFor, node, TestFolder } from '../security/certificates.ts';
import { GrpcJsClient } from './grpc-js.ts';
import { checkHealth, startFixture } from './rpc-fixture.ts';

const service = ShardingServiceDefinition;
const { methods } = service;
const { SERVING, NOT_SERVING, SERVICE_UNKNOWN } = HealthCheckResponse_ServingStatus;
const timeoutMs = 10_000;

test('a value that was put is returned, and a key that is not there has none', async () => {
  const { channel, close } = await startFixture();
  const peer = await channel();
  const key = Buffer.from('key');
  const value = Buffer.alloc(100_000, 7);
  await peer.call(service, methods.put, { key, value, ttlMs: 0 }, { timeoutMs });
  const found = await peer.call(service, methods.get, { key, maxStalenessMs: 0 }, { timeoutMs });
  assert.equal(found.value, value);
  const other = { key: Buffer.from('other'), maxStalenessMs: 0 };
  const missing = await peer.call(service, methods.get, other, { timeoutMs });
  assert.is(missing.value, undefined);
  await checkHealth(peer, timeoutMs);
  await close();
});

test('connections that cannot be accepted are counted, and end no others', async () => {
  const listening = createServer({ noDelay: true });
  let refused = 0;
  const { channel, close } = await startFixture({
    serve: (accept) => listening.on('connection', accept),
    refused: () => {
      refused++;
    },
  });
  const peer = await channel();
  await checkHealth(peer, timeoutMs);
  for (let i = 0; i < 2; i++) listening.emit('error', new Error('accept EMFILE'));
  await checkHealth(peer, timeoutMs);
  assert.is(refused, 2);
  await close();
});

test('an error arrives with its code and hints', async () => {
  const sent = new ThemisError('THEMIS_NOT_LEADER', 'Ask node 2: grüße.', null, {
    leader: 2,
    retryAfterMs: 1500,
  });
  const { channel, close } = await startFixture({ handlers: { put: () => Promise.reject(sent) } });
  const peer = await channel();
  const put = { key: Buffer.from('a'), value: Buffer.from('b'), ttlMs: 0 };
  try {
    await peer.call(service, methods.put, put, { timeoutMs });
    assert.unreachable();
  } catch (error) {
    assert.instance(error, ThemisError);
    const { code, message, hints, retryable } = error as ThemisError;
    assert.equal(
      { code, message, hints, retryable },
      {
        code: sent.code,
        message: sent.message,
        hints: { leader: 2, retryAfterMs: 1500 },
        retryable: true,
      },
    );
  }
  await close();
});

test('a call whose time is up ends, at the client and at the server', async () => {
  let isAborted = (): void => undefined;
  const aborted = new Promise<void>((resolve) => {
    isAborted = resolve;
  });
  const { channel, close } = await startFixture({
    handlers: {
      put: async (_, { signal }) => {
        await once(signal, 'abort');
        isAborted();
      },
    },
  });
  const peer = await channel();
  const put = { key: Buffer.from('a'), value: Buffer.from('b'), ttlMs: 0 };
  // Connected first: a call that ends before it is sent never reaches the server.
  await checkHealth(peer, timeoutMs);
  const error = await peer.call(service, methods.put, put, { timeoutMs: 200 }).catch(codeOf);
  assert.is(error, 'THEMIS_DEADLINE_EXCEEDED');
  await aborted;
  await close();
});

function collect(port: FramePort, count: number): Promise<Buffer[]> {
  return new Promise((resolve, reject) => {
    const frames: Buffer[] = [];
    port.listener = {
      received: (frame) => {
        frames.push(Buffer.from(frame));
        if (frames.length === count) resolve(frames);
      },
      drained: () => undefined,
      ended: (error) => reject(error ?? new Error('the session ended')),
    };
  });
}

test('a session carries frames both ways, in order and whole', async () => {
  const { channel, close } = await startFixture();
  const port = (await channel()).openSession();
  const sent = Array.from({ length: 200 }, (_, i) => Buffer.alloc(i * 500, i));
  const received = collect(port, sent.length);
  for (const frame of sent) port.send(frame);
  assert.equal(await received, sent);
  port.end();
  await close();
});

test('health answers for the node and its services; a watch of another stays open', async () => {
  const { channel, health, close } = await startFixture();
  const peer = await channel();
  const { check, watch } = HealthDefinition.methods;
  const checked = (name: string): Promise<unknown> => {
    const answer = peer.call(HealthDefinition, check, { service: name }, { timeoutMs });
    return answer.then(({ status }) => status, codeOf);
  };
  const found = await Promise.all(['', service.fullName, 'other.Service'].map(checked));
  assert.equal(found, [SERVING, SERVING, 'THEMIS_KEY_NOT_FOUND']);
  const watched = (name: string) => {
    return peer.list(HealthDefinition, watch, { service: name }, { timeoutMs });
  };
  const [known, other] = [watched(service.fullName), watched('other.Service')];
  assert.equal((await known.next()).value, { status: SERVING });
  assert.equal((await other.next()).value, { status: SERVICE_UNKNOWN });
  const ended = other.next().catch(codeOf);
  health.isServing = false;
  assert.equal((await known.next()).value, { status: NOT_SERVING });
  await close();
  assert.is(await ended, 'THEMIS_UNAVAILABLE');
});

test('a stopping server finishes calls, and calls no unfinished write undone', async () => {
  const clock = new ManualClock();
  const answers: ((answer: { value: Buffer }) => void)[] = [];
  const { server, close } = await startFixture({
    timers: memoryTimers(clock),
    handlers: { get: () => new Promise((resolve) => answers.push(resolve)) },
  });
  const address = `127.0.0.1:${server.port}`;
  const http2 = connectHttp2(`http://${address}`);
  await once(http2, 'remoteSettings');
  const client = new GrpcJsClient(address, ChannelCredentials.createInsecure());
  const calls: Promise<unknown>[] = [];
  for (const key of ['quick', 'slow']) {
    calls.push(client.get(key, timeoutMs).then(String, codeOf));
    while (answers.length < calls.length) await new Promise(setImmediate);
  }
  const finished = server.finishCalls(1000);
  await once(http2, 'goaway');
  assert.is(await client.get('late', timeoutMs).catch(codeOf), 'THEMIS_UNAVAILABLE');
  answers[0]?.({ value: Buffer.from('done') });
  assert.is(await calls[0], 'done');
  clock.advance(1000);
  await finished;
  assert.is(await calls[1], 'THEMIS_OUTCOME_UNKNOWN');
  assert.is(answers.length, 2);
  client.close();
  await close();
});

test('a server stops although its clients neither read nor close', async () => {
  const clock = new ManualClock();
  const { server, close } = await startFixture({ timers: memoryTimers(clock) });
  const http2 = 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n';
  const sockets = [greeting, http2].map((first) => {
    const socket = connect({ port: server.port, host: '127.0.0.1', allowHalfOpen: true });
    socket.on('error', () => undefined).write(first);
    return socket;
  });
  await Promise.all(sockets.map((socket) => once(socket, 'readable')));
  const stopped = close();
  clock.advance(limits.rpcEndMs);
  await stopped;
  for (const socket of sockets) socket.destroy();
});

test('the handshake of TLS names the server, unless its address is a number', async () => {
  const { certificate: cert, key } = issueFor(node(1));
  const names: unknown[] = [];
  const router = createTlsServer({ cert, key, ALPNProtocols: ['themis/1'] }, (socket) => {
    names.push(socket.servername);
    socket
      .on('error', () => undefined)
      .resume()
      .end();
  }).listen(0, '127.0.0.1');
  await once(router, 'listening');
  const certificates = await new TestFolder().open();
  const client = new RpcClient({ certificates, timers: nodeTimers() });
  for (const host of ['localhost', '127.0.0.1']) {
    const address = `${host}:${(router.address() as AddressInfo).port}`;
    assert.is(
      await checkHealth(client.channel(address), timeoutMs).catch(codeOf),
      'THEMIS_UNAVAILABLE',
    );
    assert.equal([...new Set(names.splice(0))], [host === 'localhost' && host]);
  }
  router.close();
});

test.run();
