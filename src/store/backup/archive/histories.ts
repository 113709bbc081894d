/**
 * Compares the histories of a store's shards with those in its archive. Before each segment, the
 * writer records in the shards the points that the segment names, so a store can show its history
 * when its log is trimmed. A copy without that record replays its log from an earlier point.
 *
 *   key    `historyKeysStart`, the archive's id, "/", the group
 *   value  JSON: HistoryRecord
 */

import { groupOf } from '../../../protocols/metadata/index.js';
import { isThemisError, ThemisError } from '../../../runtime/base/index.js';
import { limits } from '../../../runtime/config/index.js';
import { within } from '../../../runtime/io/index.js';
import type { Kernel } from '../../../runtime/kernel/index.js';
import { historyKeysStart } from '../../../storage/state/index.js';
import type { WatchedLogs } from '../../contract/index.js';
import {
  type HistoryPoint,
  haveSameCommands,
  haveSameWrites,
  LogHistory,
  originPoint,
  randomPoint,
} from './history.js';
import type { ArchiveSegment, ShardProgress } from './segments.js';
import { ShardLogReader } from './store-cuts.js';

/**
 * `continues`: the logs go on where the archive ends. `equal` and `newer`: they do not, but have
 * all its writes, and in the second case maybe more. `lacks`: they have not, or cannot show it.
 */
export type Standing = 'continues' | 'equal' | 'newer' | 'lacks';

interface HistoryRecord {
  /** The archive's newest segment when the record was written. */
  readonly segment: number;
  /** Ends with the point of that segment and that of the next one, which may never be written. */
  readonly points: readonly HistoryPoint[];
}

/** All points here are of the store's own log. */
class OwnHistory {
  /** Those from which a comparison may start. */
  points: HistoryPoint[] = [];
  /** One with the writes that the archive has. */
  shared: HistoryPoint | null = null;
  /** The newest that is stored in the shard. */
  recorded: HistoryPoint | null = null;
  isRecording = false;
}

export class StoreHistories {
  readonly #logs: WatchedLogs;
  readonly #kernel: Kernel;
  readonly #archiveId: string;
  readonly #shards = new Map<number, OwnHistory>();
  /** The newest segment that is known to have this store's history. */
  #segment = 0;

  constructor(logs: WatchedLogs, kernel: Kernel, archiveId: string) {
    this.#logs = logs;
    this.#kernel = kernel;
    this.#archiveId = archiveId;
  }

