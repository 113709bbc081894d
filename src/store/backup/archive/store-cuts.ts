/** A store as the archive reads it: cuts, the entries at a cut, and the commands of its logs. */

import { groupOf } from '../../../protocols/metadata/index.ts';
import type { CommandOperation } from '../../../protocols/transaction/index.ts';
import { assert, must, ThemisError } from '../../../runtime/base/index.ts';
import { type Clock, pause } from '../../../runtime/io/index.ts';
import {
  asInternal,
  BlobReference,
  belongsToData,
  type StoreEntry,
  versionFloorKey,
} from '../../../storage/state/index.ts';
import { type PublicStore, refuseHalfRestored, unfinishedRestore } from '../../contract/index.ts';
import { type ChangePage, ChangePageBuilder, type WatchedLogs } from '../../watch/index.ts';
import { EntryReader } from '../entry-reader.ts';
import { type Lineage, positionOf } from '../lineage.ts';
import { dataRange, readLineage } from '../restore-source.ts';
import type { LogChecksums } from './log-checksums.ts';
import { LogPages } from './log-pages.ts';
import type { SortedRun } from './sorted-runs.ts';

export type ArchivedStore = Pick<
  PublicStore,
  'acquireSnapshot' | 'releaseSnapshot' | 'iterate' | 'get' | 'blobs' | 'watches'
>;

export function logsOf({ watches }: ArchivedStore): WatchedLogs {
  return must(watches.logs, 'the store is in this process');
}

/** A consistent cut: one version of each shard. It holds no snapshot. */
export interface CutVersions {
  /** The cut has no write that was called after this time. */
  readonly timeMs: number;
  /** The same time by the monotonic clock. */
  readonly takenMs: number;
  /** No write was called for so long before this time; 0 if that is unknown. */
  readonly quietMs: number;
  /** By group, ascending: a shard comes after the one that it was split from. */
  readonly versions: ReadonlyMap<number, number>;
  /** Writes of committed transactions that their shards log after these versions. */
  readonly later: readonly CommandOperation[];
  /** The store's version floor record, in base64. */
  readonly floor: string | null;
  /** Another writer took it, so `takenMs` is derived from `timeMs`. */
  readonly isInherited?: true;
}

/**
 * A cut with its snapshot, which keeps its entries and large values readable. Invariant: the
 * snapshot is held exactly while the cut has users.
 */
export class HeldCut {
  readonly cut: CutVersions;
  readonly #store: ArchivedStore;
  readonly #snapshot: number;
  #users = 1;

  private constructor(store: ArchivedStore, snapshot: number, cut: CutVersions) {
    this.#store = store;
    this.#snapshot = snapshot;
    this.cut = cut;
  }

  /**
   * `calledMs` is the monotonic time of the last write's call, if it is known. Throws
   * THEMIS_RESTORE_UNFINISHED, since a half-restored state must not be archived.
   */
  static async take(store: ArchivedStore, clock: Clock, calledMs: number | null): Promise<HeldCut> {
    const snapshot = store.acquireSnapshot('archive');
    const beganMs = clock.monotonicMs();
    const beganWallMs = clock.wallMs();
    let takenMs = beganMs;
    let quietMs = beganMs - (calledMs ?? beganMs);
    const heldAt = (heldMs: number): void => {
      takenMs = Math.min(Math.max(beganMs, heldMs), clock.monotonicMs());
      quietMs = 0;
    };
    try {
      const later: CommandOperation[] = [];
      const shown = (key: Uint8Array, entry?: StoreEntry): void => {
        later.push(entry === undefined ? { type: 'del', key } : operationOf(entry));
      };
      const start = { range: {}, snapshot, isWanted: () => true, shown, heldAt };
      const byShard = await logsOf(store).start(start);
      const pairs = Array.from(byShard, ([shard, version]) => [groupOf(shard), version] as const);
      const versions = new Map(pairs.sort(([a], [b]) => a - b));
      const timeMs = Math.ceil(beganWallMs + (takenMs - beganMs));
      const [record, restore] = await Promise.all([
        store.get(versionFloorKey, snapshot),
        unfinishedRestore(store, snapshot),
      ]);
      if (restore?.isAwaited === true) refuseHalfRestored(restore);
      if (restore?.isRange === false) {
        // Health shows this until the next cut, when the restore may have ended.
        const message = `The archive made no restore point during the restore from ${restore.source}.`;
        throw new ThemisError('THEMIS_RESTORE_UNFINISHED', message);
      }
      const floor = record?.toString('base64') ?? null;
      return new HeldCut(store, snapshot, { timeMs, takenMs, quietMs, versions, later, floor });
    } catch (error) {
      store.releaseSnapshot(snapshot);
      throw error;
    }
  }

