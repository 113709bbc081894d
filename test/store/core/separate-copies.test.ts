/** Folders of a copy that was written separately are refused, and the advice loses nothing. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import {
  bytesOf,
  codeOfFailure,
  contentsOf,
  copyOf,
  location,
  type Machine,
  newMachine,
  openOn,
  statePath,
} from '../../crash/memory-machine.ts';

async function write(machine: Machine, prefix: string, count: number): Promise<void> {
  const { store } = await openOn(machine);
  for (let i = 0; i < count; i++) await store.put(bytesOf(`${prefix}${i}`), bytesOf('1'));
  await store.close();
}

async function keysOf(machine: Machine): Promise<string[]> {
  const { store } = await openOn(machine);
  const keys = [...(await contentsOf(store)).keys()];
  await store.close();
  return keys;
}

async function forked(copyPuts: number) {
  const own = newMachine();
  await write(own, 'base', 2);
  const copy = { ...copyOf(own), opens: 100 };
  await write(own, 'mine', 4);
  await write(copy, 'copy', copyPuts);
  return { own, copy, keys: await keysOf(copyOf(own)) };
}

function takeLog(to: Machine, from: Machine): void {
  for (const path of to.files.paths().filter((one) => one.startsWith(`${location}/log/`))) {
    to.files.overwrite(path, from.files.bytesOf(path), 0);
  }
}

test('the state of a copy is refused, and is rebuilt when it is moved away', async () => {
  const { own, copy, keys } = await forked(2);
  own.stores.putBackBelow(statePath, copy.stores);
  assert.is(await codeOfFailure(openOn(own)), 'THEMIS_FOLDER_FOREIGN');
  own.stores.remove(statePath);
  assert.equal(await keysOf(own), keys);
});

test('the longer log of a copy is refused, and the own one can be put back', async () => {
  const { own, copy, keys } = await forked(6);
  const before = copyOf(own);
  takeLog(own, copy);
  assert.is(await codeOfFailure(openOn(own)), 'THEMIS_FOLDER_FOREIGN');
  takeLog(own, before);
  assert.equal(await keysOf(own), keys);
});

test('the state of a copy that wrote nothing is only behind', async () => {
  const { own, copy, keys } = await forked(0);
  own.stores.putBackBelow(statePath, copy.stores);
  assert.equal(await keysOf(own), keys);
});

test.run();
