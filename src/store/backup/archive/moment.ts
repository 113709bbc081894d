/** The state of a store at one moment of its archive: a base, and the log after it. */

import { type CommandOperation, isInRange, nameOf } from '../../../protocols/transaction/index.ts';
import type { KeyRange } from '../../../runtime/base/index.ts';
import { assert, bufferOf, isThemisError, ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { BlobReference, type StoreCursor, type StoreEntry } from '../../../storage/state/index.ts';
import { continuedRuns, joinedStores, positionOf, type StoreState } from '../lineage.ts';
import { Omissions } from '../omissions.ts';
import type { RestoreSource } from '../restore-source.ts';
import { type ArchiveObjects, archiveCorrupt, newBaseAdvice } from './archive-objects.ts';
import { type BaseDescriptor, causeOfFailure, lossOf, readBase } from './bases.ts';
import { keysAmong, keysText, lackingNames, namingKey } from './lacking-values.ts';
import { manifestIn, readValue, valueNameOf } from './large-values.ts';
import {
  type ArchiveHeader,
  type ReplayRoute,
  readSegment,
  requireLink,
  segmentsOn,
  type WholeSegment,
} from './segments.ts';
import { SortedLog } from './sorted-log.ts';
import { mergedRuns, readAhead, readRun, type SortedRun } from './sorted-runs.ts';
import { type ArchiveSpan, timeText } from './spans.ts';

/** `segmentsMax` reaches to the end of the span, so an earlier time needs fewer. */
export type ReplayListener = (segments: number, segmentsMax: number) => void;

export interface MomentChoice {
  readonly span: ArchiveSpan;
  readonly route: ReplayRoute;
  /** The moment is the last one of the span at or before this time. */
  readonly atMs: number;
  /** Times that clocks showed after `span` was written: those of later spans, and the present. */
  readonly later?: readonly number[];
  /** A segment that need not be read again. */
  readonly known?: WholeSegment | null;
  /** Null for all keys. */
  readonly range: KeyRange | null;
  readonly sortBytes?: number | undefined;
  readonly onReplay?: ReplayListener | undefined;
}

/**
 * Commands after the newest moment replayed so far. Null if dropped to save memory, and read again.
 */
interface OpenCommands {
  readonly number: number;
  readonly start: number;
  readonly commands: Buffer | null;
}

const openBytesMax = limits.archiveSortBytes / 3;
const segmentsAhead = Math.max(
  2,
  Math.floor(limits.archiveSortBytes / 4 / limits.archiveObjectBytes),
);

export class ArchiveMoment {
  timeMs: number;
  /** Where the moment ends: in its segment, and in its chain. */
  position: { segment: number; end: number; chainBytes: number };
  /** The time of the next moment, if the chosen time lies in a gap before it. */
  gapEndMs: number | null = null;
  /** Whether the log passed to a restored store, whose large values have other manifests. */
  followsRestore = false;
  /** See Lineage. A loss is no command of the log: only a base or a restore brings one. */
  loss: string | null;
  /** See Lineage. Within a segment, the position is that of the segment before. */
  stores: readonly StoreState[];
  readonly base: BaseDescriptor;
  readonly #archive: ArchiveObjects;
  readonly #log: SortedLog;

  private constructor(archive: ArchiveObjects, base: BaseDescriptor, log: SortedLog) {
    this.#archive = archive;
    this.base = base;
    this.#log = log;
    this.timeMs = base.timeMs;
    this.loss = lossOf(base);
    this.stores = base.lineage?.stores ?? [];
    this.position = { segment: base.segment, end: 0, chainBytes: base.chainBytes };
  }

  /**
   * Replays and verifies the log. Reads throw THEMIS_ARCHIVE_CORRUPT, or THEMIS_ARCHIVE_SPAN once
   * retention has removed the moment.
   */
  static async read(archive: ArchiveObjects, choice: MomentChoice): Promise<ArchiveMoment> {
    const base = await readBase(archive, choice.route.base).catch(async (error: unknown) => {
      throw advised(await causeOfFailure(archive, choice.route.base, error));
    });
    const log = new SortedLog(choice.range, choice.sortBytes ?? limits.archiveSortBytes);
    const moment = new ArchiveMoment(archive, base, log);
    try {
      await moment.#replay(choice);
      return moment;
    } catch (failure) {
      await log.close();
      const error = await causeOfFailure(archive, base, failure);
      if (!isThemisError(error, 'THEMIS_ARCHIVE_CORRUPT')) throw error;
      const message = `${error.message} The log is whole up to ${timeText(moment.timeMs)}.`;
      throw advised(new ThemisError(error.code, `${message} Give that time to --at.`));
    }
  }

  /** The entries in key order, including expired ones. */
  async *entries(range: KeyRange = {}): SortedRun {
    const base = this.#explained(readRun(this.#archive, this.base.run, range));
    const isIn = ({ key }: CommandOperation): boolean => isInRange(nameOf(key), range);
    for await (const page of mergedRuns([base, ...this.#log.runs(range)])) {
      const [first, last] = [page[0], page.at(-1)] as [CommandOperation, CommandOperation];
      const isWhole = isIn(first) && isIn(last);
      const kept = page.filter((one) => one.type !== 'del' && (isWhole || isIn(one)));
      if (kept.length > 0) yield kept;
    }
  }

  /** `floor` is the store's version floor record, in base64. */
  source(floor: string | null): Omit<RestoreSource, 'lineage'> {
    return {
      location: this.#archive.location,
      iterate: (range) => cursorOver((from) => this.entries(from), range),
      readLarge: (value) => {
        assert(value instanceof ArchivedValue, 'the value is from this source');
        return this.#explained(readValue(this.#archive, value.name), value.key);
      },
      requireWhole: (range) => this.#requireWhole(range),
      floorRecord: async () => (floor === null ? undefined : Buffer.from(floor, 'base64')),
      omissions: async () => new Omissions(),
    };
  }

  close(): Promise<void> {
    return this.#log.close();
  }

  /** Adds the cause and a remedy to read errors. `key` is given when a large value is read. */
  async *#explained<T>(read: AsyncIterable<T>, key?: Uint8Array): AsyncGenerator<T> {
    try {
      yield* read;
    } catch (failure) {
      const error = await causeOfFailure(this.#archive, this.base, failure);
      throw key === undefined ? advised(error) : namingKey(error, key);
    }
  }

  async #requireWhole(range: KeyRange): Promise<void> {
    const names = await lackingNames(this.#archive);
    if (names.size === 0) return;
    const keys: Buffer[] = [];
    for await (const page of this.entries(range)) keys.push(...keysAmong(page, names));
    if (keys.length === 0) return;
    const message =
      `At ${timeText(this.timeMs)} the archive lacks large values that its store could not ` +
      `read: ${keysText(keys)}. Nothing was written; another time may have them.`;
    throw new ThemisError('THEMIS_BLOB_LOST', message);
  }

  async #replay({ span, route, atMs, known, later = [], onReplay }: MomentChoice): Promise<void> {
    const archive = this.#archive;
    const numbers = segmentsOn(route, span.last.number);
    const read = async (number = 0) => {
      return number === known?.number ? known : readSegment(archive, number);
    };
    let previous = { number: this.base.segment, fingerprint: this.base.fingerprint };
    let open: OpenCommands[] = [];
    let openBytes = 0;
    if (this.base.segment >= span.first && this.timeMs >= atMs) return;
    const last = numbers.length - 1;
    let replayed = 0;
    for await (const segment of readAhead(0, last, segmentsAhead, (at) => read(numbers[at]))) {
      onReplay?.(++replayed, numbers.length);
      const { number, header, commands, fingerprint } = segment;
      if (number === previous.number + 1) requireLink(archive, previous.fingerprint, segment);
      previous = { number, fingerprint };
      if (header.restored?.segment === number) {
        this.followsRestore = true;
        this.loss = header.restored.loss ?? this.loss;
      }
      this.#addRuns(header);
      if (number < span.first) {
        const skip = route.skips.find((one) => one.segment === number);
        await this.#log.add(commands.subarray(0, skip?.end));
        if (skip === undefined || skip.end >= commands.length) this.#reach(header);
        continue;
      }
      const moment = header.moments.findLast(({ timeMs }) => timeMs <= atMs);
      if (moment !== undefined) {
        for (const one of open) {
          await this.#log.add(
            (one.commands ?? (await read(one.number)).commands).subarray(one.start),
          );
        }
        await this.#log.add(commands.subarray(0, moment.end));
        [open, openBytes, this.timeMs] = [[], 0, moment.timeMs];
        const chainBytes = header.chainBytes - (commands.length - moment.end);
        this.position = { segment: number, end: moment.end, chainBytes };
        if (moment === header.moments.at(-1)) this.#reach(header);
      }
      if (header.timeMs >= atMs) return this.#findGap(segment, atMs, later);
      openBytes += commands.length;
      const kept = openBytes <= openBytesMax ? commands : null;
      open.push({ number, start: moment?.end ?? 0, commands: kept });
    }
    throw archiveCorrupt(archive.location, 'its log ends before the restore point');
  }

  /** Call it once the last moment of a segment is replayed. */
  #reach({ owner, shards }: ArchiveHeader): void {
    if (shards.length === 0) return;
    const position = positionOf(shards.map(({ group, marked }) => [group, marked ?? 0]));
    this.stores = joinedStores([{ ...this.#stateOf(owner), position }], this.stores);
  }

  #addRuns({ owner, runs }: ArchiveHeader): void {
    if (runs === undefined) return;
    const state = this.#stateOf(owner);
    const continued = { ...state, runs: continuedRuns(state.runs ?? [], runs) };
    this.stores = joinedStores([continued], this.stores);
  }

  #stateOf(id: string): StoreState {
    return this.stores.find((one) => one.id === id) ?? { id, position: null };
  }

  #findGap({ header }: WholeSegment, atMs: number, later: readonly number[]): void {
    const nextMs = header.moments.find(({ timeMs }) => timeMs > atMs)?.timeMs;
    if (nextMs === undefined || atMs - this.timeMs <= limits.archiveGapMs) return;
    // A clock has shown a time of this interval since, so it was a jump and no downtime.
    const isJump = later.some((ms) => this.timeMs < ms && ms < nextMs - limits.archiveGapMs);
    // In a segment without a list of gaps, any long interval may be one.
    const isListed = header.gaps?.some(({ fromMs, toMs }) => fromMs < atMs && atMs < toMs) ?? true;
    if (isJump || isListed) this.gapEndMs = nextMs;
  }
}

