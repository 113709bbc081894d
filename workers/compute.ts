/** A compute thread: one task at a time, by name. */
import { poolEntry } from '../src/runtime/pool/index.ts';
import { runComputeTask } from '../src/store/core/backend/compute-tasks.ts';

export const run = poolEntry(runComputeTask);
