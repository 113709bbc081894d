/** One group in the node's driver: delivers its effects to its listener and to waiting callers. */

import {
  type EntryBlock,
  type GroupRole,
  journalBaseOf,
  type MemberName,
  type Membership,
  type NodeGroupEffect,
  type PaxosGroup,
  type RangeMessage,
  type RecoveredGroup,
  type SnapshotPart,
  type SnapshotProgress,
} from '../../../protocols/consensus/index.ts';
import { assert, Deferred, ThemisError } from '../../../runtime/base/index.ts';
import { notLeader } from '../../../store/contract/index.ts';

/**
 * The events that a node's driver delivers to the consumer of a replica, usually a state machine.
 */
export interface GroupListener {
  /** Entries up to `index` are committed. The first call begins after the base. */
  committed(blocks: readonly EntryBlock[], index: number): void;
  role(role: GroupRole): void;
  /** Local proposals from this index on have an unknown outcome; no more are accepted. */
  proposalsLost(fromIndex: number): void;
  membership(membership: Membership, isCommitted: boolean): void;
  /**
   * True while the listener has no room; the driver drops incoming entries of the group meanwhile.
   */
  readonly isBusy: boolean;
  /** The driver has dropped entries because `isBusy`; the leader sends them again. */
  entriesDropped?(): void;
  /** Committed entries from the disk, for a member; null if it needs a snapshot. Never rejects. */
  readEntries?(to: number, first: number): Promise<EntryBlock | null>;
  /** A member needs a snapshot that covers the entry `first`. */
  sendSnapshot(to: number, first: number): void;
  /** A part of a snapshot from the leader, and a member's progress in receiving one. */
  snapshotPart(from: MemberName, message: SnapshotPart): void;
  snapshotProgress(from: MemberName, message: SnapshotProgress): void;
  range?(from: MemberName, message: RangeMessage): void;
  /** The driver asks for no snapshot while the journal pins fewer bytes of the log. Default 0. */
  readonly pinnableBytes?: number;
  /** The driver needs a snapshot of the state in order to truncate the log. */
  compactionWanted(): void;
  /**
   * Like `compactionWanted`, but only for a linked snapshot, which would shorten the next start.
   */
  linksWanted?(): void;
  /** A quorum of the members has another state at this index. */
  stateDiverged(index: number): void;
  /** The replica has stopped after an error. */
  failed(error: ThemisError): void;
}

/** The effects for the listener; the driver performs the excluded ones itself. */
type DeliveredEffect = Exclude<
  NodeGroupEffect,
  { type: 'append' | 'truncateJournal' | 'diverged' | 'readEntries' }
>;

interface RequestWaiter<T> {
  readonly resolve: (value: T) => void;
  readonly reject: (error: ThemisError) => void;
}

/**
 * Invariants: committed entries are delivered once, in order, with a gap only after `skipTo`; each
 * request settles exactly once, and `fail` settles all of them.
 */
export class DrivenGroup {
  readonly group: number;
  readonly replica: PaxosGroup;
  readonly listener: GroupListener;
  /** Pending requests: reads by their id, leadership transfers and membership changes. */
  readonly reads = new Map<number, RequestWaiter<number>>();
  readonly transfers: ((done: boolean) => void)[] = [];
  readonly changes: RequestWaiter<void>[] = [];
  /** The last record that was appended to the journal since the group was added, or 0. */
  appendedSequence = 0;
  /** The last entry that the listener has in a snapshot, or has shed on a full disk. */
  #releasedIndex: number;
  /** The last committed entry that the listener has received. */
  #deliveredIndex: number;
  /** The last record that a caller may wait for, until that record is durable. */
  #awaited: { readonly sequence: number; readonly durable: Deferred } | null;

  /** `awaitedSequence` is null if the group is added with durable records only. */
  constructor(
    { group, replica, listener }: Pick<DrivenGroup, 'group' | 'replica' | 'listener'>,
    recovered: RecoveredGroup,
    awaitedSequence: number | null,
  ) {
    this.group = group;
    this.replica = replica;
    this.listener = listener;
    this.#deliveredIndex = recovered.baseIndex;
    this.#releasedIndex = journalBaseOf(recovered);
    this.#awaited =
      awaitedSequence === null ? null : { sequence: awaitedSequence, durable: new Deferred() };
  }

