/** The chunks that downloads ask for ahead of their readers. */
import { setImmediate as turn } from 'node:timers/promises';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Answerer, Caller } from '../../../src/network/frames/index.ts';
import { methods } from '../../../src/network/session/calls/table.ts';
import { readChunks } from '../../../src/network/session/client/remote-values.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { memoryFramePorts } from '../../../src/runtime/io/index.ts';
import { ManualClock, memoryTimers } from '../../doubles/index.ts';

/** A node with endless values. `aheadBytes` takes each chunk for a full one. */
function connected() {
  const [near, far] = memoryFramePorts({ defer: setImmediate });
  const timers = memoryTimers(new ManualClock());
  let unread = 0;
  new Answerer(far, {
    timers,
    ended: () => undefined,
    serve: async (method): Promise<Uint8Array | undefined> => {
      if (method !== methods.nextChunk.number) return undefined;
      unread++;
      return Buffer.of(1);
    },
  });
  const caller = new Caller(near, { timers, keepAlive: () => () => undefined });
  const open = () => readChunks(caller, caller.newResource(), Promise.resolve());
  const settle = async (): Promise<void> => {
    while (caller.openCalls > 0) await turn();
  };
  const read = async (download: ReturnType<typeof open>, count: number, isSlow = false) => {
    for (let left = count; left > 0; left--, unread--) {
      await download.next();
      if (isSlow) await settle();
    }
    await settle();
  };
  return { open, read, aheadBytes: () => unread * limits.messagePartBytes };
}

test('the window grows for a reader that waits, and not for a slow one', async () => {
  const [quick, slow] = [connected(), connected()];
  await quick.read(quick.open(), 100);
  await slow.read(slow.open(), 100, true);
  assert.is(quick.aheadBytes(), limits.streamAheadBytesMax - limits.messagePartBytes);
  assert.ok(slow.aheadBytes() <= limits.streamAheadBytesMax / 4);
});

test('1,000 paused downloads share one pool, and a further download passes', async () => {
  const { open, read, aheadBytes } = connected();
  const paused = Array.from({ length: 1_000 }, open);
  await Promise.all(paused.map((download) => read(download, 1)));
  await read(open(), 20);
  const held = aheadBytes();
  assert.ok(held <= limits.streamPoolBytes);
  for (const download of paused) await download.return();
  await read(open(), 100);
  assert.is(aheadBytes() - held, limits.streamAheadBytesMax - limits.messagePartBytes);
});

test.run();
