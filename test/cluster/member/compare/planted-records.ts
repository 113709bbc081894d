/** Changes a replica's state behind its back, so that every checksum stays valid. */
import { loadKernel } from '../../../../src/runtime/kernel/index.ts';
import type { KeyValueStore } from '../../../../src/storage/state/index.ts';
import { toStoredKey } from '../../../../src/storage/state/records/state-key.ts';
import {
  encodeCurrent,
  recordVersion,
} from '../../../../src/storage/state/records/state-record.ts';

const { kernel } = loadKernel();

/** Keys are Latin-1. A null value removes the key; another keeps the key's version. */
export type Planted = Readonly<Record<string, string | null>>;

export function recordOf(key: Buffer, value: string, version = 1): Buffer {
  return Buffer.from(encodeCurrent(kernel, key, version, Buffer.from(value), 0));
}

/** Closes the store. */
export async function plant(store: KeyValueStore, planted: Planted): Promise<void> {
  const batch = store.batch();
  for (const [name, value] of Object.entries(planted)) {
    const key = Buffer.from(name, 'latin1');
    const before = await store.get(toStoredKey(key));
    if (value === null) batch.delete(toStoredKey(key));
    else batch.put(toStoredKey(key), recordOf(key, value, before && recordVersion(before)));
  }
  await store.write(batch, { sync: true });
  await store.close();
}
