/** Our client and that of grpc-js against our server. */
import { promisify } from 'node:util';
import { ChannelCredentials, Server, ServerCredentials } from '@grpc/grpc-js';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { ShardingServiceDefinition } from '../../../src/network/rpc/generated/themis/v1/sharding.ts';
import { type RpcChannel, RpcClient } from '../../../src/network/rpc/index.ts';
import { codeOf, isThemisError, messageOf, ThemisError } from '../../../src/runtime/base/index.ts';
import { type FramePort, nodeTimers } from '../../../src/runtime/io/index.ts';
import { authority, client, issueFor, node, TestFolder } from '../security/certificates.ts';
import { GrpcJsClient } from './grpc-js.ts';
import { checkHealth, startFixture } from './rpc-fixture.ts';

const service = ShardingServiceDefinition;
const { methods } = service;
const timeoutMs = 30_000;
const web = client('web', 'read', 'write');
const refusal = new ThemisError('THEMIS_NOT_LEADER', 'Ask node 2: grüße.', null, {
  leader: 2,
  retryAfterMs: 1500,
});
/** More than the windows of either side. */
const long = Buffer.alloc(5_000_000, 'long');
const scanned = [long, Buffer.alloc(0), long, Buffer.from('a')];
const frames = Array.from({ length: 400 }, (_, i) => Buffer.alloc(i * 200, i));
for (let i = 0; i < 6; i++) frames.push(Buffer.alloc(1_000_000, i));

async function answerTo(key: string, cancelled: Promise<void>): Promise<Buffer> {
  if (key === 'refused') throw refusal;
  if (key === 'never') await cancelled;
  return key === 'long' ? long : Buffer.from(key);
}

/** What both clients have in common. */
interface Calls {
  get(key: string, timeoutMs: number): Promise<Buffer | undefined>;
  scan(): Promise<Buffer[]>;
  echo(frames: readonly Buffer[]): Promise<Buffer[]>;
}

async function checkCalls(calls: Calls): Promise<void> {
  assert.equal(await calls.get('short', timeoutMs), Buffer.from('short'));
  assert.ok((await calls.get('long', timeoutMs))?.equals(long));
  const error = await calls.get('refused', timeoutMs).catch((error: unknown) => error);
  assert.ok(isThemisError(error));
  assert.equal(
    [error.code, error.message, error.hints],
    [refusal.code, refusal.message, refusal.hints],
  );
  assert.is(await calls.get('never', 200).catch(codeOf), 'THEMIS_DEADLINE_EXCEEDED');
  assert.equal(Buffer.concat(await calls.scan()).length, 2 * long.length + 1);
  const echoed = await calls.echo(frames);
  assert.is(echoed.length, frames.length);
  assert.ok(frames.every((frame, i) => echoed[i]?.equals(frame)));
}

/** Calls of our client. */
function ours(channel: RpcChannel): Calls {
  return {
    get: async (key, timeoutMs) => {
      const request = { key: Buffer.from(key), maxStalenessMs: 0 };
      return (await channel.call(service, methods.get, request, { timeoutMs })).value;
    },
    scan: async () => {
      const request = { range: undefined, limit: 0, reverse: false, maxStalenessMs: 0 };
      const values: Buffer[] = [];
      for await (const { entries } of channel.list(service, methods.scan, request, { timeoutMs })) {
        values.push(...entries.map(({ value }) => value));
      }
      return values;
    },
    echo: (frames) => echoOver(channel.openSession(), frames),
  };
}

function echoOver(port: FramePort, frames: readonly Buffer[]): Promise<Buffer[]> {
  return new Promise((resolve, reject) => {
    const answers: Buffer[] = [];
    port.listener = {
      received: (frame) => {
        answers.push(Buffer.from(frame));
        if (answers.length === frames.length) port.end();
      },
      drained: () => undefined,
      ended: (error) => (error === null ? resolve(answers) : reject(error)),
    };
    for (const frame of frames) port.send(frame);
  });
}

const isEncrypted = [false, true] as const;

test('our client says why it cannot use a server that offers only HTTP/2', async () => {
  for (const encrypted of isEncrypted) {
    const { certificate, key } = issueFor(node(1));
    const pair = { cert_chain: Buffer.from(certificate), private_key: Buffer.from(key) };
    const credentials = encrypted
      ? ServerCredentials.createSsl(Buffer.from(authority.certificate), [pair], true)
      : ServerCredentials.createInsecure();
    const server = new Server();
    const port = await promisify(server.bindAsync).call(server, '127.0.0.1:0', credentials);
    const certificates = encrypted ? await new TestFolder('client', issueFor(web)).open() : null;
    const channel = new RpcClient({ certificates, timers: nodeTimers() }).channel(
      `127.0.0.1:${port}`,
    );
    const error = await checkHealth(channel, timeoutMs).catch((error: unknown) => error);
    server.forceShutdown();
    assert.ok(isThemisError(error, 'THEMIS_UNAVAILABLE'));
    assert.is(error.hints.wasSent, false);
    assert.match(messageOf(error), 'a proxy that passes TCP on unchanged');
  }
});

test('both clients call our server', async () => {
  for (const encrypted of isEncrypted) {
    const { certificate, key } = issueFor(web);
    const [ca, own, secret] = [authority.certificate, certificate, key].map((text) =>
      Buffer.from(text),
    );
    const credentials = encrypted
      ? ChannelCredentials.createSsl(ca, secret, own)
      : ChannelCredentials.createInsecure();
    const named = issueFor(node(1), { hosts: ['localhost'] });
    const aborted: Promise<void>[] = [];
    const { server, close } = await startFixture({
      certificates: encrypted ? await new TestFolder('node', named).open() : null,
      handlers: {
        get: async ({ key }, { signal }) => {
          const end = new Promise<void>((resolve) => {
            signal.addEventListener('abort', () => resolve());
          });
          if (key.toString() === 'never') aborted.push(end);
          return { value: await answerTo(key.toString(), end) };
        },
        scan: async function* () {
          for (const value of scanned) yield { entries: [{ key: Buffer.from('a'), value }] };
        },
      },
    });
    // grpc-js sends the host as the name for TLS, and Node.js refuses an address there.
    const calls = new GrpcJsClient(`localhost:${server.port}`, credentials);
    const certificates = encrypted ? await new TestFolder('client', issueFor(web)).open() : null;
    const channel = new RpcClient({ certificates, timers: nodeTimers() }).channel(
      `127.0.0.1:${server.port}`,
    );
    try {
      await checkCalls(calls);
      await checkCalls(ours(channel));
      assert.is((await Promise.all(aborted)).length, 2);
    } finally {
      channel.close();
      calls.close();
      await close();
    }
  }
});

test.run();
