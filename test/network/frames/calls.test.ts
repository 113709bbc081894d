/** Calls over a connection: many at a time, in few frames, with bounds, and an end for each. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Answerer, Caller, Resources } from '../../../src/network/frames/index.ts';
import { codeOf, ThemisError } from '../../../src/runtime/base/index.ts';
import { bodyOf, bodyReader, retainable } from '../../../src/runtime/codec/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { type FramePort, memoryFramePorts } from '../../../src/runtime/io/index.ts';
import { ManualClock, memoryTimers } from '../../doubles/index.ts';
import { codeOfFailure } from '../../fixtures/failures.ts';
import { BusyLoop } from '../resilience/busy-loop.ts';

interface Line {
  readonly caller: Caller;
  /** Frames that the caller sent, and those that it received. */
  readonly frames: { sent: number; received: number };
  readonly near: FramePort;
  readonly far: FramePort;
  /** Methods in the order in which they were begun. */
  readonly begun: number[];
  readonly hasEnded: () => boolean;
  readonly advance: (ms: number) => void;
}

/** Answers method 1 with nothing, 2 with its arguments, 3 never, 4 with an error, 5 with zeros. */
function connected(partBytesMax: number = limits.messageInPartsBytesMax): Line {
  const [near, far] = memoryFramePorts({ defer: setImmediate });
  const clock = new ManualClock();
  const timers = memoryTimers(clock);
  const frames = { sent: 0, received: 0 };
  const begun: number[] = [];
  let hasEnded = false;
  const send = near.send.bind(near);
  near.send = (frame) => {
    frames.sent++;
    return send(frame);
  };
  new Answerer(far, {
    timers,
    ended: () => {
      hasEnded = true;
    },
    serve: async (method, body): Promise<Uint8Array | undefined> => {
      begun.push(method);
      if (method === 2) return Buffer.from(body.rest());
      if (method === 3) return new Promise(() => undefined);
      if (method === 5) return Buffer.alloc(body.varint());
      if (method !== 1) throw new ThemisError('THEMIS_NOT_LEADER', 'no', undefined, { leader: 7 });
      return undefined;
    },
  });
  const caller = new Caller(near, { timers, keepAlive: () => () => undefined, partBytesMax });
  const { listener } = near;
  near.listener = {
    ...listener,
    received: (frame) => {
      frames.received++;
      listener.received(frame);
    },
    drained: () => listener.drained(),
    ended: (error) => listener.ended(error),
  };
  const advance = (ms: number): void => clock.advance(ms);
  return { caller, frames, near, far, begun, hasEnded: () => hasEnded, advance };
}

function echo(caller: Caller, bytes: Uint8Array): Promise<number> {
  caller.begin(2).rest(bytes);
  return caller.read((body) => body?.left ?? 0);
}

test('a thousand calls of one turn take a few frames each way, and begin in order', async () => {
  const { caller, frames, begun } = connected();
  const calls = Array.from({ length: 1_000 }, (_, i) => {
    if (i % 2 === 0) return echo(caller, Buffer.alloc(100));
    caller.begin(1);
    return caller.write().then(() => 100);
  });
  assert.ok((await Promise.all(calls)).every((length) => length === 100));
  assert.ok(frames.sent <= 3, `${frames.sent} frames were sent`);
  assert.ok(frames.received <= 3, `${frames.received} frames came`);
  assert.equal(
    begun,
    begun.map((_, i) => 2 - (i % 2)),
  );
  caller.close();
});

test('messages of any length arrive whole, and short ones pass long answers', async () => {
  const { caller } = connected();
  const lengths = [0, 1, 65_535, 65_536, limits.messagePartBytes, 5_000_000];
  const echoed = await Promise.all(lengths.map((length) => echo(caller, Buffer.alloc(length))));
  assert.equal(echoed, lengths);
  const order: string[] = [];
  caller.begin(5).varint(50_000_000);
  const long = caller.read(() => order.push('long'));
  await new Promise((resolve) => setImmediate(resolve));
  await echo(caller, Buffer.alloc(1)).then(() => order.push('short'));
  await long;
  assert.equal(order, ['short', 'long']);
  caller.close();
});