function advised(error: unknown): unknown {
  if (!isThemisError(error, 'THEMIS_ARCHIVE_CORRUPT')) return error;
  return new ThemisError(error.code, `${error.message} ${newBaseAdvice}`);
}

function cursorOver(read: (range: KeyRange) => SortedRun, range: KeyRange): StoreCursor {
  let pages = read(range)[Symbol.asyncIterator]();
  let page: readonly CommandOperation[] = [];
  let at = 0;
  return {
    nextv: async (count) => {
      if (at >= page.length) [page, at] = [(await pages.next()).value ?? [], 0];
      at += count;
      return page.slice(at - count, at).map(entryOf);
    },
    seek: (gte) => {
      const { gt: _, ...others } = range;
      [pages, page] = [read({ ...others, gte })[Symbol.asyncIterator](), []];
    },
    close: async () => void (await pages.return?.()),
  };
}

class ArchivedValue extends BlobReference {
  readonly key: Uint8Array;
  readonly name: string;

  constructor(key: Uint8Array, reference: Uint8Array) {
    super(manifestIn(reference));
    this.key = key;
    this.name = valueNameOf(reference);
  }
}

function entryOf(operation: CommandOperation): StoreEntry {
  assert(operation.type !== 'del', 'a state has no deletion');
  const { type, key, value: bytes, expiresMs } = operation;
  const value = type === 'blob' ? new ArchivedValue(key, bytes) : bufferOf(bytes);
  return expiresMs === undefined ? [key, value] : [key, value, expiresMs];
}
