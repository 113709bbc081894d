/** Wrong input on `themis/1`: a typed error or a closed socket, and bounded memory. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { greeting, RecordReader, recordKinds } from '../../../src/network/rpc/bare/records.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { ManualClock, memoryTimers } from '../../doubles/index.ts';
import * as fc from '../../fixtures/properties.ts';
import { type FedSocket, fedListener, opening, record } from './records-by-hand.ts';
import { type FixtureOptions, startFixture } from './rpc-fixture.ts';

const { open, message, end, cancel, status, beat } = recordKinds;
const request = record(message, Buffer.of(10, 1, 97));
const get = Buffer.concat([opening('Get'), request, record(end)]);
const invalid = 'THEMIS_MESSAGE_INVALID';
const cutOff = [`farewell ${invalid}`, 'closed'];
const settled = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

async function serve(handlers: FixtureOptions['handlers'] = {}) {
  const clock = new ManualClock();
  const { serve, connect } = fedListener();
  const { close } = await startFixture({ serve, clock, timers: memoryTimers(clock), handlers });
  const pass = (ms: number): void => {
    for (let left = ms; left > 0; left -= 1000) clock.advance(Math.min(left, 1000));
  };
  return { connect, greeted: () => connect().feed(greeting), pass, close };
}

function cutAt(bytes: Buffer, cuts: readonly number[]): Buffer[] {
  const places = [0, ...cuts.map((cut) => cut % (bytes.length + 1)).sort((a, b) => a - b)];
  return places.map((from, i) => bytes.subarray(from, places[i + 1]));
}

test('admitted records arrive as they were sent, wherever their bytes are cut', async () => {
  const sent = fc.array(fc.tuple(fc.nat(255), fc.uint8Array({ maxLength: 40 })));
  const property = fc.property(sent, fc.array(fc.nat(), { size: 'medium' }), (records, cuts) => {
    const taken: [number, Uint8Array][] = [];
    const isAdmitted = (kind: number): boolean => kind % 3 > 0;
    const reader = new RecordReader({
      admit: isAdmitted,
      take: (kind, body) => taken.push([kind, new Uint8Array(body)]),
    });
    const bytes = Buffer.concat(records.map(([kind, body]) => record(kind, body)));
    for (const chunk of cutAt(bytes, cuts)) reader.push(chunk);
    const expected = records.filter(([kind]) => isAdmitted(kind));
    assert.equal(taken, expected);
  });
  await fc.assert(property, { numRuns: 1000 });
});

const inputs: readonly (readonly [string, readonly Buffer[], readonly string[]])[] = [
  ['a good call', [get], ['OK']],
  ['no message', [opening('Get'), record(end)], [invalid]],
  ['two messages', [opening('Get'), request, request, record(end)], [invalid]],
  ['an unknown method', [opening('Got'), request, record(end)], ['THEMIS_CALL_UNKNOWN']],
  ['no time', [opening('Get', { 'grpc-timeout': '0m' })], ['THEMIS_DEADLINE_EXCEEDED']],
  ['a cancelled call', [opening('Session'), record(cancel), get], ['THEMIS_ABORTED', 'OK']],
  ['records of an ended call', [request, record(end), record(cancel), get], ['OK']],
  ['two calls at once', [opening('Session'), get], [invalid, ...cutOff]],
  ['a message after the end', [get, request], ['THEMIS_OUTCOME_UNKNOWN', ...cutOff]],
  ['an oversized message', [opening('Put'), record(message, get, 2 ** 31)], [invalid, ...cutOff]],
  ['oversized headers', [record(open, get, limits.rpcHeaderBytesMax + 1)], cutOff],
  ['headers that are no JSON', [record(open, Buffer.from('{'))], cutOff],
  ['headers that are null', [record(open, Buffer.from('null'))], cutOff],
  ['a header that is no text', [opening('Get', { traceparent: 1 })], cutOff],
  ['a record of servers', [record(status)], cutOff],
];

test('each broken rule ends its call or its connection with a typed error', async () => {
  const { connect, greeted, close } = await serve();
  for (const [name, chunks, expected] of inputs) {
    const socket = greeted().feed(...chunks);
    await settled();
    assert.equal(socket.ends(), expected, name);
  }
  for (const first of ['GET / HTTP/1.1\r\n', 'themis/2\r\n\r\n', '\x16\x03\x01']) {
    assert.equal(connect().feed(Buffer.from(first)).ends(), ['closed'], first);
  }
  await close();
});

test('mutated traffic throws nothing, and leaves the server whole', async () => {
  const { connect, greeted, close } = await serve();
  const session = [opening('Session'), record(message, Buffer.of(10, 2, 1, 2)), record(cancel)];
  const good = Buffer.concat([greeting, ...session, record(beat), opening('Scan'), request, get]);
  const changes = fc.array(fc.tuple(fc.nat(good.length - 1), fc.nat(255)), { maxLength: 4 });
  const property = fc.property(changes, fc.array(fc.nat()), async (changed, cuts) => {
    const bytes = Buffer.from(good);
    for (const [at, byte] of changed) bytes[at] = byte;
    const socket = connect().feed(...cutAt(bytes, cuts));
    await settled();
    assert.not.match(socket.ends().join(), 'THEMIS_ASSERTION');
    socket.destroy();
  });
  await fc.assert(property, { numRuns: Number(process.env['THEMIS_FUZZ_RUNS'] ?? 1000) });
  const socket = greeted().feed(get);
  await settled();
  assert.equal(socket.ends(), ['OK']);
  await close();
});

test('silence ends a connection, before its greeting, within a record and when idle', async () => {
  const { connect, greeted, pass, close } = await serve();
  const [mute, halfGreeted] = [connect(), connect().feed(greeting.subarray(0, 3))];
  const [idle, cut, alive] = [greeted(), greeted().feed(get.subarray(0, 9)), greeted()];
  pass(limits.rpcHandshakeMs);
  assert.equal([mute.destroyed, halfGreeted.destroyed, idle.destroyed], [true, true, false]);
  alive.feed(record(beat));
  pass(limits.callerIdleMs - limits.rpcKeepaliveMs);
  for (const one of [idle, cut])
    assert.equal(one.ends(), ['farewell THEMIS_UNAVAILABLE', 'closed']);
  assert.equal(alive.ends(), []);
  await close();
});

test('a client gets signs of life while its message travels slowly, or is not read', async () => {
  const { greeted, pass, close } = await serve({ session: (port) => port.pause() });
  const slow = greeted().feed(opening('Put'), record(message, Buffer.of(), 1000));
  const unread = greeted().feed(opening('Session'));
  for (let i = 0; i < 20; i++) {
    const before = [slow, unread].map(({ written }) => written.length);
    for (let half = 0; half < 2; half++) {
      slow.feed(Buffer.of(0));
      pass(limits.rpcKeepaliveMs / 2);
    }
    assert.ok([slow, unread].every(({ written }, at) => written.length > (before[at] ?? 0)));
  }
  await close();
});

test('a client that asks and never reads is cut off', async () => {
  const value = Buffer.alloc(limits.frameBytesMax);
  const { greeted, pass, close } = await serve({ get: async () => ({ value }) });
  const socket = greeted();
  socket.isRead = false;
  for (let i = 0; i < 20; i++) {
    socket.feed(get, record(beat));
    await settled();
  }
  assert.ok(socket.writableLength < limits.rpcWaitingBytesMax + 2 * value.length);
  pass(limits.rpcEndMs);
  assert.equal(socket.ends().slice(-2), ['farewell THEMIS_OVERLOADED', 'closed']);
  await close();
});

test('unfinished messages share a bounded memory, which their ends return', async () => {
  const { greeted, close } = await serve();
  const begin = (): FedSocket => {
    return greeted().feed(opening('Put'), record(message, Buffer.of(), limits.rpcMessageBytesMax));
  };
  const sockets = [begin()];
  while (sockets.at(-1)?.ends().length === 0 && sockets.length < 100) sockets.push(begin());
  assert.equal(sockets.at(-1)?.ends(), ['THEMIS_OVERLOADED']);
  sockets[0]?.destroy();
  await settled();
  assert.equal(begin().ends(), []);
  await close();
});

test('10,000 idle sessions take little memory, and leave room for calls', async () => {
  const { greeted, close } = await serve();
  const used = (): number => process.memoryUsage().heapUsed + process.memoryUsage().arrayBuffers;
  const before = used();
  const sockets = Array.from({ length: 10_000 }, () => greeted().feed(opening('Session')));
  const each = (used() - before) / sockets.length;
  assert.ok(each < 16 * 1024, `${each} bytes for a session`);
  const socket = greeted().feed(get);
  await settled();
  assert.equal(socket.ends(), ['OK']);
  await close();
});

test.run();
