/** The thread that preallocates the log's files. */
export { runPreparation as run } from '../src/storage/wal/preparation.js';
