/**
 * State that the roles of one replica share: the log, the journal, the promise, the commit index,
 * and the memberships in the log. All changes to them are made here.
 */
import { assert, lowerBound, probe } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { RandomStream } from '../../runtime/io/index.ts';
import type { Kernel } from '../../runtime/kernel/index.ts';
import { type Ballot, nodeOf } from './ballot.ts';
import type { ClusterView } from './cluster-view.ts';
import { backoffAfter, type ConsensusTiming, consensusTiming } from './election.ts';
import { type EntryBlock, type EntryName, entryKinds, joined } from './entry-block.ts';
import type { WindowLimits } from './follower-progress.ts';
import type { GroupEffect } from './group-effect.ts';
import type { RecoveredGroup } from './group-event.ts';
import { GroupJournal } from './group-journal.ts';
import { GroupLog } from './group-log.ts';
import type { PromisedLog } from './log-choice.ts';
import { isMember, type MemberName, type Membership } from './membership.ts';
import { decodeMembership } from './membership-codec.ts';
import type { GroupMessage, IndexRange } from './message.ts';

/** Fraction of a group's entry budget that is kept after a snapshot, for members that lag. */
const laggingPart = 1 / 8;

export interface GroupDeps {
  readonly group: number;
  readonly self: MemberName;
  /** Between candidates of one epoch the higher one wins. */
  readonly priority: number;
  readonly view: ClusterView;
  readonly kernel: Kernel;
  /** Delays of elections. */
  readonly random: RandomStream;
  readonly timing?: ConsensusTiming | undefined;
  readonly window?: WindowLimits;
  /** Bytes of entries that are kept for members that lag. */
  readonly keptBytesMax?: number | undefined;
  /**
   * Maximum bytes of entries in one message and one record, unless one block is longer; the ring
   * may be small.
   */
  readonly blockBytesMax?: number | undefined;
  readonly recovered: RecoveredGroup;
}

/** The leader that this replica follows. */
export interface Leader {
  readonly node: number;
  readonly ballot: Ballot;
  readonly boot: number;
}

interface LoggedMembership {
  readonly index: number;
  readonly membership: Membership;
}

/**
 * Invariants: the promise and the commit index never fall; no committed entry is replaced;
 * no hole is committed; `#memberships` is never empty, and ascends by index; only `compact` and
 * `install` move the journal's base, so the journal continues the snapshot that they name.
 */
export class GroupState {
  readonly group: number;
  readonly self: MemberName;
  readonly priority: number;
  readonly view: ClusterView;
  readonly kernel: Kernel;
  readonly random: RandomStream;
  readonly timing: ConsensusTiming;
  readonly window: WindowLimits;
  readonly blockBytesMax: number;
  readonly log: GroupLog;
  readonly journal: GroupJournal;
  /** The highest ballot that was seen; a candidate goes above it. */
  highest: Ballot;
  leader: Leader | null = null;
  /** Without a usable state the replica still accepts entries, but does not lead. */
  isStateUsable = true;
  /** The journal's record of the newest promise. */
  promiseSequence = 0;
  /** How many ballots were promised since there was a leader. */
  elections = 0;
  nowMs = Number.NEGATIVE_INFINITY;
  effects: GroupEffect[] = [];
  readonly #keptBytesMax: number;
  /**
   * Entries that damage may hide have ballots below this. Accepting a higher one proves the tail.
   */
  #hiddenBelow: Ballot;
  /** RecoveredGroup.leftEpoch, or Infinity: then no membership proves the tail. */
  #leftEpoch: number;
  #promised: Ballot;
  #tailKnown: boolean;
  #isDamageNoted: boolean;
  #commitIndex: number;
  #reportedCommit: number;
  /**
   * Commit index that the driver has consumed; entries up to it are kept for other members only. A
   * node may step a group twice at one instant before its driver consumes anything.
   */
  #takenCommit: number;
  /** The membership at the log's base, then those in its entries. */
  #memberships: LoggedMembership[];
  #reportedMembership: LoggedMembership | null = null;
  #sessions: Uint8Array;
  /** The last entry that the journal's base covers. */
  #journalBase: EntryName;

