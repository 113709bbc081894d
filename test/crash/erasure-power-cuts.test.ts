/**
 * A power cut during an erasure loses no value and no fragment, and the next erasure ends the job.
 * A power cut after an erasure brings nothing back. THEMIS_TEST_SEED chooses the cuts.
 */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { KiB } from '../../src/runtime/base/index.ts';
import { type FileSystem, keepProcessAlive, seededRandom } from '../../src/runtime/io/index.ts';
import type { PublicStore } from '../../src/store/contract/index.ts';
import { FaultyFileSystem, type MemoryFileSystem } from '../doubles/index.ts';
import { filesWith, markedValue, newMark } from '../fixtures/stored-bytes.ts';
import { steeredClock, virtualTimers } from '../fixtures/virtual-runtime.ts';
import { clusterOptions, openWithMovingStates } from '../worlds/embedded.ts';
import {
  bytesOf,
  type Machine,
  newMachine,
  onDevices,
  openOn,
  powerCut,
} from './memory-machine.ts';

const seed = Number(process.env['THEMIS_TEST_SEED'] ?? 1);
test.after(keepProcessAlive());

interface Form {
  readonly folders: readonly string[];
  /** The share of all changes of files after which the power is cut. */
  readonly share: number;
  open(machine: Machine, files?: FileSystem): Promise<PublicStore>;
}

const forms: Record<string, Form> = {
  'a plain store': {
    folders: ['/data', ...(onDevices.devices ?? [])],
    share: 1 / 4,
    open: async (machine, files) =>
      (await openOn(machine, onDevices, files, undefined, steeredClock, virtualTimers)).store,
  },
  'three replicas': {
    folders: ['/cluster'],
    share: 1 / 24,
    open: ({ stores, files: own }, files = own) => {
      const options = clusterOptions({ shards: 2, segmentBytes: 64 * KiB, inlineBytesMax: 300 });
      return openWithMovingStates({ stores, fileSystem: files as MemoryFileSystem }, options);
    },
  },
};

/** Values in the log and on the devices. Every second one is deleted. */
async function fill(store: PublicStore, mark: Buffer) {
  const staying = new Map<string, Buffer>();
  for (let at = 0; at < 16; at++) {
    const [key, stays] = [`key-${at}`, at % 2 === 0];
    const value = markedValue(stays ? newMark() : mark, at % 4 < 2 ? 200 : 3 * KiB, 'random');
    await store.put(bytesOf(key), value);
    if (stays) staying.set(key, value);
    if (at % 6 === 5) await store.takeSnapshot();
  }
  for (let at = 1; at < 16; at += 2) await store.delete(bytesOf(`key-${at}`));
  return staying;
}

async function assertWhole(store: PublicStore, staying: Map<string, Buffer>): Promise<void> {
  for (let at = 0; at < 16; at++) {
    const key = `key-${at}`;
    const large = (await store.stat(bytesOf(key)))?.large;
    assert.is(large?.present, large?.fragments, `${key} has all its fragments`);
    assert.is((await store.get(bytesOf(key)))?.toString('hex'), staying.get(key)?.toString('hex'));
  }
}

for (const [name, { folders, share, open }] of Object.entries(forms)) {
  test(`${name}, seed ${seed}`, async () => {
    const [machine, mark, cuts] = [newMachine(), newMark(), [] as Machine[]];
    const random = seededRandom(seed).stream('cuts');
    const tracesOn = ({ files }: Machine) =>
      folders.flatMap((folder) => filesWith(folder, { marks: [mark], blobs: [] }, files));
    let isErasing = false;
    const disk = new FaultyFileSystem(machine.files, {
      onCall: ({ operation, write }, phase) => {
        const changes = ['rename', 'unlink', 'sync', 'truncate', 'removeTree'];
        const isChange = write !== undefined || changes.includes(operation);
        if (!isErasing || phase !== 'after' || !isChange || !random.chance(share)) return;
        cuts.push(powerCut(machine, random.chance(0.5) ? 'drop-unsynced' : { random }));
      },
    });
    const store = await open(machine, disk);
    const staying = await fill(store, mark);
    assert.match(tracesOn(machine).join(), /\.volume/);
    isErasing = true;
    await store.erase();
    isErasing = false;
    assert.equal(tracesOn(powerCut(machine, 'drop-unsynced')), []);
    await store.close();

    assert.ok(cuts.length >= 5, `${cuts.length} cuts`);
    for (const cut of cuts) {
      const opened = await open(cut);
      await assertWhole(opened, staying);
      await opened.erase();
      assert.equal(tracesOn(cut), []);
      await assertWhole(opened, staying);
      await opened.close();
    }
  });
}

test.run();
