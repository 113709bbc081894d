/** A device thread: writes, syncs and copies of volumes, one task at a time, by name. */
import { poolEntry } from '../src/runtime/pool/index.ts';
import { runDeviceTask } from '../src/storage/device/index.ts';

export const run = poolEntry(runDeviceTask);
