/** What repair does in threads: every way to lose two of six is made anew, bit for bit. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { must } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { portableKernel as kernel, Slab } from '../../../src/runtime/kernel/index.ts';
import { portableCoding } from '../../../src/runtime/kernel/portable-coding.ts';
import { stripeToCheck } from '../../../src/storage/blob/device-fragment-hosts.ts';
import type { Manifest } from '../../../src/storage/blob/index.ts';
import {
  type PlannedStripe,
  readBack,
  rebuildStripes,
  stripesToRebuild,
  verifyFragments,
} from '../../../src/storage/blob/rebuild-stripes.ts';
import { slotBytes } from '../../../src/storage/blob/stripe-layout.ts';
import { TaskContext } from '../../../src/storage/blob/task-context.ts';
import { fragmentHeaderBytes } from '../../../src/storage/device/fragment.ts';
import { FaultyFileSystem } from '../../doubles/index.ts';
import { clusterId, fixture, manifestOf, put, randomValue } from './blob-fixture.ts';

const width = 6;
const lengths = [300_001, 70_000, 700_000];

/** Values under 4 + 2 on six devices, with a slot for each. */
async function stored() {
  const { store, devices } = fixture();
  const slab = Slab.allocate(limits.blobSlotBytesMax);
  const { memory, byteLength } = slab;
  const posted = { id: 5, memory, byteLength };
  const fileSystem = new FaultyFileSystem(devices.fileSystem);
  const setting = new TaskContext({ fileSystem, kernel, coding: portableCoding });
  const manifests: Manifest[] = [];
  for (const [i, length] of lengths.entries()) {
    manifests.push(manifestOf(await put(store, randomValue(length, i))));
  }
  const offsets = manifests.map((_, i) =>
    manifests.slice(0, i).reduce((sum, one) => sum + slotBytes(one, one.length), 0),
  );
  const planned = (wanted: readonly number[]): PlannedStripe[] =>
    manifests.map((manifest, i) => {
      const offset = must(offsets[i], 'a slot for each');
      const stripe = stripeToCheck(manifest, 0, offset, {
        devices,
        clusterId,
        slab: { posted },
      } as never);
      return { stripe, wanted };
    });
  const rebuild = (stripes: readonly PlannedStripe[]) =>
    rebuildStripes({ slab: posted, clusterId, ...stripesToRebuild(stripes) }, setting);
  /** A fragment as it lies in its slot. */
  const made = (i: number, number: number): Uint8Array => {
    const manifest = must(manifests[i], 'a value');
    const stride = slotBytes(manifest, manifest.length) / width;
    const at = must(offsets[i], 'a slot for each') + number * stride;
    return slab.bytes.slice(at, at + stride);
  };
  return { devices, manifests, slab, posted, setting, fileSystem, planned, rebuild, made };
}

/**
 * Equal but for the place in a volume and the checksum of the header, which come with the write.
 */
function sameBut(made: Uint8Array, written: Uint8Array): boolean {
  const blank = (bytes: Uint8Array): Buffer => {
    const copy = Buffer.from(bytes);
    copy.fill(0, 16, 24);
    copy.fill(0, fragmentHeaderBytes - 4, fragmentHeaderBytes);
    return copy;
  };
  return blank(made).equals(blank(written));
}

test('any two fragments of several values are made anew as they were', async () => {
  const { devices, manifests, slab, planned, rebuild, made } = await stored();
  for (let a = 0; a < width; a++) {
    for (let b = a; b < width; b++) {
      const wanted = a === b ? [a] : [a, b];
      slab.bytes.fill(0xee);
      const results = rebuild(planned(wanted));
      for (const [i, { blob }] of manifests.entries()) {
        assert.is(results[i]?.kind, 'rebuilt', wanted.join());
        for (const number of wanted) {
          const written = devices.bytesOf(blob, 0, number);
          assert.ok(sameBut(made(i, number), written), `fragment ${number} of ${wanted.join()}`);
        }
      }
    }
  }
});

test('fragments of many values that adjoin on a device come with one read', async () => {
  const { fileSystem, planned, rebuild } = await stored();
  // The fragments that one device held of the three values, as when it was lost.
  const stripes = planned([]).map(({ stripe }) => {
    const lost = stripe.places.findIndex((place) => place?.path === '/device-5');
    return { stripe, wanted: [lost] };
  });
  assert.ok(rebuild(stripes).every(({ kind }) => kind === 'rebuilt'));
  const reads = fileSystem.calls().filter(({ operation }) => operation === 'read');
  assert.is(reads.length, 4, 'one for each device that is read');
});

test('damaged sources are passed over; with too few left, that value alone is lost', async () => {
  const { devices, manifests, planned, rebuild } = await stored();
  const { blob } = must(manifests[1], 'a value');
  const numbers = (results: ReturnType<typeof rebuild>) =>
    results.map(({ findings }) => findings.map(({ number }) => number));
  devices.damage(blob, 0, 0);
  const one = rebuild(planned([5]));
  assert.equal(
    [one.map(({ kind }) => kind).join(), numbers(one)],
    ['rebuilt,rebuilt,rebuilt', [[], [0], []]],
  );
  devices.damage(blob, 0, 1);
  const two = rebuild(planned([5]));
  assert.is(two.map(({ kind }) => kind).join(), 'rebuilt,lost,rebuilt');
});

test('what does not come out as the manifest names it is refused', async () => {
  const { planned, rebuild } = await stored();
  const stripes = planned([4]).map(({ stripe, wanted }, i) => {
    const digests = stripe.digests.slice();
    if (i === 0) digests[4] = (digests[4] as number) ^ 1;
    return { stripe: { ...stripe, digests }, wanted };
  });
  const [first, second] = rebuild(stripes);
  assert.equal([first?.kind, first?.kind === 'inconsistent' && first.number], ['inconsistent', 4]);
  assert.is(second?.kind, 'rebuilt');
});

test('what is read back is what the disk has, not what the memory still held', async () => {
  const { devices, manifests, slab, posted, setting, planned, rebuild } = await stored();
  rebuild(planned([2]));
  const fragments = planned([2]).map(({ stripe }) => {
    const place = must(stripe.places[2] ?? undefined, 'the fragment is there');
    const { blob, digests, offset } = stripe;
    const expected = { blob, stripe: 0, number: 2, digest: must(digests[2], 'its digest') };
    return { place, expected, at: offset + 2 * place.bytes };
  });
  const kinds = () => {
    const checks = readBack({ slab: posted, clusterId, fragments }, setting);
    assert.equal(verifyFragments({ clusterId, fragments }, setting), checks);
    return checks.map(({ kind }) => kind);
  };
  assert.equal(kinds(), ['ok', 'ok', 'ok']);
  const sound = slab.bytes.slice();
  for (let at = 0; at < must(fragments[0], 'the first').place.bytes; at += limits.blockBytes) {
    devices.damage(must(manifests[0], 'a value').blob, 0, 2, at);
    slab.bytes.set(sound);
    assert.equal(kinds(), ['damaged', 'ok', 'ok'], `byte ${at}`);
    devices.damage(must(manifests[0], 'a value').blob, 0, 2, at);
  }
});

test.run();
