/** The reader serves the bytes of a value or an error, with the addon and without. */
import fs from 'node:fs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf, KiB, MiB, must } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { nodeFileSystem } from '../../../src/runtime/io/index.ts';
import {
  type FragmentReads,
  loadCodingKernel,
  loadFragmentReads,
  loadKernel,
} from '../../../src/runtime/kernel/index.ts';
import { addonTasksMax } from '../../../src/storage/blob/blob-reader.ts';
import { BlobReader, inlineCompute, TaskContext } from '../../../src/storage/blob/index.ts';
import { stripeCount, stripeRanges } from '../../../src/storage/blob/stripe-layout.ts';
import { ManualClock, memoryTimers } from '../../doubles/index.ts';
import * as fc from '../../fixtures/properties.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { testIf } from '../../runner/skip.ts';
import {
  clusterId,
  fixture,
  manifestOf,
  put,
  randomValue,
  settled,
  small,
  watched,
} from './blob-fixture.ts';

const { kernel } = loadKernel({ force: undefined });
const coding = loadCodingKernel().kernel;
const addonReads = () => loadFragmentReads(kernel.name, coding.name, clusterId);
const testReads = testIf(addonReads() !== null, 'the addon and vectored reads');

/** Text with a prime period, and noise in the middle: some frames compress, and others do not. */
const mixed = Buffer.alloc(4.5 * MiB, randomValue(1_009)).fill(
  randomValue(400 * KiB),
  600 * KiB,
  1_000 * KiB,
);

const fraction = fc.noBias(fc.nat(99_999)).map((part) => part / 100_000);
const borders = [64 * KiB, 256 * KiB, MiB, 4 * MiB];
const position = fc.oneof(
  fc.noBias(fc.nat(1.5 * MiB)),
  fc.nat(mixed.length),
  fc.tuple(fc.constantFrom(...borders), fc.nat(2)).map(([border, by]) => border + by - 1),
);
const cases = fc.record({
  code: fc.constantFrom({ data: 4, parity: 2 }, { data: 3, parity: 2 }, { data: 1, parity: 2 }),
  length: position.map((length) => length + 1),
  compresses: fc.boolean(),
  lostDevices: fc.uniqueArray(fc.nat(2), { maxLength: 2 }),
  flips: fc.array(fc.record({ number: fc.nat(5), at: fraction }), { maxLength: 3 }),
  ranges: fc.array(fc.tuple(position, fc.oneof(fc.nat(5_000), position)), { maxLength: 4 }),
});
type Case = typeof cases extends fc.Arbitrary<infer T> ? T : never;

/** Stores a value, applies the faults, and copies the devices into files of `folder`. */
async function damagedValue(
  { code, length, compresses, lostDevices, flips }: Case,
  folder: string,
) {
  const width = code.data + code.parity;
  const { store, devices } = fixture({
    code,
    devices: width,
    compute: ({ fileSystem }) => inlineCompute(new TaskContext({ fileSystem, kernel, coding })),
    parts: { kernel, compresses: () => compresses },
  });
  const manifest = manifestOf(await put(store, mixed.subarray(0, length)));
  await store.close();
  const flipped = new Set(flips.map(({ number }) => number % width));
  for (let stripe = 0; stripe < stripeCount(manifest); stripe++) {
    for (const { number, at } of flips) {
      const { bytes } = must(devices.locate(manifest.blob, stripe, number % width), 'it is stored');
      devices.damage(manifest.blob, stripe, number % width, Math.floor(at * bytes));
    }
  }
  for (let number = 0; number < width; number++) {
    const { path, handle, end } = devices.twin(number);
    const bytes = new Uint8Array(end);
    handle.read(bytes, 0, end, 0);
    fs.writeFileSync(folder + path, bytes);
  }
  devices.fail(...lostDevices);
  return { manifest, devices, flipped, faults: flipped.size + lostDevices.length };
}

