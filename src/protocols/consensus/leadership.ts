/**
 * A leader (docs/internals/CONSENSUS.md, Phase two): appends entries, sends them at once, counts
 * durable copies, commits, serves reads, transfers leadership, changes the membership, and steps
 * down when it cannot work.
 */

import { assert } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { type Ballot, nodeOf } from './ballot.ts';
import { areConnected, hasQuorum, type LeaderLoss, successorsOf } from './election.ts';
import {
  blockOf,
  type EntryBlock,
  type EntryDraft,
  type EntryName,
  entryKinds,
  joined,
} from './entry-block.ts';
import { FollowerProgress } from './follower-progress.ts';
import type { MembershipChange } from './group-event.ts';
import type { GroupState } from './group-state.ts';
import type { PromisedLog } from './log-choice.ts';
import { isVoter, type MemberName, memberOf, quorumOf, reachedBy } from './membership.ts';
import { type ChangeResult, changeOf } from './membership-change.ts';
import { encodeMembership } from './membership-codec.ts';
import type { GroupMessage } from './message.ts';

const never = Number.POSITIVE_INFINITY;
const nothing = new Uint8Array(0);

type PendingTransfer = { readonly to: number; readonly deadlineMs: number; asked: boolean };

/**
 * Invariants:
 * - `#progress` has every member but this node.
 * - Counting copies commits only entries of this ballot; earlier entries commit with them.
 * - Once `isOver`, it stays so, and sends no more entries.
 *
 * A leader steps down when it meets a higher ballot (paxos-group.ts), or sets `isOver`: it has had
 * no quorum for `quorumLossMs`, its log or state is unfit, or its removal is committed.
 */
export class Leadership {
  readonly ballot: Ballot;
  readonly #state: GroupState;
  readonly #progress = new Map<number, FollowerProgress>();
  readonly #reads = new ReadIndex();
  /** The first entry of this ballot; only entries from here on are committed by counting. */
  readonly #noopIndex: number;
  #transfer: PendingTransfer | null = null;
  #quorumLostAtMs = never;
  #noticeAtMs = never;
  #viewVersion = -1;
  #overBecause: LeaderLoss | null = null;

  constructor(state: GroupState, ballot: Ballot, ends: ReadonlyMap<number, PromisedLog>) {
    this.#state = state;
    this.ballot = ballot;
    this.#noopIndex = state.log.lastIndex + 1;
    this.#followMembers(ends);
    this.propose([{ kind: entryKinds.noop, payload: nothing, client: 0, clientSequence: 0 }]);
    this.durable();
  }

  /** An entry of this ballot is committed: reads are served. */
  get isReady(): boolean {
    return this.#state.commitIndex >= this.#noopIndex;
  }

  get canPropose(): boolean {
    return this.#transfer === null && !this.isOver && this.#state.hasRoom;
  }

  /** This leader must step down. */
  get isOver(): boolean {
    return this.#overBecause !== null;
  }

  /** Why this leader steps down, if it does so now. */
  get loss(): LeaderLoss {
    return this.#overBecause ?? (this.#transfer?.asked === true ? 'transfer' : 'election');
  }

