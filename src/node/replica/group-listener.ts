/** What the driver of a node tells whoever a group's replica serves: a state machine, mostly. */
import type { ThemisError } from '../../base/index.js';
import type {
  EntryBlock,
  GroupRole,
  MemberName,
  Membership,
  SnapshotPart,
  SnapshotProgress,
} from '../../consensus/index.js';

export interface GroupListener {
  /** Further entries are committed, up to `index`. The first call begins behind the base. */
  committed(blocks: readonly EntryBlock[], index: number): void;
  role(role: GroupRole): void;
  /** What was proposed here from this index on has no answer; nothing more is proposed. */
  proposalsLost(fromIndex: number): void;
  membership(membership: Membership, isCommitted: boolean): void;
  /** True while the listener cannot take more; entries of the group are refused meanwhile. */
  readonly isBusy: boolean;
  /** A member needs the newest snapshot. */
  sendSnapshot(to: number): void;
  /** A part of a snapshot from the leader, and what a member says of one that was sent to it. */
  snapshotPart(from: MemberName, message: SnapshotPart): void;
  snapshotProgress(from: MemberName, message: SnapshotProgress): void;
  /** The log is to be shortened: a snapshot of the state is wanted. */
  compactionWanted(): void;
  /** A quorum of the members has another state at this index. */
  stateDiverged(index: number): void;
  /** This replica takes part no more. */
  failed(error: ThemisError): void;
}
