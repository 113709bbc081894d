/**
 * A shard leader's parts of three-phase transactions; participant.ts has the transitions. Every
 * state is logged, so the next leader continues where this leader stopped.
 *
 * Normally the coordinator finishes a transaction. This class resolves abandoned transactions. The
 * shards take over in the order of their positions, so that elections rarely collide.
 */

import {
  assert,
  breakAt,
  evictOldest,
  inParallel,
  isThemisError,
  must,
} from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { pause, type Timers } from '../../../runtime/io/index.ts';
import type { CommandOperation } from '../common/command-operations.ts';
import { type CommittingShard, sweepMs } from '../common/cross-shard-commit.ts';
import { type KeyLocks, keysLocked, type Lock } from '../common/key-locks.ts';
import { nameOf } from '../common/key-span.ts';
import type { TransactionMeter } from '../common/metrics.ts';
import type { Reads } from '../common/recent-writes.ts';
import { encodeRecord, recordKey, type VotingRecord, voteKey } from '../common/record.ts';
import type { TickWrite } from '../common/tick-writes.ts';
import { type TransactionPart, tooFewAnswer } from '../common/unfinished-transactions.ts';
import {
  type CommitVerdict,
  coordinatorNumber,
  outcomeQuestion,
  type ParticipantPosition,
  type VotingAnswer,
  type VotingMessage,
  type VotingState,
} from '../common/voting-messages.ts';
import { absent, step } from './participant.ts';
import { answersOf, elect, isLogged, type Voters, verdictOf } from './recovery.ts';

/** Parts that are locked in memory, before the coordinator's next call selects the protocol. */
export interface LockedParts {
  get(transaction: string): LockedPart | undefined;
  /** Transfers the part to three-phase commit; its keys stay locked. */
  handOver(transaction: string): Lock;
  abort(transaction: string): void;
}

export interface LockedPart {
  readonly reads: Reads;
  readonly operations: readonly CommandOperation[];
}

export interface VotingPartsDeps {
  readonly locked: LockedParts;
  readonly locks: KeyLocks;
  /** See ParticipantDeps. */
  readonly ended?: (operations: readonly CommandOperation[], isCommitted: boolean) => void;
  /** Returns the function that reaches a shard's current leader; null unless this replica leads. */
  readonly reach: () => ((shard: number) => Pick<CommittingShard, 'ask'>) | null;
  readonly write: (write: TickWrite) => Promise<void>;
  /** Queues the transaction's record for deletion. */
  readonly forget: (transaction: string) => void;
  /** Log index of the next write. */
  readonly nextIndex: () => number;
  /** Resolves when all proposed writes are committed, if this replica has remained leader. */
  readonly confirm: () => Promise<void>;
  readonly timers: Timers;
  readonly nowMs: () => number;
  readonly meter: TransactionMeter;
  /** Returns the next serial number, which parts of all protocols share. */
  readonly nextNumber: () => number;
}

interface VotingPart {
  readonly number: number;
  readonly position: ParticipantPosition;
  /** Null for a part whose writes were already applied when it was restored. */
  readonly lock: Lock | null;
  state: VotingState;
  /** The writes that are not applied yet. */
  operations: readonly CommandOperation[];
  /** The shards finish the transaction independently, so they may apply it at different times. */
  isOrphan: boolean;
  /** Sweeps until this shard takes over. */
  sweepsLeft: number;
  /** Highest election number seen. */
  elected: number;
  readonly sinceMs: number;
}

/** Sweeps before the first shard takes over a transaction. */
const sweepsMax = 4;
/** Sweeps before the takeover of a restored transaction, or between two takeovers. */
const sweepsRestored = 1;
/** Sweeps between attempts to delete the records while another shard has no leader. */
const sweepsLeaderless = 20;
/** Maximum transactions that are resolved concurrently. */
const resolvedAtOnce = 256;
/** Maximum elections of `resolve`. In between, a shard pauses `electionPauseMs` times its index. */
const electionsMax = 5;
const electionPauseMs = 50;

