/** A cursor over several shards, in the order of keys. Each shard is read at one version. */
import { assert, compareBytes } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import {
  bytesOfEntry,
  type StoreCursor,
  type StoreEntry,
  skipOf,
} from '../../storage/state/index.ts';

interface Source {
  readonly cursor: StoreCursor;
  buffer: StoreEntry[];
  at: number;
  /** Number of entries to fetch next; 0 before the first fetch. */
  next: number;
  isDone: boolean;
}

/** Maximum entries in one fetch from a shard. */
const fetchMax = 1000;

/** Invariant: an entry is returned only while every unfinished shard has a buffered entry. */
export class MergedCursor implements StoreCursor {
  readonly #sources: readonly Source[];
  readonly #isReverse: boolean;
  #target: Uint8Array | null = null;

  constructor(cursors: readonly StoreCursor[], isReverse: boolean) {
    this.#isReverse = isReverse;
    this.#sources = cursors.map((cursor) => ({
      cursor,
      buffer: [],
      at: 0,
      next: 0,
      isDone: false,
    }));
  }

  async nextv(count: number): Promise<StoreEntry[]> {
    this.#seekAll();
    const entries: StoreEntry[] = [];
    for (let bytes = 0; entries.length < count && bytes < limits.mergedPageBytes;) {
      if (this.#sources.some(isEmpty)) {
        await fill(this.#sources, count);
        assert(!this.#sources.some(isEmpty), 'every unfinished shard has a buffered entry');
      }
      const next = this.#nextOf();
      if (next === null) break;
      const entry = next.buffer[next.at++] as StoreEntry;
      entries.push(entry);
      bytes += bytesOfEntry(entry);
    }
    return entries;
  }

  async skip(): Promise<number> {
    const counts = this.#sources.map(async (source) => {
      const buffered = source.buffer.length - source.at;
      source.at += buffered;
      const skipped = source.isDone ? 0 : await skipOf(source.cursor);
      source.isDone = skipped === 0;
      return buffered + skipped;
    });
    return (await Promise.all(counts)).reduce((sum, count) => sum + count, 0);
  }

  seek(target: Uint8Array): void {
    this.#target = target;
  }

  async close(): Promise<void> {
    for (const { cursor } of this.#sources) await cursor.close();
  }

  #seekAll(): void {
    if (this.#target === null) return;
    for (const source of this.#sources) {
      source.cursor.seek(this.#target);
      source.buffer = [];
      source.at = 0;
      source.next = 0;
      source.isDone = false;
    }
    this.#target = null;
  }

  #nextOf(): Source | null {
    let best: Source | null = null;
    for (const source of this.#sources) {
      if (source.at === source.buffer.length) continue;
      if (best === null || this.#isBefore(source, best)) best = source;
    }
    return best;
  }

  #isBefore(a: Source, b: Source): boolean {
    const order = compareBytes(keyOf(a), keyOf(b));
    return this.#isReverse ? order > 0 : order < 0;
  }
}

function isEmpty({ isDone, at, buffer }: Source): boolean {
  return !isDone && at === buffer.length;
}

/**
 * Refills the empty buffers. Keys are usually spread evenly, so the first fetch from a shard asks
 * only for its share of `count`. Each further fetch asks for twice as many.
 */
async function fill(sources: readonly Source[], count: number): Promise<void> {
  const most = Math.min(count, fetchMax);
  const first = likelyShare(count, sources.length);
  // Concurrently, because shards may be remote.
  const fetches = sources.filter(isEmpty).map(async (source) => {
    const wanted = Math.min(most, Math.max(source.next, first));
    source.next = 2 * wanted;
    source.buffer = await source.cursor.nextv(wanted);
    source.at = 0;
    source.isDone = source.buffer.length === 0;
  });
  try {
    await Promise.all(fetches);
  } catch (error) {
    // A fetch that outlasted this read would fill its buffer after the next seek.
    await Promise.allSettled(fetches);
    throw error;
  }
}

/** A shard's share of `count` evenly spread entries, plus three standard deviations. */
export function likelyShare(count: number, shards: number): number {
  const mean = count / shards;
  return shards === 1 ? count : Math.ceil(mean + 3 * Math.sqrt(mean));
}

function keyOf({ buffer, at }: Source): Uint8Array {
  return (buffer[at] as StoreEntry)[0];
}