  get wakeAtMs(): number {
    const { timing, view } = this.#state;
    let wakeAtMs = Math.min(this.#quorumLostAtMs, this.#noticeAtMs);
    wakeAtMs = Math.min(wakeAtMs, this.#transfer?.deadlineMs ?? never);
    for (const { name, waitingSinceMs } of this.#progress.values()) {
      if (view.hears(name.node)) wakeAtMs = Math.min(wakeAtMs, waitingSinceMs + timing.retryMs);
    }
    return wakeAtMs;
  }

  propose(drafts: readonly EntryDraft[]): void {
    const state = this.#state;
    assert(state.promised === this.ballot, 'a leader proposes under its promise');
    state.accept(blockOf(state.log.last, this.ballot, drafts, state.kernel));
  }

  read(id: number): void {
    const { commitIndex } = this.#state;
    this.#reads.add(id, Math.max(commitIndex, this.#noopIndex));
    this.#confirm();
  }

  /** Where a member's next entries come from; null for another node. */
  sourceFor(node: number): 'memory' | 'disk' | 'snapshot' | null {
    const progress = this.#progress.get(node);
    if (progress === undefined) return null;
    if (progress.state === 'snapshot') return 'snapshot';
    return progress.nextIndex > this.#state.log.base.index ? 'memory' : 'disk';
  }

  transfer(to: number): void {
    const state = this.#state;
    const isVoting = memberOf(state.membership, to)?.role === 'voter';
    const isOther = to !== state.self.node && this.#transfer === null;
    if (!isVoting || !isOther || !state.view.hears(to) || !state.view.isFit(to)) {
      state.effects.push({ type: 'transferEnded', done: false });
      return;
    }
    const deadlineMs = state.nowMs + state.timing.transferMs + state.view.graceMs;
    this.#transfer = { to, deadlineMs, asked: false };
  }

  changeMembership(change: MembershipChange): void {
    const state = this.#state;
    const result = this.#changeOf(change);
    if (result.kind === 'refused') {
      state.refuseChange(result.why);
      return;
    }
    assert(this.isReady && state.isMembershipCommitted, 'one change of membership at a time');
    assert(result.membership.epoch === state.membership.epoch + 1, 'a change takes one epoch');
    const payload = encodeMembership(result.membership, state.kernel);
    this.propose([{ kind: entryKinds.membership, payload, client: 0, clientSequence: 0 }]);
    this.#followMembers();
  }

  #changeOf(change: MembershipChange): ChangeResult {
    const { membership, isMembershipCommitted, view, self } = this.#state;
    const why = 'the leader has committed nothing yet; retry';
    if (!this.isReady) return { kind: 'refused', why };
    if (!isMembershipCommitted) {
      return { kind: 'refused', why: 'another change is under way; retry when it is committed' };
    }
    return changeOf(membership, change, {
      isReachable: (node) => areConnected(view, self.node, node),
      isCaughtUp: (node) => this.#isCaughtUp(node),
    });
  }

  /** Commits the entries that a quorum has made durable. */
  durable(): void {
    const state = this.#state;
    const { membership } = state;
    const index = reachedBy(quorumOf(membership), membership, this.storedBy);
    // Entries of earlier ballots are committed with one of this ballot, never by counting.
    if (index < this.#noopIndex || index <= state.commitIndex) return;
    const wasReady = this.isReady;
    state.commit(index);
    this.#noticeSoon();
    if (!wasReady) this.#confirm();
    const isOut = !isVoter(state.membership, state.self);
    if (isOut && state.isMembershipCommitted) this.#overBecause ??= 'removed';
  }

  answer(from: MemberName, message: GroupMessage): void {
    const progress = this.#progress.get(from.node);
    const isOurs = message.ballot === this.ballot && progress !== undefined;
    if (!isOurs || progress.name.incarnation !== from.incarnation) return;
    const { nowMs, log } = this.#state;
    // Ignores answers to rounds or entries that were never sent: they would confirm or commit
    // falsely.
    if ('round' in message && message.round > this.#reads.round) return;
    if (message.type === 'accepted') {
      if (message.durableIndex > log.lastIndex) return;
      progress.accepted(message.durableIndex, message.round, nowMs);
      progress.knownCommit = Math.max(progress.knownCommit, message.commitIndex);
      this.durable();
      this.#confirmed();
    } else if (message.type === 'refused') {
      progress.round = Math.max(progress.round, message.round);
      const nextIndex = Math.min(message.commitIndex, log.lastIndex) + 1;
      progress.refused(nextIndex);
      this.#confirmed();
    }
  }

  entriesRead(to: number, first: number, block: EntryBlock | null): void {
    const progress = this.#progress.get(to);
    if (progress?.isReading !== true || this.isOver) return;
    progress.isReading = false;
    // An answer of the member has overtaken the read; `pump` asks again.
    if (first !== progress.nextIndex || !progress.hasRoom) return;
    const { effects, commitIndex, nowMs } = this.#state;
    if (block === null) {
      progress.awaitSnapshot(first + 1);
      // Its log may be longer than assumed, so ask again unless it answers.
      progress.waitingSinceMs = nowMs;
      effects.push({ type: 'sendSnapshot', to, first });
      return;
    }
    assert(block.firstIndex === first, 'the driver reads what was asked for');
    assert(block.lastIndex <= commitIndex, 'only committed entries come from the disk');
    progress.sentNames = [block.previous];
    this.#sendAccept(progress, progress.takesEntries ? block : null);
  }

  snapshotEnded(to: number, installed: boolean): void {
    const progress = this.#progress.get(to);
    if (progress?.state !== 'snapshot') return;
    const { log, nowMs } = this.#state;
    // The member's answer will show where its log ends.
    progress.probe(Math.max(progress.matchIndex + 1, installed ? log.firstIndex : 0));
    if (!installed) progress.waitingSinceMs = nowMs;
  }

  tick(): void {
    const state = this.#state;
    const { nowMs, timing, view } = state;
    if (view.version !== this.#viewVersion) this.#applyView();
    for (const progress of this.#progress.values()) {
      const isLate = nowMs >= progress.waitingSinceMs + timing.retryMs;
      if (!isLate || !view.hears(progress.name.node)) continue;
      if (progress.state === 'probe') progress.probeEmpty();
      else {
        // The member refuses this if earlier accepts were lost.
        progress.waitingSinceMs = nowMs;
        this.#sendAccept(progress);
      }
    }
    if (nowMs >= this.#quorumLostAtMs) this.#overBecause ??= 'silent';
    if (this.#transfer !== null && nowMs >= this.#transfer.deadlineMs) {
      this.#transfer = null;
      state.effects.push({ type: 'transferEnded', done: false });
    }
    this.durable();
  }

  /** Sends as many entries as the windows allow. */
  pump(): void {
    const state = this.#state;
    if (!this.isOver && state.view.version !== this.#viewVersion) this.#applyView();
    if (this.isOver) return;
    const isNoticeDue = state.nowMs >= this.#noticeAtMs;
    if (isNoticeDue) this.#noticeAtMs = never;
    for (const progress of this.#progress.values()) {
      if (state.view.hears(progress.name.node)) this.#pumpTo(progress, isNoticeDue);
    }
    this.#handOver();
  }

  /** Fails pending proposals and reads when this replica steps down. */
  end(ballot: Ballot): void {
    const { effects, log, commitIndex } = this.#state;
    if (log.lastIndex > commitIndex) {
      const fromIndex = Math.max(this.#noopIndex, commitIndex + 1);
      effects.push({ type: 'proposalsLost', fromIndex });
    }
    for (const id of this.#reads.takeAll()) effects.push({ type: 'readFailed', id });
    if (this.#transfer === null) return;
    effects.push({ type: 'transferEnded', done: nodeOf(ballot) === this.#transfer.to });
  }

  checkInvariants(): void {
    const { log, membership, self } = this.#state;
    assert(log.holes.length === 0, 'a leader has no hole');
    const ballot = log.nameAt(this.#noopIndex)?.ballot ?? this.ballot;
    const isOwn = ballot === this.ballot && log.last.ballot === this.ballot;
    assert(isOwn, "the entries that are committed by counting have the leader's ballot");
    let others = 0;
    for (const { node, incarnation } of membership.members) {
      if (node === self.node) continue;
      others++;
      const progress = this.#progress.get(node);
      assert(progress?.name.incarnation === incarnation, 'a leader replicates to every member');
      progress.checkInvariants();
      assert(progress.matchIndex <= log.lastIndex, 'a member matches only proposed entries');
      assert(progress.nextIndex <= log.lastIndex + 1, 'a member is sent no gap');
      assert(progress.round <= this.#reads.round, 'a member confirms only rounds that began');
    }
    assert(others === this.#progress.size, 'a leader replicates only to members');
    this.#reads.checkInvariants();
  }

  #pumpTo(progress: FollowerProgress, isNoticeDue: boolean): void {
    const { log } = this.#state;
    while (progress.hasRoom && progress.nextIndex <= log.lastIndex) {
      if (!this.#sendEntries(progress)) return;
    }
    if (progress.state === 'probe' && progress.hasRoom) this.#sendAccept(progress);
    if (isNoticeDue) this.#notice(progress);
  }

  #noticeSoon(): void {
    const { nowMs, timing } = this.#state;
    this.#noticeAtMs = Math.min(this.#noticeAtMs, nowMs + timing.commitNoticeMs);
  }

  /** Sends the commit index until the member acknowledges it. */
  #notice(progress: FollowerProgress): void {
    const { commitIndex, nowMs, timing } = this.#state;
    if (progress.knownCommit >= commitIndex) return;
    const isSent = progress.sentCommit === commitIndex;
    // Under load, the next accept carries it.
    const dueAtMs = progress.commitSentAtMs + (isSent ? timing.retryMs : timing.commitNoticeMs);
    if (nowMs < dueAtMs) {
      this.#noticeAtMs = Math.min(this.#noticeAtMs, dueAtMs);
      return;
    }
    // A probed member receives the commit index after it has answered.
    if (progress.state === 'replicate') this.#sendAccept(progress);
    this.#noticeAtMs = Math.min(this.#noticeAtMs, nowMs + timing.retryMs);
  }

  /** Sends the next block. Returns false if it must come from the disk. */
  #sendEntries(progress: FollowerProgress): boolean {
    const { log, effects, blockBytesMax } = this.#state;
    const { nextIndex: first, takesEntries } = progress;
    if (first > log.base.index || (!takesEntries && progress.sentPrevious !== null)) {
      const blocks = takesEntries ? log.blocksBetween(first, log.lastIndex, blockBytesMax) : [];
      this.#sendAccept(progress, joined(blocks));
      return true;
    }
    if (progress.isReading || !progress.hasRoomForStored) return false;
    progress.isReading = true;
    effects.push({ type: 'readEntries', to: progress.name.node, first });
    // The read takes time, so announce the leader at once.
    if (progress.state === 'probe' && progress.sentPrevious === null) this.#sendAccept(progress);
    return false;
  }

  /** The name of the entry before the member's next one; null if only the disk may have it. */
  #previousOf(progress: FollowerProgress): EntryName | null {
    const { log } = this.#state;
    const { nextIndex } = progress;
    if (nextIndex > log.base.index) return log.nameAt(Math.min(nextIndex - 1, log.lastIndex));
    return progress.state === 'snapshot' ? null : progress.sentPrevious;
  }

  /** Without a previous name, the accept names the log's end; its refusal shows the member's. */
  #sendAccept(progress: FollowerProgress, block: EntryBlock | null = null): void {
    const state = this.#state;
    const { group, log, commitIndex } = state;
    assert(block === null || !this.isOver, 'a leader that steps down sends no entries');
    const known = block?.previous ?? this.#previousOf(progress);
    const previous = known ?? log.last;
    assert(known !== null || progress.nextIndex <= log.base.index, 'what is kept has a name');
    state.send(progress.name.node, {
      type: 'accept',
      group,
      ballot: this.ballot,
      previousIndex: previous.index,
      previousBallot: previous.ballot,
      previousChain: previous.chain,
      block,
      commitIndex,
      round: this.#reads.round,
    });
    // The probe follows when its entries have been read.
    if (known === null && progress.state === 'probe') return;
    if (block !== null) progress.sentNames = [previous, block.last];
    progress.sentCommit = commitIndex;
    progress.commitSentAtMs = state.nowMs;
    progress.recordSent(
      block?.lastIndex ?? progress.nextIndex - 1,
      block?.bytes ?? 0,
      this.#reads.round,
      state.nowMs,
    );
  }

  /** Begins a round for the reads that wait, if none is in flight. */
  #confirm(): void {
    if (!this.isReady || !this.#reads.begin()) return;
    for (const progress of this.#progress.values()) {
      if (progress.state !== 'snapshot') this.#sendAccept(progress);
    }
    this.#confirmed();
  }

  /** Completes the reads whose round a quorum has answered. */
  #confirmed(): void {
    const { membership, self, effects } = this.#state;
    if (this.#reads.size === 0) return;
    const round = reachedBy(quorumOf(membership), membership, (node) => {
      return node === self.node ? never : (this.#progress.get(node)?.round ?? 0);
    });
    for (const { id, index } of this.#reads.confirmed(round)) {
      assert(index >= this.#noopIndex, 'a read sees the commits of earlier leaders');
      effects.push({ type: 'readReady', id, index });
    }
    this.#confirm();
  }

  /** Asks the target of a transfer to take over, once it has every entry and all are committed. */
  #handOver(): void {
    const transfer = this.#transfer;
    if (transfer === null || transfer.asked) return;
    const { log, commitIndex, group } = this.#state;
    const isCaughtUp =
      this.storedBy(transfer.to) === log.lastIndex && commitIndex === log.lastIndex;
    if (!isCaughtUp) return;
    transfer.asked = true;
    this.#state.send(transfer.to, { type: 'transfer', group, ballot: this.ballot });
  }

  /** Reacts to changed connectivity: probes restarted members, and steps down without a quorum. */
  #applyView(): void {
    const state = this.#state;
    const { view, membership, self } = state;
    this.#viewVersion = view.version;
    for (const progress of this.#progress.values()) {
      const boot = view.bootOf(progress.name.node);
      if (boot !== progress.boot && boot !== 0) progress.started(boot);
      // Notifies a member that missed the commit index or lost it in a restart.
      const lacksNotice =
        view.hears(progress.name.node) && progress.knownCommit < state.commitIndex;
      if (lacksNotice) this.#noticeSoon();
    }
    if (!view.fit) this.leave('unfit');
    if (hasQuorum(view, membership, self.node)) this.#quorumLostAtMs = never;
    else if (this.#quorumLostAtMs === never) {
      this.#quorumLostAtMs = state.nowMs + state.timing.quorumLossMs + view.graceMs;
    }
    if (memberOf(membership, self.node) === undefined && state.isMembershipCommitted) {
      this.#overBecause ??= 'removed';
    }
  }

  /** This node's log or state is unfit: asks the most up-to-date voter to lead. */
  leave(cause: 'unfit' | 'state'): void {
    const { view, membership, self, group } = this.#state;
    let best: FollowerProgress | null = null;
    for (const node of successorsOf(view, membership, self.node)) {
      const progress = this.#progress.get(node);
      if (progress === undefined) continue;
      if (best === null || progress.matchIndex > best.matchIndex) best = progress;
    }
    this.#overBecause ??= cause;
    if (best === null) return;
    this.#state.send(best.name.node, { type: 'transfer', group, ballot: this.ballot });
  }

  #follow(name: MemberName, end: PromisedLog | undefined): void {
    const { self, log, view, window } = this.#state;
    if (name.node === self.node) return;
    const next =
      end === undefined ? log.lastIndex + 1 : Math.min(end.commitIndex, log.lastIndex) + 1;
    const progress = new FollowerProgress(name, next, view.bootOf(name.node), window);
    if (!view.hears(name.node)) progress.probeEmpty();
    this.#progress.set(name.node, progress);
  }

  /** Starts replication to new members and stops it to former ones. `ends`: their promises. */
  #followMembers(ends?: ReadonlyMap<number, PromisedLog>): void {
    const { members } = this.#state.membership;
    for (const [node, { name }] of this.#progress) {
      const stays = members.some((m) => m.node === node && m.incarnation === name.incarnation);
      if (!stays) this.#progress.delete(node);
    }
    for (const { node, incarnation } of members) {
      if (!this.#progress.has(node)) this.#follow({ node, incarnation }, ends?.get(node));
    }
  }

  /** The index up to which a member has stored this log durably, as far as it has answered. */
  readonly storedBy = (node: number): number => {
    const { self, durableIndex } = this.#state;
    return node === self.node ? durableIndex : (this.#progress.get(node)?.matchIndex ?? 0);
  };

  #isCaughtUp(node: number): boolean {
    const progress = this.#progress.get(node);
    // In a short log even an empty learner has little lag, so it must have reached its first entry.
    if (progress?.state !== 'replicate' || progress.matchIndex + 1 < progress.firstIndex)
      return false;
    return this.#state.log.lastIndex - progress.matchIndex <= limits.caughtUpEntries;
  }
}

interface PendingRead {
  readonly id: number;
  readonly index: number;
  readonly round: number;
}

/**
 * Linearizable reads (Ongaro, 6.4): a leader answers a read with its commit index once a round of
 * accepts that began after the read arrived has shown that it still leads. Reads that arrive while
 * a round is in flight share the next one; each has an id of its own, and a round is never used
 * again (etcd #20418: a late answer to an earlier attempt confirmed a later one).
 */
export class ReadIndex {
  /** By ascending round. A round is in flight while a read waits for it. */
  #waiting: PendingRead[] = [];
  /** The current or most recent round. */
  #round = 0;

  /** The newest round; accepts carry it. */
  get round(): number {
    return this.#round;
  }

  get size(): number {
    return this.#waiting.length;
  }

  add(id: number, commitIndex: number): void {
    this.#waiting.push({ id, index: commitIndex, round: this.#round + 1 });
  }

  /** Begins the round that waiting reads need, unless one is in flight. True if it began. */
  begin(): boolean {
    const oldest = this.#waiting[0];
    if (oldest === undefined || oldest.round <= this.#round) return false;
    this.#round++;
    return true;
  }

  /** A quorum answered this round or a later one: takes the reads that it confirms. */
  confirmed(round: number): { readonly id: number; readonly index: number }[] {
    const ready = this.#waiting.filter((read) => read.round <= round);
    if (ready.length > 0) this.#waiting = this.#waiting.filter((read) => read.round > round);
    return ready;
  }

  /** Removes all waiting reads when this replica steps down. */
  takeAll(): number[] {
    const ids = this.#waiting.map(({ id }) => id);
    this.#waiting = [];
    return ids;
  }

  checkInvariants(): void {
    let before = this.#round;
    for (const { round } of this.#waiting) {
      assert(round >= before && round <= this.#round + 1, 'a read awaits this round or the next');
      before = round;
    }
  }
}
