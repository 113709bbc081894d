/**
 * Reads the catalog in pages, or by single blobs. Concurrent lookups of nearby numbers share one
 * read of the state, which costs as much for one blob as for a hundred.
 */
import { limits } from '../../runtime/config/index.ts';
import type { BlobEntry } from '../state/index.ts';
import type { BlobListing } from './blob-ports.ts';
import { TaskBatcher } from './task-batcher.ts';

/** The entries after the blob `first`, in pages of `surveyBatch`. */
export async function* catalogPages(
  catalog: BlobListing,
  first: number,
): AsyncGenerator<readonly BlobEntry[]> {
  for (let after = first; ;) {
    const entries = await catalog.list(after, limits.surveyBatch);
    const last = entries.at(-1);
    if (last === undefined) return;
    yield entries;
    after = last.blob;
  }
}

export class CatalogLookup {
  readonly #catalog: BlobListing;
  readonly #batcher: TaskBatcher<number, BlobEntry | null>;

  constructor(catalog: BlobListing) {
    this.#catalog = catalog;
    this.#batcher = new TaskBatcher({
      run: (blobs) => findAll(catalog, blobs),
      tasksMax: 1,
      bytesOf: () => 1,
      bytesMax: limits.surveyBatch,
    });
  }

  /** Null if no readable value references the blob. Throws the catalog's errors. */
  async find(blob: number): Promise<BlobEntry | null> {
    try {
      return await this.#batcher.run(blob);
    } catch {
      // Another blob of the batch may be the unreadable one.
      const [entry] = await this.#catalog.list(blob - 1, 1);
      return entry?.blob === blob ? entry : null;
    }
  }
}

async function findAll(catalog: BlobListing, blobs: number[]): Promise<(BlobEntry | null)[]> {
  const found = new Map<number, BlobEntry>();
  const wanted = blobs.toSorted((a, b) => a - b);
  for (let at = 0; at < wanted.length;) {
    const first = wanted[at] as number;
    // Blob numbers are dense, so this range contains few others.
    const beyond = wanted.findIndex((blob) => blob >= first + wanted.length);
    const next = beyond < 0 ? wanted.length : beyond;
    const entries = await catalog.list(first - 1, next - at);
    for (const entry of entries) found.set(entry.blob, entry);
    // A short page is the end of the catalog.
    const last = entries.length < next - at ? undefined : entries.at(-1);
    while (at < next && (wanted[at] as number) <= (last?.blob ?? Number.POSITIVE_INFINITY)) at += 1;
  }
  return blobs.map((blob) => found.get(blob) ?? null);
}
