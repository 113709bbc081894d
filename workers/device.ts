/** A device thread: writes, syncs and copies of volumes, one task at a time, by name. */
import { poolEntry } from '../src/runtime/pool/index.js';
import { runDeviceTask } from '../src/storage/device/index.js';

export const run = poolEntry(runDeviceTask);
