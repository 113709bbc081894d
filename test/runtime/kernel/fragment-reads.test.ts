/**
 * Reads by the addon: what was written is read, every flipped bit is noticed as src/storage/device
 * notices it, and calls that make no sense are refused. test/storage/blob/blob-reader.test.ts has
 * lost fragments and frames.
 */
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf, must } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { nodeFileSystem } from '../../../src/runtime/io/index.ts';
import {
  type AddonPiece,
  type AddonSource,
  type FragmentReads,
  portableKernel as kernel,
  loadCodingKernel,
  loadFragmentReads,
  loadKernel,
} from '../../../src/runtime/kernel/index.ts';
import {
  type FragmentFields,
  fragmentFootprint,
  fragmentHeaderBytes,
  placeFragment,
  sealFragment,
} from '../../../src/storage/device/fragment.ts';
import { FragmentReader } from '../../../src/storage/device/index.ts';
import { testAddon } from '../../fixtures/addon.ts';
import * as fc from '../../fixtures/properties.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { testIf } from '../../runner/skip.ts';

const clusterId = new Uint8Array(16).fill(5);
const nonce = new Uint8Array(8).fill(6);

const best = [
  loadKernel({ force: undefined }).kernel.name,
  loadCodingKernel().kernel.name,
] as const;
const testReads = testIf(
  loadFragmentReads(...best, clusterId) !== null,
  'the addon and vectored reads',
);

function fieldsOf(change: Partial<FragmentFields> = {}): FragmentFields {
  const name = { blob: 2 ** 40 + 3, stripe: 7, number: 1 };
  const coded = { data: 4, parity: 2, stripeBytes: 400_000, bytes: 100_032, blockBytes: 65_536 };
  return { ...name, clusterId, nonce, ...coded, ...change };
}

/** A fragment as it lies in a volume, and its digest. */
function sealed(fields: FragmentFields, data: Uint8Array) {
  const bytes = new Uint8Array(fragmentFootprint(fields.bytes));
  bytes.set(data, fragmentHeaderBytes);
  const checksums = Uint32Array.from(
    { length: Math.ceil(fields.bytes / fields.blockBytes) },
    (_, block) => {
      const from = block * fields.blockBytes;
      const length = Math.min(fields.blockBytes, fields.bytes - from);
      return kernel.crc32c(bytes, fragmentHeaderBytes + from, length, 0);
    },
  );
  const digest = sealFragment(kernel, bytes, 0, fields, checksums);
  placeFragment(kernel, bytes, 0, 9);
  return { bytes, digest };
}

function dataOf(length: number, seed: number): Uint8Array {
  return Uint8Array.from({ length }, (_, i) => (i * 31 + seed * 17 + (i >> 8)) & 255);
}

/** A volume with one fragment, and the piece that reads all of it. */
function volumeWith(change: Partial<FragmentFields> = {}) {
  const fields = fieldsOf(change);
  const data = Buffer.from(dataOf(fields.bytes, 1));
  const { bytes, digest } = sealed(fields, data);
  const file = path.join(temporaryFolder(), 'volume');
  fs.writeFileSync(file, bytes);
  const source: AddonSource = { number: fields.number, digest, path: file, offset: 0 };
  const whole = { fragmentBytes: fields.bytes, from: 0, to: fields.bytes };
  const piece: AddonPiece = { ...fields, ...whole, sources: [source], lost: [], span: null };
  return { fields, data, bytes, file, source, piece };
}

function withReads(body: (reads: FragmentReads) => Promise<void>, cluster = clusterId) {
  return async (): Promise<void> => {
    const reads = must(loadFragmentReads(...best, cluster), 'the reads of the addon');
    await body(reads).finally(() => reads.close());
  };
}

function areRead(reads: FragmentReads, pieces: readonly AddonPiece[]): Promise<boolean[]> {
  return reads.read(
    pieces,
    pieces.map(({ from, to }) => new Uint8Array(to - from)),
  );
}

testReads(
  'ranges of fragments of all lengths are read to their targets, and nothing else is written',
  withReads(async (reads) => {
    for (const shape of [
      { bytes: 1 },
      { bytes: 65_536 },
      { bytes: 65_537 },
      { bytes: 1_000_000 },
      { bytes: 3_000, blockBytes: 7 },
      { bytes: 700_000, blockBytes: 300_000 },
    ]) {
      const { piece, data } = volumeWith(shape);
      const borders = [0, 1, piece.blockBytes, shape.bytes - 1, shape.bytes];
      for (const [from, to] of borders.flatMap((a) => borders.map((b) => [a, b] as const))) {
        if (from >= to || to > shape.bytes) continue;
        const memory = Buffer.alloc(to - from + 8, 0xaa);
        const expected = Buffer.from(memory).fill(data.subarray(from, to), 4, to - from + 4);
        assert.equal(await reads.read([{ ...piece, from, to }], [memory.subarray(4, -4)]), [true]);
        assert.ok(memory.equals(expected), `${from} to ${to} of ${shape.bytes}`);
      }
    }
  }),
);

