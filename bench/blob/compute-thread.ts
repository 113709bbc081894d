/** A compute thread of the suite: the tasks of blobs alone. */
import { poolEntry } from '../../src/runtime/pool/index.js';
import { runBlobTask } from '../../src/storage/blob/index.js';

export const run = poolEntry(runBlobTask);