  constructor(deps: GroupDeps) {
    const { recovered } = deps;
    this.group = deps.group;
    this.self = deps.self;
    this.priority = deps.priority;
    this.view = deps.view;
    this.kernel = deps.kernel;
    this.random = deps.random;
    this.timing = deps.timing ?? consensusTiming;
    this.window = deps.window ?? {
      blocksMax: limits.windowBlocksMax,
      bytesMax: limits.windowBytesMax,
    };
    this.blockBytesMax = deps.blockBytesMax ?? limits.acceptBytesMax;
    this.#keptBytesMax = deps.keptBytesMax ?? limits.groupEntriesBytesMax;
    const { baseIndex: index, baseBallot: ballot, baseChain: chain } = recovered;
    this.log = new GroupLog({ index, ballot, chain }, recovered.blocks);
    this.#journalBase = recovered.storedBase ?? this.log.base;
    const firstStored = this.#journalBase.index + 1;
    this.journal = new GroupJournal(recovered.sequence, firstStored, this.log.lastIndex);
    this.#hiddenBelow = recovered.promised + 1;
    this.#leftEpoch = recovered.leftEpoch ?? Number.POSITIVE_INFINITY;
    this.#promised = recovered.promised;
    this.highest = recovered.promised;
    this.#tailKnown = recovered.tailKnown;
    this.#isDamageNoted = recovered.tailKnown;
    // An unsafe recovery may have discarded committed entries after a hole.
    this.#commitIndex = Math.max(Math.min(recovered.commitIndex, this.log.wholeTo), index);
    this.#reportedCommit = index;
    this.#takenCommit = index;
    this.#sessions = recovered.sessions;
    this.#memberships = [{ index, membership: recovered.membership }];
    for (const block of recovered.blocks) this.#learnMemberships(block);
  }

