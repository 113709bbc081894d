/** Servers that break the rules, go away or say nothing: how a call to them ends. */
import { once } from 'node:events';
import { Socket } from 'node:net';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { greeting, recordKinds, statusBody } from '../../../src/network/rpc/bare/records.ts';
import { ClientConnection } from '../../../src/network/rpc/client/client-connection.ts';
import { statusOf } from '../../../src/network/rpc/error-status.ts';
import { ShardingServiceDefinition } from '../../../src/network/rpc/generated/themis/v1/sharding.ts';
import { type RpcChannel, RpcClient } from '../../../src/network/rpc/index.ts';
import { codeOf, messageOf, ThemisError } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { nodeTimers } from '../../../src/runtime/io/index.ts';
import { ManualClock, memoryTimers } from '../../doubles/index.ts';
import { record } from './records-by-hand.ts';
import { startFixture } from './rpc-fixture.ts';
import { serve } from './server-by-hand.ts';

const service = ShardingServiceDefinition;
const { message, status, beat, farewell, open } = recordKinds;
/** The value `a`. */
const value = record(message, Buffer.of(10, 1, 97));
const ended = record(status, Buffer.of(0));
const refusal = statusBody(statusOf(new ThemisError('THEMIS_UNAUTHENTICATED', 'Revoked.')));
const unknown = 'THEMIS_OUTCOME_UNKNOWN';

/** The server closes the connection after these bytes. */
const answers: readonly (readonly [name: string, bytes: readonly Buffer[], outcome: string])[] = [
  ['a good answer', [record(beat), value, record(beat), ended], 'a'],
  ['a refusal', [record(status, refusal)], 'THEMIS_UNAUTHENTICATED'],
  ['a farewell', [record(farewell, refusal)], 'THEMIS_UNAUTHENTICATED unsent'],
  ['a code alone', [record(status, Buffer.of(8))], 'THEMIS_OVERLOADED'],
  ['a code of a later version', [record(status, Buffer.of(99))], unknown],
  ['nothing', [], unknown],
  ['no status', [value], unknown],
  ['an empty status', [value, record(status)], unknown],
  ['no message', [ended], unknown],
  ['two messages', [value, value, ended], unknown],
  ['a cut message', [value.subarray(0, 6)], unknown],
  ['an oversized message', [record(message, value, 2 ** 31)], unknown],
  ['no protobuf', [record(message, Buffer.alloc(9, 255)), ended], unknown],
  ['a record of clients', [record(open), value, ended], unknown],
];

/** The value that came, or the code of the error. */
async function outcome(channel: RpcChannel, signal?: AbortSignal): Promise<string> {
  const request = { key: Buffer.from('a'), maxStalenessMs: 0 };
  try {
    const options = { timeoutMs: 30_000, signal };
    return String((await channel.call(service, service.methods.get, request, options)).value);
  } catch (error) {
    return `${codeOf(error)}${(error as ThemisError).hints.wasSent === false ? ' unsent' : ''}`;
  }
}

test('the bytes of a server decide how a call ends', async () => {
  for (const [name, bytes, expected] of answers) {
    const { channel, close } = await serve((socket) => {
      socket.resume().end(Buffer.concat([greeting, ...bytes]));
    }, nodeTimers());
    assert.is(await outcome(channel), expected, name);
    await close();
  }
});

test('nothing is sent to a server that is absent, or speaks another protocol', async () => {
  const { channel, close } = await serve((socket) => {
    socket.resume().end('HTTP/1.1 400 Bad Request\r\n\r\n');
  }, nodeTimers());
  assert.is(await outcome(channel), 'THEMIS_UNAVAILABLE unsent');
  await close();
  assert.is(await outcome(channel), 'THEMIS_UNAVAILABLE unsent');
});

