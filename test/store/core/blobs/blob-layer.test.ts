/** Large values under the whole store, on a machine in memory: when devices open, what is forgotten. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf } from '../../../../src/runtime/base/index.ts';
import { limits, type ValidatedOptions } from '../../../../src/runtime/config/index.ts';
import type { BlobCompute } from '../../../../src/storage/blob/index.ts';
import type { ReadArgument } from '../../../../src/storage/blob/read-pieces.ts';
import type { PlainStore } from '../../../../src/store/core/plain/plain-store.ts';
import { StreamSource } from '../../../../src/store/writes/stream-source.ts';
import {
  bytesOf,
  codeOfFailure,
  contentsOf,
  finished,
  newMachine,
  onDevices,
  openOn,
  powerCut,
  textOf,
} from '../../../crash/memory-machine.ts';
import { FaultyFileSystem } from '../../../doubles/index.ts';

const devices = onDevices.devices ?? [];
const key = bytesOf('key');
const large = (text: string): Uint8Array => bytesOf(text.padEnd(2000, '.'));
const none = { inlineBytesMax: 300 };

async function settle(): Promise<void> {
  for (let i = 0; i < 20; i++) await new Promise((resolve) => setImmediate(resolve));
}

/** Without those that are only kept for watches. */
async function fragmentsOf(store: PlainStore): Promise<number> {
  await store.blobs.dropReplaced();
  return store.blobs.devices.reduce((sum, { fragments }) => sum + fragments, 0);
}

test('a store without large values has no devices and makes no folder', async () => {
  const machine = newMachine();
  const { store } = await openOn(machine, none);
  await store.put(key, bytesOf('small'));
  assert.equal(store.blobs.devices, []);
  assert.not(store.blobs.inUse);
  await store.close();
  assert.equal(machine.files.list('/'), ['data']);
  assert.not(machine.files.list('/data').some((name) => name.startsWith('device')));
});

test('the first large value makes six devices; the next open finds them', async () => {
  const machine = newMachine();
  const first = await openOn(machine, none);
  await first.store.put(key, large('one'));
  assert.is(first.store.blobs.devices.length, 6);
  await first.store.close();
  const second = await openOn(machine, none);
  assert.ok(second.store.blobs.inUse, 'before any large value is asked for');
  assert.is(textOf(await second.store.get(key)), textOf(large('one')));
  assert.is(textOf(second.store.getSync(key)), textOf(large('one')));
  assert.equal(await second.store.getMany([key, bytesOf('no')]), [
    Buffer.from(large('one')),
    undefined,
  ]);
  assert.ok(await second.store.has(key));
  assert.equal(await second.store.hasMany([key, bytesOf('no')]), [true, false]);
  await second.store.close();
});

test('devices that were named once are found by an open that names none', async () => {
  const machine = newMachine();
  const first = await openOn(machine, onDevices);
  await first.store.put(key, large('one'));
  await first.store.close();
  const { devices: _, ...unnamed } = onDevices;
  const second = await openOn(machine, unnamed);
  assert.equal(
    second.store.blobs.devices.map(({ path }) => path),
    devices,
  );
  assert.is(textOf(await second.store.get(key)), textOf(large('one')));
  await second.store.close();
});

test('the redundancy is that of the last open unless it is given', async () => {
  const machine = newMachine();
  const redundancy = { mode: 'MIRROR', copies: 3 } as const;
  const redundancyByPrefix = { 'one/': { mode: 'NONE' } } as const;
  const given = [{ redundancy, redundancyByPrefix }, {}, { redundancy: { mode: 'NONE' } }, {}];
  const seen: unknown[] = [];
  for (const [i, options] of (given as readonly Partial<ValidatedOptions>[]).entries()) {
    const { store } = await openOn(machine, { ...none, ...options });
    const widths: unknown[] = [store.status().redundancy];
    for (const prefix of ['one/', 'all/']) {
      const name = bytesOf(`${prefix}${i}`);
      await store.put(name, large('value'));
      const { data = 0, parity = 0 } = (await store.stat(name))?.large ?? {};
      widths.push(data + parity);
    }
    seen.push(widths);
    await store.close();
  }
  assert.equal(seen, [
    ['MIRROR:3', 1, 3],
    ['MIRROR:3', 1, 3],
    ['NONE', 1, 1],
    ['NONE', 1, 1],
  ]);
});

