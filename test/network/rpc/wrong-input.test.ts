/** Requests over HTTP/2 that break the rules, and clients that do not read. */
import { once } from 'node:events';
import { connect as connectHttp2 } from 'node:http2';
import { gzipSync } from 'node:zlib';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Status } from '../../../src/network/rpc/generated/google/rpc/status.ts';
import { must } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { record } from './records-by-hand.ts';
import { consensusMethods, type Fixture, startFixture } from './rpc-fixture.ts';

const put = '/themis.v1.ShardingService/Put';

const grpc = { 'content-type': 'application/grpc' };
const fields = Buffer.from([10, 1, 97, 18, 1, 98]);
const request = record(0, fields);

interface Input {
  readonly path?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body: Uint8Array;
}

/** The status and the code of the error that a call ends with. */
async function outcome({ server }: Fixture, input: Input): Promise<string> {
  const session = connectHttp2(`http://127.0.0.1:${server.port}`, { maxSessionMemory: 100 });
  const headers = { ':method': 'POST', ':path': input.path ?? put, ...grpc, ...input.headers };
  const stream = session.request(headers, { endStream: false });
  const ends: Record<string, unknown>[] = [];
  stream.on('response', (headers) => ends.push(headers));
  stream.on('trailers', (headers) => ends.push(headers));
  stream.on('error', () => undefined);
  stream.resume();
  stream.end(input.body);
  await once(stream, 'close');
  session.close();
  const last = must(ends.at(-1), 'an answer');
  if (last['grpc-status'] === undefined) return `HTTP ${last[':status']}`;
  const details = last['grpc-status-details-bin'];
  if (typeof details !== 'string') return String(last['grpc-status']);
  const text = Buffer.from(details, 'base64');
  assert.is(Status.decode(text).code, Number(last['grpc-status']));
  return `${last['grpc-status']} ${/THEMIS_[A-Z_]*[A-Z]/.exec(text.toString('latin1'))?.[0]}`;
}

const tooLong = record(0, Buffer.alloc(limits.rpcMessageBytesMax + 1));
const gzip = { 'grpc-encoding': 'gzip' };
const inputs: readonly (readonly [string, Input, string])[] = [
  ['a good call', { body: request }, '0'],
  ['no message', { body: Buffer.alloc(0) }, '3 THEMIS_MESSAGE_INVALID'],
  ['two messages', { body: Buffer.concat([request, request]) }, '3 THEMIS_MESSAGE_INVALID'],
  ['thousands of messages', { body: Buffer.alloc(5 * 20_000) }, '3 THEMIS_MESSAGE_INVALID'],
  ['a truncated message', { body: request.subarray(0, 8) }, '3 THEMIS_MESSAGE_INVALID'],
  ['a truncated length', { body: request.subarray(0, 3) }, '3 THEMIS_MESSAGE_INVALID'],
  ['an oversized message', { body: tooLong }, '3 THEMIS_MESSAGE_INVALID'],
  ['a length beyond every limit', { body: record(0, fields, 2 ** 31) }, '8'],
  ['gzip', { body: record(1, gzipSync(fields)), headers: gzip }, '0'],
  ['broken gzip', { body: record(1, fields), headers: gzip }, '13'],
  ['another compression', { body: record(1, fields), headers: { 'grpc-encoding': 'xz' } }, '12'],
  ['another content', { body: request, headers: { 'content-type': 'text/plain' } }, 'HTTP 415'],
  ['a GET', { body: request, headers: { ':method': 'GET' } }, 'HTTP 405'],
  ['no protobuf', { body: record(0, Buffer.alloc(9, 255)) }, '3 THEMIS_MESSAGE_INVALID'],
  ['a field of a later version', { body: record(0, Buffer.from([10, 1, 97, 0x78, 1])) }, '0'],
  ['a deadline of years', { body: request, headers: { 'grpc-timeout': '99999H' } }, '0'],
  ['a method of a later version', { body: request, path: `${put}Twice` }, '12'],
  [
    'a deadline of zero',
    { body: request, headers: { 'grpc-timeout': '0m' } },
    '4 THEMIS_DEADLINE_EXCEEDED',
  ],
  [
    'a deadline that is no time',
    { body: request, headers: { 'grpc-timeout': 'soon' } },
    '3 THEMIS_MESSAGE_INVALID',
  ],
];

test('calls that break the rules end with their error, and the server goes on', async () => {
  // As in a node, another method takes longer messages than Put.
  const fixture = await startFixture({ methods: consensusMethods() });
  for (const [name, input, expected] of inputs) {
    assert.is(await outcome(fixture, input), expected, name);
  }
  await fixture.close();
});

test('a session waits for a client that does not read, on either carrier', async () => {
  let sent = 0;
  const fixture = await startFixture({
    handlers: {
      session: (session) => {
        const fill = (): void => {
          do sent++;
          while (session.send(Buffer.alloc(64 * 1024)));
        };
        session.listener = { received: fill, drained: fill, ended: () => undefined };
      },
    },
  });
  const http2 = connectHttp2(`http://127.0.0.1:${fixture.server.port}`);
  const path = '/themis.v1.ShardingService/Session';
  const clients = [
    async () => {
      const client = (await fixture.channel()).openSession();
      client.pause();
      client.send(Buffer.from('go'));
    },
    async () => {
      const stream = http2.request({ ':method': 'POST', ':path': path, ...grpc });
      stream.on('error', () => undefined).write(record(0, Buffer.of(10, 1, 1)));
    },
  ];
  for (const begin of clients) {
    sent = 0;
    await begin();
    // The buffers are full when nothing has moved between two answers of the server.
    for (let before = -1; before !== sent || sent === 0;) {
      before = sent;
      for (let i = 0; i < 5; i++) await outcome(fixture, { body: request });
    }
    const bytes = sent * 64 * 1024;
    assert.ok(bytes < 4 * limits.rpcWaitingBytesMax, `${bytes} bytes were sent to nobody`);
  }
  http2.destroy();
  await fixture.close();
});

test.run();