  /** Resolves when the first records of the replica's journal are durable. */
  whenJournalled(): Promise<void> {
    return this.#awaited?.durable.promise ?? Promise.resolve();
  }

  /** Resolves when all appended records are durable. Those up to `durableSequence` are already. */
  whenSynced(durableSequence: number): Promise<void> {
    const sequence = this.appendedSequence;
    if (sequence > durableSequence) {
      this.#awaited = { sequence, durable: this.#awaited?.durable ?? new Deferred() };
    }
    return this.whenJournalled();
  }

  /** Called after each durable record. */
  journalled(sequence: number): void {
    if (this.#awaited === null || sequence < this.#awaited.sequence) return;
    this.#awaited.durable.resolve();
    this.#awaited = null;
  }

  /** A snapshot has replaced the entries up to `index`. */
  skipTo(index: number): void {
    this.#deliveredIndex = Math.max(this.#deliveredIndex, index);
    this.released(index);
  }

  /** The listener needs the entries up to `index` no more. */
  released(index: number): void {
    this.#releasedIndex = Math.max(this.#releasedIndex, index);
  }

  /** Whether the journal has every entry that a rebuild of the listener's state needs. */
  get continuesSnapshot(): boolean {
    return this.replica.journalBase <= this.#releasedIndex;
  }

  deliver(effect: DeliveredEffect): void {
    const { listener, reads, changes } = this;
    switch (effect.type) {
      case 'commit':
        this.#committed(effect.index);
        break;
      case 'role':
        if (effect.role.kind !== 'leader') this.#leadershipLost();
        listener.role(effect.role);
        break;
      case 'proposalsLost':
        listener.proposalsLost(effect.fromIndex);
        break;
      case 'readReady':
        reads.get(effect.id)?.resolve(effect.index);
        reads.delete(effect.id);
        break;
      case 'readFailed':
        reads.get(effect.id)?.reject(notLeader(this.replica.leader));
        reads.delete(effect.id);
        break;
      case 'membership':
        // Resolves the oldest pending change; only one runs at a time.
        if (effect.committed) changes.shift()?.resolve();
        listener.membership(effect.membership, effect.committed);
        break;
      case 'membershipRefused':
        changes.pop()?.reject(changeRefused(effect.why));
        break;
      case 'transferEnded':
        this.transfers.shift()?.(effect.done);
        break;
      case 'sendSnapshot':
        listener.sendSnapshot(effect.to, effect.first);
        break;
      case 'snapshotPart':
        listener.snapshotPart(effect.from, effect.message);
        break;
      case 'snapshotProgress':
        listener.snapshotProgress(effect.from, effect.message);
        break;
      case 'range':
        listener.range?.(effect.from, effect.message);
        break;
    }
  }

  fail(error: ThemisError): void {
    for (const { reject } of [...this.reads.values(), ...this.changes.splice(0)]) reject(error);
    this.reads.clear();
    this.#awaited?.durable.reject(error);
    for (const resolve of this.transfers.splice(0)) resolve(false);
  }

  /** Another leader may still commit a pending change. */
  #leadershipLost(): void {
    if (this.changes.length === 0) return;
    const message = 'Leadership was lost before the change was committed; look at the membership.';
    const error = new ThemisError('THEMIS_OUTCOME_UNKNOWN', message);
    for (const { reject } of this.changes.splice(0)) reject(error);
  }

  #committed(index: number): void {
    const first = this.#deliveredIndex + 1;
    if (index < first) return;
    const blocks = this.replica.blocksBetween(first, index);
    const isWhole = blocks[0]?.firstIndex === first && blocks.at(-1)?.lastIndex === index;
    assert(isWhole, 'committed entries are kept until they are delivered');
    this.#deliveredIndex = index;
    this.listener.committed(blocks, index);
  }
}

function changeRefused(why: string): ThemisError {
  return new ThemisError('THEMIS_UNAVAILABLE', `The change of the membership was refused: ${why}.`);
}

export function stopped(): ThemisError {
  return new ThemisError('THEMIS_NOT_LEADER', 'This node takes part no more; ask another one.');
}

export function diverged(group: number, why: string): ThemisError {
  return new ThemisError('THEMIS_LOG_CORRUPT', `In shard ${group}, ${why}.`);
}
