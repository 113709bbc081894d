/** Servers that break the rules, go away or say nothing: how a call to them ends. */
import type { Socket } from 'node:net';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf, messageOf, type ThemisError } from '../../src/base/index.js';
import { limits } from '../../src/config/index.js';
import { nodeTimers } from '../../src/io/index.js';
import { ShardingServiceDefinition } from '../../src/rpc/generated/themis/v1/sharding.js';
import { type RpcChannel, RpcClient } from '../../src/rpc/index.js';
import { ManualClock, memoryTimers } from '../doubles/index.js';
import { frame, header, message, u32 } from './frames-by-hand.js';
import { startFixture } from './rpc-fixture.js';
import { serve } from './server-by-hand.js';

const service = ShardingServiceDefinition;
const { methods } = service;
const [data, headers, reset, push, ping, goAway, grow, more] = [0, 1, 3, 5, 6, 7, 8, 9] as const;
const none = Buffer.alloc(0);
const settings = frame(4, 0, 0);
const status200 = Buffer.from([0x88]);
const type = header('content-type', 'application/grpc');
/** The value `a`. */
const answer = message(Buffer.from([10, 1, 97]));
const begun = frame(headers, 4, 1, status200, type);
const value = frame(data, 0, 1, answer);
const ended = frame(headers, 5, 1, header('grpc-status', '0'));

function httpStatus(status: string): Buffer {
  return Buffer.from(`\x08\x03${status}`);
}

const unknown = 'THEMIS_OUTCOME_UNKNOWN';

const answers: readonly (readonly [name: string, frames: readonly Buffer[], outcome: string])[] = [
  ['a good answer', [begun, value, ended], 'a'],
  [
    'an answer in frames of one byte',
    [begun, ...[...answer].map((byte) => frame(data, 0, 1, Buffer.from([byte]))), ended],
    'a',
  ],
  [
    'padding',
    [
      frame(headers, 12, 1, Buffer.from([3]), status200, type, Buffer.alloc(3)),
      frame(data, 8, 1, Buffer.from([4]), answer, Buffer.alloc(4)),
      ended,
    ],
    'a',
  ],
  [
    'headers in parts',
    [frame(headers, 0, 1, status200), frame(more, 0, 1), frame(more, 4, 1, type), value, ended],
    'a',
  ],
  [
    'frames of a later version',
    [frame(66, 0, 0, u32(1)), begun, frame(66, 0, 1), value, ended],
    'a',
  ],
  ['a hint before the answer', [frame(headers, 4, 1, httpStatus('103')), begun, value, ended], 'a'],
  ['GOAWAY behind the call', [frame(goAway, 0, 0, u32(1, 0)), begun, value, ended], 'a'],
  ['GOAWAY before the call', [frame(goAway, 0, 0, u32(0, 0))], 'THEMIS_UNAVAILABLE'],
  ['GOAWAY for too many calls', [frame(goAway, 0, 0, u32(0, 11))], 'THEMIS_OVERLOADED'],
  ['a refused call', [frame(reset, 0, 1, u32(7))], 'THEMIS_UNAVAILABLE'],
  ['a cancelled call', [frame(reset, 0, 1, u32(8))], unknown],
  ['a call that failed', [begun, frame(reset, 0, 1, u32(2))], unknown],
  [
    'a status alone',
    [frame(headers, 5, 1, status200, header('grpc-status', '8'))],
    'THEMIS_OVERLOADED',
  ],
  [
    'a status of a later version',
    [begun, frame(headers, 5, 1, header('grpc-status', '99'))],
    unknown,
  ],
  ['no status', [begun, value, frame(headers, 5, 1, header('x', 'y'))], unknown],
  ['no status and no headers', [begun, frame(data, 1, 1, answer)], unknown],
  ['a proxy without the page', [frame(headers, 5, 1, httpStatus('404'))], 'THEMIS_CALL_UNKNOWN'],
  ['a proxy without a server', [frame(headers, 4, 1, httpStatus('503'))], 'THEMIS_UNAVAILABLE'],
  ['no message', [begun, ended], unknown],
  ['two messages', [begun, value, value, ended], unknown],
  ['a truncated message', [begun, frame(data, 0, 1, message(none, 7)), ended], unknown],
  ['an oversized message', [begun, frame(data, 0, 1, message(none, 2 ** 31))], unknown],
  ['a compressed message', [begun, frame(data, 0, 1, message(none, 0, 1))], unknown],
  [
    'bytes that are no message',
    [begun, frame(data, 0, 1, message(Buffer.alloc(9, 255))), ended],
    unknown,
  ],
  ['another protocol', [Buffer.from('HTTP/1.1 400 Bad Request\r\n\r\n')], unknown],
  ['a frame that is too long', [frame(data, 0, 1, Buffer.alloc(16_385))], unknown],
  ['data of a call that was not made', [frame(data, 0, 3)], unknown],
  ['headers of a call that was not made', [frame(headers, 5, 3, status200)], unknown],
  ['headers that refer to nothing', [frame(headers, 5, 1, Buffer.from([0xff, 9]))], unknown],
  [
    'headers that never end',
    [frame(headers, 0, 1), ...Array.from({ length: 1000 }, () => frame(more, 0, 1))],
    unknown,
  ],
  ['a push', [frame(push, 4, 1, u32(2))], unknown],
  ['a ping of seven bytes', [frame(ping, 0, 0, Buffer.alloc(7))], unknown],
  ['a window that grows by nothing', [frame(grow, 0, 0, u32(0))], unknown],
  ['a window that is too large', [frame(grow, 0, 0, u32(2 ** 31 - 1))], unknown],
];

