/**
 * After a power cut at any step of a clear, or of the open that finishes it, the next open shows
 * all keys of the clear or none, and keeps every later write. THEMIS_TEST_SEED chooses the cuts.
 */
// long: an open for each cut
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { type KeyRange, KiB } from '../../src/runtime/base/index.ts';
import { type FileSystem, keepProcessAlive, seededRandom } from '../../src/runtime/io/index.ts';
import { clearKeys, pagesOf, userRange } from '../../src/storage/state/index.ts';
import type { PublicStore } from '../../src/store/contract/index.ts';
import { FaultyFileSystem, type MemoryFileSystem } from '../doubles/index.ts';
import { steeredClock, virtualTimers } from '../fixtures/virtual-runtime.ts';
import { clusterOptions, openWithMovingStates } from '../worlds/embedded.ts';
import {
  bytesOf,
  type Machine,
  newMachine,
  onDevices,
  openOn,
  powerCut,
  textOf,
} from './memory-machine.ts';

const seed = Number(process.env['THEMIS_TEST_SEED'] ?? 1);
test.after(keepProcessAlive());

interface Form {
  /** The share of all writes to a log after which the power is cut. */
  readonly share: number;
  open(machine: Machine, files?: FileSystem): Promise<PublicStore>;
}

function replicas(shards: number): Form['open'] {
  return ({ stores, files: own }, files = own) => {
    const options = clusterOptions({ shards, segmentBytes: 64 * KiB, inlineBytesMax: 300 });
    return openWithMovingStates({ stores, fileSystem: files as MemoryFileSystem }, options);
  };
}

const forms: Record<string, Form> = {
  'a plain store': {
    share: 1,
    open: async (machine, files) =>
      (await openOn(machine, onDevices, files, undefined, steeredClock, virtualTimers)).store,
  },
  'replicas of one shard': { share: 1 / 8, open: replicas(1) },
  'replicas of three shards': { share: 1 / 8, open: replicas(3) },
};

const numbers = (from: number, to: number) => Array.from({ length: to - from }, (_, n) => from + n);
/** A command of the small log takes fewer than 30 of these keys. */
const keyOf = (number: number) => bytesOf(`${100 + number}`.padEnd(2 * KiB, '.'));
const all = numbers(0, 110);
const range = { gt: keyOf(4), lte: keyOf(104) };
/** Written again after the call, with their former values. */
const later = [20, 50, 100];
/** Created between the snapshot and the call. */
const young = 60;

interface Call {
  readonly range: KeyRange;
  readonly limit?: number;
  readonly hasSnapshot?: true;
  readonly cleared: readonly number[];
}

const calls: Record<string, Call> = {
  'a range': { range, cleared: numbers(5, 105) },
  'a limit': { range, limit: 80, cleared: numbers(5, 85) },
  'a limit in reverse': {
    range: { ...range, reverse: true },
    limit: 90,
    cleared: numbers(15, 105),
  },
  'a snapshot': { range, hasSnapshot: true, cleared: numbers(5, 105).filter((n) => n !== young) },
};

function put(store: PublicStore, number: number): Promise<void> {
  return store.put(keyOf(number), Buffer.alloc(number % 25 === 0 ? KiB : 1, number));
}

async function keysIn(store: PublicStore, scanned: KeyRange): Promise<string[]> {
  const pages = await Array.fromAsync(pagesOf(store.iterate(scanned), 100));
  return pages.flat().map(([key]) => textOf(key));
}

/** Calls `cut` with the machine as a power cut leaves it, after writes to a log. */
function cutting(machine: Machine, share: number, cut: (after: Machine) => void): FileSystem {
  const random = seededRandom(seed + machine.opens).stream('cuts');
  // The cuts are evenly spaced, so that none of the clear's phases can be missed by chance.
  let due = random.float();
  return new FaultyFileSystem(machine.files, {
    onCall: ({ path, write }, phase) => {
      const isStep = phase === 'after' && write !== undefined && path.endsWith('.wal');
      if (isStep) due += share;
      if (due < 1) return;
      due--;
      cut(powerCut(machine, { random }));
    },
  });
}

for (const [form, { share, open }] of Object.entries(forms)) {
  for (const [name, { range, limit = Infinity, hasSnapshot, cleared }] of Object.entries(calls)) {
    test(`${form} finishes the clear of ${name}, seed ${seed}`, async () => {
      const machine = newMachine();
      const cuts: { after: Machine; written: number[]; hadBegun: boolean }[] = [];
      const written: number[] = [];
      let isClearing = false;
      const disk = cutting(machine, share, (after) => {
        if (isClearing) cuts.push({ after, written: [...written], hadBegun: false });
      });
      const store = await open(machine, disk);
      await Promise.all(all.filter((n) => n !== young).map((n) => put(store, n)));
      const snapshot = hasSnapshot && store.acquireSnapshot();
      await put(store, young);
      isClearing = true;
      await Promise.all([
        store.clear(range, limit, snapshot),
        ...later.map((n) => put(store, n).then(() => written.push(n))),
      ]);
      cuts.push({ after: powerCut(machine, 'drop-unsynced'), written, hadBegun: true });
      isClearing = false;
      if (snapshot !== undefined) store.releaseSnapshot(snapshot);
      await store.close();

      let finished = 0;
      for (const cut of cuts) {
        // The first open that finishes the clear loses its power, too.
        const again: Machine[] = [];
        const files = cutting(cut.after, finished === 0 ? share / 4 : 0, (one) => again.push(one));
        const opened = await open(cut.after, files);
        const secondCuts = again.splice(0);
        const left = (await keysIn(opened, userRange({}))).map((key) => parseInt(key, 10) - 100);
        const records = await keysIn(opened, clearKeys);
        const events = await opened.events({});
        await opened.close();
        const isCleared = cut.hadBegun || left.length < all.length;
        const isOpen = (n: number) => later.includes(n) && !cut.written.includes(n);
        const stays = (n: number) => !isCleared || !cleared.includes(n) || later.includes(n);
        assert.equal(
          left.filter((n) => !isOpen(n)),
          all.filter((n) => stays(n) && !isOpen(n)),
        );
        assert.is(records.length, 0, 'no record stays');
        if (!events.some(({ event }) => event === 'keys cleared')) continue;
        finished++;
        for (const after of secondCuts) cuts.push({ ...cut, after });
      }
      assert.ok(finished > 0, `an open has finished the clear after one of ${cuts.length} cuts`);
    });
  }
}

test.run();
