/**
 * Damage to the log, crossed with the conditions of state and snapshots, after a close and after a
 * crash. Every open settles. It has all acknowledged writes or is refused; with `accept-loss` it
 * opens a prefix of them, reports the loss, repeats no version and keeps later writes.
 */
// long: a table of damages, each with several opens
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { isThemisError, must, ThemisError } from '../../src/runtime/base/index.ts';
import { floorOf, userRange, versionFloorKey } from '../../src/storage/state/index.ts';
import type { PlainStore } from '../../src/store/core/plain/plain-store.ts';
import { ManualClock } from '../doubles/index.ts';
import {
  bytesOf,
  codeOfFailure,
  copyOf,
  finished,
  location,
  type Machine,
  newMachine,
  type OpenedStore,
  openOn,
  powerCut,
  statePath,
} from './memory-machine.ts';

interface Life {
  readonly machine: Machine;
  /** A copy from an earlier run. */
  readonly older: Machine;
  readonly keys: number;
  readonly version: number;
  readonly isClosed: boolean;
}

type Harm = (machine: Machine, life: Life) => void;

const block = 4096;
const superblock = `${location}/superblock`;
const keyOf = (n: number) => bytesOf(`key ${String(n).padStart(3, '0')}`);
const named = ({ files }: Machine, end: string) => files.paths().filter((p) => p.endsWith(end));
const segment = (machine: Machine, at: number) => must(named(machine, '.wal').at(at), 'a segment');

/** Tokens of leases are versions, too. */
async function lastVersion(store: PlainStore): Promise<number> {
  return floorOf(await store.get(versionFloorKey)) + store.committedIndex;
}

/** Values of one block fill a segment exactly; longer ones leave zeros at its end. */
async function lifeOf(isClosed: boolean, keys: number, valueBytes: number): Promise<Life> {
  const machine = newMachine();
  let { store } = await openOn(machine);
  let older = machine;
  for (let n = 0; n < keys; n++) {
    await store.put(keyOf(n), bytesOf('v'.repeat(valueBytes)));
    if (n === 20) await store.takeSnapshot();
    if (n !== 4) continue;
    await store.close();
    older = copyOf(machine);
    ({ store } = await openOn(machine));
  }
  const version = await lastVersion(store);
  const crashed = powerCut(machine, 'keep-all');
  await store.close();
  return { machine: isClosed ? machine : crashed, older, keys, version, isClosed };
}

function remove(machine: Machine, paths: readonly string[]): void {
  for (const path of paths) machine.files.unlink(path);
}

function putBack(machine: Machine, from: Machine, paths: readonly string[]): void {
  for (const path of paths) {
    if (machine.files.stat(path) !== null) machine.files.unlink(path);
    const bytes = from.files.bytesOf(path);
    const file = machine.files.open(path, { access: 'read-write', create: true });
    file.write(bytes, 0, bytes.length, 0);
    file.sync();
    file.close();
  }
}

const flip =
  (at: number): Harm =>
  (m) =>
    m.files.flipBit(segment(m, at), 2 * block + 100, 0);
const zero =
  (at: number, from: number, blocks: number): Harm =>
  (m) => {
    m.files.overwrite(segment(m, at), new Uint8Array(blocks * block), from * block);
  };
const cut =
  (at: number, bytes: number): Harm =>
  (m) => {
    const file = m.files.open(segment(m, at), { access: 'read-write' });
    file.truncate(bytes);
    file.close();
  };

const logs: Readonly<Record<string, Harm>> = {
  'a flipped bit in the first file': flip(0),
  'a flipped bit in the last file': flip(-1),
  'a zeroed tail': zero(-1, 4, 12),
  'a zeroed header in the first file': zero(0, 0, 2),
  'a zeroed header in a middle file': zero(-2, 0, 2),
  'a cut last file': cut(-1, 4 * block),
  'an empty last file': cut(-1, 0),
  'a cut middle file': cut(-2, 4 * block + 100),
  'no last file': (m) => remove(m, [segment(m, -1)]),
  'no last file and no superblock': (m) => remove(m, [segment(m, -1), superblock]),
  'no last file and a zeroed superblock': (m) => {
    remove(m, [segment(m, -1)]);
    m.files.overwrite(superblock, new Uint8Array(4 * block), 0);
  },
  'no middle file': (m) => remove(m, [segment(m, -2)]),
  'no first file': (m) => remove(m, [segment(m, 0)]),
  'only its last file': (m) => remove(m, named(m, '.wal').slice(0, -1)),
  'no file': (m) => remove(m, named(m, '.wal')),
  'only older files': (m, { older }) => {
    remove(m, named(m, '.wal'));
    putBack(m, older, named(older, '.wal'));
  },
  'an older first file': (m, { older }) => m.files.restoreStale(segment(m, 0), older.files),
};

const states: Readonly<Record<string, Harm>> = {
  kept: () => undefined,
  gone: ({ stores }) => stores.remove(statePath),
  damaged: ({ stores }) => {
    stores.refuse(statePath, new ThemisError('THEMIS_STATE_CORRUPT', 'The MANIFEST is damaged.'));
  },
  older: ({ stores }, { older }) => stores.putBackBelow(statePath, older.stores),
};

const snapshots: Readonly<Record<string, Harm>> = {
  kept: () => undefined,
  gone: (m) => remove(m, named(m, '.snapshot')),
};

/** Null if the open is refused for damage. */
async function tryOpen(machine: Machine, recovery: 'refuse' | 'accept-loss') {
  const clock = new ManualClock();
  // Without its files, the log has another size of segments.
  const options = { recovery, segmentBytes: undefined };
  const opening = openOn(machine, options, machine.files, undefined, clock);
  try {
    return await finished(opening, () => clock.advance(100));
  } catch (error) {
    if (
      recovery === 'refuse' &&
      isThemisError(error) &&
      /'accept-loss' discards/.test(error.message)
    )
      return null;
    throw error;
  }
}

