/**
 * The blobs that some readable value of the state references. Everything else on the devices is
 * garbage.
 *
 * Per blob the store has one record (FF 'b'), written and removed in the same batches as the values
 * themselves. A blob is in it as long as the current value of its key or a history record holds its
 * manifest. When the last of them goes, the blob is unreferenced, and its fragments may be deleted
 * after the batch was written.
 *
 * Detecting an unreferenced blob requires reading the value that a write replaces. Nearly no write
 * replaces a blob, so the hashes of the keys that hold one are kept in memory: only a write to such
 * a key (or to one whose hash is the same) costs a read.
 */

import { assert } from '../../../runtime/base/index.ts';
import type { Kernel } from '../../../runtime/kernel/index.ts';
import { firstEntry } from '../kv/key-pages.ts';
import type { KeyValueBatch, KeyValueStore } from '../kv/key-value-store.ts';
import { blobKey, blobOfKey, blobRange } from '../records/state-key.ts';
import {
  type BlobEntry,
  corrupt,
  decodeBlobEntry,
  encodeBlobEntry,
} from '../records/state-record.ts';
import { pagesOf } from '../records/store-cursor.ts';
import { BlobReference } from '../records/stored-value.ts';

/** Records that are read in one call. */
const readAheadMax = 256;

export class BlobRegistry {
  readonly #store: KeyValueStore;
  readonly #kernel: Kernel;
  readonly #keys = new KeyHashes();
  #unreferenced: BlobReference[] = [];

  constructor(store: KeyValueStore, kernel: Kernel) {
    this.#store = store;
    this.#kernel = kernel;
  }

  get size(): number {
    return this.#keys.size;
  }

  /** Loads the hashes of the keys that hold blobs; call it before anything is applied. */
  async load(): Promise<void> {
    for await (const { key } of blobEntries(this.#store, this.#kernel, 0)) {
      this.#keys.add(this.#hashOf(key));
    }
  }

  /** False if the key's value is certainly not a blob. The hash is the CRC32C of the key. */
  mayContain(keyCrc: number): boolean {
    return this.#keys.size > 0 && this.#keys.has(keyCrc);
  }

  add(batch: KeyValueBatch, key: Uint8Array, manifest: Uint8Array, blob: number): void {
    this.#keys.add(this.#hashOf(key));
    batch.put(blobKey(blob), encodeBlobEntry(this.#kernel, blob, key, manifest));
  }

  /** Removes a blob whose last reference this batch deletes. */
  remove(batch: KeyValueBatch, key: Uint8Array, reference: BlobReference): void {
    this.#keys.remove(this.#hashOf(key));
    batch.delete(blobKey(reference.blob));
    this.#unreferenced.push(reference);
  }

  /** Reports as unreferenced a blob whose value was replaced before it was written. */
  neverAdded({ manifest }: BlobReference): void {
    // Copied, because the ring's memory is reused.
    this.#unreferenced.push(new BlobReference(Buffer.from(manifest)));
  }

  /** Blobs that lost their last reference since the last call. */
  takeUnreferenced(): BlobReference[] {
    const unreferenced = this.#unreferenced;
    if (unreferenced.length > 0) this.#unreferenced = [];
    return unreferenced;
  }

  #hashOf(key: Uint8Array): number {
    return this.#kernel.crc32c(key, 0, key.length, 0);
  }
}

/** The registry's entries after `after`, in the order of their numbers; `readAhead` at a time. */
export async function* blobEntries(
  store: KeyValueStore,
  kernel: Kernel,
  after: number,
  readAhead = readAheadMax,
): AsyncGenerator<BlobEntry, void, undefined> {
  const iterator = store.iterate({ gt: blobKey(after), lt: blobRange.lt });
  for await (const entries of pagesOf(iterator, readAhead)) {
    for (const [stored, record] of entries) {
      const blob = blobOfKey(stored);
      if (blob === null) throw corrupt('the key of a blob', stored);
      yield decodeBlobEntry(kernel, blob, record);
    }
  }
}

/** The highest number in the registry, 0 for none. */
export async function highestBlob(store: KeyValueStore): Promise<number> {
  const entry = await firstEntry(store.iterate({ ...blobRange, reverse: true }));
  return entry === undefined ? 0 : (blobOfKey(entry[0]) ?? 0);
}

const slotsMin = 1024;

/**
 * A multiset of 32-bit hashes in typed arrays: whether a key may be in it, and how often its hash
 * was added. Open addressing with linear probing (Knuth, TAOCP 6.4); a hash whose count fell to
 * zero keeps its slot until the table is rehashed.
 */
export class KeyHashes {
  #hashes = new Uint32Array(slotsMin);
  #counts = new Uint32Array(slotsMin);
  /** Slots that were ever used; probing continues past a used slot whose count is zero. */
  #taken = new Uint8Array(slotsMin);
  #used = 0;
  #size = 0;

  /** Hashes that were added and not removed, each as often as it was added. */
  get size(): number {
    return this.#size;
  }

  has(hash: number): boolean {
    return (this.#counts[this.#slotOf(hash)] as number) > 0;
  }

  add(hash: number): void {
    if (this.#used * 4 >= this.#taken.length * 3) this.#rehash();
    const slot = this.#slotOf(hash);
    if (this.#taken[slot] === 0) {
      this.#taken[slot] = 1;
      this.#hashes[slot] = hash;
      this.#used++;
    }
    this.#counts[slot] = (this.#counts[slot] as number) + 1;
    this.#size++;
  }

  remove(hash: number): void {
    const slot = this.#slotOf(hash);
    const count = this.#counts[slot] as number;
    assert(count > 0, 'a hash that is removed was added');
    this.#counts[slot] = count - 1;
    this.#size--;
  }

  /** The slot of this hash, or the free one where it would go. */
  #slotOf(hash: number): number {
    const mask = this.#taken.length - 1;
    let slot = (Math.imul(hash, 0x9e3779b1) >>> 0) & mask;
    while (this.#taken[slot] === 1 && this.#hashes[slot] !== hash >>> 0) slot = (slot + 1) & mask;
    return slot;
  }

  /** Rehashes the table, dropping hashes whose count is zero. */
  #rehash(): void {
    const hashes = this.#hashes;
    const counts = this.#counts;
    let living = 0;
    for (let i = 0; i < counts.length; i++) if ((counts[i] as number) > 0) living++;
    let slots = slotsMin;
    while (slots < living * 2) slots *= 2;
    this.#hashes = new Uint32Array(slots);
    this.#counts = new Uint32Array(slots);
    this.#taken = new Uint8Array(slots);
    this.#used = living;
    for (let i = 0; i < counts.length; i++) {
      const count = counts[i] as number;
      if (count === 0) continue;
      const slot = this.#slotOf(hashes[i] as number);
      this.#taken[slot] = 1;
      this.#hashes[slot] = hashes[i] as number;
      this.#counts[slot] = count;
    }
  }
}