test('a server that says nothing is given up, before its greeting and after', async () => {
  const expected = [/^There is no connection .* 4000 ms\.$/, /^The connection .* 2000 ms\.$/];
  for (const greets of [false, true]) {
    const clock = new ManualClock();
    const { channel, sockets, close } = await serve((socket) => {
      socket.once('data', () => greets && socket.write(greeting));
    }, memoryTimers(clock));
    const errors: unknown[] = [];
    const port = channel.openSession();
    port.listener = { ...port.listener, ended: (error) => errors.push(error) };
    const awaitedBytes = greeting.length + Number(greets);
    while ((sockets[0]?.bytesRead ?? 0) < awaitedBytes) {
      await new Promise(setImmediate);
      clock.advance(0);
    }
    while (errors.length === 0) {
      await new Promise(setImmediate);
      clock.advance(limits.rpcKeepaliveMs);
    }
    assert.is(codeOf(errors[0]), 'THEMIS_UNAVAILABLE');
    assert.match(messageOf(errors[0]), expected[Number(greets)] as RegExp);
    assert.is((errors[0] as ThemisError).hints.wasSent, greets ? undefined : false);
    await close();
  }
});

test('a connection without a call seldom asks for a sign of life, and ends without one', () => {
  const clock = new ManualClock();
  const seen = { beats: 0, isClosed: false };
  const socket = Object.assign(new Socket(), { write: () => ++seen.beats > 0 });
  const owner = { free: () => undefined, closed: () => Object.assign(seen, { isClosed: true }) };
  const timers = { ...memoryTimers(clock), defer: (task: () => void) => task() };
  const connection = new ClientConnection(socket, 'a:1', timers, owner);
  clock.advance(limits.rpcIdleBeatMs);
  connection.push(record(beat));
  clock.advance(limits.rpcIdleBeatMs);
  assert.equal(seen, { beats: 2, isClosed: false });
  clock.advance(limits.rpcKeepaliveMs);
  assert.ok(seen.isClosed);
});

test('idle connections end with one whose server has gone silent', async () => {
  const clock = new ManualClock();
  let isSilent = false;
  const { channel, sockets, close } = await serve(
    (socket) => {
      socket.once('data', () => {
        socket.write(greeting);
        socket.on('data', (bytes) => {
          if (!isSilent && bytes[0] === open) socket.write(Buffer.concat([value, ended]));
        });
      });
    },
    { ...memoryTimers(clock), defer: setImmediate },
  );
  assert.equal(await Promise.all([outcome(channel), outcome(channel)]), ['a', 'a']);
  isSilent = true;
  const closed = sockets.map((socket) => once(socket, 'close'));
  const lost = outcome(channel);
  for (let looks = 0; looks < 2; looks++) {
    clock.advance(limits.rpcKeepaliveMs);
    await new Promise(setImmediate);
  }
  assert.is(await lost, unknown);
  assert.is((await Promise.all(closed)).length, 2);
  await close();
});

test('a call that its caller gives up ends at both ends, and its connection goes on', async () => {
  const addresses = new Set<string>();
  const controller = new AbortController();
  let aborted: Promise<unknown> | null = null;
  const fixture = await startFixture({
    handlers: {
      get: async (_, { signal, peer }) => {
        addresses.add(peer.address);
        aborted ??= once(signal, 'abort');
        controller.abort();
        await aborted;
        return { value: Buffer.from('a') };
      },
    },
  });
  const client = new RpcClient({ certificates: null, timers: nodeTimers() });
  const channel = client.channel(`127.0.0.1:${fixture.server.port}`);
  assert.is(await outcome(channel, controller.signal), 'THEMIS_ABORTED');
  assert.is(await outcome(channel, controller.signal), 'THEMIS_ABORTED');
  await aborted;
  for (let i = 0; i < 10; i++) assert.is(await outcome(channel), 'a');
  // The second call may begin before the status of the first has come.
  assert.ok(addresses.size <= 2);
  channel.close();
  await fixture.close();
});

test('a status fits into the 8 KiB of headers that clients take, whatever its letters', () => {
  const { message, details } = statusOf(new ThemisError('THEMIS_IO', '€😀'.repeat(10_000)));
  assert.ok(encodeURIComponent(message).length + (4 / 3) * (details?.length ?? 0) < 6 * 1024);
});

test.run();
