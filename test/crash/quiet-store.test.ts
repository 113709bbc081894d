/** Within seconds of a pause, the state has every write durably, and the superblock the log's end. */
import { setImmediate } from 'node:timers/promises';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { must } from '../../src/runtime/base/index.ts';
import { limits } from '../../src/runtime/config/index.ts';
import { FaultyFileSystem } from '../doubles/index.ts';
import {
  bytesOf,
  codeOfFailure,
  contentsOf,
  copyOf,
  type Machine,
  newMachine,
  type OpenedStore,
  openOn,
  powerCut,
  type SmallOptions,
  statePath,
} from './memory-machine.ts';

const { blockBytes, flushCheckMs, flushDelayMsMax, flushIntervalMsMin } = limits;
const orders = 5;

async function pass({ clock }: OpenedStore, ms: number): Promise<void> {
  for (let left = ms; left > 0; left -= 500) {
    clock.advance(500);
    await setImmediate();
  }
}

function order({ store }: OpenedStore, number: number): Promise<void> {
  return store.put(bytesOf(`order ${number}`), bytesOf('paid'));
}

/** A machine whose power was cut after a pause. */
async function cutAfterPause(options: SmallOptions = {}): Promise<Machine> {
  const machine = newMachine();
  const opened = await openOn(machine, options);
  for (let number = 0; number < orders; number++) await order(opened, number);
  await pass(opened, 2 * flushCheckMs);
  const cut = powerCut(machine, 'drop-unsynced');
  await opened.store.close();
  return cut;
}

/** The last segment, and the offset of the batch with an order. */
function placeOf({ files }: Machine, number: number): [path: string, offset: number] {
  const path = must(
    files.paths().findLast((one) => one.endsWith('.wal')),
    'a segment',
  );
  const at = Buffer.from(files.bytesOf(path)).indexOf(`order ${number}`);
  assert.ok(at > 0);
  return [path, at - (at % blockBytes)];
}

async function ordersOn(machine: Machine, options: SmallOptions = {}): Promise<number> {
  const { store } = await openOn(machine, options);
  const { size } = await contentsOf(store);
  await store.close();
  return size;
}

for (const durability of ['sync', 'buffered'] as const) {
  test(`after a pause, a flipped bit in any batch costs nothing: ${durability}`, async () => {
    const cut = await cutAfterPause({ durability });
    for (const number of [0, 2, orders - 1]) {
      const [path, offset] = placeOf(cut, number);
      // The headers of batch and record, and the payload.
      for (let at = 0; at < 104; at += 4) {
        const machine = copyOf(cut);
        machine.files.flipBit(path, offset + at, at % 8);
        assert.is(await ordersOn(machine), orders, `byte ${at} of order ${number}`);
      }
    }
  });
}

test('a store whose last batch is damaged opens repeatedly, and keeps later writes', async () => {
  const machine = await cutAfterPause();
  machine.files.flipBit(...placeOf(machine, orders - 1), 0);
  assert.is(await ordersOn(machine), orders);
  const opened = await openOn(machine);
  await order(opened, orders);
  assert.is(await ordersOn(powerCut(machine, 'drop-unsynced')), orders + 1);
  await opened.store.close();
  assert.is(await ordersOn(machine), orders + 1);
});

test('a damage that reaches past the pause is refused: only the log had the rest', async () => {
  const machine = newMachine();
  const opened = await openOn(machine);
  await order(opened, 0);
  await pass(opened, 2 * flushCheckMs);
  await order(opened, 1);
  const cut = powerCut(machine, 'drop-unsynced');
  await opened.store.close();
  for (const number of [1, 0]) {
    cut.files.flipBit(...placeOf(cut, number), 0);
    assert.match((await codeOfFailure(openOn(copyOf(cut)))) ?? '', /THEMIS_LOG_(CORRUPT|UNKNOWN)/);
  }
});

test('after a pause, a zeroed end of the log is noticed, with or without the state', async () => {
  const cut = await cutAfterPause();
  const [path, offset] = placeOf(cut, 2);
  cut.files.overwrite(path, new Uint8Array(cut.files.bytesOf(path).length - offset), offset);
  const bare = copyOf(cut);
  bare.stores.remove(statePath);
  for (const machine of [cut, bare]) {
    assert.is(await codeOfFailure(openOn(machine)), 'THEMIS_LOG_CORRUPT');
  }
  assert.is(await ordersOn(cut, { recovery: 'accept-loss' }), orders);
});

test('a buffered store that never pauses is flushed, and opens after any cut', async () => {
  const machine = newMachine();
  const options = { durability: 'buffered' } as const;
  const opened = await openOn(machine, options);
  const cuts: Machine[] = [];
  let written = 0;
  for (let ms = 0; ms <= flushDelayMsMax; ms += flushCheckMs) {
    // The write races with the check.
    opened.clock.advance(flushCheckMs);
    await order(opened, written++);
    await setImmediate();
    cuts.push(powerCut(machine, 'drop-unsynced'));
  }
  await opened.store.close();
  const last = copyOf(must(cuts.at(-1), 'a cut'));
  for (const cut of cuts) await ordersOn(cut, options);
  last.files.flipBit(...placeOf(last, written - 3), 0);
  assert.ok((await ordersOn(last, options)) >= written - 1);
});

test('flushes are rare under writes, and an idle store has none', async () => {
  const minutes = 2;
  const flushesWith = async (everyMs: number, writes: number) => {
    const machine = newMachine();
    const files = new FaultyFileSystem(machine.files);
    const opened = await openOn(machine, { segmentBytes: 1024 * 1024 }, files);
    const superblockSyncs = () =>
      files
        .calls()
        .filter(({ operation, path }) => operation === 'sync' && /superblock/.test(path));
    const before = superblockSyncs().length;
    for (let ms = 0; ms < minutes * 60_000; ms += everyMs) {
      for (let left = writes; left > 0; left--) await order(opened, ms);
      await pass(opened, everyMs);
    }
    const flushes = (superblockSyncs().length - before) / 2;
    await opened.store.close();
    return flushes;
  };
  assert.is(await flushesWith(60_000, 0), 0);
  assert.is(await flushesWith(60_000, 1), minutes);
  assert.is(await flushesWith(flushCheckMs, 1), (minutes * 60_000) / flushDelayMsMax);
  assert.ok((await flushesWith(2 * flushCheckMs, 1)) <= (minutes * 60_000) / flushIntervalMsMin);
});

test.run();
