/**
 * Lists the blobs that keys of the applied state refer to, including old versions still readable.
 */
import type { Kernel } from '../../../runtime/kernel/index.ts';
import {
  type BlobEntry,
  blobEntries,
  highestBlob,
  type KeyValueStore,
} from '../../../storage/state/index.ts';

export class BlobCatalog {
  readonly #store: KeyValueStore;
  readonly #kernel: Kernel;

  constructor(store: KeyValueStore, kernel: Kernel) {
    this.#store = store;
    this.#kernel = kernel;
  }

  /** Up to `count` blobs after `after`, in ascending order. Throws THEMIS_STATE_CORRUPT. */
  async list(after: number, count: number): Promise<readonly BlobEntry[]> {
    const found: BlobEntry[] = [];
    for await (const entry of blobEntries(this.#store, this.#kernel, after, count)) {
      found.push(entry);
      if (found.length >= count) break;
    }
    return found;
  }

  async blobs(): Promise<ReadonlySet<number>> {
    const found = new Set<number>();
    for await (const { blob } of blobEntries(this.#store, this.#kernel, 0)) found.add(blob);
    return found;
  }

  /** The highest blob number, or 0 without blobs. */
  highest(): Promise<number> {
    return highestBlob(this.#store);
  }
}
