/** Streams out: in order, whatever order answers come in, and within a common pool of memory. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { KiB, MiB, ThemisError } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { partsOfRange, readInChunks } from '../../../src/storage/blob/blob-read-stream.ts';
import type { Manifest } from '../../../src/storage/blob/manifest.ts';
import { layoutOf, type StripeRange } from '../../../src/storage/blob/stripe-layout.ts';
import { codeOfFailure } from '../../fixtures/failures.ts';
import { settled } from './blob-fixture.ts';

const length = 41 * MiB;
const manifest: Manifest = {
  ...layoutOf({ data: 4, parity: 2 }, length),
  blob: 1,
  nonce: new Uint8Array(8),
  blockBytes: 65_536,
  digests: new Uint32Array(11 * 6),
};

const parts = partsOfRange(manifest, {});
const fullPool = () => ({ freeBytes: limits.downloadPoolBytes });

function reader() {
  const asked: { answer: () => void; fail: () => void }[] = [];
  const read = () =>
    new Promise<Buffer>((resolve, reject) => {
      const chunk = Buffer.of(asked.length);
      asked.push({
        answer: () => resolve(chunk),
        fail: () => reject(new ThemisError('THEMIS_BLOB_LOST', 'unreadable')),
      });
    });
  return { asked, read };
}

test('every byte comes once and in order, whatever the pool has', async () => {
  for (const freeBytes of [0, 500 * KiB, 2 * MiB, limits.downloadPoolBytes]) {
    const pool = { freeBytes };
    const read = async ({ stripe, from, to }: StripeRange) => {
      return Buffer.from(
        JSON.stringify([from, to].map((at) => stripe * manifest.stripeBytes + at)),
      );
    };
    let end = 5 * MiB + 3;
    const range = partsOfRange(manifest, { start: end, end: 30 * MiB - 1 });
    for await (const chunk of readInChunks(range, read, pool)) {
      const [from, to] = JSON.parse(chunk.toString());
      assert.is(from, end);
      end = to;
    }
    assert.equal([end, pool.freeBytes], [30 * MiB - 1, freeBytes]);
  }
});

test('1,000 paused downloads hold the pool and two blocks each; another passes', async () => {
  const pool = fullPool();
  const paused: AsyncGenerator<Buffer>[] = [];
  let heldBytes = 0;
  for (let download = 0; download < 1_000; download++) {
    const lengths: number[] = [];
    const read = async ({ from, to }: StripeRange) => Buffer.of(lengths.push(to - from));
    const chunks = readInChunks(parts, read, pool);
    const taken = 2 + (download % 7);
    for (let chunk = 0; chunk < taken; chunk++) await chunks.next();
    for (const length of lengths.slice(taken - 2)) heldBytes += length;
    paused.push(chunks);
  }
  assert.ok(heldBytes <= limits.downloadPoolBytes + 1_000 * 2 * limits.fragmentBlockBytes);
  const quick = await Array.fromAsync(readInChunks(parts, async () => Buffer.of(), pool));
  assert.is(quick.length, length / limits.fragmentBlockBytes);
  for (const chunks of paused) await chunks.return(undefined);
  assert.equal(pool, fullPool());
});

test('a chunk that fails ahead of the reader fails the stream at its place, once', async () => {
  const { asked, read } = reader();
  const chunks = readInChunks(parts, read, fullPool());
  const first = chunks.next();
  assert.is(asked.length, 1, 'the first chunk is read alone');
  asked[0]?.answer();
  await first;
  const second = chunks.next();
  await settled();
  assert.is(asked.length, 3);
  asked[2]?.fail();
  await settled();
  asked[1]?.answer();
  assert.equal([...((await second).value ?? [])], [1]);
  assert.is(await codeOfFailure(chunks.next()), 'THEMIS_BLOB_LOST');
  assert.is((await chunks.next()).done, true);
});

test.run();
