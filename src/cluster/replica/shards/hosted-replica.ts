/** A replica in the node's driver: delivers its effects to its listener and to waiting callers. */

import type {
  EntryBlock,
  GroupRole,
  MemberName,
  Membership,
  NodeGroupEffect,
  PaxosGroup,
  RecoveredGroup,
  SnapshotPart,
  SnapshotProgress,
} from '../../../protocols/consensus/index.js';
import { assert, ThemisError } from '../../../runtime/base/index.js';
import { notLeader } from '../../../store/contract/index.js';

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

/** Invariant: committed entries are delivered once, in order, with a gap only after `skipTo`. */
export class HostedReplica {
  readonly group: number;
  readonly replica: PaxosGroup;
  readonly listener: GroupListener;
  readonly requests: Requests;
  /** The newest journal record at the time when the replica was hosted. */
  readonly firstSequence: number;
  /** Records appended to the journal since the replica was hosted. */
  appends = 0;
  /** The last committed entry that the listener has received. */
  #deliveredIndex: number;

  constructor(
    parts: Pick<HostedReplica, 'group' | 'replica' | 'listener' | 'requests'>,
    started: RecoveredGroup,
  ) {
    this.group = parts.group;
    this.replica = parts.replica;
    this.listener = parts.listener;
    this.requests = parts.requests;
    this.firstSequence = started.sequence;
    this.#deliveredIndex = started.baseIndex;
  }

  /** A snapshot has replaced the entries up to `index`. */
  skipTo(index: number): void {
    this.#deliveredIndex = Math.max(this.#deliveredIndex, index);
  }

  deliver(effect: DeliveredEffect): void {
    const { listener, requests } = this;
    switch (effect.type) {
      case 'commit':
        this.#committed(effect.index);
        break;
      case 'role':
        if (effect.role.kind !== 'leader') requests.leadershipLost();
        listener.role(effect.role);
        break;
      case 'proposalsLost':
        listener.proposalsLost(effect.fromIndex);
        break;
      case 'readReady':
        requests.readReady(effect.id, effect.index);
        break;
      case 'readFailed':
        requests.readFailed(effect.id, this.replica.leader);
        break;
      case 'membership':
        if (effect.committed) requests.changed();
        listener.membership(effect.membership, effect.committed);
        break;
      case 'membershipRefused':
        requests.changeRefused(effect.why);
        break;
      case 'transferEnded':
        requests.transferEnded(effect.done);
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
      case 'stateDiverged':
        listener.stateDiverged(effect.index);
        break;
    }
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

interface RequestWaiter<T> {
  readonly resolve: (value: T) => void;
  readonly reject: (error: ThemisError) => void;
}

/**
 * Pending requests at one replica: reads, leadership transfers and membership changes.
 *
 * Invariants: each request settles exactly once; `fail` settles all of them.
 */
export class Requests {
  readonly reads = new Map<number, RequestWaiter<number>>();
  readonly transfers: ((done: boolean) => void)[] = [];
  readonly changes: RequestWaiter<void>[] = [];
  readonly #begins: RequestWaiter<void>[] = [];
  #isJournalled: boolean;

  /** `isJournalled`: the replica had a journal before this start. */
  constructor(isJournalled: boolean) {
    this.#isJournalled = isJournalled;
  }

  /** Resolves when the first record of the replica's journal is durable. */
  whenJournalled(): Promise<void> {
    if (this.#isJournalled) return Promise.resolve();
    return new Promise((resolve, reject) => this.#begins.push({ resolve, reject }));
  }

  /** Called after each durable record. */
  journalled(): void {
    if (this.#isJournalled) return;
    this.#isJournalled = true;
    for (const { resolve } of this.#begins.splice(0)) resolve();
  }

  readReady(id: number, index: number): void {
    this.reads.get(id)?.resolve(index);
    this.reads.delete(id);
  }

  readFailed(id: number, leader: number | null): void {
    this.reads.get(id)?.reject(notLeader(leader));
    this.reads.delete(id);
  }

  transferEnded(done: boolean): void {
    this.transfers.shift()?.(done);
  }

  /** Resolves the oldest pending membership change; only one runs at a time. */
  changed(): void {
    this.changes.shift()?.resolve();
  }

  changeRefused(why: string): void {
    const message = `The change of the membership was refused: ${why}.`;
    this.changes.pop()?.reject(new ThemisError('THEMIS_UNAVAILABLE', message));
  }

  /** Another leader may still commit a pending change. */
  leadershipLost(): void {
    if (this.changes.length === 0) return;
    const message = 'Leadership was lost before the change was committed; look at the membership.';
    const error = new ThemisError('THEMIS_OUTCOME_UNKNOWN', message);
    for (const { reject } of this.changes.splice(0)) reject(error);
  }

  fail(error: ThemisError): void {
    const all = [...this.reads.values(), ...this.changes, ...this.#begins.splice(0)];
    for (const { reject } of all) reject(error);
    for (const resolve of this.transfers) resolve(false);
    this.reads.clear();
    this.changes.length = 0;
    this.transfers.length = 0;
  }
}

export function stopped(): ThemisError {
  return new ThemisError('THEMIS_NOT_LEADER', 'This node takes part no more; ask another one.');
}

export function diverged(group: number, index: number, why: string): ThemisError {
  return new ThemisError(
    'THEMIS_LOG_CORRUPT',
    `Group ${group} disagrees at index ${index}: ${why}. This node takes part no more; remove it ` +
      'and let it join as a new member.',
  );
}
