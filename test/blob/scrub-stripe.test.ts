/** What the scrub does in threads: every byte that is not as it was written is found. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { stripeToCheck } from '../../src/blob/device-places.js';
import { scrubStripe } from '../../src/blob/scrub-stripe.js';
import { fragmentLength, strideOf, stripeLength } from '../../src/blob/stripe-layout.js';
import { TaskContext } from '../../src/blob/task-context.js';
import { limits } from '../../src/config/index.js';
import { fragmentHeaderBytes } from '../../src/device/index.js';
import { portableKernel as kernel, portableCoding, Slab } from '../../src/kernel/index.js';
import { clusterId, randomValue } from './blob-fixture.js';
import { type Stored, storedValue } from './piece-fixture.js';

const value = randomValue(300_001);
const width = 6;

function world({ devices, manifest }: Stored) {
  const { fileSystem } = devices;
  const setting = new TaskContext({ fileSystem, kernel, coding: portableCoding });
  const slab = Slab.allocate(limits.blobSlotBytesMax);
  const { memory, byteLength } = slab;
  const posted = { id: 5, memory, byteLength };
  const parts = { devices, clusterId, slab: { posted } };
  const stripe = () => stripeToCheck(manifest, 0, 0, parts as never);
  const stride = strideOf(fragmentLength(manifest, stripeLength(manifest, 0)));
  return { setting, stripe, stride };
}

test('a whole stripe is sound, and its parity is that of its data', async () => {
  const { setting, stripe, stride } = world(await storedValue(value));
  const check = scrubStripe(stripe(), setting);
  const whole = { findings: [], bytes: width * stride, sound: width, parityDiffers: false };
  assert.equal(check, whole);
});

test('one flipped byte in any fragment, header included, is found and named', async () => {
  for (let number = 0; number < width; number++) {
    for (const byte of [0, 100, fragmentHeaderBytes, fragmentHeaderBytes + 70_000]) {
      const stored = await storedValue(value);
      const { setting, stripe } = world(stored);
      stored.devices.damage(stored.manifest.blob, 0, number, byte);
      const { findings, sound } = scrubStripe(stripe(), setting);
      assert.equal(
        findings.map((finding) => finding.number),
        [number],
        `byte ${byte}`,
      );
      assert.is(sound, width - 1);
    }
  }
});

test.run();
