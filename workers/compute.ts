/** A compute thread: one task at a time, by name. */
import { poolEntry } from '../src/runtime/pool/index.js';
import { runComputeTask } from '../src/store/core/backend/compute-tasks.js';

export const run = poolEntry(runComputeTask);
