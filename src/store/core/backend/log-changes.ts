/**
 * Reads changes from the files of a log that is being written. It runs in a compute thread and
 * opens the files for each call, so an idle watch holds no file and pins no segment.
 */

import type { KeyRange } from '../../../storage/state/index.js';
import { LogReader, segmentSequence } from '../../../storage/wal/index.js';
import { type ChangePage, ChangePageBuilder, changesGone } from '../../contract/index.js';
import type { LogFiles } from './log-service.js';
import type { LogPlace } from './state-reader.js';

/** Plain data. */
export interface ChangeQuery {
  readonly log: LogPlace;
  readonly stream: number;
  readonly range: KeyRange;
  /** Changes after this version ... */
  readonly after: number;
  /** ... up to this one, which is committed and before `log.limit`. */
  readonly upTo: number;
  /** From the previous page; null to search for it. */
  readonly position: number | null;
}

/** Most bytes of log that one call scans while few changes are in the range. */
export const scannedBytesMax = 16 << 20;
/** A fraction of a page: what is read past its end is read again for the next one. */
export const readAheadBytes = 256 << 10;

/** Throws THEMIS_REVISION_COMPACTED when the log no longer has all of the changes. */
export function readChanges(query: ChangeQuery, deps: LogFiles): ChangePage {
  let position = query.position;
  for (;;) {
    const sequences = sequencesOf(query, deps);
    const [oldest = 0] = sequences;
    if (position !== null && position < oldest * query.log.segmentBytes) position = null;
    try {
      const firstIn = (sequence: number) => firstIndexIn(sequence, query, deps);
      return readPage(query, deps, position ?? startOf(query, sequences, firstIn));
    } catch (error) {
      // Truncation removes segments and reuses their files, which may look like damage.
      if (sequencesOf(query, deps)[0] === oldest) throw error;
    }
  }
}

function readPage(query: ChangeQuery, deps: LogFiles, position: number): ChangePage {
  const { log, stream, range, after, upTo } = query;
  const page = new ChangePageBuilder(range, after);
  const reader = new LogReader({ ...deps, ...log, readAheadBytes }, position);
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

/** Start of the newest segment that begins at or before the first change after `after`. */
export function startOf(
  query: Pick<ChangeQuery, 'log' | 'after'>,
  sequences: readonly number[],
  firstIn: (sequence: number) => number | null,
): number {
  let [from, to] = [0, sequences.length];
  while (to - from > 1) {
    const middle = (from + to) >>> 1;
    const first = firstIn(sequences[middle] as number);
    if (first !== null && first <= query.after + 1) from = middle;
    else to = middle;
  }
  return (sequences[from] ?? 0) * query.log.segmentBytes;
}

/** Index of the stream's first record in a segment; null without one. */
export function firstIndexIn(
  sequence: number,
  { log, stream }: Pick<ChangeQuery, 'log' | 'stream'>,
  deps: LogFiles,
): number | null {
  const end = Math.min(log.limit, (sequence + 1) * log.segmentBytes);
  const reader = new LogReader({ ...deps, ...log, readAheadBytes }, sequence * log.segmentBytes);
  let first: number | null = null;
  try {
    while (first === null && reader.position < end) {
      const isMore = reader.next(end, (record) => {
        if (record.stream === stream) first ??= record.index;
      });
      if (!isMore) break;
    }
    return first;
  } finally {
    reader.close();
  }
}

/** The sequence numbers of a log's segments, ascending. */
export function sequencesOf(
  { log }: Pick<ChangeQuery, 'log'>,
  { fileSystem }: Pick<LogFiles, 'fileSystem'>,
): number[] {
  return fileSystem
    .list(`${log.directory}/log`)
    .flatMap((name) => segmentSequence(name) ?? [])
    .sort((a, b) => a - b);
}