  /** Adds a user, which must call `release` once. */
  share(): this {
    assert(this.#users > 0, 'a released cut is not shared');
    this.#users++;
    return this;
  }

  release(): void {
    assert(this.#users > 0, 'each user releases a cut once');
    if (--this.#users === 0) this.#store.releaseSnapshot(this.#snapshot);
  }

  /** The entries at the cut. The value of a `blob` operation is its manifest. */
  async *entries(range = dataRange): SortedRun {
    let page: CommandOperation[] = [];
    const cursor = this.#store.iterate(asInternal(range), this.#snapshot);
    const reader = new EntryReader(cursor, async (entries) => {
      page = entries.filter(([key]) => belongsToData(key)).map(operationOf);
    });
    try {
      while ((await reader.next()) !== null) {
        while (reader.take() !== undefined);
        if (page.length > 0) yield page;
      }
    } finally {
      await reader.close();
    }
  }

  /** The operation that gives a key its state at this cut. */
  async entry(key: Uint8Array): Promise<CommandOperation> {
    for await (const [found] of this.entries({ gte: key, lte: key })) if (found) return found;
    return { type: 'del', key };
  }

  lineage(): Promise<Lineage> {
    return readLineage(this.#store, positionOf(this.cut.versions), this.#snapshot);
  }

  readLarge(manifest: Uint8Array): AsyncIterable<Buffer> {
    return this.#store.blobs.readStream(new BlobReference(Buffer.from(manifest)), {});
  }
}

function operationOf([key, value, expiresMs]: Readonly<StoreEntry>): CommandOperation {
  return value instanceof BlobReference
    ? { type: 'blob', key, value: value.manifest, expiresMs }
    : { type: 'put', key, value, expiresMs };
}

/** Consecutive commands of one shard. Their memory is valid until the reader's next call. */
export interface CommandSpan {
  readonly memory: Uint8Array;
  /** False if none of them puts a large value. */
  readonly mayHaveLarge: boolean;
}

/** Reads without progress after which a shard counts as unavailable, and their interval. */
const [stallsMax, stallMs] = [500, 10];

/** Reads the log of a shard once, in steps that end at given versions. */
export class ShardLogReader {
  /** All commands up to this version were returned. */
  version: number;
  readonly #logs: WatchedLogs;
  readonly #group: number;
  readonly history: LogChecksums;
  readonly #pages: LogPages;
  #page: ChangePage;
  /** The first command of the page that was not returned. */
  #next = 0;

  /**
   * `history` must cover the log up to `after` at least. The reader adds the later commands to it.
   */
  constructor(logs: WatchedLogs, group: number, after: number, history: LogChecksums) {
    this.history = history;
    this.#logs = logs;
    this.#group = group;
    this.#pages = new LogPages(logs, group);
    this.version = after;
    this.#page = new ChangePageBuilder(dataRange, after).build(null);
  }

  /** Null when `upTo` is reached. Throws THEMIS_REVISION_COMPACTED. */
  async next(upTo: number): Promise<CommandSpan | null> {
    await this.load(upTo);
    const { memory, commands, hasLarge = true } = this.#page;
    const count = commands.countUpTo(upTo);
    if (count <= this.#next) return null;
    const span = memory.subarray(commands.startAt(this.#next), commands.startAt(count));
    this.#next = count;
    this.#reach(commands.versionAt(count - 1));
    return { memory: span, mayHaveLarge: hasLarge };
  }

  /** Reads pages until one has the next command up to a version, or that version is reached. */
  async load(upTo: number): Promise<void> {
    for (let stalls = 0; this.version < upTo;) {
      if (this.#page.commands.countUpTo(upTo) > this.#next) return;
      this.#reach(Math.min(upTo, this.#page.upTo));
      if (this.version === upTo) break;
      const { upTo: after, position } = this.#page;
      const spent = this.#page;
      this.#page = new ChangePageBuilder(dataRange, after).build(position);
      this.#page = await this.#pages.after(spent);
      this.#next = this.#page.commands.countUpTo(after);
      if (this.#page.upTo > after || this.#page.position !== position) continue;
      if (++stalls === stallsMax) {
        const message = `The log of shard ${this.#group} does not reach version ${upTo}.`;
        throw new ThemisError('THEMIS_UNAVAILABLE', message);
      }
      // The log of a deposed leader does not grow.
      this.#pages.forgetLeader();
      await pause(this.#logs.timers, stallMs);
    }
  }

  #reach(version: number): void {
    this.version = version;
    this.history.add(this.#page, version);
  }
}
