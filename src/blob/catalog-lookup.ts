/**
 * Finds what the catalog says of single blobs. Those that are asked for while others are looked up
 * share the next step, and those whose numbers are close share a read of the state: it costs as
 * much for one as for a hundred.
 */
import { limits } from '../config/index.js';
import type { BlobEntry } from '../state/index.js';
import type { BlobListing } from './repair-ports.js';
import { TaskLine } from './task-line.js';

/** The entries after the blob `first`, in pages of `surveyBatch`. */
export async function* catalogPages(
  catalog: BlobListing,
  first: number,
): AsyncGenerator<readonly BlobEntry[]> {
  for (let after = first; ; ) {
    const entries = await catalog.list(after, limits.surveyBatch);
    const last = entries.at(-1);
    if (last === undefined) return;
    yield entries;
    after = last.blob;
  }
}

export class CatalogLookup {
  readonly #catalog: BlobListing;
  readonly #line: TaskLine<number, BlobEntry | null>;

  constructor(catalog: BlobListing) {
    this.#catalog = catalog;
    this.#line = new TaskLine({
      run: (blobs) => findAll(catalog, blobs),
      tasksMax: 1,
      bytesOf: () => 1,
      bytesMax: limits.surveyBatch,
    });
  }

  /** The blob, or null when no readable value names it. Errors are those of the catalog. */
  async find(blob: number): Promise<BlobEntry | null> {
    try {
      return await this.#line.run(blob);
    } catch {
      // It may be another one that cannot be read: this one is asked for by itself.
      const [entry] = await this.#catalog.list(blob - 1, 1);
      return entry?.blob === blob ? entry : null;
    }
  }
}

async function findAll(catalog: BlobListing, blobs: number[]): Promise<(BlobEntry | null)[]> {
  const found = new Map<number, BlobEntry>();
  const wanted = blobs.toSorted((a, b) => a - b);
  for (let at = 0; at < wanted.length; ) {
    const first = wanted[at] as number;
    // Numbers follow each other as values do: among so many are these, and few others.
    const behind = wanted.findIndex((blob) => blob >= first + wanted.length);
    const next = behind < 0 ? wanted.length : behind;
    const entries = await catalog.list(first - 1, next - at);
    for (const entry of entries) found.set(entry.blob, entry);
    // Fewer than were asked for: there are none behind them.
    const last = entries.length < next - at ? undefined : entries.at(-1);
    while (at < next && (wanted[at] as number) <= (last?.blob ?? Number.POSITIVE_INFINITY)) at += 1;
  }
  return blobs.map((blob) => found.get(blob) ?? null);
}