testReads(
  'the calling thread opens no file, and a task reads what the page cache lacks',
  withReads(async (reads) => {
    const { piece, data, file } = volumeWith({ bytes: 200_000 });
    const handle = fs.openSync(file, 'r+');
    fs.fsyncSync(handle);
    fs.closeSync(handle);
    const target = Buffer.alloc(data.length);
    assert.not.ok(reads.readCached(piece, target));
    // Linux alone lets go of it; elsewhere this is a read like the others.
    spawnSync('dd', [`if=${file}`, 'iflag=nocache', 'count=0', 'status=none']);
    assert.equal(await reads.read([piece], [target]), [true]);
    assert.ok(target.equals(data));
  }),
);

testReads(
  'a flipped bit anywhere is judged as src/storage/device judges it',
  withReads(async (reads) => {
    const { fields, bytes, file, source, piece } = volumeWith({ bytes: 130_000 });
    const fileSystem = nodeFileSystem();
    const target = new Uint8Array(fields.bytes);
    const ends = fragmentHeaderBytes + fields.bytes;
    const places = fc.oneof(fc.nat(103), fc.nat(4_095), fc.nat(ends - 1));
    await fc.assert(
      fc.property(places, fc.nat(7), async (at, bit) => {
        const flipped = Uint8Array.from(bytes);
        flipped[at] = (flipped[at] as number) ^ (1 << bit);
        fs.writeFileSync(file, flipped);
        const [isRead] = await areRead(reads, [piece]);
        const reader = new FragmentReader({ fileSystem, kernel, clusterId });
        const place = { path: file, offset: 0, bytes: bytes.length };
        const { kind } = reader.read(place, { ...fields, ...source }, piece, target, 0);
        reader.close();
        assert.equal([isRead, kind === 'ok'], [false, false], `byte ${at}, bit ${bit}`);
      }),
      { numRuns: 300 },
    );
  }),
);

testReads(
  'a sound fragment that is another one is not taken for it, also in a range',
  withReads(async (reads) => {
    const { piece, source } = volumeWith();
    const wrong: Partial<AddonPiece>[] = [
      { blob: piece.blob + 1 },
      { stripe: 8 },
      { fragmentBytes: piece.fragmentBytes + 64 },
      { blockBytes: 65_537 },
      ...[
        { number: 2 },
        { digest: (source.digest + 1) % 2 ** 32 },
        { offset: 4_096 },
        { offset: 2 ** 40 },
      ].map((change) => ({ sources: [{ ...source, ...change }] })),
    ];
    for (const from of [0, 70_000]) {
      const pieces = [{}, ...wrong].map((change) => ({ ...piece, from, ...change }));
      assert.equal(await areRead(reads, pieces), [true, ...wrong.map(() => false)]);
    }
    const ofOtherCluster = async (other: FragmentReads) => {
      assert.equal(await areRead(other, [piece]), [false]);
    };
    await withReads(ofOtherCluster, new Uint8Array(16).fill(4))();
  }),
);

testReads(
  'a file that is missing or was replaced fails its pieces alone, and is opened again',
  withReads(async (reads) => {
    const [one, other] = [volumeWith(), volumeWith({ stripe: 8 })];
    const moved = { ...other.piece, sources: [{ ...other.source, path: one.file }] };
    fs.rmSync(other.file);
    assert.equal(await areRead(reads, [other.piece, one.piece]), [false, true]);
    fs.writeFileSync(other.file, other.bytes);
    assert.equal(await areRead(reads, [other.piece, one.piece]), [true, true]);
    fs.renameSync(other.file, one.file);
    assert.equal(await areRead(reads, [moved]), [false]);
    assert.equal(await areRead(reads, [moved]), [true]);
  }),
);

testReads(
  'a task may need more files than stay open',
  withReads(async (reads) => {
    const { piece, source, file } = volumeWith({ bytes: 64 });
    const pieces = Array.from({ length: limits.addonVolumesMax + 1 }, (_, at) => {
      fs.linkSync(file, `${file}-${at}`);
      return { ...piece, sources: [{ ...source, path: `${file}-${at}` }] };
    });
    assert.ok((await areRead(reads, pieces)).every(Boolean));
  }),
);

testReads(
  'pieces that do not fit their targets are refused',
  withReads(async (reads) => {
    const { piece, source } = volumeWith();
    const { to } = piece;
    const target = new Uint8Array(to);
    const frames = Uint32Array.of(to);
    const wrong: Partial<AddonPiece>[] = [
      { sources: [] },
      { sources: [source, source] },
      { from: 1 },
      { from: 0.5 },
      { from: 1, to: to + 1 },
      { fragmentBytes: 0 },
      { blockBytes: 1 },
      { data: 1, lost: [2] },
      { span: { frames, length: to, from: 1 } },
      { span: { frames, length: 2 ** 18 + 1, from: 0 } },
      { span: { frames: Uint32Array.of(to - 1), length: to, from: 0 } },
      { span: { frames: Uint32Array.of(to - 1, 1), length: to, from: 0 } },
    ];
    for (const change of wrong) {
      const code = await reads.read([{ ...piece, ...change }], [target]).catch(codeOf);
      assert.is(code, 'THEMIS_KERNEL_ARGUMENT', JSON.stringify(change));
    }
    assert.equal(await reads.read([piece], [target]), [true]);
  }),
);

testAddon('only the best tiers of the addon read', () => {
  assert.is(loadFragmentReads('portable', best[1], clusterId), null);
  assert.is(loadFragmentReads(best[0], 'wasm', clusterId), null);
});

test.run();
