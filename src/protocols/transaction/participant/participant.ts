/**
 * A shard leader's parts of cross-shard transactions. The shard that decides a transaction is its
 * home; the others follow home's decision.
 *
 *   at home     locked -> deciding -> committed -> written -> forgotten
 *   elsewhere   prepared -> written, or aborted
 *   one round   locked -> staged -> written -> forgotten, or aborted
 *
 * Keys are locked in memory. `prepared` and `committed` parts also have a log record, from which
 * the next leader restores the locks before it serves. A transaction commits only under a lock
 * granted by the current leader: if home has neither lock nor record it never commits, so no abort
 * record is needed.
 *
 * Normally the coordinator finishes a transaction. orphans.ts resolves abandoned transactions.
 */

import { assert, must, probe, ThemisError } from '../../../runtime/base/index.ts';
import type { TimerHandle, Timers } from '../../../runtime/io/index.ts';
import {
  type CommandOperation,
  EncodedOperations,
  readCommand,
  writtenNames,
} from '../common/command-operations.ts';
import { sweepMs } from '../common/cross-shard-commit.ts';
import { type KeyLocks, keysLocked, type Lock, type LockedKeys } from '../common/key-locks.ts';
import { CommitGrace } from '../common/long-commit.ts';
import type { AbortReason, TransactionMeter } from '../common/metrics.ts';
import {
  type DecidedRecord,
  decodeRecordHead,
  encodeRecord,
  isVotingRecord,
  recordKey,
  transactionOf,
} from '../common/record.ts';
import { type TickWrite, TickWrites, type TickWritesDeps } from '../common/tick-writes.ts';
import {
  type PartsOfShard,
  type PartsWanted,
  type TransactionPart,
  unfinishedPageParts,
} from '../common/unfinished-transactions.ts';
import type { VotingAnswer, VotingMessage } from '../common/voting-messages.ts';
import type { WriteCheck } from '../common/write-check.ts';
import { VotingParts } from '../three-phase/voting-parts.ts';
import { type EndWrite, EndWriter, planEndWrite } from './end-write.ts';
import { ForgottenRecords } from './forgotten-records.ts';
import { Orphans } from './orphans.ts';
import {
  isDecided,
  operationsOf,
  type Part,
  type PartEnd,
  type PartOutcome,
  type PartState,
  RestoredStates,
  type StagingProtocol,
  stagingMeter,
  statusOfState,
} from './part-state.ts';
import type { TransactionPeer } from './shard-commits.ts';

export interface ParticipantDeps extends TickWritesDeps {
  readonly locks: KeyLocks;
  /**
   * Throws for operations beyond a limit, and THEMIS_DISK_FULL. Once a part is accepted, nothing
   * may refuse its end write: the transaction could be committed, and keep its locks for ever.
   */
  readonly checkPart?: (operations: readonly CommandOperation[]) => void;
  /** Throws for a key of another shard. */
  readonly checkOwned?: (operations: readonly CommandOperation[]) => void;
  /** Called when a part's writes are committed, or its abort is final. */
  readonly ended?: (operations: readonly CommandOperation[], isCommitted: boolean) => void;
  /** Log index of the next write. */
  readonly nextIndex: () => number;
  /** Resolves when all proposed writes are committed and leadership is confirmed. */
  readonly confirm: () => Promise<unknown>;
  readonly timers: Timers;
  readonly meter: TransactionMeter;
  /** Monotonic time, in milliseconds. */
  readonly nowMs: () => number;
}

export interface PreparedPart {
  readonly home: number;
  readonly keys: LockedKeys;
  readonly operations: readonly CommandOperation[];
}

/** Sweeps that a part survives before it counts as abandoned. */
const sweepsMax = 4;

const noReads: LockedKeys['reads'] = { keys: [], spans: [] };
const done = Promise.resolve();