const locked: VotingState = { kind: 'locked' };
const justPrepared: VotingState = {
  kind: 'prepared',
  vote: { elected: coordinatorNumber, attempt: null },
};

/**
 * Invariants:
 * - Only a prepared part votes, commits or aborts, and its election number never decreases.
 * - A message other than `forget` is answered only when the resulting state is durable.
 * - `#verdicts` holds at most `recentVerdictsMax` outcomes, all from the current leadership term.
 */
export class VotingParts {
  readonly #deps: VotingPartsDeps;
  readonly #parts = new Map<string, VotingPart>();
  /**
   * The outcomes of the latest parts, for coordinators that still wait. Without them a coordinator
   * could not distinguish an abort from a commit whose records are deleted.
   */
  readonly #verdicts = new Map<string, CommitVerdict>();
  /** The states whose abandoned parts are being resolved right now. */
  #ending = new Set<VotingState['kind']>();

  constructor(deps: VotingPartsDeps) {
    this.#deps = deps;
  }

  /** Transactions that have a record here. */
  get open(): number {
    return this.#parts.size;
  }

  /** When the extra time of the oldest part ends, or when it began; infinite without parts. */
  get oldestSinceMs(): number {
    const times = this.#parts.values().map(({ sinceMs, lock }) => sinceMs + (lock?.graceMs ?? 0));
    return times.reduce((a, b) => Math.min(a, b), Number.POSITIVE_INFINITY);
  }

