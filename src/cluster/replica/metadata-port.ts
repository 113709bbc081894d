/** Adapts a shard's store to the interface that the cluster's directory uses. */

import type { MetadataStore } from '../../protocols/metadata/index.js';
import { assert, type KeyRange } from '../../runtime/base/index.js';
import { BlobReference, pagesOf, type StoredValue } from '../../storage/state/index.js';
import type { Store } from '../../store/core/index.js';

const pageEntries = 256;

export function metadataStoreOn(store: Store): MetadataStore {
  return {
    get ballot() {
      return store.ballot;
    },
    entries: (range) => allEntries(store, range),
    writeAt: (operationsAt) => store.writeAt(operationsAt),
  };
}

async function allEntries(store: Store, range: KeyRange) {
  const entries: (readonly [Uint8Array, Uint8Array])[] = [];
  for await (const page of pagesOf(store.iterate(range), pageEntries)) {
    for (const [key, value] of page) entries.push([key, bytesOf(value)]);
  }
  return entries;
}

function bytesOf(value: StoredValue): Uint8Array {
  assert(!(value instanceof BlobReference), 'metadata lies in the log, not on devices');
  return value;
}