/** Counts the keys, which must be the first ones that were written, and closes the store. */
async function keysOf({ store, backend }: OpenedStore): Promise<number> {
  const cursor = store.iterate(userRange({ lt: bytesOf('later') }));
  const entries = await finished(cursor.nextv(100), () => backend.tick());
  for (let more = entries; more.length > 0; entries.push(...more)) more = await cursor.nextv(100);
  await cursor.close();
  assert.ok(
    entries.every(([key], n) => Buffer.compare(key, keyOf(n)) === 0),
    'a prefix',
  );
  await finished(store.close(), () => backend.tick());
  return entries.length;
}

/** Returns the keys that are left. */
async function acceptLoss(machine: Machine, life: Life): Promise<number> {
  const opened = must(await tryOpen(machine, 'accept-loss'), 'an accepted loss opens');
  const { store, backend } = opened;
  const { damages } = store.status().recovery;
  await finished(store.put(bytesOf('later'), bytesOf('1')), () => backend.tick());
  const version = await lastVersion(store);
  const keys = await keysOf(opened);
  assert.ok(keys === life.keys || damages.length > 0, 'the loss is reported');
  assert.ok(version > life.version, 'no version recurs');
  for (const isRebuilt of [false, true]) {
    if (isRebuilt) machine.stores.remove(statePath);
    const again = await tryOpen(machine, 'refuse');
    // The state may be the only copy of records until the next snapshot.
    if (again === null && isRebuilt) break;
    assert.ok(again, 'a loss is accepted once');
    assert.ok(await again.store.has(bytesOf('later')), 'later writes stay');
    assert.is(await lastVersion(again.store), version);
    assert.is(await keysOf(again), keys);
  }
  return keys;
}

async function judge(damaged: Machine, life: Life): Promise<void> {
  const machine = copyOf(damaged);
  const keys = await acceptLoss(copyOf(damaged), life);
  const opened = await tryOpen(machine, 'refuse');
  if (opened !== null) {
    assert.is(await keysOf(opened), life.keys, 'an open has all writes');
    assert.is(keys, life.keys, 'accept-loss gives up nothing that an open keeps');
    return;
  }
  assert.is(await tryOpen(machine, 'refuse'), null, 'a refusal is repeated');
  const restored = copyOf(machine);
  assert.is(await acceptLoss(machine, life), keys, 'a refusal changes nothing');
  const harmed = [...named(life.machine, '.wal'), superblock].filter((path) => {
    if (damaged.files.stat(path) === null) return true;
    return Buffer.compare(damaged.files.bytesOf(path), life.machine.files.bytesOf(path)) !== 0;
  });
  putBack(restored, life.machine, harmed);
  const whole = await tryOpen(restored, 'refuse');
  assert.ok(whole, 'the log opens when its files are put back');
  assert.is(await keysOf(whole), life.keys);
}

const longKeys = 23;
const lives = [lifeOf(true, 47, 10), lifeOf(false, 47, 10), lifeOf(true, longKeys, 9000)];

for (const [log, harmLog] of Object.entries(logs)) {
  test(`a log with ${log}, beside every condition of state and snapshots`, async () => {
    for (const life of await Promise.all(lives)) {
      for (const [state, harmState] of Object.entries(states)) {
        // After a crash, only the state can show that the zeros once were records.
        if (log === 'a zeroed tail' && !life.isClosed && state !== 'kept') continue;
        // The layout of the files matters where the whole log is replayed.
        if (life.keys === longKeys && state !== 'gone') continue;
        for (const [snapshot, harmSnapshots] of Object.entries(snapshots)) {
          const machine = copyOf(life.machine);
          for (const harm of [harmLog, harmState, harmSnapshots]) harm(machine, life);
          await judge(machine, life).catch((error: Error) => {
            const end = life.isClosed ? 'closed' : 'crashed';
            const name = `${life.keys} keys, ${end}, state ${state}, snapshots ${snapshot}`;
            throw new RangeError(`${name}: ${error.message}`, { cause: error });
          });
        }
      }
    }
  });
}

test('a log file that disappears before its replay fails the state for good', async () => {
  const machine = copyOf((await must(lives[0], 'a life')).machine);
  machine.stores.remove(statePath);
  remove(machine, named(machine, '.snapshot'));
  const { files } = machine;
  const [open, middle] = [files.open.bind(files), segment(machine, 1)];
  files.open = (path, options) => {
    // The superblock is written between recovery and replay.
    const isAfterRecovery = path.endsWith('/superblock') && options.access === 'read-write';
    if (isAfterRecovery && files.stat(middle) !== null) files.unlink(middle);
    return open(path, options);
  };
  const { store, clock } = await openOn(machine);
  const tick = () => clock.advance(100);
  assert.is(await finished(codeOfFailure(store.takeSnapshot()), tick), 'THEMIS_IO');
  await finished(codeOfFailure(store.close()), tick);
});

test('a close leaves the superblock of a store that has replaced the folder alone', async () => {
  const [machine, other] = [newMachine(), { ...newMachine(), opens: 5 }];
  await (await openOn(other)).store.close();
  const { store } = await openOn(machine);
  await store.put(keyOf(0), keyOf(0));
  const path = `${location}/superblock`;
  machine.files.overwrite(path, other.files.bytesOf(path), 0);
  await store.close();
  assert.equal(machine.files.bytesOf(path), other.files.bytesOf(path));
});

test.run();