  /** Parts that have their lock. It visits every part. */
  get prepared(): number {
    let count = 0;
    for (const { state } of this.#parts.values()) if (state.kind === 'prepared') count++;
    return count;
  }

  checkInvariants(): void {
    assert(this.#verdicts.size <= limits.recentVerdictsMax, 'the stored outcomes are bounded');
    assert(this.#verdicts.size === 0 || this.#deps.reach() !== null, 'a follower has no outcomes');
    for (const { state, lock, operations } of this.#parts.values()) {
      const isLocked = lock !== null && lock.index >= 0;
      if (state.kind === 'prepared') {
        const { elected, attempt } = state.vote;
        assert(isLocked, 'a prepared part has its lock');
        assert((attempt?.number ?? 0) <= elected, 'no attempt is above the elected number');
      } else {
        assert(state.kind === 'written', 'a voting part is prepared or written');
        assert(!isLocked && operations.length === 0, 'a written part has no lock and no writes');
      }
    }
  }

  has(transaction: string): boolean {
    return this.#parts.has(transaction);
  }

  /** False while a part is an orphan: see `Participant.settle`. */
  get isSettled(): boolean {
    for (const { isOrphan } of this.#parts.values()) if (isOrphan) return false;
    return true;
  }

  /** Restores a record of an earlier leader. */
  restore(transaction: string, record: VotingRecord): void {
    if (record.kind === 'vote') {
      const part = this.#parts.get(transaction);
      // A discarded range may have taken the part's record, and left its vote.
      if (part?.state.kind === 'prepared') part.state = { kind: 'prepared', vote: record.vote };
      return;
    }
    const { position } = record;
    const isPrepared = record.kind === 'enlisted';
    const operations = isPrepared ? record.operations : [];
    let lock: Lock | null = null;
    if (isPrepared) {
      const writes = operations.map((operation) => nameOf(operation.key));
      lock = this.#deps.locks.restore({ writes, reads: record.reads });
    }
    const state: VotingState = isPrepared ? justPrepared : { kind: 'written' };
    const part = this.#add(transaction, position, state, operations, lock);
    part.isOrphan = true;
    // Scans wait for orphans, so an applied part is due at once: it needs no election.
    part.sweepsLeft = isPrepared ? sweepsRestored + position.rank : -1;
  }

  /** Called when this replica starts serving as leader. */
  start(): void {
    void this.#resolveDue('written');
  }

  /** Called when this replica loses leadership. */
  stop(): void {
    this.#ending = new Set();
    this.#deps.meter.active(-this.#parts.size);
    this.#parts.clear();
    // An abort that was only proposed may be lost.
    this.#verdicts.clear();
  }

  /**
   * Applies a message, and answers when the change is durable. For `finish`, the write is proposed
   * synchronously if the log has room.
   */
  async answer(transaction: string, message: VotingMessage): Promise<VotingAnswer> {
    for (;;) {
      const part = this.#parts.get(transaction);
      const before = part?.state ?? this.#lockedOrAbsent(transaction);
      const { state, answer } = step(before, message);
      if (state === before) {
        const known = this.#knownOutcome(transaction, message);
        await this.#deps.confirm();
        return known ?? answer;
      }
      const isChanged =
        part === undefined
          ? await this.#changeLocked(transaction, message)
          : await this.#changePart(transaction, part, state);
      if (isChanged) return answer;
    }
  }

  /** Up to `count` parts with numbers greater than `after`. */
  statusPage(after: number, count: number): TransactionPart[] {
    const page: TransactionPart[] = [];
    for (const [transaction, { number }] of this.#parts) {
      if (page.length === count) break;
      if (number > after) page.push(...this.statusOf(transaction));
    }
    return page;
  }

  /** The status of the transaction's part; empty if there is none. */
  statusOf(id: string): TransactionPart[] {
    const part = this.#parts.get(id);
    if (part === undefined) return [];
    const { number, position, state, sinceMs, lock } = part;
    const { locks, nowMs } = this.#deps;
    return [
      {
        id,
        number,
        protocol: 'three-phase',
        state: state.kind === 'written' ? 'committed' : 'preparing',
        home: position.rank === 0 ? null : (position.shards[0] ?? null),
        others: position.shards,
        ageMs: Math.floor(nowMs() - sinceMs),
        waiting: lock === null ? 0 : locks.waitingFor(lock),
      },
    ];
  }

  /**
   * Decides a transaction now. Resolves with whether it is committed, or with null if this shard
   * has no part. Rejects with THEMIS_UNAVAILABLE while too few of its shards answer.
   */
  async resolve(transaction: string): Promise<boolean | null> {
    const part = this.#parts.get(transaction);
    if (part === undefined) return null;
    for (let elections = 0; elections < electionsMax; elections++) {
      const { kind } = part.state;
      if (kind === 'written') await this.#forget(transaction, part);
      if (kind !== 'prepared') return kind === 'written';
      const verdict = await this.#takeOver(transaction, part);
      if (verdict !== null) return verdict === 'commit';
      // Staggers competing shards; the first one retries at once.
      await pause(this.#deps.timers, part.position.rank * electionPauseMs);
    }
    return tooFewAnswer();
  }

  /** Null unless the message is `outcomeQuestion` and the outcome is stored. */
  #knownOutcome(transaction: string, message: VotingMessage): VotingAnswer | null {
    if (message.kind !== 'elect' || message.number !== outcomeQuestion.number) return null;
    const verdict = this.#verdicts.get(transaction);
    if (verdict === undefined) return null;
    return { kind: verdict === 'commit' ? 'written' : 'aborted' };
  }

  #lockedOrAbsent(transaction: string): VotingState {
    return this.#deps.locked.get(transaction) === undefined ? absent : locked;
  }

  /** False when the lock was replaced before the change was proposed. */
  async #changeLocked(transaction: string, message: VotingMessage): Promise<boolean> {
    const part = must(this.#deps.locked.get(transaction), 'an absent part does not change');
    if (message.kind !== 'prepare') {
      this.#deps.locked.abort(transaction);
      await this.#deps.confirm();
      return true;
    }
    const { position } = message;
    const value = encodeRecord({ kind: 'enlisted', position, ...part });
    return this.#write([{ type: 'put', key: recordKey(transaction), value }], () => {
      if (this.#deps.locked.get(transaction) !== part) return false;
      const lock = this.#deps.locked.handOver(transaction);
      assert(lock.index >= 0, 'a part is enlisted under its lock');
      this.#add(transaction, position, justPrepared, part.operations, lock);
      return true;
    });
  }

  /** False when the part has changed before this change is proposed. */
  #changePart(transaction: string, part: VotingPart, state: VotingState): Promise<boolean> {
    const before = part.state;
    if (state.kind !== 'prepared') return this.#end(transaction, part, state);
    assert(before.kind === 'prepared', 'only a prepared part votes');
    assert(state.vote.elected >= before.vote.elected, 'the number of a vote never falls');
    const attempted = before.vote.attempt?.number ?? 0;
    assert((state.vote.attempt?.number ?? 0) >= attempted, 'no attempt replaces a later attempt');
    const value = encodeRecord({ kind: 'vote', vote: state.vote });
    return this.#write([{ type: 'put', key: voteKey(transaction), value }], () => {
      if (part.state !== before || this.#parts.get(transaction) !== part) return false;
      part.state = state;
      if (state.vote.elected > coordinatorNumber) part.isOrphan = true;
      return true;
    });
  }