test('what was replaced or deleted is forgotten; what a snapshot reads is not', async () => {
  const { store } = await openOn(newMachine(), onDevices);
  await store.put(key, large('one'));
  await store.put(bytesOf('other'), large('other'));
  assert.is(await fragmentsOf(store), 6);
  const version = store.acquireSnapshot();
  await store.put(key, large('two'));
  await store.delete(bytesOf('other'));
  await settle();
  assert.is(await fragmentsOf(store), 9, 'the snapshot needs both');
  assert.is(textOf(await store.get(key, version)), textOf(large('one')));
  assert.is(textOf(await store.get(bytesOf('other'), version)), textOf(large('other')));
  store.releaseSnapshot(version);
  await store.put(bytesOf('small'), bytesOf('s'));
  await settle();
  assert.is(await fragmentsOf(store), 3, 'only the present value is left');
  assert.equal([...(await contentsOf(store)).keys()], ['key', 'small']);
  await store.close();
});

test('fragments of a write that was cut off before its name are collected', async () => {
  const machine = newMachine();
  const volumes = 8 * 2 ** 20;
  const { store, backend, clock } = await openOn(machine, onDevices, machine.files, volumes);
  await store.put(key, large('one'));
  // A stream whose first stripe is durable on the devices, and then the machine dies.
  const waiting = new Promise<never>(() => undefined);
  const source = async function* () {
    for (let i = 0; i < 3; i++) yield new Uint8Array(limits.blobStripeBytes / 2).fill(i);
    await waiting;
  };
  const streamed = store.putStream(bytesOf('lost'), new StreamSource(source())).catch(codeOf);
  await settle();
  const cut = powerCut(machine, 'keep-all');
  const listed = cut.files.list('/device-0/volumes');
  assert.ok(listed.length > 0);
  const again = await openOn(cut, onDevices, cut.files, volumes);
  await settle();
  assert.is(await fragmentsOf(again.store), 3, 'the garbage is gone');
  assert.is(await again.store.get(bytesOf('lost')), undefined);
  assert.is(textOf(await again.store.get(key)), textOf(large('one')));
  await again.store.close();
  await finished(store.close(), () => {
    backend.tick();
    clock.advance(limits.closeStalledMs);
  });
  assert.is(await streamed, 'THEMIS_CLOSED', 'closing does not wait for it');
});

test('stat says what a key holds, and what of it is present', async () => {
  const machine = newMachine();
  const { store } = await openOn(machine, onDevices);
  await store.put(key, large('one'));
  await store.put(bytesOf('s'), bytesOf('small'));
  assert.equal(await store.stat(bytesOf('s')), { bytes: 5, large: null });
  assert.is(await store.stat(bytesOf('no')), undefined);
  const stat = await store.stat(key);
  const { blob, ...large_ } = stat?.large ?? { blob: 0 };
  assert.ok(blob > 2 ** 32);
  assert.is(stat?.bytes, 2000);
  assert.equal(large_, { data: 2, parity: 1, stripes: 1, fragments: 3, present: 3 });
  for (const path of devices) machine.files.removeTree(path);
  await store.blobs.repair({ kind: 'scrub' }, () => undefined);
  assert.is((await store.stat(key))?.large?.present, 0, 'failed devices do not count');
  await store.close();
});

