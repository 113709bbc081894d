/** The files, states and timers of `openMemory` keep the contracts of the real ones. */
import { test } from 'uvu';
import {
  globalTiming,
  keepProcessAlive,
  seededRandom,
  volatileFileSystem,
} from '../../../../src/runtime/io/index.ts';
import { volatileStores } from '../../../../src/storage/state/index.ts';
import { fileSystemContract } from '../../../contract/file-system.ts';
import { keyValueStoreContract } from '../../../contract/key-value-store.ts';
import { timersContract } from '../../../contract/timers.ts';

fileSystemContract(test, 'volatile', () => {
  const files = volatileFileSystem();
  files.makeDirectory('/db');
  return { files, root: '/db', direct: false, afterPowerCut: () => null };
});

keyValueStoreContract(test, 'volatile', () => {
  let folders = 0;
  return {
    stores: volatileStores(seededRandom(1).stream('rank'), queueMicrotask),
    path: () => `/${folders++}`,
  };
});

timersContract(test, 'global', () => {
  return { ...globalTiming(), passUntil: (done) => done.finally(keepProcessAlive()) };
});

test.run();
