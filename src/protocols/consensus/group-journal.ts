/**
 * The acceptor's rule: a replica sends only durable state (Lamport, Paxos Made Simple, section 3:
 * an acceptor records its answer in stable storage before it sends it). Counts the journal's
 * records, holds messages back until theirs are durable, and tracks how much of the log is durable
 * and which records are obsolete.
 */
import { assert, KiB } from '../../runtime/base/index.ts';
import type { EntryBlock } from './entry-block.ts';
import type { GroupEffect } from './group-effect.ts';
import type { JournalRecord } from './journal-record.ts';
import type { GroupMessage } from './message.ts';

/** Records with entries that the log still has. */
interface Written {
  /** The sequence of the oldest record. */
  readonly sequence: number;
  readonly firstIndex: number;
  lastIndex: number;
  bytes: number;
}

/** Records and bytes of one run: the journal is shortened by whole runs. */
const runSequencesMax = 256;
const runBytesMax = 256 * KiB;

interface HeldMessage {
  readonly sequence: number;
  readonly to: number;
  readonly message: GroupMessage;
}

export class GroupJournal {
  #sequence: number;
  #durable: number;
  /**
   * Durable records, joined into runs, and records that are not durable yet. Both ascend by
   * sequence.
   */
  #settled: Written[] = [];
  #pending: Written[] = [];
  #lastIndex: number;
  #held: HeldMessage[] = [];
  /** The newest base, and the sequence up to which it made records unneeded. */
  #base: { sequence: number; needless: number } | null = null;

  constructor(sequence: number, firstIndex: number, lastIndex: number) {
    this.#sequence = sequence;
    this.#durable = sequence;
    this.#lastIndex = lastIndex;
    // After a restart the entries of each record are unknown, so all form one run.
    if (lastIndex >= firstIndex) {
      this.#settled.push({ sequence: 1, firstIndex, lastIndex, bytes: runBytesMax });
    }
  }

  /** The sequence of the newest record. */
  get sequence(): number {
    return this.#sequence;
  }

  get durableSequence(): number {
    return this.#durable;
  }

  /** Whether a base, or the entries that were journalled again after it, await their sync. */
  get isRebasing(): boolean {
    return this.#base !== null;
  }

  append(record: JournalRecord, effects: GroupEffect[]): void {
    const sequence = ++this.#sequence;
    if (record.type === 'accept') this.#note(record.block, true);
    if (record.type === 'repair') this.#note(record.block, false);
    if (record.type === 'base') this.#rebase(record.index, record.replaces);
    effects.push({ type: 'append', sequence, record });
  }

  /** Sends at once when everything up to now is durable, and otherwise when it is. */
  send(to: number, message: GroupMessage, effects: GroupEffect[]): void {
    if (this.#durable === this.#sequence) effects.push({ type: 'send', to, message });
    else this.#held.push({ sequence: this.#sequence, to, message });
  }

  durable(sequence: number, effects: GroupEffect[]): void {
    assert(sequence <= this.#sequence, 'durable means appended');
    if (sequence <= this.#durable) return;
    this.#durable = sequence;
    this.#settle();
    let sent = 0;
    for (const { sequence: needed, to, message } of this.#held) {
      if (needed > sequence) break;
      effects.push({ type: 'send', to, message });
      sent++;
    }
    if (sent > 0) this.#held.splice(0, sent);
    if (this.#base !== null && this.#base.sequence <= sequence) {
      const { needless } = this.#base;
      this.#base = null;
      assert(needless < sequence, 'a journal is truncated only before a durable base');
      if (needless > 0) effects.push({ type: 'truncateJournal', sequence: needless });
    }
  }

  /** Marks the records before the newest base as obsolete: later ones hold all that is needed. */
  dropBefore(): void {
    if (this.#base === null) return;
    const { sequence } = this.#base;
    this.#base = { sequence: this.#sequence, needless: sequence - 1 };
    this.#settled = this.#settled.filter((written) => written.sequence > sequence);
    this.#pending = this.#pending.filter((written) => written.sequence > sequence);
  }

  /** The index up to which the log is durable, capped at `whole`. */
  durableIndex(whole: number): number {
    let index = whole;
    for (const { firstIndex } of this.#pending) index = Math.min(index, firstIndex - 1);
    return index;
  }

  checkInvariants(): void {
    let before = 0;
    for (const { sequence } of this.#settled) {
      assert(sequence > before, 'runs of records ascend');
      before = sequence;
    }
    before = this.#durable;
    for (const { sequence } of this.#pending) {
      assert(sequence > before && sequence <= this.#sequence, 'pending records await their sync');
      before = sequence;
    }
    before = this.#durable + 1;
    for (const { sequence } of this.#held) {
      assert(sequence >= before && sequence <= this.#sequence, 'messages wait only for a sync');
      before = sequence;
    }
  }

  #note({ firstIndex, lastIndex, bytes }: EntryBlock, replaces: boolean): void {
    if (replaces && firstIndex <= this.#lastIndex) this.#cutFrom(firstIndex);
    this.#lastIndex = replaces ? lastIndex : Math.max(this.#lastIndex, lastIndex);
    const sequence = this.#sequence;
    this.#pending.push({ sequence, firstIndex, lastIndex, bytes });
  }

  #cutFrom(index: number): void {
    this.#settled = cut(this.#settled, index);
    this.#pending = cut(this.#pending, index);
  }

  /** Records that became durable are counted in runs. */
  #settle(): void {
    let settled = 0;
    for (const written of this.#pending) {
      if (written.sequence > this.#durable) break;
      settled++;
      const before = this.#settled.at(-1);
      const follows = before !== undefined && before.lastIndex + 1 === written.firstIndex;
      if (
        !follows ||
        before.bytes >= runBytesMax ||
        written.sequence - before.sequence >= runSequencesMax
      ) {
        this.#settled.push(written);
      } else {
        before.lastIndex = written.lastIndex;
        before.bytes += written.bytes;
      }
    }
    this.#pending.splice(0, settled);
  }

  #rebase(index: number, replaces: boolean): void {
    const stays = (written: Written) => !replaces && written.lastIndex > index;
    this.#settled = this.#settled.filter(stays);
    this.#pending = this.#pending.filter(stays);
    let needless = this.#sequence - 1;
    for (const written of [...this.#settled, ...this.#pending]) {
      needless = Math.min(needless, written.sequence - 1);
    }
    this.#base = { sequence: this.#sequence, needless };
  }
}

/** The runs without the entries from `index` on. */
function cut(all: Written[], index: number): Written[] {
  for (const written of all) written.lastIndex = Math.min(written.lastIndex, index - 1);
  return all.filter(({ firstIndex, lastIndex }) => firstIndex <= lastIndex);
}
