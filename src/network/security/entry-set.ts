/**
 * A set of very many short lines. It keeps one string for each bucket of a hash table: a `Set` of
 * strings takes twice the memory, and stops the event loop when it grows.
 */
import { limits } from '../../runtime/config/index.ts';

const bucketCount = 4096;

export class EntrySet {
  /** Each entry has a line break on both sides. */
  readonly buckets: ReadonlyMap<number, string>;

  constructor(buckets: ReadonlyMap<number, string> = new Map()) {
    this.buckets = buckets;
  }

  get isEmpty(): boolean {
    return this.buckets.size === 0;
  }

  has(entry: string): boolean {
    return this.buckets.get(bucketOf(entry))?.includes(`\n${entry}\n`) === true;
  }
}

export class EntrySetBuilder {
  readonly #buckets = new Map<number, Set<string>>();

  add(entry: string): void {
    const index = bucketOf(entry);
    this.#buckets.getOrInsertComputed(index, () => new Set()).add(entry);
  }

  /** The added entries and those of `kept`. Awaits `pause` after each slice of the work. */
  async build(kept: EntrySet | null, pause: () => Promise<void>): Promise<EntrySet> {
    const buckets = new Map(kept?.buckets);
    let bytes = 0;
    for (const [index, entries] of this.#buckets) {
      for (const entry of buckets.get(index)?.trim().split('\n') ?? []) entries.add(entry);
      const text = ['', ...entries, ''].join('\n');
      buckets.set(index, text);
      this.#buckets.delete(index);
      bytes += text.length;
      if (bytes < limits.revokedSliceBytes) continue;
      bytes = 0;
      await pause();
    }
    return new EntrySet(buckets);
  }
}

function bucketOf(entry: string): number {
  let hash = 0;
  for (let at = 0; at < entry.length; at += 1) hash = (hash * 31 + entry.charCodeAt(at)) | 0;
  return hash & (bucketCount - 1);
}
