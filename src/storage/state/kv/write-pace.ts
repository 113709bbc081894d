/**
 * Slows a writer that outruns compaction, evenly. LevelDB itself takes writes at full speed until
 * level 0 is full, and then none for seconds.
 *
 * The pause after a batch grows with its size, and doubles with every second table that waits at
 * level 0. So the writer settles at the rate that compaction sustains, whatever the disk is, and
 * one table more or less changes that rate by less than half.
 */
import { MiB } from '../../../runtime/base/index.ts';

/** Four more than the level-0 tables at which a large state starts a compaction. */
const unpacedTables = 12;
const firstMsPerMiB = 2;
/** Reached at 30 tables; LevelDB stops writes at 36 (native/leveldb/patches). */
const msPerMiBMax = 1_000;

/** Called after a batch is written; the next one waits for the result. */
export type WritePace = (batchBytes: number, unmergedTables: number) => Promise<void> | undefined;

/** Pauses below a millisecond accumulate. `pause` may return undefined to skip the wait. */
export function writePace(pause: (ms: number) => Promise<void> | undefined): WritePace {
  let owedMs = 0;
  return (batchBytes, unmergedTables) => {
    if (unmergedTables < unpacedTables) return undefined;
    const msPerMiB = firstMsPerMiB * 2 ** ((unmergedTables - unpacedTables) / 2);
    owedMs += (batchBytes / MiB) * Math.min(msPerMiB, msPerMiBMax);
    const ms = Math.floor(owedMs);
    owedMs -= ms;
    return ms === 0 ? undefined : pause(ms);
  };
}
