/** The first watch of a store shows no position before the store is durably marked as watched. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { seededRandom } from '../../src/runtime/io/index.ts';
import type { CommitStream } from '../../src/store/watch/index.ts';
import { FaultyFileSystem } from '../doubles/index.ts';
import { bytesOf, type Machine, newMachine, openOn, powerCut } from './memory-machine.ts';

async function isMarked(machine: Machine): Promise<boolean> {
  const { store } = await openOn(machine);
  const marking = store.history.markWatched();
  await store.close();
  return marking === null;
}

test('a power cut keeps the mark once a position is shown', async () => {
  const machine = newMachine();
  const random = seededRandom(1).stream('cuts');
  const cuts: { readonly machine: Machine; readonly isShown: boolean }[] = [];
  let stream: CommitStream | null = null;
  let isWatching = false;
  const cut = (): void => {
    const isShown = stream?.position !== undefined;
    for (const choice of ['drop-unsynced', { random }] as const) {
      cuts.push({ machine: powerCut(machine, choice), isShown });
    }
  };
  const disk = new FaultyFileSystem(machine.files, { onCall: () => void (isWatching && cut()) });
  const { store } = await openOn(machine, {}, disk);
  await store.put(bytesOf('key'), bytesOf('value'));
  assert.is(await isMarked(powerCut(machine, 'keep-all')), false);
  isWatching = true;
  stream = store.watches.open({});
  cut();
  assert.is(stream.position, undefined, 'the position waits for the mark');
  await stream.whenStarted();
  cut();
  isWatching = false;
  assert.ok(store.watches.open({}).position, 'a later watch has its position at once');
  await store.close();
  assert.ok(cuts.some(({ isShown }) => isShown) && cuts.length > 10);
  for (const { machine: after, isShown } of cuts) {
    assert.ok((await isMarked(after)) || !isShown);
  }
});

test.run();
