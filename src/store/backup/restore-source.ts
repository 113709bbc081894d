/** The entries that a backup or a restore copies. */

import { groupOf } from '../../protocols/metadata/index.ts';
import {
  eachInParallel,
  harmless,
  isThemisError,
  type KeyInterval,
  type KeyRange,
} from '../../runtime/base/index.ts';
import { type BackgroundFiles, nodeClock, nodeTimers } from '../../runtime/io/index.ts';
import { chunksOfKey } from '../../storage/blob/index.ts';
import {
  asInternal,
  BlobReference,
  belongsToData,
  type CheckedRecords,
  discardKeys,
  filtered,
  isReserved,
  readBy,
  type StoreCursor,
  type StoreEntry,
  transactionKeysStart,
  unlessDamaged,
  userRange,
  versionFloorKey,
} from '../../storage/state/index.ts';
import type { DataStore, PublicStore, StoreFiles, StoreStatus } from '../contract/index.ts';
import { AroundLost } from '../scans/index.ts';
import { soleShard } from '../watch/index.ts';
import { checkEntries } from './checked-entries.ts';
import { CopiedValues, identityOf } from './copied-values.ts';
import { EntryReader, type PageListener } from './entry-reader.ts';
import {
  joinedStores,
  type Lineage,
  type LogPosition,
  lineageKey,
  lineageOf,
  positionOf,
} from './lineage.ts';
import { Omissions } from './omissions.ts';
import { type BackupOptions, type LostKeyRange, type MirrorProgress, Pace } from './pace.ts';

/** The entries of one point in time. They can be read several times. */
export interface RestoreSource {
  /** Its folder or URL. */
  readonly location: string;
  /** Each pass downloads it again, so a restore into a folder checks it while it copies. */
  readonly isStreamed?: boolean;
  /** In ascending order, reserved keys included. */
  iterate(range: KeyRange): StoreCursor;
  readLarge(reference: BlobReference): AsyncIterable<Buffer>;
  /** Present where the tables of one store have exactly the entries of `iterate`. */
  readonly directTables?: StoreFiles['directTables'] | undefined;
  /** Throws THEMIS_BLOB_LOST, naming the keys, if the source lacks large values in the range. */
  requireWhole?(range: KeyRange): Promise<void>;
  /** The record under `versionFloorKey`. */
  floorRecord(): Promise<Uint8Array | undefined>;
  lineage(): Promise<Lineage>;
  /** The keys that a partial backup lacks. Null if the record lies in a lost range. */
  omissions(): Promise<Omissions | null>;
}

/** The methods by which a store is copied. */
export type CopiedStore = Pick<
  PublicStore,
  | 'get'
  | 'iterate'
  | 'background'
  | 'blobs'
  | 'files'
  | 'pins'
  | 'space'
  | 'acquireSnapshot'
  | 'releaseSnapshot'
  | 'watches'
> &
  Partial<Pick<PublicStore, 'status'>>;

/** Called with the restored store after the last write, before the restore is marked complete. */
export type BeforeFinish = (store: DataStore) => Promise<void>;

/** Includes every key that `belongsToData`. */
export const dataRange: KeyRange = { lt: transactionKeysStart };

/** Large values that are read concurrently. */
const largeAtOnce = 8;

/** Without a snapshot, nothing may write to the store meanwhile. */
export function sourceOfStore(
  store: CopiedStore,
  location: string,
  snapshot?: number,
): RestoreSource {
  return {
    location,
    iterate: (range) => store.iterate(asInternal(range), snapshot),
    readLarge: (reference) => store.blobs.readStream(reference, {}),
    directTables: snapshot === undefined ? store.files?.directTables.bind(store.files) : undefined,
    floorRecord: () => store.get(versionFloorKey, snapshot),
    lineage: async () => readLineage(store, await readPosition(store, snapshot), snapshot),
    omissions: () => unlessDamaged(Omissions.read(store, snapshot)),
  };
}

type LineageStore = Pick<PublicStore, 'get' | 'iterate' | 'watches'>;

export async function readLineage(
  store: LineageStore,
  position: LogPosition,
  snapshot?: number,
): Promise<Lineage> {
  const [record, floor, discards, runs] = await Promise.all([
    unlessDamaged(store.get(lineageKey, snapshot)),
    unlessDamaged(store.get(versionFloorKey, snapshot)),
    unlessDamaged(readDiscards(store, snapshot)),
    unlessDamaged(Promise.resolve(store.watches.runRecords?.({}))),
  ]);
  const id = store.watches.storeId;
  const own = id === null ? null : { id, position, runs: runs === null ? [] : runs };
  return lineageOf(own, { record, floor, discards });
}

