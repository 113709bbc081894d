/**
 * Decides what a node does on a full disk.
 *
 *   each group here has a quorum with room   the node stores nothing more, and catches up later
 *   a group has none (it is *starved*)       its leader refuses all but deletes, and its members
 *                                            journal what the leader sends into their reserve
 *
 * So a group without room behaves as a plain store does. Gossip carries which disks are full.
 */

import type { Membership } from '../../../protocols/consensus/index.js';
import { ThemisError } from '../../../runtime/base/index.js';
import { limits } from '../../../runtime/config/index.js';
import type { EventRecorder } from '../../../runtime/events/index.js';
import type { TimerHandle, Timers } from '../../../runtime/io/index.js';
import type { Log } from '../../../storage/wal/index.js';

/** The disks of the other nodes. */
export interface PeerDisks {
  readonly fullNodes: ReadonlySet<number>;
  readonly exhaustedNodes: ReadonlySet<number>;
  /** Sends this node's state to the others. */
  round(): Promise<void>;
}

export interface DiskRoomDeps {
  readonly node: number;
  readonly log: Pick<
    Log,
    'isFull' | 'isOverdrawn' | 'isExhausted' | 'spaceLeft' | 'onFull' | 'makeRoom'
  >;
  readonly timers: Timers;
  readonly events: EventRecorder | undefined;
  readonly peers: PeerDisks | undefined;
  readonly groups: () => number;
  readonly membersOf: (group: number) => Membership['members'];
  readonly hears: (node: number) => boolean;
  /** Called repeatedly while the disk is full. */
  readonly relieve: () => void;
  /** Called repeatedly while the journals take too much of the reserve. */
  readonly shed: () => void;
}

/** The directory is small, and adding nodes is a way out. */
const metadataGroup = 0;

export class DiskRoom {
  readonly #deps: DiskRoomDeps;
  /** Runs while the disk is full. */
  #checks: TimerHandle | null = null;
  /** As the other nodes were last told. */
  #wasExhausted = false;
  #isClosed = false;

  constructor(deps: DiskRoomDeps) {
    this.#deps = deps;
    deps.log.onFull = () => {
      this.#filled();
      if (deps.log.isOverdrawn) deps.shed();
    };
  }

  get isFull(): boolean {
    return this.#deps.log.isFull;
  }

  /** Whether the rest of the log is kept for elections. */
  get isExhausted(): boolean {
    return this.#deps.log.isExhausted && this.isFull;
  }

  /** Bytes that may be written before the disk counts as full. */
  get spaceLeft(): number {
    return this.#deps.log.spaceLeft;
  }

  /** Whether the journals may use the space that the log keeps back for deletes. */
  get usesReserve(): boolean {
    if (!this.isFull) return false;
    for (let group = 0; group < this.#deps.groups(); group++) {
      if (this.isStarved(group)) return true;
    }
    return false;
  }

  /** Throws THEMIS_DISK_FULL unless the group's leader may propose more than deletes. */
  checkGrowth(group: number): void {
    if (!this.isFull && !this.#deps.peers?.fullNodes.size) return;
    if (group === metadataGroup || !(this.isStarved(group) || this.usesReserve)) return;
    const full = this.#heardVoters(group).filter((node) => this.#isFullAt(node));
    const message =
      `No space is left for shard ${group}: the disk of node ${full.join(', ')} is full. Delete ` +
      'entries or free space, then write again.';
    throw new ThemisError('THEMIS_DISK_FULL', message);
  }

  /**
   * Throws THEMIS_DISK_FULL unless the group's leader may propose deletes. Elections need the rest
   * of each voter's log, and scans would wait for a delete that cannot be committed.
   */
  checkDeletes(group: number): void {
    const { node: own, peers } = this.#deps;
    if ((!this.isExhausted && !peers?.exhaustedNodes.size) || group === metadataGroup) return;
    const others = this.isStarved(group) ? this.#heardVoters(group) : [];
    const exhausted = others.filter((node) => peers?.exhaustedNodes.has(node));
    if (this.isExhausted && this.usesReserve) exhausted.unshift(own);
    if (exhausted.length === 0) return;
    const message =
      `No space is left for shard ${group}, not even for deletes: other files have filled the ` +
      `disk of node ${exhausted.join(', ')}. Free space there, then write again.`;
    throw new ThemisError('THEMIS_DISK_FULL', message);
  }

  /** Entries of a group that goes on without this node would use up the reserve of the others. */
  declines(group: number): boolean {
    return group !== metadataGroup && this.usesReserve && !this.isStarved(group);
  }

  /** A state has run out of space: releases the log's reserve for it. */
  stateFull(): void {
    // The log reports its failure to its own listener.
    this.#deps.log.makeRoom().catch(() => undefined);
    this.#filled();
  }

  close(): void {
    this.#isClosed = true;
    this.#checks?.cancel();
  }

  /** Whether the group lacks a quorum with room. */
  isStarved(group: number): boolean {
    const voters = this.#deps.membersOf(group).filter(({ role }) => role === 'voter');
    const heard = this.#heardVoters(group);
    const roomy = heard.filter((node) => !this.#isFullAt(node)).length;
    return roomy < heard.length && 2 * roomy <= voters.length;
  }

  #heardVoters(group: number): number[] {
    const { membersOf, hears } = this.#deps;
    return membersOf(group).flatMap(({ node, role }) =>
      role === 'voter' && hears(node) ? node : [],
    );
  }

  #isFullAt(node: number): boolean {
    const { node: own, peers } = this.#deps;
    return node === own ? this.isFull : peers?.fullNodes.has(node) === true;
  }

  #filled(): void {
    if (this.#checks !== null || this.#isClosed) return;
    const { timers, events, peers } = this.#deps;
    this.#checks = timers.every(limits.heartbeatMs, () => this.#check());
    events?.record('error', 'disk full', 'The disk is full; delete entries or free space.');
    // Not within the step of a replica.
    timers.defer(() => void peers?.round());
  }

  #check(): void {
    const { events, peers, relieve } = this.#deps;
    if (this.isFull) {
      if (this.isExhausted !== this.#wasExhausted) void peers?.round();
      this.#wasExhausted = this.isExhausted;
      relieve();
      return;
    }
    this.#checks?.cancel();
    this.#checks = null;
    this.#wasExhausted = false;
    events?.record('info', 'disk has room', 'The disk has room again.');
    void peers?.round();
  }
}
