/**
 * Reads by the addon: what was written is read, every flipped bit is noticed as src/storage/device
 * notices it, what is lost is computed, and calls that make no sense are refused.
 */
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf, must } from '../../../src/runtime/base/index.ts';
import { nodeFileSystem } from '../../../src/runtime/io/index.ts';
import { findAddon } from '../../../src/runtime/kernel/find-addon.ts';
import { type FragmentRow, fragmentReads } from '../../../src/runtime/kernel/fragment-reads.ts';
import {
  Coder,
  type FragmentReads,
  fragmentRowNumbers,
  portableKernel as kernel,
  LostShards,
  Slab,
  writeFragmentRow,
  writeRebuild,
} from '../../../src/runtime/kernel/index.ts';
import { portableCoding } from '../../../src/runtime/kernel/portable-coding.ts';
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
import { addonFile } from './addon-file.ts';

const clusterId = new Uint8Array(16).fill(5);
const nonce = new Uint8Array(8).fill(6);

function loaded(): FragmentReads | null {
  if (addonFile === null) return null;
  const addon = must(findAddon(addonFile).addon, 'the addon of this checkout');
  const [tier, coder] = [addon.kernels[0], addon.coders[0]];
  return fragmentReads(addon, `addon/${tier?.name}`, `addon/${coder?.name}`);
}

const reads = loaded();
const testReads = testIf(reads !== null, 'the addon and vectored reads');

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

function rowOf(fields: FragmentFields, rest: Partial<FragmentRow>): FragmentRow {
  const { bytes, blockBytes, blob, stripe, number } = fields;
  const name = { bytes, blockBytes, blob, stripe, number };
  return { volume: 0, offset: 0, target: 0, at: 0, digest: 0, ...name, ...rest };
}

function rowsOf(rows: readonly FragmentRow[]): Float64Array {
  const numbers = new Float64Array(rows.length * fragmentRowNumbers);
  for (const [i, row] of rows.entries()) writeFragmentRow(numbers, i, row);
  return numbers;
}

function readAll(
  addon: FragmentReads,
  rows: readonly FragmentRow[],
  targets: readonly Uint8Array[],
  rebuilds: readonly number[] = [],
): Promise<readonly number[]> {
  return new Promise((resolve) => {
    addon.read(rowsOf(rows), Float64Array.from(rebuilds), clusterId, targets, resolve);
  });
}

async function withVolume(
  bytes: Uint8Array,
  body: (addon: FragmentReads, volume: number, file: string) => Promise<void>,
): Promise<void> {
  const addon = must(reads, 'the reads of the addon');
  const folder = temporaryFolder();
  const file = path.join(folder, 'volume');
  fs.writeFileSync(file, bytes);
  const volume = addon.open(file);
  await body(addon, volume, file);
  addon.close(volume);
}

testReads('fragments of all lengths are read to where they belong', async () => {
  const shapes = [
    { bytes: 1 },
    { bytes: 64 },
    { bytes: 65_536 },
    { bytes: 65_537 },
    { bytes: 1_000_000 },
    { bytes: 3_000, blockBytes: 7 },
    { bytes: 700_000, blockBytes: 300_000 },
  ];
  const parts = shapes.map((shape, i) => {
    const fields = fieldsOf({ ...shape, stripe: i });
    const data = dataOf(fields.bytes, i);
    return { fields, data, ...sealed(fields, data) };
  });
  await withVolume(Buffer.concat(parts.map(({ bytes }) => bytes)), async (addon, volume) => {
    let offset = 0;
    const targets = parts.map(({ fields }) => new Uint8Array(fields.bytes + 10).fill(0xaa));
    const rows = parts.map(({ fields, digest, bytes }, target) => {
      const row = rowOf(fields, { volume, offset, target, at: 4, digest });
      offset += bytes.length;
      return row;
    });
    assert.equal(await readAll(addon, rows, targets), []);
    for (const [i, { data }] of parts.entries()) {
      const target = must(targets[i], 'a target for each');
      assert.ok(Buffer.from(target.subarray(4, 4 + data.length)).equals(data));
      const around = [...target.subarray(0, 4), ...target.subarray(4 + data.length)];
      assert.ok(
        around.every((byte) => byte === 0xaa),
        'nothing else is written',
      );
    }
  });
});

