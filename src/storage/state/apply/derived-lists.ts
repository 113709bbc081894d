/** Enters a record that no command has written into the lists of blobs and of expiries. */
import { bufferOf } from '../../../runtime/base/index.ts';
import type { Kernel } from '../../../runtime/kernel/index.ts';
import type { SnapshotEntry } from '../../wal/index.ts';
import type { KeyValueBatch } from '../kv/key-value-store.ts';
import { blobKey, expiryKey } from '../records/state-key.ts';
import { encodeBlobEntry, expiryAt, storedValue, valueKinds } from '../records/state-record.ts';
import { BlobReference } from '../records/stored-value.ts';

export function addToLists(
  batch: KeyValueBatch,
  kernel: Kernel,
  { key, kind, value }: Omit<SnapshotEntry, 'version'>,
): void {
  if (kind === valueKinds.inline) return;
  const stored = storedValue(kind, bufferOf(value));
  if (stored instanceof BlobReference) {
    const { blob, manifest } = stored;
    batch.put(blobKey(blob), encodeBlobEntry(kernel, blob, key, manifest));
  }
  const expiresMs = expiryAt(kind, value, 0);
  if (expiresMs !== 0) batch.put(expiryKey(expiresMs, key), new Uint8Array(0));
}
