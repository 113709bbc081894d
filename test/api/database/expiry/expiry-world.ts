/** A database in memory whose clock a test moves. */

import { Themis } from '../../../../src/api/database/themis.ts';
import type { FileSystem } from '../../../../src/runtime/io/index.ts';
import {
  type Machine,
  newMachine,
  openOn,
  type SmallOptions,
  statePath,
} from '../../../crash/memory-machine.ts';
import { ManualClock } from '../../../doubles/index.ts';

export interface World {
  readonly db: Themis;
  readonly clock: ManualClock;
  readonly machine: Machine;
}

export async function openWorld(
  machine = newMachine(),
  options: SmallOptions = {},
  clock = new ManualClock(),
  fileSystem: FileSystem = machine.files,
): Promise<World> {
  const { store } = await openOn(machine, options, fileSystem, undefined, clock);
  const db = new Themis('/data', {}, async () => store, clock);
  await db.open();
  return { db, clock, machine };
}

/** Lets time pass a second at a time, with whatever happens in it. */
export async function pass({ clock }: World, seconds: number): Promise<void> {
  for (let i = 0; i < seconds; i++) {
    clock.advance(1_000);
    for (let turn = 0; turn < 5; turn++) await new Promise((resolve) => setImmediate(resolve));
  }
}

/** Keys of everything that the state holds on disk, beside its meta record and its runs. */
export async function keysOnDisk({ machine }: Pick<World, 'machine'>): Promise<string[]> {
  const store = await machine.stores.open(statePath);
  const iterator = store.iterate({});
  const entries = await iterator.nextv(1_000);
  await iterator.close();
  await store.close();
  const keys = entries.map(([key]) => key.toString('latin1'));
  return keys.filter((key) => key !== '\xffm' && !key.endsWith('version-runs'));
}
