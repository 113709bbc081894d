/** One stripe: devices that refuse, others that step in, and when it is not enough. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { ThemisError } from '../../../src/runtime/base/index.ts';
import { DeviceChoice } from '../../../src/storage/blob/device-choice.ts';
import { durableCode } from '../../../src/storage/blob/redundancy.ts';
import { StripeWrite } from '../../../src/storage/blob/stripe-write.ts';
import { codeOfFailure } from '../../fixtures/failures.ts';
import { fixture, key, randomValue, settled, small, twoStripes } from './blob-fixture.ts';
import { TwinDevices } from './twin-devices.ts';

test('a device that fails in mid-write: enough are left, the rest goes to repair', async () => {
  const { store, devices, missing } = fixture();
  devices.refuse(3);
  const value = randomValue(twoStripes);
  const draft = await store.write(key, value);
  store.settle(draft, 'committed');
  assert.is(missing.length, 2, 'one of each stripe');
  assert.ok((await store.read(draft.manifest)).equals(value));
});

test('another device takes the fragment when there is one', async () => {
  const { store, devices, missing } = fixture({ devices: 7 });
  devices.refuse(2);
  for (let i = 0; i < 7; i++) {
    const draft = await store.write(key, randomValue(small));
    store.settle(draft, 'committed');
    const places = [0, 1, 2, 3, 4, 5].map((n) => devices.locate(draft.blob, 0, n)?.device);
    assert.is(new Set(places).size, 6);
    assert.not(places.includes(2));
  }
  assert.equal(missing, []);
});

test('too few in mid-write: a typed error, and all fragments are forgotten', async () => {
  const { store, devices } = fixture();
  devices.refuse(1);
  devices.refuse(4);
  assert.is(
    await codeOfFailure(store.write(key, randomValue(twoStripes))),
    'THEMIS_DEVICES_TOO_FEW',
  );
  await settled();
  assert.equal(devices.blobs, []);
  const full = fixture();
  for (let device = 0; device < 6; device++) full.devices.refuse(device, 'THEMIS_DEVICE_FULL');
  assert.is(await codeOfFailure(full.store.write(key, randomValue(small))), 'THEMIS_DISK_FULL');
});

test('as many as there are data fragments are not enough', () => {
  const events: string[] = [];
  const answers: (() => void)[] = [];
  const append: TwinDevices['append'] = (...call) => answers.push(() => call[5](null));
  const stripe = new StripeWrite(
    { code: durableCode({ data: 4, parity: 2 }), blob: 7, stripe: 0, offset: 0 },
    {
      devices: { canWithdraw: () => false, append },
      choice: new DeviceChoice(new TwinDevices(6)),
      slab: { bytes: new Uint8Array(0) },
    },
    {
      sufficient: () => events.push('sufficient'),
      insufficient: () => events.push('insufficient'),
      answered: () => events.push('answered'),
    },
  );
  stripe.place(100);
  const seen = answers.map((answer) => {
    answer();
    return events.join(' ');
  });
  assert.equal(seen, ['', '', '', '', 'sufficient', 'sufficient answered']);
});

test('refusals that come at once, while the others are being asked, are no defect', () => {
  const devices = new TwinDevices(7);
  devices.refuse(1);
  const asked: number[] = [];
  const append: TwinDevices['append'] = (device, ...rest) => {
    asked.push(device);
    if (device === 1) rest[4](new ThemisError('THEMIS_DEVICE_FAILED', 'at once'));
    else rest[4](null);
  };
  const events: string[] = [];
  const code = durableCode({ data: 4, parity: 2 });
  const stripe = new StripeWrite(
    { code, blob: 7, stripe: 0, offset: 0 },
    {
      devices: { append, canWithdraw: () => false },
      choice: new DeviceChoice(devices),
      slab: { bytes: new Uint8Array(0) },
    },
    {
      sufficient: () => events.push('sufficient'),
      insufficient: () => events.push('insufficient'),
      answered: () => events.push('answered'),
    },
  );
  stripe.place(100);
  assert.equal(events, ['sufficient', 'answered']);
  assert.equal(asked.sort(), [0, 1, 2, 3, 4, 5, 6]);
  assert.equal([...stripe.missing()], []);
  assert.equal([...stripe.pendingDevices()], []);
});

test('too few devices to place it on: insufficient, with why, and answered', () => {
  const devices = new TwinDevices(6);
  devices.fail(0, 1);
  const events: string[] = [];
  const stripe = new StripeWrite(
    { code: durableCode({ data: 4, parity: 2 }), blob: 7, stripe: 0, offset: 0 },
    { devices, choice: new DeviceChoice(devices), slab: { bytes: new Uint8Array(0) } },
    {
      sufficient: () => events.push('sufficient'),
      insufficient: (_, error) => events.push(error.code),
      answered: () => events.push('answered'),
    },
  );
  stripe.place(100);
  assert.equal(events, ['THEMIS_DEVICES_TOO_FEW', 'answered']);
  assert.is(devices.appends, 0);
});

test.run();
