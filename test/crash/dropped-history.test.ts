/** Dropping the history gives the log's space back, and loses nothing wherever the power is cut. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { KiB } from '../../src/runtime/base/index.ts';
import { seededRandom } from '../../src/runtime/io/index.ts';
import { FaultyFileSystem } from '../doubles/index.ts';
import {
  bytesOf,
  codeOfFailure,
  contentsOf,
  location,
  type Machine,
  newMachine,
  openOn,
  powerCut,
  statePath,
} from './memory-machine.ts';

const log = `${location}/log`;
const contents = new Map([['busy', `39${'.'.repeat(4 * KiB)}`]]);

/** A store of one key, with several segments and two snapshots. */
async function written(machine: Machine, fileSystem?: FaultyFileSystem) {
  const { store } = await openOn(machine, {}, fileSystem);
  for (let count = 0; count < 40; count++) {
    await store.put(bytesOf('busy'), bytesOf(`${count}${'.'.repeat(4 * KiB)}`));
    if (count % 15 === 14) await store.takeSnapshot();
  }
  return store;
}

test('a power cut after any change of a file loses nothing, and no version is reused', async () => {
  const machine = newMachine();
  const random = seededRandom(1).stream('cuts');
  const cuts: Machine[] = [];
  let isDropping = false;
  const disk = new FaultyFileSystem(machine.files, {
    onCall: ({ operation, write }, phase) => {
      const isChange = write !== undefined || ['rename', 'unlink', 'sync'].includes(operation);
      if (!isDropping || phase !== 'after' || !isChange) return;
      cuts.push(powerCut(machine, 'drop-unsynced'), powerCut(machine, { random }));
    },
  });
  const store = await written(machine, disk);
  const version = store.committedIndex;
  isDropping = true;
  await store.dropHistory();
  await store.close();
  assert.ok(cuts.length > 30, `${cuts.length} cuts`);
  for (const cut of cuts) {
    const { store: opened } = await openOn(cut);
    assert.equal(await contentsOf(opened), contents);
    assert.ok(opened.committedIndex >= version);
    assert.equal(opened.status().recovery.damages, []);
    await opened.close();
  }
});

test('one segment and one snapshot stay, and rebuild a lost state', async () => {
  const machine = newMachine();
  const store = await written(machine);
  await store.dropHistory();
  await store.close();
  const segments = machine.files.list(log).filter((name) => !['ballast', 'reserve'].includes(name));
  assert.match(segments.join(), /^[0-9a-f]{16}\.wal$/);
  assert.is(machine.files.list(`${location}/snapshots`).length, 1);
  machine.stores.remove(statePath);
  const { store: rebuilt } = await openOn(machine);
  assert.equal(await contentsOf(rebuilt), contents);
  await rebuilt.close();
});

test('without state and snapshot, the short log is refused', async () => {
  const machine = newMachine();
  const store = await written(machine);
  await store.dropHistory();
  await store.close();
  machine.stores.remove(statePath);
  machine.files.removeTree(`${location}/snapshots`);
  assert.match((await codeOfFailure(openOn(machine))) ?? 'opened', /_CORRUPT$/);
});

test.run();
