/** A requested scrub takes several stripes a step, within bounds, and misses none. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { KiB, MiB, must } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { slotBytesOf } from '../../../src/storage/blob/device-fragment-hosts.ts';
import { scrubBatches } from '../../../src/storage/blob/device-repair.ts';
import { decodeManifest, type RepairJob, stripeCount } from '../../../src/storage/blob/index.ts';
import {
  damages,
  freshDisk,
  type Named,
  openWorld,
  putValues,
  startScrub,
  until,
  whyNotWhole,
} from '../../crash/repair-world.ts';
import { kernel } from '../device/device-fixture.ts';

const paths = ['/dev/a', '/dev/b', '/dev/c'];
const options = { code: { data: 2, parity: 1 }, paths, volumeBytes: 8 * MiB };
const small = new Array<number>(10).fill(70 * KiB);
const lengths = [...small, 5 * MiB, ...small];

async function stored() {
  const files = freshDisk();
  const named: Named = new Map();
  const world = await openWorld(files, named, options);
  await putValues(world, named, lengths);
  await world.close();
  return { files, named };
}

test('batches have every stripe once, in order and within both bounds', async () => {
  const { named } = await stored();
  const manifests = [...named.values()].map(({ manifest }) => decodeManifest(kernel, manifest));
  const all = manifests.flatMap((manifest) =>
    Array.from({ length: stripeCount(manifest) }, (_, stripe) => `${manifest.blob}/${stripe}`),
  );
  for (const stripesMax of [1, limits.stripesAtOnce, 1_000]) {
    const batches = [...scrubBatches(manifests, stripesMax)];
    const taken = batches.flatMap(({ stripes }) => stripes);
    assert.equal(
      taken.map(({ manifest, stripe }) => `${manifest.blob}/${stripe}`),
      all,
    );
    for (const [at, { stripes, nextBlob }] of batches.entries()) {
      const bytes = stripes.reduce((sum, stripe) => sum + slotBytesOf(stripe), 0);
      assert.ok(stripes.length <= stripesMax);
      assert.ok(stripes.length === 1 || bytes <= limits.repairTaskBytes);
      assert.is(nextBlob, batches[at + 1]?.stripes[0]?.manifest.blob ?? Number.POSITIVE_INFINITY);
    }
  }
});

test('a scrub repairs every value of its batches, and counts each once', async () => {
  const { files, named } = await stored();
  damages.rotten(files, '/dev/b');
  const world = await openWorld(files, named, options);
  world.repair.start();
  const scanned = new Set<number>();
  let ended = null as RepairJob | null;
  void world.repair
    .run({ kind: 'scrub' }, ({ documentsScanned }) => scanned.add(documentsScanned))
    .then((job) => {
      ended = job;
    });
  await until(world, () => ended !== null, 60);
  const { success, documentsScanned, bytes, bytesTotal } = must(ended, 'the scrub has ended');
  assert.equal([success, documentsScanned, bytes], [true, lengths.length, bytesTotal]);
  assert.is(whyNotWhole(files, world, named), null);
  assert.ok(scanned.size < lengths.length / 2, `${scanned.size} steps finished values`);
  await world.close();
});

test('the stripes of a batch do not disturb the parity of each other', async () => {
  const { files, named } = await stored();
  const world = await openWorld(files, named, options);
  world.repair.start();
  const ended = startScrub(world);
  await until(world, () => ended() !== null, 60);
  const { success, documentsRepaired } = must(ended(), 'the scrub has ended');
  assert.equal([success, documentsRepaired, world.report().lastError], [true, 0, null]);
  await world.close();
});

test.run();
