/** Large values are compressed in frames, and every way to read them gives their bytes. */
import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open, type Themis, type ThemisOptions } from '../../../src/index.ts';
import { KiB, MiB } from '../../../src/runtime/base/index.ts';
import { seededRandom } from '../../../src/runtime/io/index.ts';
import { loadKernel } from '../../../src/runtime/kernel/index.ts';
import { compressStripe, decompressFrames } from '../../../src/storage/blob/frames.ts';
import { decodeManifest, encodeManifest, lengthOf } from '../../../src/storage/blob/manifest.ts';
import {
  fillSlot,
  frameBytes,
  layoutOf,
  slotBytes,
  stripeLength,
} from '../../../src/storage/blob/stripe-layout.ts';
import { testAddon } from '../../fixtures/addon.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';

const { kernel } = loadKernel({ force: undefined });
const portable = loadKernel({ force: 'portable' }).kernel;

function noise(length: number): Buffer {
  const bytes = Buffer.alloc(length);
  seededRandom(length).stream('noise').fill(bytes);
  return bytes;
}

/** Its period is prime, so a frame in the wrong place has other bytes. */
function text(length: number): Buffer {
  return Buffer.alloc(length, noise(1_009));
}

/** A compressed stripe, a stripe of noise, and a last stripe with both kinds of frames. */
const mixed = Buffer.concat([text(4 * MiB), noise(4 * MiB + 300 * KiB), text(700 * KiB + 3)]);

function openBytes(folder: string, options: ThemisOptions = {}) {
  return open<string, Buffer>(folder, { valueEncoding: 'buffer', ...options });
}

async function assertReadable(db: Themis<string, Buffer>, key: string, value: Buffer) {
  assert.ok((await db.get(key))?.equals(value), 'get');
  assert.ok(db.getSync(key)?.equals(value), 'getSync');
  const borders = [0, frameBytes, 4 * MiB, 8 * MiB, 8 * MiB + 2 * frameBytes, value.length];
  for (const border of borders.filter((at) => at <= value.length)) {
    for (const reach of [1, frameBytes + 1]) {
      const [start, end] = [Math.max(0, border - reach), border + reach];
      const read = await buffer(db.getStream(key, { start, end }));
      assert.ok(read.equals(value.subarray(start, end)), `${start} to ${end}`);
    }
  }
}

testAddon(
  'a value is read whole and in ranges: healthy, degraded, repaired, portably',
  async () => {
    const folder = temporaryFolder();
    const small = text(100_000);
    const db = await openBytes(folder);
    await db.put('small', small);
    await db.putStream('mixed', Readable.from([mixed.subarray(0, 99), mixed.subarray(99)]));
    assert.is((await db.stat('mixed'))?.bytes, mixed.length);
    assert.ok((await db.contents()).largeBytes < 1.5 * 5 * MiB);
    await assertReadable(db, 'small', small);
    await assertReadable(db, 'mixed', mixed);
    await db.close();
    for (const device of ['device-0', 'device-3']) {
      for (const name of readdirSync(join(folder, device))) {
        rmSync(join(folder, device, name), { recursive: true });
      }
    }
    await db.open();
    await assertReadable(db, 'mixed', mixed);
    for (const { number, path, state } of await db.devices()) {
      if (state === 'failed') await db.replaceDevice(number, path);
    }
    assert.ok((await db.repair()).success && (await db.scrub()).success);
    assert.is((await db.stat('mixed'))?.large?.present, 18);
    await db.close();
    const withoutAddon = await openBytes(folder, { kernel: 'portable' });
    assert.ok((await withoutAddon.get('mixed'))?.equals(mixed));
    await withoutAddon.close();
  },
);

testAddon('more reads at once than their memory holds all end', async () => {
  const db = await openBytes(temporaryFolder());
  const value = text(4 * MiB);
  await db.put('a', value);
  const range = { start: 1, end: 3 * MiB };
  const reads = Array.from({ length: 16 }, () => buffer(db.getStream('a', range)));
  for (const read of await Promise.all(reads)) assert.ok(read.equals(value.subarray(1, 3 * MiB)));
  await db.close();
});

test('compression: false stores the bytes as they are', async () => {
  const db = await openBytes(temporaryFolder(), { compression: false });
  await db.put('a', text(MiB));
  assert.is((await db.contents()).largeBytes, 1.5 * MiB);
  await db.close();
});

testAddon('of noise only a sample of each frame is compressed, and the slot stays', () => {
  const stripe = { data: 3, parity: 1, offset: 0, length: MiB + 5 };
  const slab = new Uint8Array(slotBytes(stripe, stripe.length));
  fillSlot(slab, 0, stripe, noise(stripe.length));
  const before = Buffer.from(slab);
  let compressedBytes = 0;
  const compress = (bytes: Uint8Array): Buffer => {
    compressedBytes += bytes.length;
    return kernel.snappy?.compress(bytes) as Buffer;
  };
  const counting = { ...kernel, snappy: { compress, decompress: () => false } };
  assert.equal([...compressStripe(counting, slab, stripe)], [...Array(4).fill(frameBytes), 5]);
  assert.is(compressedBytes, 4 * 8 * KiB + 5);
  assert.ok(before.equals(slab));
});

testAddon('a block that is cut or has another length is refused by both kernels', () => {
  const block = kernel.snappy?.compress(text(10_000)) as Buffer;
  for (const one of [kernel, portable]) {
    for (const [stored, length] of [
      [block.subarray(0, -1), 10_000],
      [block, 9_999],
      [block, 10_001],
    ] as const) {
      const frames = Uint32Array.of(stored.length);
      const decompress = () => decompressFrames(one, stored, frames, new Uint8Array(length));
      assert.throws(decompress, /does not decompress/);
    }
  }
});

test('a compressed value has format 2, and its length where format 1 has it', () => {
  const layout = layoutOf({ data: 3, parity: 1 }, 4 * MiB + frameBytes);
  const names = { blob: 1, nonce: new Uint8Array(8), blockBytes: 64 * KiB };
  const frames = new Uint32Array(16 + 2).fill(100);
  const manifest = { ...layout, ...names, digests: new Uint32Array(8).fill(7), frames };
  const bytes = encodeManifest(kernel, manifest);
  assert.equal([bytes[4], lengthOf(bytes)], [2, layout.length]);
  const decoded = decodeManifest(kernel, bytes);
  assert.equal(decoded, manifest);
  assert.equal([stripeLength(decoded, 0), stripeLength(decoded, 1)], [1_600, 200]);
});

test.run();