testReads('what the system has to fetch from the disk is read as well', async () => {
  const parts = [0, 1, 2].map((stripe) => {
    const fields = fieldsOf({ stripe, bytes: 200_000 });
    const data = dataOf(fields.bytes, stripe);
    return { fields, data, ...sealed(fields, data) };
  });
  const volumeBytes = Buffer.concat(parts.map(({ bytes }) => bytes));
  await withVolume(volumeBytes, async (addon, volume, file) => {
    const handle = fs.openSync(file, 'r+');
    fs.fsyncSync(handle);
    fs.closeSync(handle);
    // Linux alone lets go of it; elsewhere this is a read like the others.
    spawnSync('dd', [`if=${file}`, 'iflag=nocache', 'count=0', 'status=none']);
    const targets = parts.map(({ fields }) => new Uint8Array(fields.bytes));
    const rows = parts.map(({ fields, digest, bytes }, target) =>
      rowOf(fields, { volume, offset: target * bytes.length, target, digest }),
    );
    assert.equal(await readAll(addon, rows, targets), []);
    for (const [i, { data }] of parts.entries()) {
      assert.ok(Buffer.from(data).equals(must(targets[i], 'a target')));
    }
  });
});

testReads('a flipped bit anywhere is judged as src/storage/device judges it', async () => {
  const fields = fieldsOf({ bytes: 130_000, blockBytes: 65_536 });
  const { bytes, digest } = sealed(fields, dataOf(fields.bytes, 1));
  const { fileSystem } = { fileSystem: nodeFileSystem() };
  await withVolume(bytes, async (addon, volume, file) => {
    const target = new Uint8Array(fields.bytes);
    const ends = fragmentHeaderBytes + fields.bytes;
    const places = fc.oneof(fc.nat(103), fc.nat(4_095), fc.nat(ends - 1));
    await fc.assert(
      fc.property(places, fc.nat(7), async (at, bit) => {
        const flipped = Uint8Array.from(bytes);
        flipped[at] = (flipped[at] as number) ^ (1 << bit);
        fs.writeFileSync(file, flipped);
        const failed = await readAll(addon, [rowOf(fields, { volume, digest })], [target]);
        const reader = new FragmentReader({ fileSystem, kernel, clusterId });
        const place = { path: file, offset: 0, bytes: bytes.length };
        const range = { from: 0, to: fields.bytes };
        const { kind } = reader.read(place, { ...fields, digest }, range, target, 0);
        reader.close();
        assert.equal([failed.length, kind === 'ok'], [1, false], `byte ${at}, bit ${bit}`);
      }),
      { numRuns: 300 },
    );
  });
});

testReads('a sound fragment that is another one is not taken for it', async () => {
  const fields = fieldsOf();
  const { bytes, digest } = sealed(fields, dataOf(fields.bytes, 1));
  await withVolume(bytes, async (addon, volume) => {
    const target = new Uint8Array(fields.bytes);
    const wrong: Partial<FragmentRow>[] = [
      { blob: fields.blob + 1 },
      { stripe: 8 },
      { number: 2 },
      { digest: (digest + 1) % 2 ** 32 },
      { bytes: fields.bytes - 64 },
      { blockBytes: 65_537 },
      { offset: 4_096 },
      { offset: 2 ** 40 },
    ];
    const rows = [{}, ...wrong].map((change) => rowOf(fields, { volume, digest, ...change }));
    const failed = await readAll(addon, rows, [target]);
    assert.equal(
      failed,
      wrong.map((_, i) => i + 1),
    );
    const other = new Uint8Array(16).fill(4);
    const numbers = rowsOf([rowOf(fields, { volume, digest })]);
    const strange = await new Promise((resolve) => {
      addon.read(numbers, new Float64Array(), other, [target], resolve);
    });
    assert.equal(strange, [0], 'a fragment of another cluster');
  });
});

testReads('a file that is not there fails its rows alone, and is looked for again', async () => {
  const fields = fieldsOf();
  const { bytes, digest } = sealed(fields, dataOf(fields.bytes, 1));
  await withVolume(bytes, async (addon, volume, file) => {
    const missing = addon.open(`${file}-missing`);
    const targets = [new Uint8Array(fields.bytes), new Uint8Array(fields.bytes)];
    const rows = [
      rowOf(fields, { volume: missing, digest }),
      rowOf(fields, { volume, digest, target: 1 }),
    ];
    assert.equal(await readAll(addon, rows, targets), [0]);
    fs.copyFileSync(file, `${file}-missing`);
    assert.equal(await readAll(addon, rows, targets), []);
    addon.close(missing);
  });
});

