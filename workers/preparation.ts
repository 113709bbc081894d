/** The thread that preallocates the log's files. */
export { runPreparation as run } from '../src/wal/preparation.js';
