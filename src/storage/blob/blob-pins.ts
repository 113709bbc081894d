/** Delays the deletion of unreferenced blobs that a reader or a repair still uses. */
import { assert } from '../../runtime/base/index.ts';

/** `width` is the number of fragments in each stripe. */
export interface BlobExtent {
  readonly blob: number;
  readonly stripes: number;
  readonly width: number;
}

export class BlobPins {
  readonly #counts = new Map<number, number>();
  /** Deleted when their last pin is released. */
  readonly #unreferenced = new Map<number, BlobExtent>();
  readonly #remove: (extent: BlobExtent) => void;

  constructor(remove: (extent: BlobExtent) => void) {
    this.#remove = remove;
  }

  get pinned(): number[] {
    return [...this.#counts.keys()];
  }

  checkInvariants(): void {
    for (const blob of this.#unreferenced.keys()) {
      assert(this.#counts.has(blob), 'only a pin delays the deletion of a blob');
    }
  }

  /** Pins are counted. */
  pin(blob: number): void {
    this.#counts.set(blob, (this.#counts.get(blob) ?? 0) + 1);
  }

  unpin(blob: number): void {
    const count = this.#counts.get(blob);
    assert(count !== undefined, 'only a pinned blob is unpinned');
    if (count > 1) {
      this.#counts.set(blob, count - 1);
      return;
    }
    this.#counts.delete(blob);
    const unreferenced = this.#unreferenced.get(blob);
    if (unreferenced === undefined) return;
    this.#unreferenced.delete(blob);
    this.#remove(unreferenced);
  }

  /** Deletes the blob as soon as nothing pins it. */
  release(extent: BlobExtent): void {
    if (this.#counts.has(extent.blob)) this.#unreferenced.set(extent.blob, extent);
    else this.#remove(extent);
  }
}
