/**
 * Compares the histories of a store's shards with those in its archive. Before each segment, the
 * writer records in the shards the points that the segment names, so a store can prove its history
 * after its log is truncated. A copy without that record replays its log from an earlier point.
 *
 *   key    `historyKeysStart`, the branch's id, "/", the group
 *   value  JSON: ChecksumRecord
 *
 * No log leads to the first point of a chain, and of two leaders that both begin one, either may
 * write the last record while the other writes the segment. So a leader records that point under a
 * second key, too, which ends with "/" and its term modulo `termSlots`.
 */

import { groupOf } from '../../../protocols/metadata/index.ts';
import { eachInParallel, isThemisError, ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { within } from '../../../runtime/io/index.ts';
import type { Kernel } from '../../../runtime/kernel/index.ts';
import {
  asInternal,
  BlobReference,
  historyKeysStart,
  pagesOf,
  type StoreEntry,
  userRange,
} from '../../../storage/state/index.ts';
import type { WatchedLogs } from '../../watch/index.ts';
import { type ArchiveObjects, nullIfCorrupt } from './archive-objects.ts';
import {
  type ChecksumPoint,
  haveSameCommands,
  haveSameWrites,
  LogChecksums,
  originPoint,
  randomPoint,
} from './log-checksums.ts';
import {
  type ArchiveHeader,
  type ArchiveSegment,
  readSegment,
  type ShardProgress,
} from './segments.ts';
import { type ArchivedStore, ShardLogReader } from './store-cuts.ts';

/**
 * How the store's logs relate to the archive.
 * - `continues`: they resume exactly where the archive ends.
 * - `equal`: they have the same user writes, but other internal commands.
 * - `newer`: they have all archived writes, and maybe more.
 * - `lacks`: they miss archived writes, or cannot prove otherwise.
 */
export type Standing = 'continues' | 'equal' | 'newer' | 'lacks';

export type GroupPoint = Pick<ShardProgress, 'group' | 'history'>;

interface ChecksumRecord {
  /** The archive's newest segment when the record was written. */
  readonly segment: number;
  /** The last two are the points of that segment and of the next, which may never be written. */
  readonly points: readonly ChecksumPoint[];
  /** Whether the archive has ever had a base of this store. Absent if it was not recorded. */
  readonly hadBase?: boolean;
}

/** A prime, so that the terms of different nodes and rounds spread evenly. */
const termSlots = 13;

/** The known points of one shard's own log. */
class OwnChecksums {
  /** The points from which a comparison may replay the log. */
  points: ChecksumPoint[] = [];
  /** A point that has the same writes as the archive. */
  shared: ChecksumPoint | null = null;
  /** The newest point that is recorded in the shard. */
  recorded: ChecksumPoint | null = null;
  /** As it is recorded in the shard. */
  hadBase = false;
  /** The records whose points were added since `points` was last replaced. */
  readonly loaded = new Set<string>();
  isRecording = false;
}

function keyOf(archiveId: string, group: number, slot?: number): Uint8Array {
  const name = `${archiveId}/${group}${slot === undefined ? '' : `/${slot}`}`;
  return Buffer.concat([historyKeysStart, Buffer.from(name)]);
}

/** New points at the newest versions of a restored store. */
export function newestPoints(logs: WatchedLogs): Promise<GroupPoint[]> {
  const read = logs.shardsOf({}).map(async (shard) => {
    return { group: groupOf(shard), history: randomPoint(await logs.newestOf(shard)) };
  });
  return Promise.all(read);
}

/** Begins the histories of a restored store in a branch whose head is `segment`. */
export async function beginChecksums(logs: WatchedLogs, archiveId: string, segment: number) {
  const begun = (await newestPoints(logs)).map(async ({ group, history }) => {
    const record: ChecksumRecord = { segment, points: [history], hadBase: true };
    await logs.writeRecord(group, keyOf(archiveId, group), Buffer.from(JSON.stringify(record)));
    return { group, marked: history.upTo, history };
  });
  return Promise.all(begun);
}

/**
 * Whether the store has no entries, and has never seen its base in the archive. Segments prove
 * nothing: an `open` that fails at its first base has written some.
 */
export async function readsBlank(store: ArchivedStore): Promise<boolean> {
  const records = { gte: historyKeysStart, lt: Buffer.concat([historyKeysStart, Buffer.of(0xff)]) };
  for await (const _ of pagesOf(store.iterate(asInternal(userRange({}))), 1)) return false;
  for await (const page of pagesOf(store.iterate(asInternal(records)), 1)) {
    if (page.some(provesBase)) return false;
  }
  return true;
}

/** A store that cannot be read is not blank. */
export function isBlank(store: ArchivedStore): Promise<boolean> {
  return readsBlank(store).catch((error: unknown) => {
    if (isThemisError(error)) return false;
    throw error;
  });
}

/** A record that was stored as a large value is not read. */
function provesBase([, value]: StoreEntry): boolean {
  return value instanceof BlobReference || recordOf(value).hadBase;
}

function recordOf(value: Uint8Array): Required<ChecksumRecord> {
  const record: ChecksumRecord = JSON.parse(Buffer.from(value).toString());
  return { hadBase: record.segment > 0, ...record };
}

export class StoreChecksums {
  readonly #logs: WatchedLogs;
  readonly #kernel: Kernel;
  readonly #archiveId: string;
  readonly #term: number;
  readonly #shards = new Map<number, OwnChecksums>();
  /** The newest segment that is known to have this store's history. */
  #segment = 0;

  constructor(logs: WatchedLogs, kernel: Kernel, archiveId: string, term: number) {
    this.#logs = logs;
    this.#term = term;
    this.#kernel = kernel;
    this.#archiveId = archiveId;
  }

  /**
   * Reads the shards' records. Call it before reading the archive's head, since a deposed leader
   * may still be adding records and segments.
   */
  async load(): Promise<void> {
    const read = this.#logs.shardsOf({}).map(async (shard) => {
      const group = groupOf(shard);
      const own = this.#of(group);
      if (own.points.length > 0) return;
      const value = await this.#logs.record(shard, keyOf(this.#archiveId, group));
      if (value === undefined) return;
      const record = recordOf(value);
      own.points = [...record.points];
      own.recorded = record.points.at(-1) ?? null;
      own.hadBase = record.hadBase;
      this.#segment = Math.max(this.#segment, record.segment);
    });
    await Promise.all(read);
  }

  /** Whether the store has ever written to this archive. */
  get isKnown(): boolean {
    return [...this.#shards.values()].some(({ recorded }) => recorded !== null);
  }

  get hadBase(): boolean {
    return [...this.#shards.values()].some(({ hadBase }) => hadBase);
  }

  /** Whether the store has written segments after this one. */
  isPast(segment: number): boolean {
    return this.#segment > segment;
  }

  async standingAt({ number, header }: ArchiveSegment): Promise<Standing> {
    const found = await this.#pointsAt(header);
    // A store that is past the head has written segments that the archive has lost since.
    if (found === null) return this.isPast(number) ? 'newer' : 'lacks';
    if (found.every(({ continues }) => continues)) return 'continues';
    return (await this.hasWritesAfter(found)) ? 'newer' : 'equal';
  }

  /** The points up to which the branch has the store's writes, if one of its segments proves it. */
  async shippedPoints(archive: ArchiveObjects): Promise<GroupPoint[] | undefined> {
    for (const number of [this.#segment + 1, this.#segment]) {
      const segment = await readSegment(archive, number).catch(nullIfCorrupt);
      const found = segment && (await this.#pointsAt(segment.header));
      if (found?.length) return found.map(({ group, history }) => ({ group, history }));
    }
    return undefined;
  }

  /** For each shard, its own point with the writes of a segment. Null if a shard has none. */
  async #pointsAt(header: ArchiveHeader) {
    // If the slot map has missed a split, these calls update it and fail.
    const asked = this.#logs.shardsOf({}).map(async (shard) => {
      return [groupOf(shard), await this.#logs.newestOf(shard)] as const;
    });
    const newest = new Map(await Promise.all(asked));
    const found: { group: number; history: ChecksumPoint; continues: boolean }[] = [];
    await eachInParallel(header.shards, limits.archiveShardsAtOnce, async ({ group, history }) => {
      const version = newest.get(group) ?? -1;
      const find = () => (version < history.written ? null : this.#withWritesOf(group, history));
      const own = (await find()) ?? ((await this.#loadOthers(group)) ? await find() : null);
      if (own === null) return;
      const continues = version >= history.upTo && (await this.#endsAlike(group, own, history));
      this.#of(group).shared = continues ? history : own;
      found.push({ group, history: own, continues });
    });
    return found.length < header.shards.length ? null : found;
  }

  /** Whether a log has a write after its point, or no longer reaches back to that. */
  async hasWritesAfter(points: readonly GroupPoint[]) {
    for (const { group, history } of points) {
      const end = await this.#replayed(group, history, await this.#logs.newestOf(group));
      if (end?.written !== history.written) return true;
    }
    return false;
  }

  /**
   * The first point of a new chain. With `sharesWrites` it continues the archived checksums, so
   * that other copies of the store can also continue the chain.
   */
  async startAt(group: number, version: number, sharesWrites: boolean): Promise<ChecksumPoint> {
    const own = this.#of(group);
    const { shared } = own;
    const isUsable = sharesWrites && shared !== null && shared.upTo <= version;
    const replayed = isUsable ? await this.#replayed(group, shared, version) : null;
    const start = replayed ?? randomPoint(version);
    own.points = [...own.points.slice(-limits.archiveStartsKept), start];
    return start;
  }

  follow(point: ChecksumPoint): LogChecksums {
    return new LogChecksums(this.#kernel, point);
  }

  /**
   * Records in each shard the point of the segment after `head`. A failed record is ignored, since
   * replaying the log reaches the same point. At the start of a chain it does not, so a failure
   * throws.
   */
  async record(
    head: number,
    shards: readonly ShardProgress[],
    { isStart, hasBase }: { readonly isStart: boolean; readonly hasBase: boolean },
  ): Promise<void> {
    const written = shards.map(async ({ group, history }) => {
      const own = this.#of(group);
      const { recorded, shared } = own;
      const points = shared === null ? [history] : [shared, history];
      // Keep earlier starts: the first segment of an earlier attempt may still arrive.
      if (isStart) points.unshift(...own.points);
      else own.points = points;
      own.loaded.clear();
      // The record itself uses up one version.
      const isNear = recorded !== null && history.upTo <= recorded.upTo + 1;
      const hadBase = own.hadBase || hasBase;
      const isSame = hadBase === own.hadBase && isNear && haveSameCommands(recorded, history);
      if (!isStart && isSame) return;
      try {
        const record = { segment: head, points, hadBase };
        if (isStart && this.#term > 0) await this.#write(group, record, this.#term % termSlots);
        await this.#write(group, record);
        own.recorded = history;
        own.hadBase = hadBase;
      } catch (error) {
        if (isStart || !isThemisError(error)) throw error;
      }
    });
    await Promise.all(written);
  }

  shipped({ number, header }: ArchiveSegment): void {
    for (const { group, history } of header.shards) this.#of(group).shared = history;
    this.#segment = number;
  }

  /** Adds the points that other leaders have recorded. Returns whether there were any. */
  async #loadOthers(group: number): Promise<boolean> {
    const { points, loaded } = this.#of(group);
    const count = points.length;
    const read = [undefined, ...Array(termSlots).keys()].map((slot) => {
      return this.#logs.record(group, keyOf(this.#archiveId, group, slot));
    });
    for (const value of await Promise.all(read)) {
      if (value === undefined) continue;
      const text = Buffer.from(value).toString();
      if (!loaded.has(text)) points.push(...recordOf(value).points);
      loaded.add(text);
    }
    return points.length > count;
  }

  async #write(group: number, record: ChecksumRecord, slot?: number): Promise<void> {
    const own = this.#of(group);
    const stalled = (): never => {
      throw new ThemisError('THEMIS_UNAVAILABLE', `Shard ${group} takes no writes.`);
    };
    if (own.isRecording) stalled();
    const value = Buffer.from(JSON.stringify(record));
    const write = this.#logs.writeRecord(group, keyOf(this.#archiveId, group, slot), value);
    own.isRecording = true;
    const ended = write.finally(() => {
      own.isRecording = false;
    });
    await within(this.#logs.timers, limits.archiveRecordMs, ended, stalled);
  }

  /** A point of the store's log that has exactly the writes of `archived`. */
  async #withWritesOf(group: number, archived: ChecksumPoint): Promise<ChecksumPoint | null> {
    const { points } = this.#of(group);
    const origin = points.length === 0 ? await this.#logs.originOf(group) : null;
    if (origin !== null) points.push(originPoint(origin));
    // Nearest first. A point past the archive's end cannot prove that both logs end alike.
    const rank = ({ upTo }: ChecksumPoint): number => (upTo > archived.upTo ? -1 : upTo);
    points.sort((a, b) => rank(b) - rank(a));
    for (const [at, start] of points.entries()) {
      const point = await this.#replayed(group, start, archived.written);
      if (point === null) continue;
      // Keep the replayed point: a fenced store compares repeatedly, and should read its log once.
      points[at] = point;
      if (haveSameWrites(point, archived)) return point;
    }
    return null;
  }

  /**
   * Whether both logs have the same commands up to the archive's end. Otherwise a command at a
   * version where another copy logged an election would never be shipped.
   */
  async #endsAlike(group: number, own: ChecksumPoint, archived: ChecksumPoint): Promise<boolean> {
    const end = await this.#replayed(group, own, archived.upTo);
    if (end !== null) return haveSameCommands(end, archived);
    // An idle shard may have truncated its log just after its last record.
    return archived.upTo === own.upTo + 1 && haveSameCommands(own, archived);
  }

  /** The point at a version, or `start` if that is later. Null if the log is trimmed. */
  async #replayed(
    group: number,
    start: ChecksumPoint,
    upTo: number,
  ): Promise<ChecksumPoint | null> {
    const history = this.follow(start);
    const reader = new ShardLogReader(this.#logs, group, start.upTo, history);
    try {
      while ((await reader.next(upTo)) !== null);
      return history.point;
    } catch (error) {
      if (isThemisError(error, 'THEMIS_REVISION_COMPACTED')) return null;
      throw error;
    }
  }

  #of(group: number): OwnChecksums {
    return this.#shards.getOrInsertComputed(group, () => new OwnChecksums());
  }
}
