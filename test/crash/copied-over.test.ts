/**
 * A backup that is copied over a folder that was not emptied, whole or in part. The store serves
 * the backup or the newer folder, or refuses with a typed error; it never serves a mixture.
 */
// long: each case backs up, copies and opens a store
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { assert as check, isThemisError } from '../../src/runtime/base/index.ts';
import { userRange } from '../../src/storage/state/index.ts';
import type { PlainStore } from '../../src/store/core/plain/plain-store.ts';
import type { MemoryFileSystem } from '../doubles/index.ts';
import {
  bytesOf,
  codeOfFailure,
  copyOf,
  finished,
  location,
  type Machine,
  newMachine,
  onDevices,
  openOn,
  type SmallOptions,
  statePath,
  textOf,
  wholeOf,
} from './memory-machine.ts';
import type { Contents } from './store-model.ts';
import { StoreWorkload } from './store-workload.ts';

interface Lives {
  readonly backup: Machine;
  readonly backupHas: Contents;
  readonly newer: Machine;
  readonly newerHas: Contents;
}

/** A store that is copied while it is closed, and goes on. */
async function twoLives(seed: number, store: SmallOptions): Promise<Lives> {
  const machine = newMachine();
  const operations = 5 + 2 * seed;
  const workload = new StoreWorkload(machine, machine.files, { seed, operations, store });
  await workload.run();
  const backup = copyOf(machine);
  const backupHas = workload.model.promised().acknowledged;
  for (let i = 0; i <= seed % 4; i++) await workload.run();
  const newerHas = workload.model.promised().acknowledged;
  return { backup, backupHas, newer: machine, newerHas };
}

/** Contents of a part of a backup: files by path, and the state. */
interface Part {
  readonly hasFile: (path: string) => boolean;
  readonly hasState: boolean;
}

const isOnDevice = (path: string): boolean => path.startsWith('/device-');

const parts: Readonly<Record<string, Part>> = {
  everything: { hasFile: () => true, hasState: true },
  'the log': { hasFile: (path) => path.startsWith(`${location}/log/`), hasState: false },
  'the snapshots': {
    hasFile: (path) => path.startsWith(`${location}/snapshots/`),
    hasState: false,
  },
  'the superblock': { hasFile: (path) => path === `${location}/superblock`, hasState: false },
  'the state': { hasFile: () => false, hasState: true },
};

const partsWithDevices: Readonly<Record<string, Part>> = {
  everything: { hasFile: () => true, hasState: true },
  'the data folder': { hasFile: (path) => !isOnDevice(path), hasState: true },
  'one device': { hasFile: (path) => path.startsWith('/device-2/'), hasState: false },
};

function copyOver({ backup, newer }: Lives, part: Part): Machine {
  const mixed = copyOf(newer);
  for (const path of backup.files.paths().filter(part.hasFile)) {
    copyFile(backup.files, mixed.files, path);
  }
  if (part.hasState) mixed.stores.putBackBelow(statePath, backup.stores);
  return mixed;
}

function copyFile(from: MemoryFileSystem, to: MemoryFileSystem, path: string): void {
  const bytes = from.bytesOf(path);
  if (to.stat(path) !== null) to.unlink(path);
  const file = to.open(path, { access: 'read-write', create: true });
  file.truncate(bytes.length);
  file.write(bytes, 0, bytes.length, 0);
  file.sync();
  file.close();
  to.syncDirectory(path.slice(0, path.lastIndexOf('/')));
}

/** Everything that a scan finds; null for a large value that is refused as lost. */
async function foundIn(store: PlainStore): Promise<Map<string, string | null>> {
  const found = new Map<string, string | null>();
  const cursor = store.iterate(userRange({}));
  for (;;) {
    const entries = await cursor.nextv(100);
    if (entries.length === 0) break;
    for (const [key, stored] of entries) {
      try {
        found.set(textOf(key), textOf(await wholeOf(store, stored)));
      } catch (error) {
        if (!isThemisError(error, 'THEMIS_BLOB_LOST')) throw error;
        found.set(textOf(key), null);
      }
    }
  }
  await cursor.close();
  return found;
}

function isOf(life: Contents, found: ReadonlyMap<string, string | null>): boolean {
  if (found.size !== life.size) return false;
  return [...found].every(([key, value]) => {
    return value === null ? life.has(key) : value === life.get(key);
  });
}

/** Says which life is served, now and after the state was lost once more; or the refusal. */
async function outcomeOf(lives: Lives, machine: Machine, options: SmallOptions): Promise<string> {
  const opening = openOn(machine, options);
  const code = await codeOfFailure(opening);
  check(code !== 'THEMIS_ASSERTION', 'a mixture of files is no defect of Themis');
  if (code !== null) return code;
  const { store, backend } = await opening;
  const found = await foundIn(store);
  const isBackup = isOf(lives.backupHas, found);
  check(isBackup || isOf(lives.newerHas, found), 'one of the two lives is served');
  const expected = new Map([...found].filter(([, value]) => value !== null));
  const lost = found.size - expected.size;
  for (let i = 0; i < 3; i++) {
    const value = 'x'.repeat(200 * i);
    await finished(store.put(bytesOf(`later ${i}`), bytesOf(value)), () => backend.tick());
    expected.set(`later ${i}`, value);
    await finished(store.takeSnapshot(), () => backend.tick());
  }
  await finished(store.close(), () => backend.tick());
  machine.stores.remove(statePath);
  const { recovery: _, ...plain } = options;
  const again = await openOn(machine, plain);
  const rebuilt = await foundIn(again.store);
  for (const [key, value] of expected) {
    check(rebuilt.get(key) === value, `${key} is the same when the state was rebuilt`);
  }
  check(rebuilt.size === expected.size + lost, 'a rebuilt state has nothing else');
  await finished(again.store.close(), () => again.backend.tick());
  return `${isBackup ? 'backup' : 'newer'}${lost === 0 ? '' : ', some values are refused'}`;
}

async function outcomesOf(part: Part, seeds: number, store: SmallOptions): Promise<Set<string>> {
  const outcomes = new Set<string>();
  for (let seed = 1; seed <= seeds; seed++) {
    const lives = await twoLives(seed, store);
    for (const recovery of ['refuse', 'accept-loss'] as const) {
      try {
        const outcome = await outcomeOf(lives, copyOver(lives, part), { ...store, recovery });
        outcomes.add(`${recovery}: ${outcome}`);
      } catch (error) {
        throw new RangeError(`seed ${seed}, ${recovery}: ${error}`, { cause: error });
      }
    }
  }
  return outcomes;
}

for (const [name, part] of Object.entries(parts)) {
  test(`${name} of a backup copied over a folder: one life is served, or none`, async () => {
    const outcomes = await outcomesOf(part, 8, {});
    assert.ok([...outcomes].every((outcome) => !outcome.startsWith('accept-loss: THEMIS')));
  });
}

for (const [name, part] of Object.entries(partsWithDevices)) {
  test(`${name} copied over a folder with devices: values are right, or refused`, async () => {
    const outcomes = await outcomesOf(part, 4, onDevices);
    assert.ok([...outcomes].every((outcome) => !outcome.startsWith('accept-loss: THEMIS')));
  });
}

test.run();