async function assertNothingCorrupt(reads: () => FragmentReads | null): Promise<void> {
  const folder = temporaryFolder();
  const fileSystem = nodeFileSystem();
  const property = fc.property(cases, async (given) => {
    const { manifest, devices, flipped, faults } = await damagedValue(given, folder);
    const context = new TaskContext({ fileSystem, kernel, coding });
    const clock = new ManualClock();
    const compute = inlineCompute(context);
    let threadTasks = 0;
    const reader = new BlobReader({
      ...{ fileSystem, kernel, coding, clusterId, clock, defer: setImmediate },
      timers: memoryTimers(clock),
      compute: {
        threads: 1,
        run: (...task) => {
          threadTasks += 1;
          return compute.run(...task);
        },
      },
      reads: reads(),
      devices: {
        locate: (...name) => devices.locate(...name),
        readPlace: (place) => ({ ...place, path: folder + devices.readPlace(place).path }),
        reportReadFailure: () => assert.unreachable('every file can be read'),
      },
      damaged: ({ number }) => assert.ok(flipped.has(number), 'only damage is reported'),
    });
    const check = async (start: number, end: number, read: () => Buffer | Promise<Buffer>) => {
      const found = await Promise.try(read).catch(codeOf);
      if (found === 'THEMIS_BLOB_LOST' && faults > given.code.parity) return;
      const isRight = found instanceof Buffer && found.equals(mixed.subarray(start, end));
      assert.ok(isRight, `bytes ${start} to ${end}`);
    };
    for (const [from, count] of [[0, given.length], ...given.ranges] as const) {
      const start = from % given.length;
      const end = Math.min(start + count, given.length);
      await check(start, end, () => reader.read(manifest, stripeRanges(manifest, start, end)));
    }
    await check(0, given.length, () => reader.readSync(manifest));
    if (reads() !== null && flipped.size === 0) assert.is(threadTasks, 0, 'the addon reads it all');
    await reader.close();
    context.close();
  });
  await fc.assert(property, { numRuns: 60 });
}

test('without the addon, no flipped bit or lost device changes a byte of any range', async () => {
  await assertNothingCorrupt(() => null);
});

testReads('with the addon, no flipped bit or lost device changes a byte of any range', async () => {
  await assertNothingCorrupt(addonReads);
});

/** The addon's tasks, which end when the test says so, and write ones. */
function heldAddon(isCached = false) {
  const tasks: (() => void)[] = [];
  const turns: (() => void)[] = [];
  const reads: FragmentReads = {
    readCached: () => isCached,
    read: (_, targets) => {
      const { promise, resolve } = Promise.withResolvers<boolean[]>();
      tasks.push(() => resolve(targets.map((target) => target.fill(1).length > 0)));
      return promise;
    },
    close: () => undefined,
  };
  return { tasks, turns, ...fixture({ parts: { reads, defer: (task) => turns.push(task) } }) };
}

test('while a task of the addon is late, threads read into other memory', async () => {
  const { store, clock, tasks } = heldAddon();
  const value = randomValue(small);
  const manifest = await put(store, value);
  const reads = Array.from({ length: 40 }, () => store.read(manifest));
  await settled();
  assert.is(tasks.length, addonTasksMax, 'however many wait');
  clock.advance(limits.blobAddonMs);
  await settled();
  clock.advance(1);
  const found = [...(await Promise.all(reads)), await store.read(manifest)];
  assert.is(tasks.length, addonTasksMax);
  for (const end of tasks.splice(0)) end();
  assert.ok(found.every((bytes) => bytes.equals(value)));
  await settled();
  watched(store.read(manifest));
  await settled();
  assert.is(tasks.length, 1, 'the addon reads again');
});

test('a result that arrived while the event loop was busy counts', async () => {
  const { store, clock, tasks } = heldAddon();
  const read = store.read(await put(store, randomValue(small)));
  await settled();
  clock.advance(limits.blobAddonMs);
  await settled();
  tasks[0]?.();
  assert.ok((await read).every((byte) => byte === 1));
});

test('the event loop reads only short pieces, and a bounded amount in each turn', async () => {
  const { store, tasks, turns } = heldAddon(true);
  const manifest = await put(store, randomValue(2 * MiB));
  watched(store.read(manifest, { end: limits.loopReadBytes + 1 }));
  await settled();
  assert.is(tasks.length, 1);
  const reads = Array.from({ length: 16 }, () => watched(store.read(manifest, { end: MiB })));
  await settled();
  assert.is(tasks.length, 2, 'some reads of a burst go to threads');
  const ended = () => reads.filter(({ value }) => value !== null).length;
  assert.is(ended(), 0, 'the others wait for a turn');
  for (const turn of turns.splice(0)) turn();
  await settled();
  assert.ok(ended() > 0 && ended() < reads.length);
});

test.run();