  async #end(transaction: string, part: VotingPart, state: VotingState): Promise<boolean> {
    const { locks, meter, nowMs, nextIndex } = this.#deps;
    const { state: before, operations, position } = part;
    if (before.kind === 'written') {
      this.#drop(transaction);
      this.#deps.forget(transaction);
      return true;
    }
    assert(before.kind === 'prepared', 'only a prepared part is written or aborted');
    const isWritten = state.kind === 'written';
    const key = recordKey(transaction);
    const record: CommandOperation = isWritten
      ? { type: 'put', key, value: encodeRecord({ kind: 'finished', position }) }
      : { type: 'del', key };
    const vote = { type: 'del', key: voteKey(transaction) } as const;
    const lock = must(part.lock, 'a part that ends has locks');
    let endsAt = 0;
    const propose = (): boolean => {
      if (part.state !== before || this.#parts.get(transaction) !== part) return false;
      assert(lock.index >= 0, 'a voting part ends under its lock');
      part.state = state;
      part.operations = [];
      if (!isWritten) this.#drop(transaction);
      // A commit without an election came from the coordinator, which will not ask for it.
      if (!isWritten || before.vote.elected > coordinatorNumber) {
        this.#verdicts.set(transaction, isWritten ? 'commit' : 'abort');
        evictOldest(this.#verdicts, limits.recentVerdictsMax);
      }
      endsAt = nextIndex();
      return true;
    };
    const proposed = () => locks.release(lock, isWritten ? endsAt : null);
    const delayed = (): void => {
      part.isOrphan = true;
    };
    const command = [...(isWritten ? operations : []), record, vote];
    if (!(await this.#write(command, propose, { proposed, delayed }))) return false;
    if (isWritten) locks.ended(lock, endsAt);
    this.#deps.ended?.(operations, isWritten);
    if (position.rank > 0) return true;
    if (isWritten) meter.voting.committed((nowMs() - part.sinceMs) / 1000);
    else meter.voting.aborted();
    return true;
  }

  /** Logs the operations unless `propose` returns false. Resolves with whether they were logged. */
  async #write(
    operations: readonly CommandOperation[],
    propose: () => boolean,
    callbacks: Pick<TickWrite, 'proposed' | 'delayed'> = {},
  ): Promise<boolean> {
    let isStale = false;
    const check = (): void => {
      isStale = !propose();
      if (isStale) throw keysLocked();
    };
    try {
      await this.#deps.write({ ...callbacks, operations, check });
    } catch (error) {
      if (!isStale) throw error;
    }
    return !isStale;
  }

  #add(
    transaction: string,
    position: ParticipantPosition,
    state: VotingState,
    operations: readonly CommandOperation[],
    lock: Lock | null,
  ): VotingPart {
    const part: VotingPart = {
      number: this.#deps.nextNumber(),
      position,
      lock,
      state,
      operations,
      isOrphan: false,
      sweepsLeft: sweepsMax + position.rank + (lock?.graceMs ?? 0) / sweepMs,
      elected: 0,
      sinceMs: this.#deps.nowMs(),
    };
    this.#parts.set(transaction, part);
    this.#deps.meter.active(1);
    return part;
  }

  #drop(transaction: string): void {
    if (this.#parts.delete(transaction)) this.#deps.meter.active(-1);
  }

  /** Resolves abandoned transactions. A leader calls it every `sweepMs` while it has parts. */
  sweep(): void {
    for (const part of this.#parts.values()) part.sweepsLeft--;
    // Separately, so that parts with locks do not wait behind those that need a leaderless shard.
    void this.#resolveDue('prepared');
    void this.#resolveDue('written');
  }

  async #resolveDue(kind: 'prepared' | 'written'): Promise<void> {
    const ending = this.#ending;
    if (ending.has(kind)) return;
    ending.add(kind);
    const due = [...this.#parts].filter(([, { state, sweepsLeft }]) => {
      return state.kind === kind && sweepsLeft < 0;
    });
    await inParallel(due.length, resolvedAtOnce, async (at) => {
      const [transaction, part] = must(due[at], 'it is due');
      if (this.#parts.get(transaction) !== part || part.state.kind !== kind) return;
      try {
        if (kind === 'prepared') await this.#takeOver(transaction, part);
        else await this.#forget(transaction, part);
      } catch (error) {
        // This replica lost leadership.
        if (!isThemisError(error)) throw error;
      }
    });
    ending.delete(kind);
  }

  /** Holds an election and sends its verdict to all shards. Null if too few shards agree. */
  async #takeOver(transaction: string, part: VotingPart): Promise<CommitVerdict | null> {
    const { state, position } = part;
    if (state.kind !== 'prepared') return null;
    const { vote } = state;
    this.#deps.meter.voting.takenOver(vote.attempt === null ? 'prepare' : 'pre-commit');
    part.sweepsLeft = sweepsRestored + position.rank;
    const voters = this.#votersOf(transaction, part);
    // A peer may have sent the highest number that a record can store.
    const number = Math.min(Math.max(vote.elected, part.elected) + 1, Number.MAX_SAFE_INTEGER);
    const held = breakAt('commit: recovery');
    if (held !== null) await held;
    const ending = await elect(voters, number);
    const verdict = verdictOf(ending);
    if (ending.kind === 'open') part.elected = Math.max(number, ending.elected);
    if (verdict === null) return null;
    const isEnough = (answers: ReadonlyMap<number, VotingAnswer>) =>
      isLogged(answers, position.shards.length);
    await answersOf(voters, { kind: 'finish', verdict }, isEnough);
    return verdict;
  }

  /** Sends the commit to all shards, and has them delete their records once all have applied it. */
  async #forget(transaction: string, part: VotingPart): Promise<void> {
    const { position } = part;
    const voters = this.#votersOf(transaction, part);
    part.sweepsLeft = part.isOrphan ? sweepsRestored + position.rank : sweepsLeaderless;
    const finish = { kind: 'finish', verdict: 'commit' } as const;
    const answers = await answersOf(voters, finish, () => false);
    if (answers.size === position.shards.length)
      await answersOf(voters, { kind: 'forget' }, () => false);
    // Scans need not wait: a leaderless shard serves no reads, and its next leader restores the
    // locks first.
    else part.isOrphan = false;
  }

  #votersOf(transaction: string, { position }: VotingPart): Voters {
    const reach = this.#deps.reach();
    if (reach === null) throw keysLocked();
    const { shards } = position;
    return { shards, ask: (shard, message) => reach(shard).ask(transaction, message) };
  }
}
