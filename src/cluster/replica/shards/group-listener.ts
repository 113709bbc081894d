/**
 * The events that a node's driver delivers to the consumer of a replica, usually a state machine.
 */

import type {
  EntryBlock,
  GroupRole,
  MemberName,
  Membership,
  SnapshotPart,
  SnapshotProgress,
} from '../../../protocols/consensus/index.js';
import type { ThemisError } from '../../../runtime/base/index.js';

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
  /** A member needs the newest snapshot. */
  sendSnapshot(to: number): void;
  /** A part of a snapshot from the leader, and a member's progress in receiving one. */
  snapshotPart(from: MemberName, message: SnapshotPart): void;
  snapshotProgress(from: MemberName, message: SnapshotProgress): void;
  /** The driver needs a snapshot of the state in order to truncate the log. */
  compactionWanted(): void;
  /** The same, if a linked snapshot can be taken: it would shorten the next start. */
  linksWanted?(): void;
  /** A quorum of the members has another state at this index. */
  stateDiverged(index: number): void;
  /** The replica has stopped after an error. */
  failed(error: ThemisError): void;
}
