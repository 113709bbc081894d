/** The pages that a scan keeps in flight, over a modelled link. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { RemoteCursor } from '../../../src/network/session/client/remote-cursor.ts';
import { VirtualTime } from '../resilience/virtual-time.ts';

const pages = 200;

/** The link sends one page in `pageMs`. The reader takes `readMs` for each. */
async function scan(roundTripMs: number, pageMs: number, readMs = 0) {
  const time = new VirtualTime();
  const nowMs = () => time.clock.monotonicMs();
  const startMs = nowMs();
  let [asked, read, freeMs, aheadMax] = [0, 0, 0, 0];
  const call = async () => {
    const isEnd = asked++ >= pages;
    aheadMax = Math.max(aheadMax, asked - read);
    freeMs = Math.max(freeMs, nowMs() + roundTripMs) + (isEnd ? 0 : pageMs);
    await time.after(freeMs - nowMs());
    return isEnd ? [] : [[Buffer.of(1), Buffer.of(2)]];
  };
  const caller = { call, nowMs, pin: () => () => undefined } as never;
  const cursor = new RemoteCursor(caller, 1, Promise.resolve());
  const readAll = async (): Promise<void> => {
    for (; (await cursor.nextv(1_000)).length > 0; read++) if (readMs > 0) await time.after(readMs);
  };
  await time.until(readAll());
  assert.is(read, pages);
  return { share: (pages * pageMs) / (nowMs() - startMs), aheadMax };
}

test('a distant scan keeps more than half of the rate of its link', async () => {
  const { share } = await scan(20, 2);
  assert.ok(share > 0.5, `${share}`);
});

test('a scan queues few pages on a narrow link', async () => {
  const { share, aheadMax } = await scan(2, 100);
  assert.ok(share > 0.9 && aheadMax <= 4, `${share}, ${aheadMax} pages`);
});

test('a slow reader buffers few pages', async () => {
  const { aheadMax } = await scan(20, 2, 100);
  assert.ok(aheadMax <= 4, `${aheadMax} pages`);
});

test.run();