async function readPosition(store: CopiedStore, snapshot?: number): Promise<LogPosition> {
  const { logs, originalEnds } = store.watches;
  if (logs === undefined) return positionInStatus(await store.status?.());
  const start = { range: {}, snapshot, isWanted: () => true, shown: () => undefined };
  const versions = Array.from(
    await logs.start(start),
    ([shard, at]) => [groupOf(shard), at] as const,
  );
  return positionOf(versions).map((index, group) =>
    Math.min(index, originalEnds?.[group] ?? index),
  );
}

/** For a store in another process. The position may be later than that of a snapshot. */
function positionInStatus(status: StoreStatus | undefined): LogPosition {
  if (status === undefined) return null;
  if (status.groups === undefined) return positionOf([[groupOf(soleShard), status.committedIndex]]);
  const shards = status.groups.filter(({ group }) => group > 0);
  return positionOf(
    shards.map(({ group, committed, replicas }) => {
      return [group, Math.max(committed, ...replicas.map(({ commit }) => commit))];
    }),
  );
}

/**
 * A backup that nobody has written to is a state of the store that made it, so its own id comes
 * last. A backup without a lineage has the id of that store only in its file `backup`.
 */
export function asBackupIfOne(files: BackgroundFiles, source: RestoreSource): RestoreSource {
  const lineage = async (): Promise<Lineage> => {
    const own = await source.lineage();
    const backup = await CopiedValues.find(files, source.location).catch(
      harmless('a copy needs only the store, and an update reports the damaged file'),
    );
    if (!backup) return own;
    const [self, ...ancestors] = own.stores;
    const isWritten = self?.position?.some((index) => index > (backup.completeAt ?? 0));
    const stores = joinedStores(
      isWritten ? own.stores : ancestors,
      backup.lineage.stores,
      own.stores,
    );
    return { ...own, stores, isComplete: backup.lineage.isComplete };
  };
  return { ...source, lineage };
}

async function readDiscards(store: LineageStore, snapshot?: number): Promise<Uint8Array[]> {
  const keys: Uint8Array[] = [];
  await new EntryReader(store.iterate(asInternal(discardKeys), snapshot), async (entries) => {
    for (const [key] of entries) keys.push(Buffer.from(key));
  }).readAll();
  return keys;
}

/**
 * Wraps a source so that its reads, and the closing of its cursors, reject when the signal fires.
 */
export function abortableSource(source: RestoreSource, pace: Pace): RestoreSource {
  const iterate = (range: KeyRange): StoreCursor => {
    const cursor = source.iterate(range);
    const close = () => pace.wait(cursor.close());
    return { ...readBy(cursor, (count) => pace.wait(cursor.nextv(count))), close };
  };
  async function* readLarge(reference: BlobReference): AsyncGenerator<Buffer> {
    const chunks = source.readLarge(reference)[Symbol.asyncIterator]();
    try {
      for (;;) {
        const { done, value } = await pace.wait(chunks.next());
        if (done === true) return;
        yield value;
      }
    } finally {
      await pace.wait(Promise.resolve(chunks.return?.()));
    }
  }
  const floorRecord = () => pace.wait(source.floorRecord());
  const lineage = () => pace.wait(source.lineage());
  const omissions = () => pace.wait(source.omissions());
  return { location: source.location, iterate, readLarge, floorRecord, lineage, omissions };
}

export function dataOf(cursor: StoreCursor): StoreCursor {
  return filtered(cursor, ([key]) => belongsToData(key));
}

export function withoutExpired(source: RestoreSource, nowMs: number): RestoreSource {
  const isAlive = ([, , expiresMs]: StoreEntry) => expiresMs === undefined || expiresMs > nowMs;
  const iterate = (range: KeyRange) => filtered(source.iterate(range), isAlive);
  return { ...source, iterate, directTables: undefined };
}

/** Leaves out the large values that cannot be read and have no copy yet, and reports each once. */
export function withoutLost(
  source: RestoreSource,
  onLost: (key: Buffer) => void,
  isCopied?: (key: Uint8Array, value: BlobReference) => Promise<boolean>,
): RestoreSource {
  const known = new Map<string, boolean>();
  const isReadable = async ([key, value]: StoreEntry): Promise<boolean> => {
    if (!(value instanceof BlobReference)) return true;
    const identity = identityOf(value);
    if (!known.has(identity)) {
      const isWhole = await readsWhole(source.readLarge(value));
      known.set(identity, isWhole || (await isCopied?.(key, value)) === true);
      if (!known.get(identity)) onLost(Buffer.from(key));
    }
    return known.get(identity) === true;
  };
  const iterate = (range: KeyRange): StoreCursor => {
    const cursor = source.iterate(range);
    return readBy(cursor, async (count) => {
      for (;;) {
        const entries = await cursor.nextv(count);
        const left: StoreEntry[] = [];
        for (const entry of entries) if (await isReadable(entry)) left.push(entry);
        if (left.length > 0 || entries.length === 0) return left;
      }
    });
  };
  const { location, readLarge, floorRecord, lineage, omissions } = source;
  return { location, iterate, readLarge, floorRecord, lineage, omissions };
}

