/**
 * The acceptor role of every replica (docs/internals/CONSENSUS.md): promises, serves entries, and
 * accepts entries from the leader of the highest ballot. Every answer is durable before it is sent
 * (group-journal.ts). Lower ballots get a nack that names the promise.
 */
import { assert } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { Ballot } from './ballot.ts';
import type { EntryBlock, EntryName } from './entry-block.ts';
import type { GroupEvent } from './group-event.ts';
import type { GroupState } from './group-state.ts';
import type { MemberName } from './membership.ts';
import type { Accept, Fetch, GroupMessage, OfGroup, SnapshotPart } from './message.ts';

type Installed = Extract<GroupEvent, { type: 'snapshotInstalled' }>;

/** Invariant: it acknowledges only entries that are durable and match the promised leader's log. */
export class Acceptor {
  readonly #state: GroupState;
  /** The followed leader's ballot; this log matches the leader's up to `matched`. */
  #ballot: Ballot = 0;
  #matched = 0;
  #round = 0;
  /** Journal sequence of the last installed snapshot; the log begins after it. */
  #baseSequence = 0;
  /** The last answer sent to the leader. */
  #answered = { index: 0, round: 0 };
  /** Whether the leader still needs an answer for matched entries. */
  #owesAnswer = false;

  constructor(state: GroupState) {
    this.#state = state;
  }

  /** Handles a request of a candidate or a leader. */
  question(from: MemberName, message: GroupMessage): void {
    const state = this.#state;
    const { group, ballot } = message;
    if (ballot < state.promised) {
      // Sent at once: a nack is safe even if the promise is not durable yet.
      state.send(from.node, { group, ballot, type: 'nack', promised: state.promised });
      return;
    }
    if (message.type === 'prepare') {
      if (ballot > state.promised) {
        state.promise(ballot);
        state.leader = null;
      }
      state.sendWhenDurable(from.node, { group, ballot, type: 'promise', ...state.logEnd() });
      return;
    }
    if (ballot > state.promised) state.promise(ballot);
    if (message.type === 'fetch') this.#fetch(from, message);
    else if (message.type === 'accept') this.#accept(message);
    else if (message.type === 'snapshot') this.#snapshot(from, message);
  }

