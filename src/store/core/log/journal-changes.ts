/**
 * Reads the changes or entries of a replicated shard from the files of its node's log, retired ones
 * included. It runs in a compute thread.
 *
 * A journal also contains entries that a later leader replaced. So a block is returned only if a
 * later record marks it as committed, or if its hash chain leads to the committed entry `last`.
 */

import {
  type EntryBlock,
  type EntryName,
  entryKinds,
  type JournalRecord,
  joined,
  readRecord,
} from '../../../protocols/consensus/index.ts';
import { must } from '../../../runtime/base/index.ts';
import type { LogRecord } from '../../../storage/wal/index.ts';
import { type ChangePage, ChangePageBuilder, changesGone } from '../../watch/index.ts';
import {
  type ChangeQuery,
  firstIndexIn,
  readerAt,
  readHistory,
  scannedBytesMax,
} from './log-changes.ts';
import type { LogFiles } from './log-service.ts';

/** Plain data, sent between threads. */
export interface JournalQuery extends Omit<ChangeQuery, 'upTo'> {
  /** A committed entry. The page ends at or before it. */
  readonly last: EntryName;
}

type JournalRead = Omit<JournalQuery, 'range'>;

/** `bytesMax` bounds the block, unless its first record is longer. */
export type EntriesQuery = JournalRead & { readonly bytesMax: number };

export interface StoredEntries {
  /** Loses its methods between threads. */
  readonly block: EntryBlock;
  /** The log position from which the next entries are read. */
  readonly position: number;
}

/** Collects committed entries in order. */
interface EntrySink {
  /** The last entry that it has, and whether it has enough. */
  readonly page: { readonly upTo: number; readonly isFull: boolean };
  /** Takes the block's entries between `page.upTo` and `upTo`, or none if they do not fit. */
  add(block: EntryBlock, upTo: number): void;
}

/** The page covers at least one entry. Throws THEMIS_REVISION_COMPACTED. */
export function readJournalChanges(query: JournalQuery, deps: LogFiles): ChangePage {
  return searchJournal(query, deps, (position) => {
    const page = new ChangePageBuilder(query.range, query.after);
    const sink: EntrySink = { page, add: (block, upTo) => addEntries(page, block, upTo) };
    return page.build(readInto(sink, query, deps, position));
  });
}

/** The entries themselves, for a member that lags. Throws THEMIS_REVISION_COMPACTED. */
export function readJournalEntries(query: EntriesQuery, deps: LogFiles): StoredEntries {
  return searchJournal(query, deps, (from) => {
    const blocks: EntryBlock[] = [];
    const page = { upTo: query.after, isFull: false, bytes: 0 };
    const add = (block: EntryBlock, upTo: number): void => {
      const last = Math.min(block.lastIndex, upTo);
      if (last <= page.upTo) return;
      page.isFull ||= blocks.length > 0 && page.bytes + block.bytes > query.bytesMax;
      if (page.isFull) return;
      const part = block.part(page.upTo + 1, last);
      blocks.push(part);
      page.bytes += part.bytes;
      page.upTo = last;
    };
    const position = readInto({ page, add }, query, deps, from);
    return { block: must(joined(blocks), 'a read covers an entry'), position };
  });
}

/**
 * An accepted block replaces all entries from its first index on, so a read from its segment finds
 * every later entry.
 */
function searchJournal<Page>(query: JournalRead, deps: LogFiles, pageAt: (from: number) => Page) {
  const firstIn = (sequence: number): number | null =>
    firstIndexIn(sequence, query, deps, ({ payload }) => {
      const record = readRecord(payload, deps.kernel);
      return record.type === 'accept' ? record.block.firstIndex : null;
    });
  return readHistory({ ...query, upTo: query.last.index }, deps, { firstIn, pageAt });
}

/** Returns the log position from which the next page is read. */
function readInto(sink: EntrySink, query: JournalRead, deps: LogFiles, position: number): number {
  const { log, stream, after, last } = query;
  const fold = new JournalFold(sink, last);
  const { page } = sink;
  const reader = readerAt(position, log, deps);
  const add = (record: LogRecord): void => {
    if (record.stream !== stream) return;
    // Blocks are views, and the reader reuses its memory.
    fold.add(readRecord(new Uint8Array(record.payload), deps.kernel), record.batchPosition);
  };
  try {
    while (!fold.isOver && !page.isFull && reader.next(log.limit, add)) {
      if (page.upTo > after && reader.position - position > scannedBytesMax) break;
    }
    if (page.upTo === after) throw changesGone(after, fold.nextKept ?? last.index);
    return fold.position ?? reader.position;
  } finally {
    reader.close();
  }
}

/** Invariant: the sink receives only committed entries, without a gap. */
class JournalFold {
  readonly #sink: EntrySink;
  readonly #last: EntryName;
  /** Blocks after the end of the page that are not known to be committed; each continues the last. */
  #open: { readonly block: EntryBlock; readonly position: number }[] = [];
  /** Set if the journal has a gap after the page: the last index of that gap. */
  nextKept: number | null = null;

  constructor(sink: EntrySink, last: EntryName) {
    this.#sink = sink;
    this.#last = last;
  }

  get isOver(): boolean {
    return this.nextKept !== null || this.#sink.page.upTo >= this.#last.index;
  }

  /** The log position of the first record that the next page needs, if it was read already. */
  get position(): number | undefined {
    return this.#open[0]?.position;
  }

  add(record: JournalRecord, position: number): void {
    if (record.type === 'repair' || (record.type === 'base' && record.replaces)) this.#open = [];
    if (record.type !== 'accept') return;
    const { block, commitIndex } = record;
    this.#cutTo(block.previous);
    if (block.lastIndex > this.#sink.page.upTo) this.#open.push({ block, position });
    const last = this.#last;
    const hasLast = block.firstIndex <= last.index && last.index <= block.lastIndex;
    const isProved = hasLast && block.nameAt(last.index).chain === last.chain;
    this.#commit(isProved ? last.index : Math.min(commitIndex, last.index));
  }

  #cutTo({ index, chain }: EntryName): void {
    const open = this.#open;
    while ((open.at(-1)?.block.firstIndex ?? 0) > index) open.pop();
    const end = open.pop();
    if (end === undefined) return;
    const block = end.block.part(end.block.firstIndex, Math.min(index, end.block.lastIndex));
    if (block.lastIndex === index && block.lastChain === chain) open.push({ ...end, block });
    else this.#open = [];
  }

  #commit(upTo: number): void {
    const { page } = this.#sink;
    for (let [first] = this.#open; first !== undefined && !this.isOver; [first] = this.#open) {
      const { block } = first;
      if (block.firstIndex > upTo) return;
      if (block.firstIndex > page.upTo + 1) this.nextKept = block.firstIndex - 1;
      else this.#sink.add(block, upTo);
      if (block.lastIndex > page.upTo) return;
      this.#open.shift();
    }
  }
}

/** Adds the entries of a block that follow the page, up to a version. */
export function addEntries(page: ChangePageBuilder, block: EntryBlock, upTo: number): void {
  for (const { kind, index, payload } of block.entries()) {
    if (index > upTo) return;
    if (kind === entryKinds.command) page.add(index, payload);
    else page.skipTo(index);
  }
}
