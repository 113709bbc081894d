/** A compute thread of the suite: the tasks of blobs alone. */
import { poolEntry } from '../../src/runtime/pool/index.ts';
import { runBlobTask } from '../../src/storage/blob/index.ts';

export const run = poolEntry(runBlobTask);
