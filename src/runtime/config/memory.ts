/** The available memory, and defaults that leave most of it to the application. */
import { totalmem } from 'node:os';
import { KiB, MiB } from '../base/index.ts';
import { cgroupBytesMax } from './cgroup-memory.ts';

/** The container's limit (cgroups) if it has one, otherwise the machine's memory. */
export const memoryBytes = Math.min(
  totalmem(),
  process.constrainedMemory() || Number.POSITIVE_INFINITY,
  cgroupBytesMax(),
);

/** Memory required for each thread. */
const bytesPerThread = 256 * MiB;

/**
 * `most`, or this part of the memory if that is less, but not below `least`. All are multiples of
 * 64 KiB.
 */
export function shareOfMemory(
  part: number,
  { least, most }: { readonly least: number; readonly most: number },
  available = memoryBytes,
): number {
  const share = Math.floor((available * part) / (64 * KiB)) * 64 * KiB;
  return Math.max(least, Math.min(most, share));
}

/** `most` threads, or fewer in a small container: each has a heap of its own. */
export function threadsFor(most: number, available = memoryBytes): number {
  return Math.max(1, Math.min(most, Math.floor(available / bytesPerThread)));
}
