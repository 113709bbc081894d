/**
 * One replica of one group: Multi-Paxos as a pure step function (docs/internals/CONSENSUS.md). This
 * file routes events to the role's rules and keeps their shared state; acceptor.ts has the rules of
 * every replica, candidacy.ts phase one, leadership.ts phase two.
 */
import { assert, unreachable } from '../../runtime/base/index.ts';
import { Acceptor } from './acceptor.ts';
import { isPlausible } from './admission.ts';
import type { Ballot } from './ballot.ts';
import { Candidacy } from './candidacy.ts';
import {
  deferenceMs,
  electionDelay,
  type LeaderLoss,
  mayLead,
  successorsOf,
  whyLost,
} from './election.ts';
import type { EntryBlock, EntryName } from './entry-block.ts';
import type { GroupEffect, GroupRole } from './group-effect.ts';
import type { GroupEvent, RecoveredGroup } from './group-event.ts';
import type { GroupReplica } from './group-replica.ts';
import { type GroupDeps, GroupState } from './group-state.ts';
import { Leadership } from './leadership.ts';
import { isVoter, type MemberName, type Membership, quorumOf } from './membership.ts';
import type { GroupMessage } from './message.ts';

const never = Number.POSITIVE_INFINITY;
const answerTypes = new Set(['promise', 'entries', 'accepted', 'refused', 'snapshotProgress']);

/**
 * Invariants: at most one of `#candidacy` and `#leadership` is set, and it has the promised ballot;
 * with neither, the replica follows.
 */
export class PaxosGroup implements GroupReplica {
  readonly #state: GroupState;
  readonly #acceptor: Acceptor;
  #candidacy: Candidacy | null = null;
  #leadership: Leadership | null = null;
  #electionAtMs = never;
  /** Whether the followed leader seems lost. This is reset if its connectivity returns. */
  #isLost = false;
  #loss: LeaderLoss = 'election';
  /** When this replica, as a candidate, last asked another node to lead. */
  #yieldedAtMs = Number.NEGATIVE_INFINITY;
  /** The first election after a start waits longer: a leader may already exist. */
  #hasWaited = false;
  /** True before the first step, so that the first tick is due at once. */
  #isNew = true;
  /** The role of the last `role` effect. */
  #reportedRole: GroupRole;

  constructor(deps: GroupDeps) {
    this.#state = new GroupState(deps);
    this.#acceptor = new Acceptor(this.#state);
    this.#reportedRole = this.role;
  }

