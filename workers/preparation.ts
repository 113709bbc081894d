/** The thread that preallocates the log's files. */
import { poolEntry } from '../src/runtime/pool/index.ts';
import { runPreparation } from '../src/storage/wal/preparation.ts';

export const run = poolEntry(runPreparation);