  begin(nowMs: number, effects: GroupEffect[]): void {
    if (nowMs > this.nowMs) this.#takenCommit = this.#reportedCommit;
    this.nowMs = nowMs;
    this.effects = effects;
    if (this.#isDamageNoted) return;
    this.#isDamageNoted = true;
    // A lost tail leaves no gap in sequences, so journal it before answering anything.
    this.#writeBase(false);
  }

  /** Emits effects for changes, and evicts entries beyond the budget. */
  end(): void {
    if (this.log.bytes > this.#keptBytesMax) this.#evict();
    const whole = this.wholeCommit;
    if (whole > this.#reportedCommit) {
      this.#reportedCommit = whole;
      this.effects.push({ type: 'commit', index: whole });
    }
    const newest = this.#memberships.at(-1) as LoggedMembership;
    if (newest !== this.#reportedMembership) {
      this.#reportedMembership = newest;
      const { membership, index } = newest;
      this.effects.push({ type: 'membership', membership, committed: index <= this.#commitIndex });
    }
  }

  checkInvariants(): void {
    const { log } = this;
    log.checkInvariants();
    this.journal.checkInvariants();
    assert(this.#commitIndex <= log.wholeTo, 'committed entries are in the log');
    assert(log.base.index <= this.#reportedCommit, 'only reported entries leave the memory');
    assert(this.#reportedCommit <= this.#commitIndex, 'reported entries are committed');
    assert(this.#journalBase.index <= this.#commitIndex, "the journal's base is committed");
    assert(this.#promised <= this.highest, 'a candidate goes above the promise');
    let before = -1;
    for (const { index } of this.#memberships) {
      assert(index > before && index <= log.lastIndex, 'memberships ascend within the log');
      before = index;
    }
    const oldest = this.#memberships[0];
    assert(oldest !== undefined && oldest.index <= this.#commitIndex, 'a membership is committed');
  }

  /** False when uncommitted entries fill the budget. */
  get hasRoom(): boolean {
    return this.log.bytes <= this.#keptBytesMax;
  }

  get promised(): Ballot {
    return this.#promised;
  }

  get commitIndex(): number {
    return this.#commitIndex;
  }

  /** The highest index up to which all entries are committed and present. */
  get wholeCommit(): number {
    return Math.min(this.#commitIndex, this.log.wholeTo);
  }

  get membership(): Membership {
    return (this.#memberships.at(-1) as LoggedMembership).membership;
  }

  /** Is the newest membership committed? */
  get isMembershipCommitted(): boolean {
    return (this.#memberships.at(-1) as LoggedMembership).index <= this.#commitIndex;
  }

  get tailKnown(): boolean {
    return this.#tailKnown;
  }

  /** The end of this log, as a promise reports it to a candidate. */
  logEnd(): PromisedLog {
    const { log } = this;
    const holes = log.holes.slice(0, limits.promiseHolesMax);
    const { ballot: lastBallot, index: lastIndex } = log.last;
    const tailKnown = this.#tailKnown && holes.length === log.holes.length;
    const { firstIndex } = log;
    const commitIndex = this.wholeCommit;
    return { firstIndex, lastBallot, lastIndex, commitIndex, tailKnown, holes };
  }

  /** Backoff factor for the timeouts and delays of elections. */
  get backoff(): number {
    return backoffAfter(this.elections);
  }

  /** The time that a candidate gets for one round trip with its syncs. */
  get phaseOneMs(): number {
    return (this.timing.phaseOneMs + this.view.graceMs) * this.backoff;
  }

  /** Journals the promise to reject lower ballots. */
  promise(ballot: Ballot): void {
    assert(ballot > this.#promised, 'a promise rises');
    this.elections++;
    this.#promised = ballot;
    this.highest = Math.max(this.highest, ballot);
    this.journal.append({ type: 'promise', promised: ballot }, this.effects);
    this.promiseSequence = this.journal.sequence;
  }

  /** Follows the leader of this ballot. */
  follow(ballot: Ballot): void {
    this.elections = 0;
    const node = nodeOf(ballot);
    const { leader } = this;
    if (leader?.ballot === ballot && leader.boot !== 0) return;
    this.leader = { node, ballot, boot: this.view.bootOf(node) };
  }

  send(to: number, message: GroupMessage): void {
    const { type } = message;
    const bindsNothing = type === 'nack' || type === 'transfer' || type === 'entries';
    const isDurable = this.journal.durableSequence >= this.promiseSequence;
    assert(bindsNothing || isDurable, 'a ballot is used only when its promise is durable');
    this.effects.push({ type: 'send', to, message });
  }

  /** Sends when everything that was journalled up to now is durable. */
  sendWhenDurable(to: number, message: GroupMessage): void {
    this.journal.send(to, message, this.effects);
  }

  /** The log is durable up to here, without a hole. */
  get durableIndex(): number {
    return this.journal.durableIndex(this.log.wholeTo);
  }

  /** Appends a block, replacing any conflicting suffix. */
  accept(block: EntryBlock): void {
    if (block.firstIndex <= this.log.lastIndex) this.cutAfter(block.firstIndex - 1);
    this.log.append(block);
    this.#learnMemberships(block);
    this.#proveTail(block.lastBallot);
    const commitIndex = Math.min(this.#commitIndex, block.lastIndex);
    const endKnown = this.#tailKnown;
    this.journal.append({ type: 'accept', block, commitIndex, endKnown }, this.effects);
  }

  /** Journals a block that filled a hole. */
  repaired(block: EntryBlock): void {
    probe('log hole filled');
    this.journal.append({ type: 'repair', block }, this.effects);
    this.#learnMemberships(block);
  }

  /**
   * Merges entries of an authoritative log that matches this log before the block. Equal entries
   * stay, holes are filled, and other entries are replaced. If that would replace a committed
   * entry, it emits `diverged` and returns false.
   */
  merge(whole: EntryBlock): boolean {
    const { log } = this;
    if (whole.lastIndex <= log.base.index) return true;
    let block = whole.part(Math.max(whole.firstIndex, log.firstIndex), whole.lastIndex);
    for (;;) {
      if (block.firstIndex > log.lastIndex) {
        this.accept(block);
        return true;
      }
      const hole = log.holes.find(({ last }) => last >= block.firstIndex);
      const isHole = hole !== undefined && hole.first <= block.firstIndex;
      const next = isHole ? this.#mergeHole(block, hole) : this.#mergeHere(block, hole);
      if (next === null) return true;
      if (next === false) return false;
      block = next;
    }
  }

  /**
   * Whether an entry of the leader's log contradicts a committed entry; emits `diverged` if so.
   * Ballots never fall within a log, which decides for entries that this log has discarded.
   */
  divergesAt(name: EntryName): boolean {
    const { log } = this;
    const { index, ballot } = name;
    if (index === 0 || index > this.wholeCommit) return false;
    const isOther = index < log.base.index ? ballot > log.base.ballot : log.excludes(name);
    if (isOther) this.#diverged(index);
    return isOther;
  }

  #diverged(index: number): void {
    const why = `the leader has another entry at index ${index}, which is committed here`;
    this.effects.push({ type: 'diverged', index, why });
  }

  /** Merges a block that begins at existing entries; returns its remainder, or null. */
  #mergeHere(block: EntryBlock, hole: IndexRange | undefined): EntryBlock | null | false {
    const { log } = this;
    const end = Math.min(block.lastIndex, log.lastIndex, (hole?.first ?? Infinity) - 1);
    const other = this.#firstOther(block, end);
    if (other === null)
      return end === block.lastIndex ? null : block.part(end + 1, block.lastIndex);
    if (other <= this.#commitIndex) {
      this.#diverged(other);
      return false;
    }
    this.accept(block.part(other, block.lastIndex));
    return null;
  }

  /** The first index up to `end` at which the log has another entry than the block, or null. */
  #firstOther(block: EntryBlock, end: number): number | null {
    const isSame = (index: number) => this.log.nameAt(index)?.chain === block.nameAt(index).chain;
    if (isSame(end)) return null;
    // Equal chain values mean equal logs up to that index.
    return lowerBound(block.firstIndex, end, isSame);
  }

  /** Merges a block that begins in a hole; returns its remainder, or null. */
  #mergeHole(block: EntryBlock, hole: IndexRange): EntryBlock | null {
    const { log } = this;
    const start = block.part(block.firstIndex, Math.min(block.lastIndex, hole.last));
    if (start.firstIndex > hole.first || log.excludes(start.last) || !log.fillFront(hole, start)) {
      // The entries after the hole belong to another log.
      this.accept(block);
      return null;
    }
    this.repaired(start);
    return start.lastIndex === block.lastIndex
      ? null
      : block.part(start.lastIndex + 1, block.lastIndex);
  }

  /** Cuts the log at the first hole: later entries were never chosen, the hole's may have been. */
  cutAtHole(): void {
    probe('log cut at a hole');
    assert(this.log.holes.length > 0, 'the log has a hole to cut at');
    this.#cut(this.log.wholeTo);
    this.#tailKnown = false;
    this.#leftEpoch = Number.POSITIVE_INFINITY;
    // All earlier accepts have a lower ballot than the candidate's own.
    this.#hiddenBelow = this.#promised;
  }

  /** Removes the entries after `index`; the next accept makes that durable. */
  cutAfter(index: number): void {
    assert(index >= this.#commitIndex, 'what is committed stays');
    probe('uncommitted entries replaced');
    this.#cut(index);
  }

  #cut(index: number): void {
    this.log.cutAfter(index);
    const kept = this.#memberships.filter((logged) => logged.index <= index);
    assert(kept.length > 0, 'a cut leaves a membership');
    if (kept.length < this.#memberships.length) this.#memberships = kept;
  }

  /**
   * The tail is known again once the log has an entry with a ballot above all earlier ones, or a
   * membership that added this replica back.
   */
  #proveTail(ballot: Ballot): void {
    if (this.#tailKnown) return;
    const { membership, self } = this;
    const isBack = membership.epoch > this.#leftEpoch && isMember(membership, self);
    if (ballot < this.#hiddenBelow && !isBack) return;
    this.#tailKnown = true;
    this.#leftEpoch = Number.POSITIVE_INFINITY;
  }

  commit(index: number): void {
    assert(index <= this.log.lastIndex, 'what is committed is in the log');
    if (index <= this.#commitIndex) return;
    this.#commitIndex = index;
    const newest = this.#memberships.at(-1) as LoggedMembership;
    if (
      newest.index <= index &&
      this.#reportedMembership === newest &&
      this.#memberships.length > 1
    ) {
      this.#memberships = [newest];
      this.effects.push({ type: 'membership', membership: newest.membership, committed: true });
    }
  }

  /** The journal has the entries after this index; memory may have more or fewer. */
  get journalBase(): number {
    return this.#journalBase.index;
  }

  /** Moves the journal's base to `name`, up to which the state or its snapshot is durable. */
  compact(name: EntryName, sessions: Uint8Array): void {
    const { index, chain } = name;
    if (index <= this.#journalBase.index) return;
    assert(index <= this.#commitIndex, 'a snapshot is of what is committed');
    const here = this.log.nameAt(index);
    assert(here === null || here.chain === chain, 'a snapshot is of this log');
    this.#journalBase = name;
    this.#sessions = sessions;
    this.#writeBase(false);
    if (this.log.wholeTo < index) this.log.discardUpTo(name);
    else this.log.evict(index, this.#keptBytesMax * laggingPart);
  }

  /** Discards entries up to `index` while the log takes more memory than `bytesMax`. */
  trim(index: number, bytesMax: number): void {
    const { log } = this;
    if (log.memoryBytes <= bytesMax) return;
    log.evict(Math.min(index, this.#reportedCommit), (bytesMax * log.bytes) / log.memoryBytes);
  }

  /**
   * Rewrites the base, and the entries after it as one record, so that older records become
   * obsolete. Skipped while those entries are too many or incomplete: a snapshot must come first.
   */
  rebase(bytesMax = Number.POSITIVE_INFINITY): void {
    const { log } = this;
    const first = this.#journalBase.index + 1;
    if (log.firstIndex > first || log.holes.length > 0) return;
    const blocks = log.blocksBetween(first, log.lastIndex, this.blockBytesMax);
    if ((blocks.at(-1)?.lastIndex ?? first - 1) < log.lastIndex) return;
    const block = joined(blocks);
    if (block !== null && block.frames.length > bytesMax) return;
    this.#writeBase(false);
    const { commitIndex } = this;
    const endKnown = this.#tailKnown;
    if (block !== null) {
      this.journal.append({ type: 'accept', block, commitIndex, endKnown }, this.effects);
    }
    this.journal.dropBefore();
  }

  /** Continues the log after a snapshot. */
  install(base: EntryName, membership: Membership, sessions: Uint8Array): void {
    const { log } = this;
    assert(base.index >= this.#journalBase.index, "the journal's base never falls");
    // Entries after a hole may belong to the same log and may have been chosen, so they stay.
    const stays = base.index <= log.lastIndex && !log.excludes(base);
    this.#journalBase = base;
    this.#sessions = sessions;
    const behind = this.#memberships.filter(({ index }) => stays && index > base.index);
    this.#memberships = [{ index: base.index, membership }, ...behind];
    if (stays) log.discardUpTo(base);
    else log.reset(base);
    this.#commitIndex = Math.max(this.#commitIndex, base.index);
    this.#reportedCommit = Math.max(this.#reportedCommit, base.index);
    this.#proveTail(base.ballot);
    this.#writeBase(!stays);
  }

  refuseChange(why: string): void {
    this.effects.push({ type: 'membershipRefused', why });
  }

  #writeBase(replaces: boolean): void {
    const { index, ballot, chain } = this.#journalBase;
    const committed = this.#memberships.filter((logged) => logged.index <= index).at(-1);
    const first = this.#memberships[0] as LoggedMembership;
    this.journal.append(
      {
        type: 'base',
        promised: this.#promised,
        index,
        entryBallot: ballot,
        chain,
        commitIndex: this.#commitIndex,
        membership: (committed ?? first).membership,
        replaces,
        endKnown: this.#tailKnown,
        sessions: this.#sessions,
      },
      this.effects,
    );
  }

  #evict(): void {
    this.log.evict(Math.min(this.#takenCommit, this.#commitIndex), this.#keptBytesMax);
  }

  #learnMemberships(block: EntryBlock): void {
    if (!block.hasKind(entryKinds.membership)) return;
    for (const { kind, index, payload } of block.entries()) {
      if (kind !== entryKinds.membership) continue;
      const membership = decodeMembership(payload, this.kernel);
      this.#memberships = [
        ...this.#memberships.filter((logged) => logged.index < index),
        { index, membership },
        ...this.#memberships.filter((logged) => logged.index > index),
      ];
    }
  }
}