testReads('lost data is computed from what is read, for every loss', async () => {
  const shape = { data: 4, parity: 2 };
  const bytes = 65_600;
  const slab = Slab.allocate(6 * bytes);
  slab.bytes.set(dataOf(4 * bytes, 3));
  new Coder(shape, portableCoding).encode(slab, 0, bytes, bytes);
  const value = Uint8Array.from(slab.bytes.subarray(0, 4 * bytes));
  const parts = Array.from({ length: 6 }, (_, number) => {
    const fields = fieldsOf({ ...shape, number, bytes });
    const data = slab.bytes.subarray(number * bytes, (number + 1) * bytes);
    return { fields, ...sealed(fields, data) };
  });
  const footprint = fragmentFootprint(bytes);
  await withVolume(Buffer.concat(parts.map((part) => part.bytes)), async (addon, volume) => {
    const lostShards = new LostShards();
    for (let loss = 1; loss < 16; loss++) {
      const there = [0, 1, 2, 3].filter((number) => (loss & (1 << number)) === 0);
      if (there.length < 2) continue;
      const numbers = [...there, 4, 5].slice(0, 4);
      const target = new Uint8Array(4 * bytes);
      const rows = numbers.map((number) => {
        const { fields, digest } = must(parts[number], 'a part');
        const where = number < 4 ? { at: number * bytes } : { target: 1, at: (number - 4) * bytes };
        return rowOf(fields, { volume, offset: number * footprint, digest, ...where });
      });
      const present = numbers.reduce((mask, number) => mask | (1n << BigInt(number)), 0n);
      const product = lostShards.product(4, 2, present);
      assert.is(lostShards.product(4, 2, present), product, 'made once');
      const rebuilds: number[] = [];
      writeRebuild(rebuilds, product, 0, 0, (shard) => shard * bytes);
      assert.equal(await readAll(addon, rows, [target, new Uint8Array(2 * bytes)], rebuilds), []);
      assert.ok(Buffer.from(target).equals(value), `without ${loss.toString(2)}`);
    }
  });
  slab.close();
});

testReads('calls that make no sense are refused', async () => {
  const fields = fieldsOf();
  const { bytes, digest } = sealed(fields, dataOf(fields.bytes, 1));
  await withVolume(bytes, async (addon, volume) => {
    const target = new Uint8Array(fields.bytes);
    const row = rowOf(fields, { volume, digest });
    const fail = (rows: readonly FragmentRow[], rebuilds: readonly number[] = []): void => {
      let error: unknown = null;
      try {
        const numbers = Float64Array.from(rebuilds);
        addon.read(rowsOf(rows), numbers, clusterId, [target], () => undefined);
      } catch (caught) {
        error = caught;
      }
      assert.is(codeOf(error), 'THEMIS_KERNEL_ARGUMENT', JSON.stringify({ rows, rebuilds }));
    };
    fail([]);
    fail([{ ...row, volume: volume + 1 }]);
    fail([{ ...row, target: 1 }]);
    fail([{ ...row, at: 1 }]);
    fail([{ ...row, at: 0.5 }]);
    fail([{ ...row, bytes: 0 }]);
    fail([{ ...row, blockBytes: 1 }]);
    fail([row], [0, 2, 1, 0, 0, 1, 1]);
    fail([row], [0, 1, 1, 0, 1, 1]);
    fail([row], [0, 1, 1, 0, 0]);
    fail([row], [0, 1, 1, 0, 0, 256]);
    fail([row], [0, 0, 1, 0, 0]);
    assert.equal(await readAll(addon, [row], [target]), []);
  });
});

testAddon('only the best tiers of the addon read', () => {
  const addon = must(findAddon(addonFile ?? undefined).addon, 'the addon of this checkout');
  const best = [addon.kernels[0]?.name, addon.coders[0]?.name].map((name) => `addon/${name}`);
  assert.is(fragmentReads(addon, 'portable', must(best[1], 'a coder')), null);
  assert.is(fragmentReads(addon, must(best[0], 'a tier'), 'wasm'), null);
  const { fragmentsRead: _, ...without } = addon;
  assert.is(fragmentReads(without, must(best[0], 'a tier'), must(best[1], 'a coder')), null);
});

test.run();
