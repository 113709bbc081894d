/** The dependencies of a node's driver, and the groups that it hosts. */

import type {
  Ballot,
  ConnectivityTiming,
  ConsensusTiming,
  GroupObserver,
  JournalRecord,
  MemberName,
  RecoveredGroup,
} from '../../../protocols/consensus/index.js';
import type { ThemisError } from '../../../runtime/base/index.js';
import type { Runtime, Transport } from '../../../runtime/io/index.js';
import type { Kernel } from '../../../runtime/kernel/index.js';
import type { Log } from '../../../storage/wal/index.js';
import type { DiskRoom } from './disk-room.js';
import type { FitnessBounds } from './fitness.js';
import type { GroupListener } from './group-listener.js';

export interface ReplicaNodeOptions extends Omit<Runtime, 'hold'> {
  readonly self: MemberName;
  readonly clusterId: Uint8Array;
  /** Higher at every start of this node. */
  readonly boot: number;
  /** Ballots below it may be promised; the log raises it. */
  readonly ballotCeiling: Ballot;
  readonly log: Log;
  readonly kernel: Kernel;
  readonly transport: Transport;
  readonly connectivity?: ConnectivityTiming;
  readonly timing?: ConsensusTiming | undefined;
  readonly fitness?: FitnessBounds;
  /** Absent: the node stores nothing on a full disk. */
  readonly room?: DiskRoom;
  /** Bytes of entries that a group keeps for members that lag behind. */
  readonly keptBytesMax?: number;
  /** Bytes of entries in one message and one record, unless a single entry is longer. */
  readonly blockBytesMax?: number;
  readonly journalWaitingBytesMax?: number;
  /** With more segments in the log, groups that pin old ones take a snapshot. Default 0. */
  readonly logSegmentsMax?: number;
  /** The same for linked snapshots, which cost little. Absent where the node takes none. */
  readonly linkedSegmentsMax?: number | undefined;
  /** Runs a task at the end of this tick. Default: a microtask. */
  readonly endOfTurn?: (task: () => void) => void;
  /** Counts the events of the groups. */
  readonly observer?: GroupObserver;
  /** Called when the node has stopped after an error, after the listeners of its groups. */
  readonly failed?: (error: ThemisError) => void;
}

export interface HostedGroup {
  readonly group: number;
  readonly recovered: RecoveredGroup;
  readonly listener: GroupListener;
  /** Between candidates of one epoch the higher one wins. Default 0. */
  readonly priority?: number;
  /** Records to append to the journal first, after the recovered ones. */
  readonly records?: readonly JournalRecord[];
}