  /** Call it before the archive's head is read: a deposed leader may still add to both. */
  async load(): Promise<void> {
    const read = this.#logs.shardsOf({}).map(async (shard) => {
      const group = groupOf(shard);
      const own = this.#of(group);
      if (own.points.length > 0) return;
      const value = await this.#logs.record(shard, this.#keyOf(group));
      if (value === undefined) return;
      const record: HistoryRecord = JSON.parse(Buffer.from(value).toString());
      own.points = [...record.points];
      own.recorded = record.points.at(-1) ?? null;
      this.#segment = Math.max(this.#segment, record.segment);
    });
    await Promise.all(read);
  }

  /** Whether the store has ever written to this archive. */
  get isKnown(): boolean {
    return [...this.#shards.values()].some(({ recorded }) => recorded !== null);
  }

  /** Whether the store has written segments after this one. */
  isPast(segment: number): boolean {
    return this.#segment > segment;
  }

  async standingAt({ number, header }: ArchiveSegment): Promise<Standing> {
    // These calls fail, and update the slot map, if it lacks a split.
    const asked = this.#logs.shardsOf({}).map(async (shard) => {
      return [groupOf(shard), await this.#logs.newestOf(shard)] as const;
    });
    const newest = new Map(await Promise.all(asked));
    const found: { group: number; own: HistoryPoint; version: number; goesOn: boolean }[] = [];
    for (const { group, history } of header.shards) {
      const version = newest.get(group) ?? -1;
      const own = version < history.written ? null : await this.#withWritesOf(group, history);
      // This store has written segments that the archive has lost since.
      if (own === null) return this.isPast(number) ? 'newer' : 'lacks';
      const goesOn = version >= history.upTo && (await this.#endsAlike(group, own, history));
      this.#of(group).shared = goesOn ? history : own;
      found.push({ group, own, version, goesOn });
    }
    if (found.every(({ goesOn }) => goesOn)) return 'continues';
    for (const { group, own, version } of found) {
      if ((await this.#replayed(group, own, version))?.written !== own.written) return 'newer';
    }
    return 'equal';
  }

  /** For a new chain. `sharesWrites`: the archive's other copies may go on in it, too. */
  async startAt(group: number, version: number, sharesWrites: boolean): Promise<HistoryPoint> {
    const own = this.#of(group);
    const { shared } = own;
    const isUsable = sharesWrites && shared !== null && shared.upTo <= version;
    const replayed = isUsable ? await this.#replayed(group, shared, version) : null;
    const start = replayed ?? randomPoint(version);
    own.points = [...own.points.slice(-limits.archiveStartsKept), start];
    return start;
  }

  follow(point: HistoryPoint): LogHistory {
    return new LogHistory(this.#kernel, point);
  }

  /**
   * Stores the points of the segment after `head`. A store that takes no writes is still shipped,
   * since its log leads to these points, too. That does not hold for the start of a chain.
   */
  async record(head: number, shards: readonly ShardProgress[], isStart: boolean): Promise<void> {
    const written = shards.map(async ({ group, history }) => {
      const own = this.#of(group);
      const { recorded, shared } = own;
      const points = shared === null ? [history] : [shared, history];
      // The first segment of an earlier attempt may still arrive, and only its start leads to it.
      if (isStart) points.unshift(...own.points);
      else own.points = points;
      // A record takes a version itself.
      const isNear = recorded !== null && history.upTo <= recorded.upTo + 1;
      if (!isStart && isNear && haveSameCommands(recorded, history)) return;
      try {
        await this.#write(group, own, { segment: head, points });
        own.recorded = history;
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

  async #write(group: number, own: OwnHistory, record: HistoryRecord): Promise<void> {
    const stalled = (): never => {
      throw new ThemisError('THEMIS_UNAVAILABLE', `Shard ${group} takes no writes.`);
    };
    if (own.isRecording) stalled();
    const value = Buffer.from(JSON.stringify(record));
    const write = this.#logs.writeRecord(group, this.#keyOf(group), value);
    own.isRecording = true;
    const ended = write.finally(() => {
      own.isRecording = false;
    });
    await within(this.#logs.timers, limits.archiveRecordMs, ended, stalled);
  }

  /** A point of the store's log that has exactly the writes of `archived`. */
  async #withWritesOf(group: number, archived: HistoryPoint): Promise<HistoryPoint | null> {
    const { points } = this.#of(group);
    const origin = points.length === 0 ? await this.#logs.originOf(group) : null;
    if (origin !== null) points.push(originPoint(origin));
    // The nearest first; one after the archive's end cannot show that the logs end alike.
    const rank = ({ upTo }: HistoryPoint): number => (upTo > archived.upTo ? -1 : upTo);
    points.sort((a, b) => rank(b) - rank(a));
    for (const [at, start] of points.entries()) {
      const point = await this.#replayed(group, start, archived.written);
      if (point === null) continue;
      // A fenced store compares again and again, but reads its log once.
      points[at] = point;
      if (haveSameWrites(point, archived)) return point;
    }
    return null;
  }

  /** A command where another copy logged an election would never be shipped. */
  async #endsAlike(group: number, own: HistoryPoint, archived: HistoryPoint): Promise<boolean> {
    const end = await this.#replayed(group, own, archived.upTo);
    if (end !== null) return haveSameCommands(end, archived);
    // The log of a quiet shard may begin after its last record.
    return archived.upTo === own.upTo + 1 && haveSameCommands(own, archived);
  }

  /** The point at a version, or `start` if that is later. Null if the log is trimmed. */
  async #replayed(group: number, start: HistoryPoint, upTo: number): Promise<HistoryPoint | null> {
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

  #of(group: number): OwnHistory {
    const own = this.#shards.get(group) ?? new OwnHistory();
    this.#shards.set(group, own);
    return own;
  }

  #keyOf(group: number): Uint8Array {
    return Buffer.concat([historyKeysStart, Buffer.from(`${this.#archiveId}/${group}`)]);
  }
}
