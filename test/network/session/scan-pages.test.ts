/** The pages that a node reads for callers who do not take them. */
import { setImmediate } from 'node:timers/promises';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Caller } from '../../../src/network/frames/index.ts';
import { RemoteStore, serveStore } from '../../../src/network/session/index.ts';
import { DirectLink } from '../../../src/network/session/store-client/store-link.ts';
import { MiB } from '../../../src/runtime/base/index.ts';
import {
  keepProcessAlive,
  memoryFramePorts,
  nodeClock,
  nodeTimers,
} from '../../../src/runtime/io/index.ts';
import type { StoreCursor } from '../../../src/storage/state/index.ts';
import type { PublicStore } from '../../../src/store/contract/index.ts';
import { SnapshotPins } from '../../../src/store/scans/index.ts';

const timers = nodeTimers();
const value = Buffer.alloc(MiB);
const scansBytes = 8 * MiB;

async function turns(): Promise<void> {
  for (let turn = 0; turn < 50; turn++) await setImmediate();
}

test('a caller that stops reading gets pages within the budget, and blocks no other', async () => {
  const pins = new SnapshotPins({ clock: nodeClock(), timers, secondsMax: 0, scansBytes });
  let reads = 0;
  const iterate = (): StoreCursor => ({
    nextv: async () => [[Buffer.of(reads++), value]],
    seek: () => undefined,
    close: async () => undefined,
  });
  const scanned: Partial<PublicStore> = { pins, iterate };
  const connect = (isStalled: boolean) => {
    const [near, far] = memoryFramePorts(timers);
    // The connection takes a frame, and never drains.
    if (isStalled) far.send = () => false;
    serveStore(scanned as PublicStore, far);
    const caller = new Caller(near, { timers, keepAlive: keepProcessAlive });
    const store = new RemoteStore(new DirectLink(caller));
    const pages = Array.from({ length: 50 }, () => store.iterate({}).nextv(1));
    return { far, pages: Promise.allSettled(pages) };
  };
  const stalled = connect(true);
  await turns();
  assert.ok(reads > 0 && reads * value.length <= scansBytes, `${reads} pages`);
  const healthy = connect(false);
  assert.ok((await healthy.pages).every(({ status }) => status === 'fulfilled'));
  for (const { far } of [stalled, healthy]) far.end();
  await stalled.pages;
  await turns();
  assert.is(pins.memory.bytes, 0);
});

test.run();
