/** A plain store whose log has segments that an open does not read: applied ones, and history. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { isThemisError, KiB, must } from '../../src/runtime/base/index.ts';
import { seededRandom } from '../../src/runtime/io/index.ts';
import { readChanges } from '../../src/store/core/log/log-changes.ts';
import { commandStream } from '../../src/store/core/log/log-terms.ts';
import { kernel } from '../storage/wal/log-fixture.ts';
import {
  bytesOf,
  copyOf,
  finished,
  location,
  type Machine,
  newMachine,
  openOn,
  segmentBytes,
  statePath,
} from './memory-machine.ts';

const count = 80;
/** The end of the newest segment's put. */
const limit = count * segmentBytes + 40 * KiB;
const named = ({ files }: Machine, ending: string) =>
  files
    .paths()
    .filter((path) => path.endsWith(ending))
    .sort();

/** A watched store. Each put fills a segment. */
async function written(): Promise<Machine> {
  const machine = newMachine();
  const { store, backend } = await openOn(machine);
  await store.history.markWatched();
  for (let n = 1; n <= count; n++) {
    await finished(store.put(bytesOf(`key ${n}`), new Uint8Array(30 * KiB).fill(n)), () =>
      backend.tick(),
    );
  }
  await finished(store.close(), () => backend.tick());
  return machine;
}

/** The pages of all changes after a version, or the code of the error. */
function pagesAfter({ files }: Machine, after: number) {
  const log = { directory: location, segmentBytes, limit };
  const deps = { fileSystem: files, kernel, staging: new Uint8Array(segmentBytes) };
  const query = { log, stream: commandStream, range: {}, after, upTo: count, position: null };
  try {
    return readChanges(query, deps);
  } catch (error) {
    if (!isThemisError(error)) throw error;
    return error.code;
  }
}

test('an open reads the applied part of the log only to rebuild the state', async () => {
  const machine = await written();
  for (const isRebuilt of [false, true]) {
    if (isRebuilt) machine.stores.remove(statePath);
    const { store } = await openOn(machine);
    assert.is(store.status().recovery.logRecords >= count, isRebuilt);
    for (let n = 1; n <= count; n++) assert.is(store.getSync(bytesOf(`key ${n}`))?.at(-1), n);
    await store.close();
  }
});

test('changes are read from the history, until takeSnapshot cuts it', async () => {
  const machine = await written();
  const before = pagesAfter(machine, 3);
  assert.type(before, 'object');
  for (const path of named(machine, '.wal').slice(0, 10)) {
    machine.files.rename(path, path.replace(/wal$/, 'old'));
  }
  const { store, backend } = await openOn(machine);
  await store.put(bytesOf('next segment'), new Uint8Array(30 * KiB));
  assert.equal(pagesAfter(machine, 3), before);
  await finished(store.takeSnapshot(), () => backend.tick());
  await store.close();
  assert.equal(named(machine, '.old'), []);
  assert.is(pagesAfter(machine, 3), 'THEMIS_REVISION_COMPACTED');
});

test('a flipped bit ends only the reads of changes that cross it', async () => {
  const machine = await written();
  const seed = 9;
  const random = seededRandom(seed).stream('flips');
  let refused = 0;
  for (let trial = 0; trial < 100; trial++) {
    const after = random.below(count - 2);
    const damaged = copyOf(machine);
    const at = trial % 2 === 0 ? after + random.below(2) : random.below(count);
    const path = must(named(machine, '.wal')[at], 'a segment');
    damaged.files.flipBit(path, random.below(segmentBytes), random.below(8));
    const page = pagesAfter(damaged, after);
    if (page === 'THEMIS_REVISION_COMPACTED' && at >= after) refused++;
    else assert.equal(page, pagesAfter(machine, after), `seed ${seed}, trial ${trial}`);
  }
  assert.ok(refused > 10);
});

test.run();