/**
 * Invariants:
 * - A transaction's part is in `#parts` or in `#voting`, never in both.
 * - Only a `locked` part, which has no record, is aborted without a log write.
 * - A decided part is never aborted, and its record is deleted only after its writes are applied.
 * - A name is in use until its record is deleted.
 * - A part has its lock until its writes are proposed, and every lock belongs to a part.
 * - The sweep runs only while this replica leads, and whenever a leader has parts.
 */
export class Participant implements TransactionPeer, PartsOfShard {
  readonly grace = new CommitGrace();
  readonly #deps: ParticipantDeps;
  readonly #parts = new Map<string, Part>();
  readonly #voting: VotingParts;
  readonly #writes: TickWrites;
  readonly #ends: EndWriter;
  /**
   * Returns a proxy for another shard; null unless this replica leads. Each leadership term has a
   * new function, so comparing functions detects a change of term.
   */
  #reach: ((shard: number) => TransactionPeer) | null = null;
  #sweeps: TimerHandle | null = null;
  readonly #orphans: Orphans;
  readonly #forgotten: ForgottenRecords;
  readonly #restored = new RestoredStates();
  #lastNumber = 0;

  constructor(deps: ParticipantDeps) {
    this.#deps = deps;
    this.#writes = new TickWrites(deps);
    this.#ends = new EndWriter({
      ...deps,
      writes: this.#writes,
      drop: (part) => this.#dropPart(part),
      failed: (part) => {
        part.sweeps = sweepsMax;
      },
      term: () => this.#reach,
      confirm: () => this.#confirm(),
    });
    this.#forgotten = new ForgottenRecords(
      this.#writes,
      deps.timers,
      () => this.#orphans.queue.hasBacklog,
    );
    this.#orphans = new Orphans({
      partOf: (transaction) => this.#parts.get(transaction),
      reach: () => this.#reach,
      abort: (transaction) => this.#abort(transaction, 'abandoned'),
      finishAll: (ends) => this.finishAll(ends),
      finishParts: (outcomes) => this.#finishParts(outcomes),
      forget: (part) => this.#forget(part),
      confirm: () => this.#confirm(),
    });
    this.#voting = new VotingParts({
      ...deps,
      reach: () => this.#reach,
      nextNumber: () => ++this.#lastNumber,
      locked: {
        get: (transaction) => {
          const state = this.#parts.get(transaction)?.state;
          return state?.kind === 'locked' ? state.part : undefined;
        },
        handOver: (transaction) => must(this.#drop(transaction), 'a locked part').lock,
        abort: (transaction) => this.#abort(transaction, 'abandoned'),
      },
      write: (write) => this.#writes.add(write),
      forget: (transaction) => this.#forgotten.add(transaction),
      confirm: () => this.#confirm(),
    });
  }

  /** Transactions that have a lock or a record here. */
  get open(): number {
    return this.#parts.size + this.#voting.open;
  }

  /** The age of the oldest part, without the extra time of a long commit; 0 without parts. */
  get oldestMs(): number {
    let sinceMs = this.#voting.oldestSinceMs;
    for (const { begunMs, lock } of this.#parts.values()) {
      sinceMs = Math.min(sinceMs, begunMs + lock.graceMs);
    }
    return Math.max(0, this.#deps.nowMs() - sinceMs);
  }

  /**
   * Proposes the pending writes of this tick. Returns false while a part is an orphan: its writes
   * may be applied here at another time than in the other shards, so a cut could see only some of
   * them.
   */
  settle(): boolean {
    this.#writes.flush();
    for (const { isOrphan } of this.#parts.values()) if (isOrphan) return false;
    return this.#voting.isSettled;
  }

  /** For the simulator, between two ticks. */
  checkInvariants(): void {
    const { locks } = this.#deps;
    locks.checkInvariants();
    this.#writes.checkInvariants();
    this.#voting.checkInvariants();
    this.#orphans.queue.checkInvariants();
    let locking = this.#voting.prepared;
    for (const [transaction, { state, operations, lock, isDropped, isCommitted }] of this.#parts) {
      assert(!isDropped, 'a dropped part is not listed');
      assert(!this.#voting.has(transaction), 'a part has one protocol');
      assert(!this.#forgotten.has(transaction), 'no deletion awaits the record of a part');
      assert(isCommitted === (isDecided(state) || null), 'a listed part is undecided or committed');
      assert(lock.index >= 0 || operations.length === 0, 'unapplied writes are locked');
      if (lock.index >= 0) locking++;
    }
    assert(locking === locks.count, 'every lock belongs to a part');
    if (this.#reach === null) assert(this.#sweeps === null, 'a follower has no sweep');
    else assert(this.#sweeps !== null || this.open === 0, 'a leader with parts sweeps');
  }

  /** Restores a record of an earlier leader, before this replica serves. */
  restore(key: Uint8Array, value: Buffer): void {
    probe('transaction part restored');
    assert(this.#reach === null, 'parts are restored before the leader serves');
    const transaction = transactionOf(key);
    const record = decodeRecordHead(value);
    if (record.kind === 'enlisted') {
      this.#voting.restore(transaction, {
        ...record,
        operations: readCommand(record.operations, 0),
      });
    } else if (isVotingRecord(record)) {
      this.#voting.restore(transaction, record);
    } else {
      this.#restore(transaction, record);
    }
  }

  /** Called when this replica starts serving as leader. */
  start(reach: (shard: number) => TransactionPeer): void {
    this.#reach = (shard) => reach(shard);
    this.#restored.clear();
    this.#voting.start();
    for (const part of this.#parts.values()) this.#orphans.queue.add(part);
    if (this.open > 0) this.#keepSweeping();
  }

  /** Called when this replica loses leadership. */
  stop(): void {
    this.#reach = null;
    const { meter } = this.#deps;
    meter.active(-this.#parts.size);
    for (const part of this.#parts.values()) {
      part.isDropped = true;
      if (part.state.kind === 'staged') stagingMeter(meter, part).intents(-part.operations.length);
    }
    this.#parts.clear();
    this.#restored.clear();
    this.#orphans.queue.clear();
    this.#voting.stop();
    this.#forgotten.clear();
    this.#sweeps?.cancel();
    this.#sweeps = null;
    this.#deps.locks.reset();
  }

  /** Locks keys in memory only. Throws THEMIS_TRANSACTION_CONFLICT. */
  lock(transaction: string, { keys, operations }: Omit<PreparedPart, 'home'>): void {
    this.#deps.checkPart?.(operations);
    this.#deps.checkOwned?.(operations);
    let lock = this.#take(transaction, keys);
    if (lock === null) {
      // A pending write of this tick may release the conflicting lock.
      this.#writes.flush();
      lock = this.#take(transaction, keys);
      if (lock === null) throw keysLocked();
    }
    const part = { reads: keys.reads, operations };
    this.#add(transaction, { kind: 'locked', part }, operations, lock);
  }

  /** Locks keys and logs the part, except at home. Rejects with THEMIS_TRANSACTION_CONFLICT. */
  async prepare(
    transaction: string,
    { home, keys, operations }: PreparedPart,
    check: () => void,
  ): Promise<void> {
    const { nowMs, meter } = this.#deps;
    this.#deps.checkPart?.(operations);
    const startMs = nowMs();
    const value = encodeRecord({ kind: 'prepared', home, reads: keys.reads, operations });
    await this.#writes.add({
      operations: [{ type: 'put', key: recordKey(transaction), value }],
      check: () => {
        check();
        this.#deps.checkOwned?.(operations);
        const lock = this.#take(transaction, keys);
        if (lock === null) throw keysLocked();
        this.#add(transaction, { kind: 'prepared', home }, operations, lock);
      },
    });
    meter.answered('prepare', (nowMs() - startMs) / 1000);
  }

  /** Logs the commit at the home shard. With `writes`, the same entry applies home's writes. */
  async decide(
    transaction: string,
    others: readonly number[],
    options: WriteCheck,
    writes = false,
  ): Promise<void> {
    const part = this.#parts.get(transaction);
    if (part?.state.kind !== 'locked') throw keysLocked();
    const value = encodeRecord({
      kind: 'committed',
      others,
      operations: writes ? [] : operationsOf(part),
    });
    const before = part.state;
    const written = writes
      ? this.#logWithWrites(part, value, options)
      : this.#log(part, 'deciding', value, options);
    part.state = { kind: 'deciding', written };
    try {
      await written;
      assert(part.state.kind === 'deciding', 'no call changes a part during its decision');
      part.state = { kind: 'committed', others };
      part.isCommitted = true;
      const { nowMs, meter } = this.#deps;
      meter.committed((nowMs() - part.sinceMs) / 1000);
      part.sinceMs = nowMs();
    } catch (error) {
      // The write was refused, or its outcome is unknown and the next leader resolves it.
      part.state = before;
      throw error;
    }
  }

  /** Logs a part whose keys are already locked. See coordinator/percolator.ts. */
  async stage(
    transaction: string,
    home: number,
    others: readonly number[],
    options: WriteCheck,
    protocol: StagingProtocol = 'percolator',
  ): Promise<void> {
    const part = this.#parts.get(transaction);
    if (part?.state.kind !== 'locked') throw keysLocked();
    part.stagedFor = protocol;
    const state = { kind: 'staged', home, others } as const;
    const value = encodeRecord({ ...state, operations: operationsOf(part) });
    const meter = stagingMeter(this.#deps.meter, part);
    const check = (): void => {
      options.check();
      part.state = state;
      meter.intents(part.operations.length);
    };
    await this.#log(part, 'locked', value, { ...options, check });
    meter.staged((this.#deps.nowMs() - part.sinceMs) / 1000);
  }

  /** Logs the record of a part whose keys are locked, unless another call has changed the part. */
  #log(
    part: Part,
    expected: 'locked' | 'deciding',
    value: Uint8Array,
    write: Omit<TickWrite, 'operations'>,
    own: readonly CommandOperation[] = [],
  ): Promise<void> {
    const check = (): void => {
      if (part.isDropped || part.state.kind !== expected) throw keysLocked();
      write.check();
    };
    const operations = [...own, { type: 'put', key: recordKey(part.transaction), value }] as const;
    return this.#writes.add({ ...write, operations, check });
  }

  async #logWithWrites(part: Part, value: Uint8Array, options: WriteCheck) {
    const { locks, nextIndex } = this.#deps;
    const operations = operationsOf(part);
    let endsAt = 0;
    const check = (): void => {
      options.check();
      endsAt = nextIndex();
      assert(part.lock.index >= 0, 'home writes under its lock');
      part.operations = [];
    };
    const proposed = () => locks.release(part.lock, endsAt);
    await this.#log(part, 'deciding', value, { ...options, check, proposed }, operations);
    locks.ended(part.lock, endsAt);
    this.#deps.ended?.(operations, true);
  }

  /**
   * Applies or discards the part's writes, and resolves when that is committed. The write is
   * proposed in this tick if the log has room.
   */
  finish(transaction: string, isCommitted: boolean): Promise<void> {
    const end = this.#planEnd(this.#parts.get(transaction), isCommitted);
    if (end === 'ended') return this.#confirm();
    return end === 'unlogged' ? done : this.#ends.write(end);
  }

  finishAll(ends: readonly PartEnd[]): Promise<void> {
    const named = new Set<Part>();
    const outcomes: PartOutcome[] = [];
    for (const { transaction, isCommitted } of ends) {
      const part = this.#parts.get(transaction);
      if (part !== undefined && named.has(part)) continue;
      if (part !== undefined) named.add(part);
      outcomes.push({ part, isCommitted });
    }
    return this.#finishParts(outcomes);
  }

  /** No part may be named twice. */
  async #finishParts(outcomes: readonly PartOutcome[]): Promise<void> {
    const planned: EndWrite[] = [];
    let hasEnded = false;
    for (const { part, isCommitted } of outcomes) {
      const end = this.#planEnd(part, isCommitted);
      if (end === 'ended') hasEnded = true;
      else if (end !== 'unlogged') planned.push(end);
    }
    await this.#ends.writeAll(planned);
    if (hasEnded) await this.#confirm();
  }

  /**
   * Returns the write that finishes a part. `ended`: an earlier write, possibly uncommitted, has
   * finished it. `unlogged`: no write is needed.
   */
  #planEnd(part: Part | undefined, isCommitted: boolean): EndWrite | 'ended' | 'unlogged' {
    if (part === undefined || part.isDropped) return isCommitted ? 'ended' : 'unlogged';
    const { transaction, state } = part;
    if (state.kind === 'locked') this.#abort(transaction, 'refused');
    if (state.kind === 'locked' || state.kind === 'deciding') return 'unlogged';
    // A late abort cannot undo a commit.
    if (isDecided(state) && !isCommitted) return 'unlogged';
    return planEndWrite(part, state, isCommitted) ?? 'ended';
  }

  /** Queues the record for deletion, once every shard has written. Ignores an unwritten part. */
  forget(transaction: string): void {
    const part = this.#parts.get(transaction);
    if (part !== undefined) this.#forget(part);
  }

  #forget(part: Part): void {
    if (part.isDropped || !isDecided(part.state) || part.operations.length > 0) return;
    this.#dropPart(part);
    if (part.state.kind === 'committed') {
      this.#deps.meter.written((this.#deps.nowMs() - part.sinceMs) / 1000);
    }
    this.#deps.locks.release(part.lock, null);
    this.#forgotten.add(part.transaction);
  }

  ask(transaction: string, message: VotingMessage): Promise<VotingAnswer> {
    return this.#voting.answer(transaction, message);
  }

  areCommitted(transactions: readonly string[]): Promise<boolean[]> {
    return this.#orphans.areCommitted(transactions);
  }

  areStaged(transactions: readonly string[]): Promise<boolean[]> {
    return this.#orphans.areStaged(transactions);
  }

  async parts(wanted: PartsWanted): Promise<TransactionPart[]> {
    await this.#confirm();
    if ('id' in wanted) {
      const part = this.#parts.get(wanted.id);
      if (part === undefined) return this.#voting.statusOf(wanted.id);
      return [this.#statusOf(wanted.id, part)];
    }
    const page: TransactionPart[] = [];
    for (const [transaction, part] of this.#parts) {
      if (part.number <= wanted.after) continue;
      page.push(this.#statusOf(transaction, part));
      if (page.length === unfinishedPageParts) break;
    }
    page.push(...this.#voting.statusPage(wanted.after, unfinishedPageParts));
    return page.sort((a, b) => a.number - b.number).slice(0, unfinishedPageParts);
  }

  async resolve(transaction: string): Promise<boolean | null> {
    const part = this.#parts.get(transaction);
    if (part?.state.kind === 'deciding') await part.state.written;
    try {
      await this.#orphans.endNow(transaction);
    } catch (error) {
      // Ignore the error if a concurrent call has determined the outcome.
      if (part?.isCommitted == null) throw error;
    }
    const voted = part === undefined ? await this.#voting.resolve(transaction) : null;
    await this.#confirm();
    return part?.isCommitted ?? voted;
  }

  /**
   * Rejects unless this replica has remained leader. Only then are its answers final: no other
   * leader can have a part that is missing or finished here.
   */
  async #confirm(): Promise<void> {
    const reach = this.#reach;
    await this.#deps.confirm();
    if (reach !== null && reach === this.#reach) return;
    throw new ThemisError('THEMIS_NOT_LEADER', 'Leadership was lost; ask the next leader.');
  }

  /** A remote coordinator chooses the name, so one that is in use is refused like a conflict. */
  #take(transaction: string, keys: LockedKeys): Lock | null {
    if (this.#parts.has(transaction) || this.#voting.has(transaction)) return null;
    return this.#forgotten.has(transaction) ? null : this.#deps.locks.take(keys);
  }

  #add(transaction: string, state: PartState, operations: Part['operations'], lock: Lock): Part {
    const nowMs = this.#deps.nowMs();
    const part: Part = {
      transaction,
      number: ++this.#lastNumber,
      begunMs: nowMs,
      lock,
      state,
      stagedFor: 'percolator',
      operations,
      isOrphan: false,
      isQueued: false,
      isDropped: false,
      // Not -0, which V8 stores as an object of its own.
      sweeps: lock.graceMs === 0 ? 0 : -lock.graceMs / sweepMs,
      sinceMs: nowMs,
      isCommitted: state.kind === 'committed' || state.kind === 'written' ? true : null,
    };
    this.#parts.set(transaction, part);
    this.#deps.meter.active(1);
    // While parts are restored, this replica does not lead yet; `start` begins the sweep.
    if (this.#reach !== null) this.#keepSweeping();
    return part;
  }

  #statusOf(id: string, part: Part): TransactionPart {
    const { number, begunMs, lock } = part;
    const { locks, nowMs } = this.#deps;
    return {
      id,
      number,
      ...statusOfState(part),
      ageMs: Math.floor(nowMs() - begunMs),
      waiting: locks.waitingFor(lock),
    };
  }

  #drop(transaction: string): Part | undefined {
    const part = this.#parts.get(transaction);
    if (part !== undefined) this.#dropPart(part);
    return part;
  }

  #dropPart(part: Part): void {
    assert(!part.isDropped, 'a part is dropped once');
    part.isDropped = true;
    this.#parts.delete(part.transaction);
    this.#deps.meter.active(-1);
  }

  /** Aborts a part that is only locked in memory. Its transaction can then never commit. */
  #abort(transaction: string, reason: AbortReason): void {
    const part = this.#drop(transaction);
    if (part === undefined) return;
    assert(part.state.kind === 'locked', 'only a part without a record is aborted in memory');
    part.isCommitted = false;
    this.#deps.ended?.(operationsOf(part), false);
    this.#deps.meter.aborted(reason);
    this.#deps.locks.release(part.lock, null);
  }

  #restore(transaction: string, record: DecidedRecord<Buffer>): void {
    const state = this.#restored.of(record);
    const isWritten = record.kind === 'written';
    const operations = isWritten ? [] : new EncodedOperations(record.operations);
    const writes = isWritten ? [] : writtenNames(record.operations);
    const reads = record.kind === 'prepared' ? record.reads : noReads;
    const lock = this.#deps.locks.restore({ writes, reads });
    this.#add(transaction, state, operations, lock).isOrphan = true;
    if (record.kind === 'staged') this.#deps.meter.percolator.intents(operations.length);
  }

  #keepSweeping(): void {
    this.#sweeps ??= this.#deps.timers.every(sweepMs, () => this.#sweep());
  }

  /** Queues abandoned transactions for recovery; stops the timer when no parts are left. */
  #sweep(): void {
    assert(this.#reach !== null, 'only a leader sweeps');
    if (this.open === 0) {
      this.#sweeps?.cancel();
      this.#sweeps = null;
    }
    for (const part of this.#parts.values()) {
      if (++part.sweeps > sweepsMax) this.#orphans.queue.add(part);
    }
    this.#orphans.queue.retry();
    this.#voting.sweep();
  }
}
