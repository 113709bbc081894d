/** The first open after something went wrong, and the plain one after that. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf } from '../../src/runtime/base/index.ts';
import { floorOf, versionFloorKey } from '../../src/storage/state/index.ts';
import {
  bytesOf,
  copyOf,
  location,
  type Machine,
  newMachine,
  openOn,
  powerCut,
  textOf,
} from './memory-machine.ts';

/** Puts the log of an earlier copy in the place of the present one. */
function putBackLog(machine: Machine, earlier: Machine): void {
  const isLog = (path: string): boolean => path.startsWith(`${location}/log/`);
  for (const path of machine.files.paths().filter(isLog)) machine.files.unlink(path);
  for (const path of earlier.files.paths().filter(isLog)) {
    const bytes = earlier.files.bytesOf(path);
    const file = machine.files.open(path, { access: 'read-write', create: true });
    file.write(bytes, 0, bytes.length, 0);
    file.sync();
    file.close();
  }
  machine.files.syncDirectory(`${location}/log`);
}

test('a loss is accepted once: later opens are plain, also when nothing was written', async () => {
  const machine = newMachine();
  const first = await openOn(machine);
  await first.store.put(bytesOf('a'), bytesOf('1'));
  await first.store.close();
  const earlier = copyOf(machine);
  const second = await openOn(machine);
  await second.store.put(bytesOf('b'), bytesOf('2'));
  await second.store.close();
  putBackLog(machine, earlier);
  const refused = await openOn(machine).then(({ store }) => store.close(), codeOf);
  assert.is(refused, 'THEMIS_LOG_CORRUPT');
  const accepting = await openOn(machine, { recovery: 'accept-loss' });
  assert.ok(floorOf(await accepting.store.get(versionFloorKey)) > 2 ** 40, 'no version recurs');
  await accepting.store.close();
  for (let i = 0; i < 2; i++) {
    const { store } = await openOn(machine);
    assert.is(textOf(await store.get(bytesOf('a'))), '1');
    await store.close();
  }
});

test('right after a crash one call reads thousands of keys from the log', async () => {
  const machine = newMachine();
  const { store } = await openOn(machine);
  const keys = Array.from({ length: 5_000 }, (_, i) => bytesOf(`k${i}`));
  await Promise.all(keys.map((key) => store.put(key, key)));
  const cut = powerCut(machine, 'drop-unsynced');
  const again = await openOn(cut);
  const many = again.store.getMany(keys);
  const single = Promise.all(keys.map((key) => again.store.get(key)));
  for (const values of [await many, await single]) {
    assert.ok(values.every((value, i) => value?.equals(keys[i] ?? bytesOf(''))));
  }
  await again.store.close();
});

test.run();
