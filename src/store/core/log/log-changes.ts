/**
 * Reads changes from the files of a log that is being written. It runs in a compute thread and
 * opens the files for each call, so an idle watch holds no file and pins no segment.
 */

import { isThemisError, type KeyRange } from '../../../runtime/base/index.ts';
import { unlessRefused } from '../../../runtime/io/index.ts';
import {
  historySequence,
  LogReader,
  type LogRecord,
  segmentSequence,
} from '../../../storage/wal/index.ts';
import { type ChangePage, ChangePageBuilder, changesGone } from '../../watch/index.ts';
import type { LogFiles, LogLocation } from './log-service.ts';

/** Plain data, sent between threads. */
export interface ChangeQuery {
  readonly log: LogLocation;
  readonly stream: number;
  readonly range: KeyRange;
  /** The page has the changes after this version. */
  readonly after: number;
  /** The last version to read. It is committed, and lies before `log.limit`. */
  readonly upTo: number;
  /** The log position that the previous page returned; null to search for it. */
  readonly position: number | null;
}

/** Most bytes of log that one call scans while few changes are in the range. */
export const scannedBytesMax = 16 << 20;
/** Small against a page, because bytes read past the page's end are read again for the next. */
const readAheadBytes = 256 << 10;

/** Throws THEMIS_REVISION_COMPACTED when the log no longer has all of the changes. */
export function readChanges(query: ChangeQuery, deps: LogFiles): ChangePage {
  return readHistory(query, deps, {
    firstIn: (sequence) => firstIndexIn(sequence, query, deps),
    pageAt: (position) => readPage(query, deps, position),
  });
}

/** Reads the records of one kind of log. */
interface PageSource<Page> {
  /** Index of the first change in a segment; null without one. */
  readonly firstIn: (sequence: number) => number | null;
  readonly pageAt: (position: number) => Page;
}

/** Reads a page from the segments, retired ones included. Damaged changes count as gone. */
export function readHistory<Page>(
  query: Pick<ChangeQuery, 'log' | 'after' | 'upTo' | 'position'>,
  { fileSystem }: LogFiles,
  { firstIn, pageAt }: PageSource<Page>,
): Page {
  const { position, log, after, upTo } = query;
  const namesNow = () => fileSystem.list(`${log.directory}/log`).filter(isSegment);
  for (let names = namesNow(); ;) {
    const sequences = unbrokenSequences(names);
    const isKept = position !== null && position >= (sequences[0] ?? 0) * log.segmentBytes;
    try {
      return pageAt(isKept ? position : startOf(after, sequences, firstIn) * log.segmentBytes);
    } catch (error) {
      // Truncation renames segments and reuses their files, which may look like damage.
      const before = names.join();
      names = namesNow();
      if (names.join() !== before) continue;
      throw isThemisError(error, 'THEMIS_LOG_CORRUPT') ? changesGone(after, upTo) : error;
    }
  }
}

function sequenceOf(name: string): number | null {
  return segmentSequence(name) ?? historySequence(name);
}

function isSegment(name: string): boolean {
  return sequenceOf(name) !== null;
}

/** The segments after the last one that is missing, ascending. */
function unbrokenSequences(sortedNames: readonly string[]): number[] {
  const all = sortedNames.flatMap((name) => sequenceOf(name) ?? []);
  return all.slice(all.findLastIndex((sequence, at) => all[at - 1] !== sequence - 1));
}

/** A reader that also finds retired segments. */
export function readerAt(position: number, log: LogLocation, deps: LogFiles): LogReader {
  return new LogReader({ ...deps, ...log, readAheadBytes, readsHistory: true }, position);
}

function readPage(query: ChangeQuery, deps: LogFiles, position: number): ChangePage {
  const { log, stream, range, after, upTo } = query;
  const page = new ChangePageBuilder(range, after);
  const reader = readerAt(position, log, deps);
  /** The batch with the first command that is not committed: the next page begins there. */
  let uncommitted: number | null = null;
  try {
    let isMore = true;
    while (isMore && !page.isFull && uncommitted === null) {
      if (reader.position - position > scannedBytesMax) break;
      isMore = reader.next(log.limit, (record) => {
        if (record.stream !== stream) return;
        if (record.index <= upTo) page.add(record.index, record.payload);
        else uncommitted ??= record.batchPosition;
      });
    }
    // After accepted damage the log may restart at a higher index.
    if (!isMore && page.upTo < upTo) throw changesGone(page.upTo, upTo);
    return page.build(uncommitted ?? reader.position);
  } finally {
    reader.close();
  }
}

/**
 * The newest segment that begins at or before the first change after `after`, or else the oldest.
 *
 * A segment without records of the stream does not tell on which side the change lies, and has to
 * be read whole. From then on the search walks back from the newest candidate, because readers of a
 * new or quiet shard mostly want recent changes.
 */
function startOf(
  after: number,
  sequences: readonly number[],
  firstIn: PageSource<unknown>['firstIn'],
): number {
  const judge = (sequence: number): 'early' | 'late' | 'empty' => {
    const first = firstIn(sequence);
    if (first === null) return 'empty';
    return first <= after + 1 ? 'early' : 'late';
  };
  let early = 0;
  let late = sequences.length;
  let isWalking = false;
  while (late - early > 1) {
    const at: number = isWalking ? late - 1 : (early + late) >>> 1;
    // No watch gets past a damaged segment, so only a later start can succeed.
    const side =
      unlessRefused(() => judge(sequences[at] as number), 'THEMIS_LOG_CORRUPT') ?? 'early';
    if (side === 'early') early = at;
    else if (side === 'late' || isWalking) late = at;
    else isWalking = true;
  }
  return sequences[early] ?? 0;
}

/** The first index that `indexOf` finds in the stream's records of a segment; null without one. */
export function firstIndexIn(
  sequence: number,
  { log, stream }: Pick<ChangeQuery, 'log' | 'stream'>,
  deps: LogFiles,
  indexOf = (record: LogRecord): number | null => record.index,
): number | null {
  const end = Math.min(log.limit, (sequence + 1) * log.segmentBytes);
  const reader = readerAt(sequence * log.segmentBytes, log, deps);
  let first: number | null = null;
  const visit = (record: LogRecord): void => {
    if (record.stream === stream) first ??= indexOf(record);
  };
  try {
    while (first === null && reader.next(end, visit));
    return first;
  } finally {
    reader.close();
  }
}