/**
 * Leaves out lost ranges, and reports each once. A range is lost in one shard, so the entries of
 * the other shards within it are read.
 */
export function withoutLostRanges(
  source: RestoreSource,
  onLost: (lost: KeyInterval) => void,
): RestoreSource {
  const reported = new Set<string>();
  const openLost = (part: KeyRange, lost: KeyInterval): StoreCursor => {
    const name = [lost.from, lost.to].map((key) => key && Buffer.from(key).toString('hex')).join();
    if (!reported.has(name)) onLost(lost);
    reported.add(name);
    return source.iterate({ ...part, skipsLost: true });
  };
  return {
    ...source,
    iterate: (range) => new AroundLost({ range, open: (part) => source.iterate(part), openLost }),
    directTables: undefined,
    floorRecord: async () => (await unlessDamaged(source.floorRecord())) ?? undefined,
  };
}

/** Passes a lost range to the `onLost` of a caller. */
export function reportRange(onLost: NonNullable<BackupOptions['onLost']>, lost: KeyInterval): void {
  const gte = Buffer.from(lost.from);
  const range: LostKeyRange = lost.to === null ? { gte } : { gte, lt: Buffer.from(lost.to) };
  onLost(Buffer.from(gte), range);
}

/** False for a large value that has too few fragments. */
export async function readsWhole(chunks: AsyncIterable<Uint8Array>): Promise<boolean> {
  const read = async (): Promise<void> => {
    for await (const _ of chunks);
  };
  return (await unlessLost(read())) !== null;
}

/** Null for a read of a large value that has too few fragments, or is damaged in an archive. */
export function unlessLost<T>(read: Promise<T>): Promise<T | null> {
  return read.catch((error: unknown) => {
    if (isThemisError(error, 'THEMIS_BLOB_LOST')) return null;
    if (isThemisError(error, 'THEMIS_ARCHIVE_CORRUPT')) return null;
    throw error;
  });
}

export interface RestoreProgress extends MirrorProgress {
  /** How many of the entries had expired. They read as absent. */
  readonly expired: number;
}

/** Whether it counts among the expired entries of a report. */
export function hasExpired([key, , expiresMs]: Readonly<StoreEntry>, nowMs: number): boolean {
  return expiresMs !== undefined && expiresMs <= nowMs && !isReserved(key);
}

/**
 * Reads every value, which verifies its checksums, and counts the entries. Lost fragments are
 * tolerated while enough remain.
 */
export async function checkSource(
  source: RestoreSource,
  range: KeyRange,
  pace: Pace,
  nowMs: number,
): Promise<Pick<RestoreProgress, 'entries' | 'bytes' | 'expired'>> {
  let expired = 0;
  const { pace: take, onProgress } = pace.in('check');
  const progress = { entries: 0, bytes: 0, written: 0, deleted: 0 };
  const count = async (bytes: number): Promise<void> => {
    progress.bytes += bytes;
    onProgress(progress);
    await take(bytes);
  };
  const onChecked = (checked: CheckedRecords): Promise<void> => {
    progress.entries += checked.entries;
    expired += checked.expired;
    return count(checked.bytes);
  };
  const onPage: PageListener = async (entries, size) => {
    progress.entries += size.entries;
    for (const entry of entries) if (hasExpired(entry, nowMs)) expired++;
    await count(size.bytes);
    const large = entries.flatMap(([key, value]) =>
      value instanceof BlobReference ? [{ key, value }] : [],
    );
    await eachInParallel(large, largeAtOnce, async ({ key, value }) => {
      const chunks = chunksOfKey(key, source.readLarge(value));
      for await (const chunk of chunks) await count(chunk.length);
    });
  };
  const tables = range === dataRange ? await source.directTables?.() : undefined;
  const iterate = (rest: KeyRange) => dataOf(source.iterate(rest));
  await checkEntries({ tables, range, iterate, nowMs }, { onChecked, onPage });
  return { entries: progress.entries, bytes: progress.bytes, expired };
}

/** Reads every value, and counts the entries that can be read. */
export async function countEntries(
  source: RestoreSource,
  options: BackupOptions & Required<Pick<BackupOptions, 'onLost'>>,
): Promise<number> {
  const pace = new Pace({ clock: nodeClock(), timers: nodeTimers() }, options);
  const { pace: take } = pace.in('check');
  let count = 0;
  const cursor = withoutLost(source, options.onLost).iterate(userRange({}));
  const reader = new EntryReader(cursor, (_, { entries, bytes }) => {
    count += entries;
    return take(bytes);
  });
  await reader.readAll().finally(() => pace.end());
  return count;
}