test('a burst of long answers arrives in the memory of a few, and a short one passes', async () => {
  const answerBytes = limits.interleavedBytesMax / 4;
  const { caller } = connected(answerBytes + limits.interleavedBytesMax);
  const lengths = [...Array(12).fill(answerBytes), limits.messagePartBytes];
  const arrived: number[] = [];
  const answers = lengths.map((length) => {
    caller.begin(5).varint(length);
    return caller.read((body) => arrived.push(body?.left ?? 0));
  });
  await Promise.all(answers);
  assert.is(arrived.length, lengths.length);
  assert.ok(arrived.indexOf(limits.messagePartBytes) <= 1);
  caller.close();
});

test('an error travels with its code and its hints, and the others go on', async () => {
  const { caller } = connected();
  caller.begin(4);
  const refused = caller.write().catch((error: unknown) => error);
  assert.is(await echo(caller, Buffer.alloc(3)), 3);
  const error = (await refused) as ThemisError;
  assert.is(error.code, 'THEMIS_NOT_LEADER');
  assert.equal(error.hints, { leader: 7 });
  caller.close();
});

test('without an answer, a write may have happened, and a read has not', async () => {
  const { caller, far, hasEnded } = connected();
  caller.begin(3);
  const write = codeOfFailure(caller.write());
  caller.begin(3);
  const read = codeOfFailure(caller.read(() => undefined));
  await echo(caller, Buffer.alloc(1));
  far.end();
  assert.is(await write, 'THEMIS_OUTCOME_UNKNOWN');
  assert.is(await read, 'THEMIS_CLOSED');
  await new Promise((resolve) => setImmediate(resolve));
  assert.ok(hasEnded());
  assert.throws(() => caller.begin(1), /closed/);
});

test('a write over a connection that could not be made has not happened', async () => {
  const { caller, near } = connected();
  caller.begin(3);
  const write = codeOfFailure(caller.write());
  const hints = { wasSent: false } as const;
  near.listener.ended(new ThemisError('THEMIS_UNAVAILABLE', 'refused', undefined, hints));
  assert.is(await write, 'THEMIS_UNAVAILABLE');
});

test('an end that gives no sign of life is given up, and one that does is not', async () => {
  const { caller, far, advance } = connected();
  await echo(caller, Buffer.alloc(1));
  for (let i = 0; i < 20; i++) {
    advance(limits.callerIdleMs / 4);
    for (let turn = 0; turn < 4; turn++) await new Promise((resolve) => setImmediate(resolve));
  }
  assert.is(caller.ended, null);
  far.send = () => true;
  for (let i = 0; i < 6; i++) {
    advance(limits.callerIdleMs / 4);
    for (let turn = 0; turn < 4; turn++) await new Promise((resolve) => setImmediate(resolve));
  }
  assert.is(codeOf(caller.ended), 'THEMIS_CLOSED');
});

test('a caller that does not read its answers is served no further', async () => {
  const { caller, near, begun } = connected();
  await echo(caller, Buffer.alloc(1));
  near.pause();
  const answers: Promise<number>[] = [];
  for (let i = 0; i < 60; i++) {
    answers.push(echo(caller, Buffer.alloc(1 << 20)));
    await new Promise((resolve) => setImmediate(resolve));
  }
  assert.ok(begun.length < 30, `${begun.length} calls were begun`);
  near.resume();
  assert.is((await Promise.all(answers)).length, 60);
  caller.close();
});

/** A frame of one message. */
function frameOf(kind: number, number: number, body: Uint8Array, length = body.length): Buffer {
  return bodyOf((frame) => {
    frame.u32(length);
    frame.u8(kind);
    frame.u32(number);
    frame.rest(body);
  });
}

const hello = frameOf(1, 0x53_4d_48_54, Uint8Array.of(2, 2));
const call = frameOf(2, 1, Uint8Array.of(1));

const foreign: readonly [what: string, frames: readonly Uint8Array[], code: string][] = [
  ['a call without a hello', [call], 'THEMIS_FORMAT_NEWER'],
  ['another protocol', [Buffer.from('GET / HTTP/1.1\r\n\r\n')], 'THEMIS_MESSAGE_INVALID'],
  [
    'a version from the future',
    [frameOf(1, 0x53_4d_48_54, Uint8Array.of(90, 91))],
    'THEMIS_FORMAT_NEWER',
  ],
  ['a message that was cut', [hello, frameOf(2, 1, Uint8Array.of(1), 9)], 'THEMIS_MESSAGE_INVALID'],
  [
    'a whole call before one that was cut',
    [hello, Buffer.concat([call, call.subarray(0, 5)])],
    'THEMIS_MESSAGE_INVALID',
  ],
  ['an answer to the answering end', [hello, frameOf(4, 1, call)], 'THEMIS_MESSAGE_INVALID'],
];

