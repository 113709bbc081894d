/** Waits for a store that still compacts its files after loading, as LSM trees do. */
import { setTimeout } from 'node:timers/promises';
import { MiB } from '../../src/runtime/base/index.ts';
import { processIo } from '../harness/index.ts';

const restMs = 1_000;
/** Themis fills the next file of its log meanwhile, at half of it. */
const restBytes = 8 * MiB;

/** Resolves when this process wrote little for a second; at once where that is not known. */
export async function untilWritesRest(): Promise<void> {
  for (let before = processIo().writtenBytes; !Number.isNaN(before);) {
    await setTimeout(restMs);
    const now = processIo().writtenBytes;
    if (now - before < restBytes) return;
    before = now;
  }
}