/** Resolves when the headers of a call have come. */
function called(socket: Socket): Promise<void> {
  let received = Buffer.alloc(0);
  return new Promise((resolve) => {
    const take = (chunk: Buffer): void => {
      received = Buffer.concat([received, chunk]);
      if (!hasCall(received)) return;
      socket.off('data', take).resume();
      resolve();
    };
    socket.on('data', take);
  });
}

/** Sends the frames behind the headers of a call, and then ends the connection if asked. */
function answering(frames: readonly Buffer[], isLast = false): (socket: Socket) => void {
  return async (socket) => {
    socket.write(settings);
    await called(socket);
    socket.write(Buffer.concat(frames));
    if (isLast) socket.end();
  };
}

function hasCall(received: Buffer): boolean {
  for (let at = 24; at + 9 <= received.length; at += 9 + received.readUIntBE(at, 3)) {
    if (received[at + 3] === headers) return true;
  }
  return false;
}

/** The value that came, or the code of the error. */
async function outcome(channel: RpcChannel): Promise<string> {
  const request = { key: Buffer.from('a'), maxStalenessMs: 0 };
  try {
    const found = await channel.call(service, methods.get, request, { timeoutMs: 30_000 });
    return String(found.value);
  } catch (error) {
    return String(codeOf(error));
  }
}

test('what a server says decides how the call ends', async () => {
  for (const [name, frames, expected] of answers) {
    const { channel, close } = await serve(answering(frames), nodeTimers());
    assert.is(await outcome(channel), expected, name);
    await close();
  }
});

test('a call fails with its connection, and the next one makes another', async () => {
  for (const frames of [[], [begun], [begun, value], [value.subarray(0, 11)]]) {
    const { channel, sockets, close } = await serve(answering(frames, true), nodeTimers());
    assert.is(await outcome(channel), unknown);
    assert.is(await outcome(channel), unknown);
    assert.is(sockets.length, 2);
    await close();
  }
  const { channel, close } = await serve(() => undefined, nodeTimers());
  await close();
  assert.is(await outcome(channel), 'THEMIS_UNAVAILABLE', 'nobody listens');
});

test('a server that says nothing is given up, before its settings and after', async () => {
  const greetings = [
    { greeting: none, isKnown: false, expected: /^There is no connection .* within 4000 ms\.$/ },
    {
      greeting: settings,
      isKnown: true,
      expected: /^The connection .* lost: .* within 2000 ms\.$/,
    },
  ];
  for (const { greeting, isKnown, expected } of greetings) {
    const clock = new ManualClock();
    let begin = (): void => undefined;
    const isBegun = new Promise<void>((resolve) => {
      begin = resolve;
    });
    const { channel, close } = await serve(async (socket) => {
      socket.write(greeting);
      if (isKnown) await called(socket);
      begin();
    }, memoryTimers(clock));
    const port = channel.openSession();
    const failure = new Promise((ended) => {
      port.listener = { received: () => undefined, drained: () => undefined, ended };
    });
    let isOver = false;
    failure.then(() => {
      isOver = true;
    });
    await isBegun;
    for (; !isOver; await new Promise(setImmediate)) clock.advance(limits.rpcKeepaliveMs);
    const error = await failure;
    assert.is(codeOf(error), 'THEMIS_UNAVAILABLE');
    assert.match(messageOf(error), expected);
    // The first session was never sent, so none of its writes can have happened.
    assert.is((error as ThemisError).hints.wasSent, isKnown ? undefined : false);
    assert.is(clock.nextAlarmMs(), null, 'no timer is left');
    await close();
  }
});

test('an idle connection to a server that answers lives', async () => {
  const clock = new ManualClock();
  const addresses = new Set<string>();
  const { server, close } = await startFixture({
    handlers: {
      get: async (_, { peer }) => {
        addresses.add(peer.address);
        return { value: Buffer.from('a') };
      },
    },
  });
  const client = new RpcClient({ certificates: null, timers: memoryTimers(clock) });
  const channel = client.channel(`127.0.0.1:${server.port}`);
  for (let i = 0; i < 10; i++) {
    assert.is(await outcome(channel), 'a');
    clock.advance(limits.rpcKeepaliveMs);
    // The answer to the ping comes before that to the call.
  }
  assert.is(addresses.size, 1);
  channel.close();
  await close();
});

test.run();
