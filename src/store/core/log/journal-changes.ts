/**
 * Reads the changes of a replicated shard from the files of its node's log, retired ones included.
 * It runs in a compute thread.
 *
 * A journal also contains entries that a later leader replaced. So a block is returned only if a
 * later record marks it as committed, or if its hash chain leads to the committed entry `last`.
 */

import {
  type EntryBlock,
  type EntryName,
  entryKinds,
  type JournalRecord,
  readRecord,
} from '../../../protocols/consensus/index.js';
import type { LogRecord } from '../../../storage/wal/index.js';
import { type ChangePage, ChangePageBuilder, changesGone } from '../../watch/index.js';
import {
  type ChangeQuery,
  firstIndexIn,
  readerAt,
  readHistory,
  scannedBytesMax,
} from './log-changes.js';
import type { LogFiles } from './log-service.js';

/** Plain data, sent between threads. */
export interface JournalQuery extends Omit<ChangeQuery, 'upTo'> {
  /** A committed entry. The page ends at or before it. */
  readonly last: EntryName;
}

/** The page covers at least one entry. Throws THEMIS_REVISION_COMPACTED. */
export function readJournalChanges(query: JournalQuery, deps: LogFiles): ChangePage {
  return readHistory({ ...query, upTo: query.last.index }, deps, {
    firstIn: (sequence) => firstAcceptedIn(sequence, query, deps),
    pageAt: (position) => readPage(query, deps, position),
  });
}

/**
 * An accepted block replaces all entries from its first index on, so a read from this segment finds
 * every later entry.
 */
function firstAcceptedIn(sequence: number, query: JournalQuery, deps: LogFiles): number | null {
  return firstIndexIn(sequence, query, deps, ({ payload }) => {
    const record = readRecord(payload, deps.kernel);
    return record.type === 'accept' ? record.block.firstIndex : null;
  });
}

function readPage(query: JournalQuery, deps: LogFiles, position: number): ChangePage {
  const { log, stream, after, last } = query;
  const fold = new JournalFold(query);
  const { page } = fold;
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
    return page.build(fold.position ?? reader.position);
  } finally {
    reader.close();
  }
}

/** Invariant: the page has only committed entries, without a gap. */
class JournalFold {
  readonly page: ChangePageBuilder;
  readonly #last: EntryName;
  /** Blocks after the end of the page that are not known to be committed; each continues the last. */
  #open: { readonly block: EntryBlock; readonly position: number }[] = [];
  /** Set if the journal has a gap after the page: the last index of that gap. */
  nextKept: number | null = null;

  constructor({ range, after, last }: JournalQuery) {
    this.page = new ChangePageBuilder(range, after);
    this.#last = last;
  }

  get isOver(): boolean {
    return this.nextKept !== null || this.page.upTo >= this.#last.index;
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
    if (block.lastIndex > this.page.upTo) this.#open.push({ block, position });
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
    const { page } = this;
    for (let [first] = this.#open; first !== undefined && !this.isOver; [first] = this.#open) {
      const { block } = first;
      if (block.firstIndex > upTo) return;
      if (block.firstIndex > page.upTo + 1) this.nextKept = block.firstIndex - 1;
      else addEntries(page, block, upTo);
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
