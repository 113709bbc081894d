/** The thread that preallocates the log's files. */
import { poolEntry } from '../src/runtime/pool/index.js';
import { runPreparation } from '../src/storage/wal/preparation.js';

export const run = poolEntry(runPreparation);
