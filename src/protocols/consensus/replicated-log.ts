/** Number of a write in its session (session-table.ts). */
export interface WriteNumber {
  readonly client: number;
  readonly sequence: number;
}

/**
 * The log that the engine proposes to. One voter or many: a command is proposed, some time later
 * it is committed, in the order of indexes, and never before a quorum has it durable.
 */
export interface ReplicatedLog {
  /** Memory that commands are written into, in place. */
  readonly memory: Uint8Array;
  /**
   * The ballot under which this replica may propose, or 0 while it may not. It may once it leads
   * and all proposals of former leaders are committed or cut. The ballot changes whenever another
   * replica may have proposed, so reads made under it stay current while it is unchanged.
   */
  readonly ballot: number;
  /** The newest index that was proposed here. */
  readonly proposedIndex: number;
  /** The newest index that is committed. */
  readonly committedIndex: number;
  /** How often cuts have paused this log; null during a pause. Absent where no cut pauses it. */
  readonly pauseCount?: number | null;
  /**
   * Offset in `memory` for a command, or -1 while there is no room. The caller fills it at once.
   * A full disk refuses commands with THEMIS_DISK_FULL, at first only those that do more than
   * delete. `isPromised`: a step of an accepted transaction, which is refused last.
   */
  reserve(commandBytes: number, isDelete?: boolean, isPromised?: boolean): number;
  /**
   * Throws as `reserve` does for a command that adds data. Absent where no transaction is prepared.
   */
  checkGrowth?(): void;
  /** Throws as `reserve` does for a command that only deletes. */
  checkDeletes?(): void;
  /**
   * Proposes the reserved command, for a session if it has one; returns its index. With `canWait`
   * its replication may begin a few milliseconds later, together with that of other commands.
   */
  propose(commandBytes: number, number?: WriteNumber, canWait?: boolean): number;
  /** False for an index that a change of leader has dropped. Absent where no leader changes. */
  has?(index: number): boolean;
  /** Replicates the commands up to this index without that wait. Absent where none waits. */
  hurry?(index: number): void;
  /** Frees room up to a committed position, once it was applied. */
  release(position: number): void;
}