for (const [what, frames, code] of foreign) {
  test(`${what} ends the connection with a reason, and nothing is done`, async () => {
    const [near, far] = memoryFramePorts({ defer: setImmediate });
    const timers = memoryTimers(new ManualClock());
    let begun = 0;
    const ended = new Promise<void>((resolve) => {
      const serve = async (): Promise<void> => {
        begun++;
      };
      new Answerer(far, { timers, serve, ended: resolve });
    });
    const answers: Buffer[] = [];
    near.listener.received = (frame) => answers.push(Buffer.from(frame));
    for (const frame of frames) near.send(frame);
    await ended;
    await new Promise((resolve) => setImmediate(resolve));
    assert.is(begun, 0);
    assert.match(Buffer.concat(answers).toString('latin1'), code);
  });
}

test('numbers and bytes are read as they were written, and not beyond their end', () => {
  const numbers = [0, 1, 127, 128, 300, 2 ** 32, Number.MAX_SAFE_INTEGER];
  const body = bodyOf((out) => {
    for (const number of numbers) out.varint(number);
    out.text('é');
  }, 1);
  const reader = bodyReader(body);
  assert.equal(
    numbers.map(() => reader.varint()),
    numbers,
  );
  assert.is(reader.text(), 'é');
  assert.is(codeOf(caught(() => reader.u8())), 'THEMIS_MESSAGE_INVALID');
  assert.is(
    codeOf(caught(() => reader.reset(Buffer.alloc(12, 0xff)).varint())),
    'THEMIS_MESSAGE_INVALID',
  );
});

function caught(work: () => unknown): unknown {
  try {
    return work();
  } catch (error) {
    return error;
  }
}

test('bytes that are kept keep little other memory', () => {
  const received = Buffer.allocUnsafeSlow(8 * Buffer.poolSize);
  const kept = (bytes: number): number => {
    const body = bodyReader(received.subarray(0, bytes));
    return retainable(body.rest()).buffer.byteLength;
  };
  assert.ok(kept(256) <= Buffer.allocUnsafe(1).buffer.byteLength);
  assert.is(kept(received.length / 2), received.length, 'a large part is not copied');
});

test('what is open is closed once, by its caller or with the connection', () => {
  const resources = new Resources();
  const closed: number[] = [];
  for (const number of [1, 2, 3]) resources.add(number, { close: () => closed.push(number) });
  resources.close(2);
  resources.close(2);
  assert.is(
    codeOf(caught(() => resources.add(3, { close: () => closed.push(4) }))),
    'THEMIS_MESSAGE_INVALID',
  );
  resources.closeAll();
  resources.closeAll();
  assert.equal(closed, [2, 4, 1, 3]);
});

test('a burst of calls lets the event loop turn, and keeps its order', async () => {
  const { caller, begun } = connected();
  const methods = Array.from({ length: 10_000 }, (_, at) => 1 + (at % 2));
  let [before, most] = [0, 0];
  const turn = (): void => {
    most = Math.max(most, begun.length - before);
    before = begun.length;
    if (before < methods.length) setImmediate(turn);
  };
  turn();
  const calls = methods.map((method) => {
    caller.begin(method);
    return caller.read(() => undefined);
  });
  await Promise.all(calls);
  turn();
  assert.equal(begun, methods);
  assert.ok(most <= 2_048, `${most} calls in one turn`);
});

test('a close does not give writes up for the time in which the process did not run', async () => {
  const loop = new BusyLoop();
  const [near] = memoryFramePorts(loop.timers);
  const caller = new Caller(near, { timers: loop.timers, keepAlive: () => () => undefined });
  caller.begin(3);
  const write = caller.write().catch(codeOf);
  const written = caller.written().then(() => 'given up');
  await loop.run(4, limits.closeStalledMs);
  assert.is(await Promise.race([written, 'waits']), 'waits');
  await loop.run(60, 250);
  assert.is(await written, 'given up');
  caller.close();
  await write;
});

test.run();