  /** Reports newly durable entries to the leader. */
  durable(): void {
    if (this.#owesAnswer) this.#answer();
  }

  /** Continues after a snapshot from the leader has been installed. */
  installed(event: Installed): void {
    const { index, entryBallot: ballot, chain, membership, sessions } = event;
    if (index <= this.#state.wholeCommit) return;
    this.#state.install({ index, ballot, chain }, membership, sessions);
    this.#baseSequence = this.#state.journal.sequence;
    if (this.#ballot !== this.#state.promised) return;
    // A snapshot that contradicts the matched entries has replaced them.
    if (this.#matched > this.#state.log.wholeTo) this.#restart(this.#ballot);
    this.#matched = Math.max(this.#matched, index);
    this.#owesAnswer = true;
    this.#answer();
  }

  checkInvariants(): void {
    const { promised, log, journal, durableIndex } = this.#state;
    assert(this.#ballot <= promised, 'an acceptor has promised the ballot that it follows');
    if (this.#ballot !== promised) return;
    const { index, round } = this.#answered;
    assert(this.#matched <= log.wholeTo, 'matched entries are in the log');
    assert(index <= this.#matched && round <= this.#round, 'an acceptor answers what it received');
    // A rebase journals durable entries again.
    assert(index <= durableIndex || journal.isRebasing, 'acknowledged entries are durable');
  }

  #fetch(from: MemberName, { group, ballot, first, last }: OfGroup<Fetch>): void {
    const { log, blockBytesMax } = this.#state;
    const all = log.blocksBetween(first, last, blockBytesMax);
    const blocks = all.slice(0, limits.fetchBlocksMax);
    this.#state.send(from.node, { group, ballot, type: 'entries', first, last, blocks });
  }

  #accept(message: OfGroup<Accept>): void {
    const state = this.#state;
    const { group, ballot, round } = message;
    assert(ballot === state.promised, 'entries are accepted under the promised ballot');
    this.#follow(ballot);
    this.#round = Math.max(this.#round, round);
    const { previousIndex: index, previousBallot, previousChain: chain } = message;
    if (this.#diverges({ index, ballot: previousBallot, chain }, message.block)) return;
    if (!this.#has({ index, ballot: previousBallot, chain })) {
      const { wholeCommit: commitIndex } = state;
      state.sendWhenDurable(this.#leaderNode, {
        type: 'refused',
        group,
        ballot,
        round,
        commitIndex,
        lastIndex: state.log.lastIndex,
      });
      return;
    }
    if (message.block !== null && this.#contradictsMatched(message.block)) return;
    const { sequence } = state.journal;
    this.#matched = Math.max(this.#matched, index);
    if (message.block !== null) {
      const merged = state.merge(message.block);
      if (!merged) return;
      this.#matched = Math.max(this.#matched, message.block.lastIndex);
    }
    state.commit(Math.min(message.commitIndex, this.#matched));
    this.#owesAnswer = true;
    const isAppended = state.journal.sequence > sequence;
    if (!isAppended || round > this.#answered.round) this.#answer();
  }

  #snapshot(from: MemberName, message: OfGroup<SnapshotPart>): void {
    this.#follow(message.ballot);
    this.#state.effects.push({ type: 'snapshotPart', from, message });
  }

  #follow(ballot: Ballot): void {
    this.#state.follow(ballot);
    if (this.#ballot !== ballot) this.#restart(ballot);
  }

  #restart(ballot: Ballot): void {
    this.#ballot = ballot;
    this.#matched = 0;
    this.#round = 0;
    this.#answered = { index: 0, round: 0 };
    this.#owesAnswer = false;
  }

  /** Compares the last entry of an accept that is committed here: its chain covers the others. */
  #diverges(previous: EntryName, block: EntryBlock | null): boolean {
    const last = Math.min(block?.lastIndex ?? 0, this.#state.wholeCommit);
    return this.#state.divergesAt(block && last > previous.index ? block.nameAt(last) : previous);
  }

  /** A leader never replaces its entries, so a block that would do so is ignored. */
  #contradictsMatched(block: EntryBlock): boolean {
    const last = Math.min(block.lastIndex, this.#matched);
    return last >= block.firstIndex && this.#state.log.excludes(block.nameAt(last));
  }

  /** Whether the log has this entry. Discarded entries count, because they are committed. */
  #has({ index, ballot, chain }: EntryName): boolean {
    const { log, commitIndex } = this.#state;
    if (index < log.base.index && index <= commitIndex) return true;
    const name = log.nameAt(index);
    if (name === null || name.ballot !== ballot || name.chain !== chain) return false;
    return index <= log.wholeTo || index <= this.#matched;
  }

  #answer(): void {
    const state = this.#state;
    if (this.#ballot !== state.promised) {
      this.#owesAnswer = false;
      return;
    }
    const needed = Math.max(state.promiseSequence, this.#baseSequence);
    if (state.journal.durableSequence < needed) return;
    const durableIndex = Math.min(this.#matched, state.durableIndex);
    const { index, round } = this.#answered;
    const isNew = durableIndex > index || this.#round > round;
    const isWhole = durableIndex === this.#matched;
    if (!isNew && !isWhole) return;
    this.#answered = { index: durableIndex, round: this.#round };
    this.#owesAnswer = !isWhole;
    state.send(this.#leaderNode, {
      type: 'accepted',
      group: state.group,
      ballot: this.#ballot,
      durableIndex,
      commitIndex: state.commitIndex,
      round: this.#round,
    });
  }

  get #leaderNode(): number {
    return this.#state.leader?.node ?? 0;
  }
}