test('devices come and go while the store is open; wrong numbers are named', async () => {
  const machine = newMachine();
  const { store } = await openOn(machine, onDevices);
  await store.put(key, large('one'));
  const added = await store.blobs.addDevice('/device-4', true);
  assert.equal([added.role, added.state], ['spare', 'healthy']);
  const codes = [
    await store.blobs.addDevice('/device-4', false).catch(codeOf),
    await store.blobs.replaceDevice(99, '/device-9').catch(codeOf),
    await store.blobs.removeDevice(-1).catch(codeOf),
  ];
  assert.equal(codes, [
    'THEMIS_DEVICE_DUPLICATE',
    'THEMIS_CONFIG_INVALID',
    'THEMIS_CONFIG_INVALID',
  ]);
  await store.close();
  const again = await openOn(machine, onDevices);
  assert.is(again.store.blobs.devices.length, 5, 'what was added is known');
  await again.store.blobs.removeDevice(added.number);
  assert.is(again.store.blobs.devices.length, 4);
  await again.store.close();
});

test('a store whose log is buffered forgets only what is durable', async () => {
  const machine = newMachine();
  const options = { ...onDevices, durability: 'buffered' } as const;
  const { store, backend } = await openOn(machine, options);
  await finished(store.put(key, large('one')), () => backend.tick());
  await finished(store.takeSnapshot(), () => backend.tick());
  await finished(store.put(key, large('two')), () => backend.tick());
  await settle();
  const cut = await openOn(powerCut(machine, 'drop-unsynced'), options);
  const found = textOf(await cut.store.get(key));
  assert.ok([large('one'), large('two')].map(textOf).includes(found), 'either, whole');
  await finished(cut.store.close(), () => cut.backend.tick());
  await finished(store.close(), () => backend.tick());
});

test('getMany reads large values together, however many it is asked for', async () => {
  const { store, backend } = await openOn(newMachine(), onDevices);
  const pieces: number[] = [];
  const { run } = backend.blobCompute;
  const counted: Pick<BlobCompute, 'run'> = {
    run: (task, argument) => {
      if (task === 'read-pieces') pieces.push((argument as ReadArgument).pieces.length);
      return run(task, argument);
    },
  };
  Object.assign(backend.blobCompute, counted);
  await store.put(key, large('one'));
  await store.put(bytesOf('s'), bytesOf('small'));
  await store.put(bytesOf('other'), large('other'));
  const names = Array.from({ length: limits.blobReadsWaitingMax + 100 }, (_, i) =>
    i % 2 === 0 ? key : bytesOf('other'),
  );
  const values = await store.getMany([bytesOf('s'), ...names, bytesOf('no')]);
  assert.is(textOf(values[0]), 'small');
  assert.is(values.length, names.length + 2);
  assert.is(values.at(-1), undefined);
  for (const [i, name] of names.entries()) {
    const expected = textOf(large(name === key ? 'one' : 'other'));
    if (textOf(values[i + 1]) !== expected) assert.unreachable(`value ${i}`);
  }
  assert.is(Math.max(...pieces), limits.getManyBlobsAtOnce, 'one task for many');
  await store.close();
});

test('a log that fails while dead values are forgotten is a finding, not a rejection', async () => {
  const rejections: unknown[] = [];
  const note = (error: unknown) => rejections.push(error);
  process.on('unhandledRejection', note);
  const machine = newMachine();
  const faulty = new FaultyFileSystem(machine.files);
  const options = { ...onDevices, durability: 'buffered' } as const;
  const { store, backend } = await openOn(machine, options, faulty);
  await finished(store.put(key, large('one')), () => backend.tick());
  await finished(store.takeSnapshot(), () => backend.tick());
  faulty.inject({ operation: 'sync', path: '.wal', error: 'EIO', sticky: true });
  await finished(store.put(key, large('two')), () => backend.tick());
  await settle();
  assert.equal(rejections, []);
  const { findings } = store.health();
  assert.ok(findings.some((finding) => /still take space on the devices: .*EIO/.test(finding)));
  assert.is(textOf(await store.get(key)), textOf(large('two')), 'what is there can be read');
  assert.is(await fragmentsOf(store), 6, 'the old value stays, since the log may still name it');
  await finished(codeOfFailure(store.close()), () => backend.tick());
  process.off('unhandledRejection', note);
  faulty.heal();
  const again = await openOn(machine, options);
  await settle();
  assert.is(await fragmentsOf(again.store), 3, 'the next open forgets one of them');
  await finished(again.store.close(), () => again.backend.tick());
});

test.run();
