/** The short way for reads: what goes it, what is left to the long way, and what is never told. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { must, ThemisError } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { DirectReader, tasksMax } from '../../../src/storage/blob/direct-reader.ts';
import { stripeRanges } from '../../../src/storage/blob/stripe-layout.ts';
import { memoryTimers } from '../../doubles/index.ts';
import {
  clusterId,
  type Fixture,
  fixture,
  manifestOf,
  put,
  randomValue,
  settled,
  small,
} from './blob-fixture.ts';
import { TwinReads } from './twin-reads.ts';

interface Direct extends Fixture {
  readonly reads: TwinReads;
  readonly reader: DirectReader;
  read(manifest: Uint8Array, start?: number, end?: number): Promise<Buffer | null>;
}

function direct(options: Parameters<typeof fixture>[0] = {}): Direct {
  const made = fixture(options);
  const { devices, clock } = made;
  const reads = new TwinReads(devices.fileSystem);
  const timers = memoryTimers(clock);
  const reader = new DirectReader({ reads, devices, clusterId, timers });
  const read: Direct['read'] = (bytes, start = 0, end = undefined) => {
    const manifest = manifestOf(bytes);
    return reader.read(manifest, stripeRanges(manifest, start, end ?? manifest.length));
  };
  return { ...made, reads, reader, read };
}

function pathOf({ devices }: Direct, manifest: Uint8Array, number: number): string {
  const place = must(devices.locate(manifestOf(manifest).blob, 0, number), 'it is there');
  return devices.readPlace(place).path;
}

function flip(made: Direct, manifest: Uint8Array, number: number): void {
  const { fileSystem } = made.devices;
  const place = must(made.devices.locate(manifestOf(manifest).blob, 0, number), 'it is there');
  const handle = fileSystem.open(pathOf(made, manifest, number), { access: 'read-write' });
  const byte = new Uint8Array(1);
  handle.read(byte, 0, 1, place.offset + 5_000);
  byte[0] = (byte[0] as number) ^ 1;
  handle.write(byte, 0, 1, place.offset + 5_000);
  handle.close();
}

test('values of every shape come whole, whatever they hold beyond their end', async () => {
  const made = direct();
  for (const length of [1, 63, small, small + 1, 4 * small + 77, 2 * limits.blobStripeBytes + 99]) {
    const value = randomValue(length, length);
    const manifest = await put(made.store, value);
    const read = made.read(manifest);
    await made.reads.runAll();
    const found = await read;
    assert.ok(found?.equals(value), `${length} bytes`);
    // Not kept alive by others, and no more than what the last fragments hold beyond its end.
    assert.ok(must(found, 'a value').buffer.byteLength < length + 4 * 64 + 64);
  }
});

test('without any two fragments values come all the same, computed', async () => {
  for (let a = 0; a < 6; a++) {
    for (let b = a + 1; b < 6; b++) {
      const made = direct();
      const value = randomValue(3 * small + 5, a * 8 + b);
      const manifest = await put(made.store, value);
      made.devices.fail(a, b);
      const read = made.read(manifest);
      await made.reads.runAll();
      assert.ok((await read)?.equals(value), `without ${a} and ${b}`);
    }
  }
});

test('with too few fragments it is left to the long way', async () => {
  const made = direct();
  const manifest = await put(made.store, randomValue(small));
  made.devices.fail(0, 1, 2);
  const read = made.read(manifest);
  await made.reads.runAll();
  assert.is(await read, null);
  assert.is(made.reads.held.length, 0);
});

test('with too many files open it is left to the long way', async () => {
  const made = direct();
  const manifest = await put(made.store, randomValue(small));
  made.reads.open = () => {
    throw new ThemisError('THEMIS_KERNEL_ARGUMENT', 'too many volumes are open; close one');
  };
  assert.is(await made.read(manifest), null);
});

test('a damaged fragment is not served and its file opened anew; others are served', async () => {
  const made = direct();
  const values = [1, 2, 3].map((seed) => randomValue(small, seed));
  const manifests = await Promise.all(values.map((value) => put(made.store, value)));
  flip(made, must(manifests[1], 'the second'), 2);
  const reads = manifests.map((manifest) => made.read(manifest));
  await settled();
  assert.is(made.reads.held.length, 1, 'one task for all three');
  await made.reads.runAll();
  const found = await Promise.all(reads);
  assert.ok(found[0]?.equals(must(values[0], 'the first')));
  assert.is(found[1], null);
  assert.ok(found[2]?.equals(must(values[2], 'the third')));
  const before = made.reads.opened;
  const again = made.read(must(manifests[0], 'the first'));
  await made.reads.runAll();
  assert.ok((await again)?.equals(must(values[0], 'the first')));
  assert.is(made.reads.opened, before + 1);
});

test('a part of a stripe is left to the long way, whole stripes of a range are not', async () => {
  const made = direct();
  const value = randomValue(2 * limits.blobStripeBytes + 10);
  const manifest = await put(made.store, value);
  assert.is(await made.read(manifest, 1), null);
  assert.is(await made.read(manifest, 0, 100), null);
  const read = made.read(manifest, limits.blobStripeBytes);
  await made.reads.runAll();
  assert.ok((await read)?.equals(value.subarray(limits.blobStripeBytes)));
});

test('what is late is given up for good, and all goes the long way until it has come', async () => {
  const made = direct();
  const value = randomValue(small);
  const manifest = await put(made.store, value);
  const late = made.read(manifest);
  await settled();
  const waiting = Array.from({ length: 200 }, () => made.read(manifest));
  await settled();
  assert.is(made.reads.held.length, tasksMax, 'however many wait');
  made.clock.advance(limits.blobDirectMs);
  made.clock.advance(1);
  assert.is(await late, null);
  for (const read of waiting) assert.is(await read, null);
  assert.is(await made.read(manifest), null);
  await made.reads.runAll();
  const read = made.read(manifest);
  await made.reads.runAll();
  assert.ok((await read)?.equals(value));
});

test('an answer that came while the event loop was busy counts', async () => {
  const made = direct();
  const value = randomValue(small);
  const read = made.read(await put(made.store, value));
  await settled();
  made.clock.advance(limits.blobDirectMs);
  await made.reads.runAll();
  assert.ok((await read)?.equals(value));
});

test('files are kept open, and closed with the reader', async () => {
  const made = direct();
  const manifest = await put(made.store, randomValue(small));
  for (let i = 0; i < 3; i++) {
    const read = made.read(manifest);
    await made.reads.runAll();
    assert.ok((await read) !== null);
  }
  assert.is(made.reads.opened, 4);
  const running = made.read(manifest);
  await settled();
  made.reader.close();
  assert.is(made.reads.volumes.size, 0);
  await made.reads.runAll();
  assert.ok((await running) !== null);
});

test('however many files a task needs, none is closed before it has them', async () => {
  const { devices, clock, store } = fixture();
  /** As if each fragment were in a volume of its own. */
  class ManyVolumes extends TwinReads {
    override open(path: string): number {
      return super.open(path.slice(0, path.indexOf(' ')));
    }
  }
  const reads = new ManyVolumes(devices.fileSystem);
  const places: ConstructorParameters<typeof DirectReader>[0]['devices'] = {
    locate: (...name) => devices.locate(...name),
    readPlace(place) {
      const found = devices.readPlace(place);
      return { ...found, path: `${found.path} ${found.offset}` };
    },
  };
  const timers = memoryTimers(clock);
  const reader = new DirectReader({ reads, devices: places, clusterId, timers });
  const count = limits.directVolumesMax / 4 + 1;
  const values = Array.from({ length: count }, (_, seed) => randomValue(1_000, seed));
  const manifests: Uint8Array[] = [];
  for (const value of values) manifests.push(await put(store, value));
  const read = async (...numbers: number[]): Promise<void> => {
    const found = numbers.map((number) => {
      const manifest = manifestOf(must(manifests[number], 'the value was put'));
      return reader.read(manifest, stripeRanges(manifest, 0, manifest.length));
    });
    await reads.runAll();
    for (const [i, value] of (await Promise.all(found)).entries()) {
      assert.ok(value?.equals(must(values[numbers[i] ?? -1], 'the value was put')));
    }
  };
  for (let number = 0; number < count - 1; number++) await read(number);
  assert.is(reads.volumes.size, limits.directVolumesMax);
  await read(0, count - 1);
  assert.is(reads.volumes.size, limits.directVolumesMax);
  const { opened } = reads;
  await read(0);
  assert.is(reads.opened, opened, 'what was used last stays open');
});

test('a store reads the long way what the short one does not give, and tells of it', async () => {
  const devices = fixture().devices;
  const reads = new TwinReads(devices.fileSystem);
  const made = { ...direct({ devices, parts: { reads } }), reads };
  const value = randomValue(small);
  const manifest = await put(made.store, value);
  const sound = made.store.read(manifest);
  await reads.runAll();
  assert.ok((await sound).equals(value));
  assert.is(made.damages.length, 0);
  flip(made, manifest, 1);
  const read = made.store.read(manifest);
  await reads.runAll();
  assert.ok((await read).equals(value));
  assert.equal(
    made.damages.map(({ number }) => number),
    [1],
  );
  await made.store.close();
});

test.run();