  get role(): GroupRole {
    const { membership, self } = this.#state;
    if (this.#leadership !== null) {
      return { kind: 'leader', ballot: this.#leadership.ballot, ready: this.#leadership.isReady };
    }
    if (this.#candidacy !== null) return { kind: 'candidate', ballot: this.#candidacy.ballot };
    return { kind: isVoter(membership, self) ? 'follower' : 'learner', leader: this.leader };
  }

  get membership(): Membership {
    return this.#state.membership;
  }

  get leader(): number | null {
    if (this.#leadership !== null) return this.#state.self.node;
    return this.#isLost ? null : (this.#state.leader?.node ?? null);
  }

  /** Why the last leader was lost; valid in the step that reports the new role. */
  get loss(): LeaderLoss {
    return this.#loss;
  }

  /** The ballot of the followed leader; 0 without one. */
  get followedBallot(): Ballot {
    return this.#state.leader?.ballot ?? 0;
  }

  get promised(): Ballot {
    return this.#state.promised;
  }

  get firstIndex(): number {
    return this.#state.log.firstIndex;
  }

  /** See GroupState. */
  get journalBase(): number {
    return this.#state.journalBase;
  }

  get nextIndex(): number {
    return this.#state.log.lastIndex + 1;
  }

  get commitIndex(): number {
    return this.#state.commitIndex;
  }

  /** The log has all committed entries up to here, so an older snapshot is not needed. */
  get wholeCommit(): number {
    return this.#state.wholeCommit;
  }

  /** False while damage may hide entries after the last one. */
  get isEndKnown(): boolean {
    return this.#state.tailKnown;
  }

  /**
   * The state of an empty replica that keeps this replica's promises. It replaces this replica when
   * its data is deleted, after the membership of `leftEpoch` has removed it.
   */
  emptied(leftEpoch: number): RecoveredGroup {
    const { promised, membership, journal, self } = this.#state;
    const members = membership.members.filter(({ node }) => node !== self.node);
    return {
      promised,
      membership: { ...membership, members },
      baseIndex: 0,
      baseBallot: 0,
      baseChain: 0,
      blocks: [],
      tailKnown: false,
      commitIndex: 0,
      sequence: journal.sequence,
      sessions: new Uint8Array(0),
      leftEpoch,
    };
  }

  get canPropose(): boolean {
    return this.#leadership?.canPropose === true;
  }

  get wakeAtMs(): number {
    if (this.#isNew) return Number.NEGATIVE_INFINITY;
    if (this.#leadership !== null) return this.#leadership.wakeAtMs;
    return Math.min(this.#electionAtMs, this.#candidacy?.wakeAtMs ?? never);
  }

  storedBy(node: number): number {
    return this.#leadership?.storedBy(node) ?? 0;
  }

  /** See Leadership; null unless this replica leads. */
  sourceFor(node: number): ReturnType<Leadership['sourceFor']> {
    return this.#leadership?.sourceFor(node) ?? null;
  }

  /** The memory of the log's entries. */
  get memoryBytes(): number {
    return this.#state.log.memoryBytes;
  }

  /**
   * See GroupState.trim. Call it only between steps, when the driver has consumed their commits.
   */
  trim(index: number, bytesMax: number): void {
    this.#state.trim(index, bytesMax);
  }

  blocksBetween(first: number, last: number): EntryBlock[] {
    return this.#state.log.blocksBetween(first, last);
  }

  nameAt(index: number): EntryName | null {
    return this.#state.log.nameAt(index);
  }

  step(event: GroupEvent, nowMs: number, effects: GroupEffect[]): void {
    const state = this.#state;
    const { promised, commitIndex, journalBase } = state;
    state.begin(nowMs, effects);
    this.#isNew = false;
    this.#apply(event, nowMs);
    this.#leadership?.pump();
    this.#planElection(nowMs);
    state.end();
    assert(state.promised >= promised, 'the promise never falls');
    assert(state.commitIndex >= commitIndex, 'the commit index never falls');
    const isSnapshot = event.type === 'compact' || event.type === 'snapshotInstalled';
    assert(isSnapshot || state.journalBase === journalBase, 'only a snapshot moves the base');
    assert(this.#candidacy === null || this.#leadership === null, 'a replica has one role');
    const proposer = this.#leadership ?? this.#candidacy;
    assert(proposer === null || proposer.ballot === state.promised, 'a higher promise ends a role');
    const after = this.role;
    if (isSameRole(this.#reportedRole, after)) return;
    this.#reportedRole = after;
    effects.push({ type: 'role', role: after });
  }

  checkInvariants(): void {
    this.#state.checkInvariants();
    this.#acceptor.checkInvariants();
    this.#leadership?.checkInvariants();
  }

  #apply(event: GroupEvent, nowMs: number): void {
    const state = this.#state;
    switch (event.type) {
      case 'message':
        if ('body' in event.message) {
          state.effects.push({ type: 'range', from: event.from, message: event.message });
        } else this.#message(event.from, event.message, nowMs);
        break;
      case 'tick':
        this.#tick(nowMs);
        break;
      case 'durable':
        state.journal.durable(event.sequence, state.effects);
        this.#acceptor.durable();
        this.#candidacy?.durable();
        this.#endCandidacy();
        this.#leadership?.durable();
        break;
      case 'propose':
        assert(this.canPropose, 'only a leader proposes');
        this.#leadership?.propose(event.drafts);
        break;
      case 'read':
        if (this.#leadership === null) state.effects.push({ type: 'readFailed', id: event.id });
        else this.#leadership.read(event.id);
        break;
      case 'transfer':
        if (this.#leadership === null) state.effects.push({ type: 'transferEnded', done: false });
        else this.#leadership.transfer(event.to);
        break;
      case 'changeMembership':
        if (this.#leadership !== null) this.#leadership.changeMembership(event.change);
        else state.refuseChange('this replica does not lead');
        break;
      case 'compact':
        state.compact(
          { index: event.index, ballot: event.entryBallot, chain: event.chain },
          event.sessions,
        );
        break;
      case 'entriesRead':
        this.#leadership?.entriesRead(event.to, event.first, event.block);
        break;
      case 'snapshotInstalled':
        this.#acceptor.installed(event);
        break;
      case 'snapshotEnded':
        this.#leadership?.snapshotEnded(event.to, event.installed);
        break;
      case 'stateUsable':
        state.isStateUsable = event.isUsable;
        if (event.isUsable) break;
        this.#candidacy = null;
        this.#leadership?.leave('state');
        break;
      case 'rebase':
        state.rebase(event.bytesMax);
        break;
      default:
        unreachable(event);
    }
  }

  #message(from: MemberName, message: GroupMessage, nowMs: number): void {
    const state = this.#state;
    if (!isPlausible(message, from.node, state.self.node, state.kernel)) return;
    if (message.type === 'nack') {
      this.#nacked(message.promised);
      return;
    }
    // Answers carry the ballot of their request; only requests may bring a higher one.
    if (answerTypes.has(message.type)) {
      if (message.ballot !== state.promised) return;
      // In every role: a former leader finishes the copy that it has begun.
      if (message.type === 'snapshotProgress')
        state.effects.push({ type: message.type, from, message });
      this.#candidacy?.answer(from, message);
      this.#leadership?.answer(from, message);
      this.#endCandidacy();
      return;
    }
    if (message.type === 'transfer') {
      if (message.ballot < state.promised || this.#leadership !== null) return;
      // The sender may have promised a higher ballot since.
      state.highest = Math.max(state.highest, message.ballot);
      this.#takeOver(nowMs);
      return;
    }
    if (message.ballot > state.promised) this.#stepDown(message.ballot);
    const { promiseSequence } = state;
    this.#acceptor.question(from, message);
    if (message.type !== 'prepare' || state.promiseSequence <= promiseSequence) return;
    // Gives the candidate time to finish. But former voters that missed their demotion could take
    // turns for ever.
    const isBehind = message.lastBallot < state.log.last.ballot;
    if (!isBehind || isVoter(state.membership, from)) this.#waitForElection(state.phaseOneMs);
  }

  /** Another node promised a higher ballot, which ends this one. */
  #nacked(promised: number): void {
    const state = this.#state;
    state.highest = Math.max(state.highest, promised);
    if (promised > state.promised) this.#stepDown(promised);
  }

  #tick(nowMs: number): void {
    this.#leadership?.tick();
    if (this.#candidacy !== null) {
      if (this.#candidacy.isLate) this.#candidacy = null;
      else this.#candidacy.tick();
      this.#endCandidacy();
    }
    this.#planElection(nowMs);
    if (nowMs >= this.#electionAtMs) this.#startElection(nowMs);
  }

  /** Schedules an election while there is no leader, and cancels it when there is one. */
  #planElection(nowMs: number): void {
    const state = this.#state;
    if (this.#leadership?.isOver === true) this.#stepDown(0);
    const { leader, view, membership, self } = state;
    const isBusy = this.#leadership !== null || this.#candidacy !== null;
    const loss = leader === null || isBusy ? null : whyLost(leader, view, membership);
    this.#isLost = loss !== null;
    if (leader !== null && !isBusy) this.#loss = loss ?? 'election';
    const hasLeader = leader !== null && !this.#isLost;
    if (hasLeader) this.#hasWaited = true;
    const isAlone = quorumOf(membership) === 1;
    const mayRun = mayLead(view, membership, self) && (this.#state.isStateUsable || !isAlone);
    if (isBusy || hasLeader || !mayRun) {
      this.#electionAtMs = never;
      return;
    }
    if (this.#electionAtMs !== never) return;
    const graceMs = state.timing.isOneProcess === true ? 0 : view.graceMs;
    const firstMs = (state.timing.firstElectionMs + graceMs) * state.backoff;
    this.#waitForElection(this.#hasWaited ? 0 : firstMs);
    this.#hasWaited = true;
    // A sole voter that has yielded to a learner would otherwise start elections in a loop.
    if (isAlone) this.#electionAtMs = Math.max(nowMs, this.#yieldedAtMs + state.timing.phaseOneMs);
  }

  #waitForElection(longerMs: number): void {
    const { nowMs, timing, random, view, backoff, membership, self } = this.#state;
    const { leaderless } = view;
    const delayMs = electionDelay(timing, random, { leaderless, backoff });
    const lastMs = deferenceMs(timing, view, membership, self.node) * backoff;
    this.#electionAtMs = nowMs + longerMs + delayMs + lastMs;
  }

  /**
   * Starts an election on a transfer. Not right after yielding, or transfers could go in circles.
   */
  #takeOver(nowMs: number): void {
    const { isStateUsable, timing } = this.#state;
    if (!isStateUsable || nowMs < this.#yieldedAtMs + timing.phaseOneMs) return;
    if (this.leader !== null) this.#loss = 'transfer';
    this.#startElection(nowMs);
  }

  /** Becomes a candidate, if it may. */
  #startElection(nowMs: number): void {
    this.#electionAtMs = never;
    const { view, membership, self } = this.#state;
    if (this.#leadership !== null || !mayLead(view, membership, self)) return;
    if (!this.#state.isStateUsable) {
      this.#askAnother();
      return;
    }
    this.#candidacy = new Candidacy(this.#state, nowMs);
    this.#endCandidacy();
  }

  /**
   * Asks another voter to start an election. The others cannot distinguish a former leader with an
   * unusable state from an idle leader.
   */
  #askAnother(): void {
    const { group, view, membership, self, promised: ballot, random } = this.#state;
    const able = successorsOf(view, membership, self.node);
    const asked = able[random.below(Math.max(1, able.length))];
    if (asked !== undefined) this.#state.send(asked, { group, ballot, type: 'transfer' });
  }

  /** Acts on the outcome of a finished candidacy. */
  #endCandidacy(): void {
    const candidacy = this.#candidacy;
    if (candidacy === null || candidacy.outcome === 'open') return;
    this.#candidacy = null;
    if (candidacy.outcome === 'yielded') this.#yieldedAtMs = this.#state.nowMs;
    if (candidacy.outcome === 'lead') {
      assert(this.#leadership === null, 'a candidate does not lead');
      this.#state.elections = 0;
      this.#leadership = new Leadership(this.#state, candidacy.ballot, candidacy.ends);
    }
  }

  /** Ends the candidacy or leadership. `ballot` is the higher ballot that caused it, or 0. */
  #stepDown(ballot: Ballot): void {
    const leadership = this.#leadership;
    this.#candidacy = null;
    this.#leadership = null;
    if (leadership === null) return;
    this.#state.leader = null;
    this.#loss = leadership.loss;
    leadership.end(ballot);
  }
}

function isSameRole(a: GroupRole, b: GroupRole): boolean {
  if (a.kind === 'leader' && b.kind === 'leader')
    return a.ballot === b.ballot && a.ready === b.ready;
  if (a.kind === 'candidate' && b.kind === 'candidate') return a.ballot === b.ballot;
  if (a.kind === 'leader' || a.kind === 'candidate') return false;
  return a.kind === b.kind && 'leader' in b && a.leader === b.leader;
}
