/** A plain store is opened while old files of its log are away, and they return. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { messageOf, must } from '../../src/runtime/base/index.ts';
import {
  bytesOf,
  contentsOf,
  type Machine,
  newMachine,
  openOn,
  statePath,
} from './memory-machine.ts';

const segments = ({ files }: Machine) => files.paths().filter((path) => path.endsWith('.wal'));

/** Three snapshots retire all that was written before. */
async function write(machine: Machine, name: string, snapshots = 0): Promise<void> {
  const { store } = await openOn(machine);
  for (let n = 0; n < 48; n++) {
    await store.put(bytesOf(`${name} ${n}`), bytesOf('v'));
    if (n % 16 === 0 && n / 16 < snapshots) await store.takeSnapshot();
  }
  await store.close();
}

async function expectSound(machine: Machine, keys: number): Promise<void> {
  const { store } = await openOn(machine);
  assert.equal(store.status().recovery.damages, []);
  assert.is((await contentsOf(store)).size, keys);
  await store.close();
}

test('a refusal names the oldest file and leaves the log as it was', async () => {
  const machine = newMachine();
  await write(machine, 'first');
  const oldest = must(segments(machine)[0], 'a segment');
  machine.files.rename(oldest, '/away');
  machine.stores.remove(statePath);
  const log = () => Buffer.concat(segments(machine).map((path) => machine.files.bytesOf(path)));
  const before = log();
  assert.match(String(await openOn(machine).catch(messageOf)), '0000000000000001.wal is missing');
  assert.ok(log().equals(before));
  machine.files.rename('/away', oldest);
  await expectSound(machine, 48);
});

test('a file that returns after the log has left it behind is set aside', async () => {
  for (const at of [0, 1]) {
    const machine = newMachine();
    await write(machine, 'first');
    const path = must(segments(machine)[at], 'a segment');
    machine.files.rename(path, '/away');
    await write(machine, 'second', 3);
    machine.files.rename('/away', path);
    await expectSound(machine, 96);
    assert.ok(machine.files.stat(`${path}.superseded`));
  }
});

test.run();
