/**
 * Recovers a replica by folding its journal's records in order of sequence. Where records were
 * lost, it must not claim more than it can prove (Alagappan et al., Protocol-Aware Recovery, FAST
 * '18): a slot that it cannot prove is a hole, an end that it cannot prove is unknown, and a
 * promise that it may have given counts as given.
 *
 * A lost record may have been anything. All earlier uncommitted state is in doubt from then on,
 * until later records settle it:
 *
 *   accept   names the entry before its block. The log is proved up to that entry if it is here
 *            with that name (equal chain values: equal logs), or else up to the last entry with
 *            that name's ballot (all entries of a ballot are of one leader's log). The rest is a
 *            hole. Nothing follows the block, so the end is known again, unless the record says
 *            that the end was unknown when it was written.
 *   repair   the same, except that entries after its block stay.
 *   base     settles everything up to its index; with `replaces`, everything.
 *   promise  no earlier promise was higher: ballots in a journal never fall. So does a base.
 *
 * Entries in doubt at the end stay in the log, because they may be the last copy of a chosen entry.
 * The end then counts as unknown, so that no candidate treats the log as complete.
 */
import { ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { Kernel } from '../../runtime/kernel/index.ts';
import type { Ballot } from './ballot.ts';
import { type EntryBlock, type EntryName, logStart } from './entry-block.ts';
import type { RecoveredGroup } from './group-event.ts';
import type { BaseRecord, JournalRecord } from './journal-record.ts';
import { RaisedBase } from './raised-base.ts';
import { ReplayedBlocks } from './replayed-blocks.ts';

/**
 * A range of sequences whose records may be lost; a null end is unbounded. If damage may have
 * hidden the whole stream, the range is everything from 1.
 */
export interface LostSequences {
  readonly firstIndex: number;
  readonly lastIndex: number | null;
}

export interface JournalEnd {
  /** Ranges of the group's stream that may be lost to damage. */
  readonly lost: readonly LostSequences[];
  /** From the superblock: no promise of this node is higher. */
  readonly ballotCeiling: Ballot;
  /** The base recorded in the state's own snapshot; used when the journal has no base left. */
  readonly snapshot: BaseRecord | null;
}

type AcceptRecord = Extract<JournalRecord, { type: 'accept' }>;

export interface JournalReplayDeps {
  readonly kernel: Kernel;
  /** Entries up to here are in the state already: the older ones may be discarded. */
  readonly appliedIndex: number;
  /** Bytes of entries that are kept, as far as older ones may be discarded. */
  readonly keptBytesMax?: number;
  readonly sessionsMax?: number;
}

export class JournalReplay {
  readonly #deps: JournalReplayDeps;
  readonly #blocks = new ReplayedBlocks();
  #base: RaisedBase | null = null;
  #promised: Ballot = 0;
  /** A lost record may have been a promise that is higher than any that was seen. */
  #promiseInDoubt = false;
  #commitIndex = 0;
  /** Entries from here on may have been replaced by records that were lost. */
  #doubtFrom = Number.POSITIVE_INFINITY;
  #tailKnown = true;
  /** Records before the first one are gone, and no record so far shows where the log ended. */
  #startOpen = false;
  #firstSequence = 0;
  #sequence = 0;
  /** The last entry that this replay has folded into the base. */
  #discardedIndex = 0;
  /** The entry that the newest base record names. */
  #storedBase: EntryName = logStart;

  constructor(deps: JournalReplayDeps) {
    this.#deps = deps;
  }

  /** The blocks that are kept so far. */
  get blocks(): readonly EntryBlock[] {
    return this.#blocks.all();
  }

  /** The next record that is intact; its bytes must not change while `blocks` refers to them. */
  add(sequence: number, record: JournalRecord): void {
    if (sequence <= this.#sequence) throw contradiction(`record ${sequence} is there twice`);
    if (this.#firstSequence === 0) {
      this.#firstSequence = sequence;
      this.#startOpen = sequence > 1;
    } else if (sequence !== this.#sequence + 1) {
      this.#lose();
    }
    this.#sequence = sequence;
    switch (record.type) {
      case 'promise':
        this.#promise(record.promised);
        break;
      case 'accept':
        this.#accept(record);
        break;
      case 'repair':
        this.#repair(record.block);
        break;
      case 'base':
        this.#rebase(record);
        break;
    }
    this.#discardApplied();
  }

  /**
   * Returns the replica, or null if nothing was ever journalled. Throws THEMIS_LOG_CORRUPT if the
   * journal has lost its base; the replica must then rejoin as a new member. If the tail is
   * unknown, `sequence` skips one number, so that the next recovery also sees a gap.
   */
  finish(end: JournalEnd): RecoveredGroup | null {
    const first = this.#firstSequence;
    const nothing = first === 0 && end.lost.length === 0 && end.snapshot === null;
    if (nothing) return null;
    if (this.#startOpen && end.lost.some(({ firstIndex }) => firstIndex < first)) {
      this.#tailKnown = false;
    }
    const sequence = this.#loseTail(end.lost);
    if (this.#base === null && end.snapshot !== null) {
      this.#rebase(end.snapshot);
      this.#promiseInDoubt = true;
      if (first === 0) this.#tailKnown = false;
    }
    if (this.#base === null) throw contradiction('its base is lost');
    const base = this.#base.record();
    const { membership, sessions } = base;
    return {
      promised: this.#promiseInDoubt ? Math.max(this.#promised, end.ballotCeiling) : this.#promised,
      membership,
      baseIndex: base.index,
      baseBallot: base.entryBallot,
      baseChain: base.chain,
      ...(this.#storedBase.index < base.index && { storedBase: this.#storedBase }),
      blocks: this.#blocks.all(),
      tailKnown: this.#tailKnown,
      commitIndex: Math.min(this.#commitIndex, this.#lastIndex, this.#doubtFrom - 1),
      sequence,
      sessions,
    };
  }

  /** Handles a possibly lost tail; returns the sequence after which to continue. */
  #loseTail(lost: readonly LostSequences[]): number {
    let sequence = this.#sequence;
    let isLost = false;
    for (const { lastIndex } of lost) {
      if (lastIndex !== null && lastIndex <= this.#sequence) continue;
      isLost = true;
      sequence = Math.max(sequence, lastIndex ?? 0);
    }
    if (!isLost) return sequence;
    this.#lose();
    return sequence + 1;
  }

  #lose(): void {
    this.#promiseInDoubt = true;
    this.#tailKnown = false;
    this.#doubtFrom = Math.min(this.#doubtFrom, this.#commitIndex + 1);
  }

  get #lastIndex(): number {
    return Math.max(this.#blocks.lastIndex, this.#base?.index ?? 0);
  }

  get #inDoubt(): boolean {
    return this.#doubtFrom !== Number.POSITIVE_INFINITY;
  }

  #promise(promised: Ballot): void {
    this.#promised = Math.max(this.#promised, promised);
    this.#promiseInDoubt = false;
  }

  #accept({ block: whole, commitIndex, endKnown }: AcceptRecord): void {
    const block = this.#afterBase(whole);
    if (block === null && !this.#repeatsDiscarded(whole)) {
      throw contradiction(`entries up to ${whole.lastIndex} are below its base`);
    }
    const previous = block?.previous ?? whole.last;
    this.#settle(previous);
    const isKnown = this.#base !== null && !this.#startOpen && !this.#inDoubt;
    if (isKnown && previous.index > this.#lastIndex) {
      throw contradiction(`nothing is before entry ${previous.index + 1}`);
    }
    this.#blocks.removeFrom(previous.index + 1);
    if (block !== null) this.#blocks.push(block);
    if (endKnown) this.#endIsKnown();
    else this.#endIsOpen();
    // An entry is accepted under a ballot that is not lower than its own.
    this.#promised = Math.max(this.#promised, whole.lastBallot);
    this.#commit(commitIndex, previous.index);
  }

  /**
   * Updates the commit index after a record has replaced the entries after `keptIndex`. After an
   * unsafe recovery, those may have been committed.
   */
  #commit(commitIndex: number, keptIndex: number): void {
    this.#commitIndex = Math.max(Math.min(this.#commitIndex, keptIndex), commitIndex);
  }

  /**
   * A rebase journals entries again. Returns whether this replay has already discarded all of them.
   */
  #repeatsDiscarded({ lastIndex }: EntryBlock): boolean {
    return lastIndex === this.#discardedIndex && lastIndex === this.#base?.index;
  }

  #repair(whole: EntryBlock): void {
    const block = this.#afterBase(whole);
    if (block === null) return;
    this.#settle(block.previous);
    const behind = block.lastIndex + 1;
    const held = this.#blocks.startingAt(behind)?.previous ?? this.#blocks.nameAt(block.lastIndex);
    if (held !== null && !isSame(held, block.last)) {
      if (behind < this.#doubtFrom) throw contradiction(`entry ${block.lastIndex} is another one`);
      this.#blocks.removeFrom(behind);
    }
    this.#blocks.insert(block);
    if (this.#inDoubt) this.#doubtFrom = Math.max(this.#doubtFrom, behind);
  }

  #rebase(record: BaseRecord): void {
    const { index, entryBallot: ballot, chain, commitIndex, replaces, endKnown } = record;
    this.#promise(record.promised);
    this.#commit(commitIndex, replaces ? index : Number.POSITIVE_INFINITY);
    if (!endKnown) this.#tailKnown = false;
    this.#storedBase = { index, ballot, chain };
    const hasFallen = index < (this.#base?.index ?? 0);
    // The log has already discarded more than this base does.
    if (hasFallen && !replaces) return;
    // Only a replica that its group removed starts over.
    if (hasFallen && index > 0) throw contradiction('its base has fallen');
    const held = this.#nameOf(index);
    const isOther = held !== null && !isSame(held, { index, ballot, chain });
    if (isOther && !replaces && index < this.#doubtFrom) {
      throw contradiction(`entry ${index} is not the one of its base`);
    }
    if (isOther || replaces) this.#blocks.removeFrom(index + 1);
    this.#blocks.removeUpTo(index);
    const { kernel, sessionsMax } = this.#deps;
    const sessions = new Uint8Array(record.sessions);
    this.#base = new RaisedBase({ ...record, sessions }, kernel, sessionsMax);
    if (replaces && endKnown) this.#endIsKnown();
    else if (replaces || (!endKnown && !this.#inDoubt)) this.#endIsOpen();
    else if (this.#inDoubt) this.#doubtFrom = Math.max(this.#doubtFrom, index + 1);
  }

  /** Discards the oldest applied entries. Stops at a hole, which may contain session entries. */
  #discardApplied(): void {
    const { appliedIndex, keptBytesMax = limits.groupEntriesBytesMax } = this.#deps;
    const last = Math.min(appliedIndex, this.#commitIndex, this.#doubtFrom - 1);
    while (this.#base !== null && this.#blocks.bytes > keptBytesMax) {
      const { first } = this.#blocks;
      const follows = first?.firstIndex === this.#base.index + 1 && first.lastIndex <= last;
      if (first === undefined || !follows) return;
      this.#base.over(first);
      this.#discardedIndex = first.lastIndex;
      this.#blocks.dropFirst();
    }
  }

  #endIsKnown(): void {
    this.#tailKnown = true;
    this.#startOpen = false;
    this.#doubtFrom = Number.POSITIVE_INFINITY;
  }

  /** The known entries are right, but damage may have hidden more after them. */
  #endIsOpen(): void {
    this.#tailKnown = false;
    this.#startOpen = false;
    this.#doubtFrom = this.#lastIndex + 1;
  }

  /** The log had an entry of this name: it proves or discards the doubtful entries before it. */
  #settle(name: EntryName): void {
    const held = this.#nameOf(name.index);
    if (held !== null && isSame(held, name)) return;
    if (name.index < this.#doubtFrom) {
      if (held !== null) throw contradiction(`entry ${name.index} is another one`);
      return;
    }
    const proved = this.#blocks.lastOfBallot(name.ballot, this.#doubtFrom, name.index);
    if (proved === name.index)
      throw contradiction(`entry ${proved} is there under one ballot twice`);
    this.#blocks.removeBetween(Math.max(proved + 1, this.#doubtFrom), name.index);
  }

  #nameOf(index: number): EntryName | null {
    if (this.#base?.index === index) return this.#base.name;
    return this.#blocks.nameAt(index);
  }

  /** The part of a block that lies after the base, or null. */
  #afterBase(block: EntryBlock): EntryBlock | null {
    const index = this.#base?.index ?? 0;
    if (block.lastIndex <= index) return null;
    return block.part(Math.max(block.firstIndex, index + 1), block.lastIndex);
  }
}

function isSame(a: EntryName, b: EntryName): boolean {
  return a.index === b.index && a.ballot === b.ballot && a.chain === b.chain;
}

function contradiction(why: string): ThemisError {
  return new ThemisError(
    'THEMIS_LOG_CORRUPT',
    `The journal of a group contradicts itself: ${why}. What this replica accepted is not known ` +
      'any more. Keep its folder: it may hold the only copy.',
  );
}
