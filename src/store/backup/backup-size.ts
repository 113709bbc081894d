/**
 * Keeps an updated backup within twice the size of a fresh one. An update frees no space: tables
 * keep replaced entries, and volumes keep deleted fragments.
 *
 * A backup records `liveBytes`, a lower bound of the size of a fresh one. The bound starts as the
 * measured size of a fresh copy. Each update subtracts the most that its removed entries can have
 * taken, and adds nothing, since the compressed size of new entries is unknown. A copy that has
 * outgrown the bound is rewritten.
 *
 * Removals do not subtract the fixed costs of parity and of devices, which a fresh copy may lack.
 * So a small backup can exceed twice a fresh one, by less than 1 MiB.
 */
import type { Kernel } from '../../runtime/kernel/index.ts';
import { decodeManifest, deviceBytes } from '../../storage/blob/index.ts';
import { BlobReference } from '../../storage/state/index.ts';
import type { BackupEntry } from './entry-reader.ts';

/** `unknown`: the copy does not record it, or an update ended after a removal. */
export type LiveBytes = number | 'fresh' | 'unknown';

/** Below 2, which leaves a margin for parity and for the rounding of file systems. */
const growthMax = 1.6;
/** The headers of a record in a table, and of its entry in the list of expiries or blobs. */
const recordOverheadBytes = 48;

/** The most disk space of an entry. `isStoredTwice`: the snapshot is a copy of the state. */
export function diskBytesOf(
  kernel: Kernel,
  [key, value, expiresMs]: BackupEntry,
  isStoredTwice: boolean,
): number {
  const isLarge = value instanceof BlobReference;
  const keyBytes = key.length * (isLarge || expiresMs !== undefined ? 2 : 1);
  const valueBytes = isLarge ? 2 * value.manifest.length : value.length;
  const stateBytes = (recordOverheadBytes + keyBytes + valueBytes) * (isStoredTwice ? 2 : 1);
  return stateBytes + (isLarge ? deviceBytes(decodeManifest(kernel, value.manifest)) : 0);
}

/** The bound after an update; null if the copy, of `diskBytes`, must be rewritten. */
export function liveBytesAfter(
  before: LiveBytes,
  removedBytes: number,
  diskBytes: number,
): number | null {
  if (before === 'unknown') return null;
  const liveBytes = (before === 'fresh' ? diskBytes : before) - removedBytes;
  return diskBytes > growthMax * liveBytes ? null : liveBytes;
}
