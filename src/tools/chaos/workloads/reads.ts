/** Every way in which the public API reads several keys atomically. */

import type { AbstractIteratorOptions, AbstractSnapshot } from 'abstract-level';
import type { Themis, Transaction, Watch, WatchOptions } from '../../../api/database/index.ts';
import type { Fence } from '../../../protocols/leases/index.ts';
import type { RandomStream } from '../../../runtime/io/index.ts';
import type { Lifetime } from '../../../store/writes/index.ts';
import type { FoundEntries, ListWrite, PrefixRange } from '../../checker/index.ts';

export type WorkloadWrite = ListWrite & Lifetime;

/** A put or a check in `db.commit`. */
export type WorkloadOperation = { readonly key: string } & (
  | { readonly type: 'put'; readonly value: string }
  | { readonly type: 'check' }
) &
  ({ readonly ifAbsent: true } | { readonly ifVersion: number });

/** `db.commit` for the keys of a WorkloadKeys. */
export type WorkloadCommit = (operations: readonly WorkloadOperation[]) => Promise<unknown>;

/** A store, or a sublevel of one. */
export interface WorkloadKeys
  extends Pick<Themis, 'get' | 'getMany' | 'getEntry' | 'getStream' | 'has' | 'stat' | 'count'>,
    Pick<Themis, 'put' | 'putVersioned' | 'putStream' | 'del' | 'update' | 'transaction'> {
  snapshot(): AbstractSnapshot;
  watch(options: WatchOptions<string>): Watch<string, string>;
  batch(writes: WorkloadWrite[]): Promise<void>;
  batch(writes: WorkloadWrite[], options: { readonly lease: Fence }): Promise<void>;
  iterator(
    options: AbstractIteratorOptions<string, string>,
  ): EntryPages & AsyncIterable<[string, string]> & { all(): Promise<[string, string][]> };
}

/** `range` holds the `keys`, and no others. */
export interface WantedKeys {
  readonly keys: readonly string[];
  readonly range: PrefixRange;
}

export interface ReadDeps {
  readonly random: RandomStream;
  /** Lets other clients act between two steps of a read. */
  readonly pause: () => Promise<void>;
}

interface EntryPages {
  nextv(size: number): Promise<[string, string][]>;
  close(): Promise<void>;
}

interface KeysReader {
  get(key: string): Promise<string | undefined>;
  getMany(keys: string[]): Promise<(string | undefined)[]>;
  iterator(range: PrefixRange & { readonly reverse: boolean }): EntryPages;
}

export const storeReads = {
  getMany: atOnce,
  scan: byRange,
  snapshot: async (db: WorkloadKeys, wanted: WantedKeys, deps: ReadDeps) => {
    const snapshot = db.snapshot();
    const reader: KeysReader = {
      get: (key) => db.get(key, { snapshot }),
      getMany: (keys) => db.getMany(keys, { snapshot }),
      iterator: (range) => db.iterator({ ...range, snapshot }),
    };
    try {
      return await readSomehow(reader, wanted, deps);
    } finally {
      await snapshot.close();
    }
  },
} as const;

/** Reads the keys singly, by `getMany` or by a range, in a transaction or a snapshot. */
export function readSomehow(
  reader: KeysReader | Transaction<string, string>,
  wanted: WantedKeys,
  deps: ReadDeps,
): Promise<FoundEntries> {
  const way = deps.random.below(4);
  if (way === 0) return atOnce(reader, wanted);
  return way === 1 ? byRange(reader, wanted, deps) : keyByKey(reader, wanted, deps);
}

export function shuffled<T>(items: readonly T[], random: RandomStream): T[] {
  const ranked = items.map((item) => ({ item, rank: random.u32() }));
  return ranked.sort((a, b) => a.rank - b.rank).map(({ item }) => item);
}

async function keyByKey(
  reader: KeysReader,
  { keys }: WantedKeys,
  deps: ReadDeps,
): Promise<FoundEntries> {
  const entries = new Map<string, string>();
  for (const key of shuffled(keys, deps.random)) {
    const value = await reader.get(key);
    if (value !== undefined) entries.set(key, value);
    await deps.pause();
  }
  return entries;
}

async function atOnce(reader: KeysReader, { keys }: WantedKeys): Promise<FoundEntries> {
  const values = await reader.getMany([...keys]);
  const entries = new Map<string, string>();
  for (const [at, key] of keys.entries()) {
    const value = values[at];
    if (value !== undefined) entries.set(key, value);
  }
  return entries;
}

async function byRange(
  reader: KeysReader,
  { range }: WantedKeys,
  deps: ReadDeps,
): Promise<FoundEntries> {
  const { random, pause } = deps;
  const pages = reader.iterator({ ...range, reverse: random.chance(0.3) });
  const size = random.chance(0.5) ? 2 : 100;
  const entries = new Map<string, string>();
  try {
    for (let page = await pages.nextv(size); page.length > 0; page = await pages.nextv(size)) {
      for (const [key, value] of page) entries.set(key, value);
      await pause();
    }
    return entries;
  } finally {
    await pages.close();
  }
}
