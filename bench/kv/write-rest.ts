/** Waits for a store that still compacts its files after loading, as LSM trees do. */
import fs from 'node:fs';
import { setTimeout } from 'node:timers/promises';
import { MiB } from '../../src/runtime/base/index.js';

const restMs = 1_000;
/** Themis fills the next file of its log meanwhile, at half of it. */
const restBytes = 8 * MiB;

/** Resolves when this process wrote little for a second; at once where that is not known. */
export async function untilWritesRest(): Promise<void> {
  for (let before = bytesWritten(); before !== null; ) {
    await setTimeout(restMs);
    const now = bytesWritten();
    if (now === null || now - before < restBytes) return;
    before = now;
  }
}

function bytesWritten(): number | null {
  try {
    const found = /^write_bytes: (\d+)$/m.exec(fs.readFileSync('/proc/self/io', 'latin1'));
    return found === null ? null : Number(found[1]);
  } catch {
    return null;
  }
}
