/**
 * Snapshots of a replica's state. They let it truncate its log, and they show whether the members
 * of its group have the same state: no checksum covers a defect of the applier, or a record that
 * LevelDB lost.
 *
 *   leader         proposes a mark when a snapshot is due
 *   every member   takes a snapshot of the state at exactly the mark, and sends its hash
 *   a member that differs from a quorum rebuilds its state (state-hashes.ts, replica-host.ts)
 *
 * Copies are hashed as they are written, so a comparison costs an entry and a few messages. Linked
 * snapshots read no entry and need no mark: each member takes them by itself, and their states are
 * compared range by range (range-digests.ts).
 */

import { type EntryBlock, markIn, splitAt, stateMark } from '../../../protocols/consensus/index.js';
import { isThemisError, type ThemisError } from '../../../runtime/base/index.js';
import {
  type Backend,
  Checkpoint,
  type CheckpointOptions,
  type CheckpointResult,
  type ComputeTarget,
  type EngineMetrics,
  type SnapshotSurvey,
  type StateClient,
  stateDirectory,
} from '../../../store/core/index.js';
import type { LaggingMembers } from './lagging-members.js';
import type { NodeMemory, SnapshotTaker } from './node-memory.js';
import { PausedState } from './paused-state.js';
import type { ReplicaNode } from './replica-node.js';
import type { ShardLog } from './shard-log.js';

export interface ReplicaSnapshotsDeps {
  readonly backend: Backend;
  readonly group: number;
  readonly node: ReplicaNode;
  readonly log: ShardLog;
  readonly state: StateClient;
  readonly setting: ComputeTarget;
  /** The snapshots on disk when the state was opened. */
  readonly found: SnapshotSurvey['snapshots'];
  /** Index of the journal's base at that time. */
  readonly journalBase: number;
  readonly snapshotLogBytes: number;
  readonly metrics: EngineMetrics;
  readonly memory: Pick<NodeMemory, 'snapshotTurns'>;
  /** The encoded session table. */
  readonly encodedSessions: () => Uint8Array;
  readonly lagging: Pick<LaggingMembers, 'nameAt' | 'readFrom'>;
  /** Called when a snapshot, which reads the whole state, finds a damaged record. */
  readonly stateFailed: (error: ThemisError) => void;
}

/** A follower waits one more snapshot interval for the leader's mark. */
const followerIntervals = 2;

/**
 * Invariants: the state is paused at a mark for at most `pauseMsMax`; the journal is truncated only
 * up to a committed entry that is durable in a snapshot or the state.
 */
export class ReplicaSnapshots implements SnapshotTaker {
  readonly checkpoint: Checkpoint;
  readonly #deps: ReplicaSnapshotsDeps;
  /** Set while the state is paused at a mark, until its snapshot has begun. */
  #paused: PausedState | null = null;
  /** Index of the newest mark that was proposed here. */
  #markIndex = 0;
  #isMarking = false;
  /** Bytes of log when the next snapshot was first due. */
  #waitsFromBytes: number | null = null;
  /** False once the folder has turned out to have no hard links. */
  #canLink = true;

  constructor(deps: ReplicaSnapshotsDeps) {
    const { backend, log, state, setting, metrics, found, snapshotLogBytes } = deps;
    this.#deps = deps;
    this.checkpoint = new Checkpoint({
      backend,
      areLinksOneStep: true,
      snapshotLogBytes,
      snapshots: found,
      loggedBytes: 0,
      logStart: deps.journalBase,
      whenApplied: () => state.whenApplied(log.committedIndex),
      write: (order) => this.#write(order),
      prune: async (kept, kind) => {
        await backend.compute('prune-snapshots', { ...setting, kept, kind });
      },
      syncState: async (flushedIndex) => flushedIndex ?? state.sync(),
      // `#compact` truncates the journal, up to the newest snapshot: other members hold copies.
      truncateLog: async () => undefined,
      logBytes: () => log.takenBytes,
      taken: ({ index, kind }) => {
        metrics.snapshotsTaken.inc();
        void this.#compact(index);
        if (kind === 'copy') deps.memory.snapshotTurns.ended();
      },
      spaceLeft: () => deps.node.room?.disk.spaceLeft ?? Number.POSITIVE_INFINITY,
      due: () => this.#due(),
      verifyTables: async (stop) => {
        const read = { ...setting, statePath: stateDirectory(setting.directory), stop };
        return (await backend.compute('verify-tables', read))?.tables ?? [];
      },
      stateDamaged: (error) => deps.stateFailed(error),
    });
  }

  get isBusy(): boolean {
    const { log } = this.#deps;
    const isMarked = log.ballot !== 0 && this.#markIndex > log.committedIndex;
    return this.checkpoint.isRunning || isMarked;
  }

  retry(): void {
    this.checkpoint.committed();
  }

  /** Passes committed entries to the log, and holds the state at a mark. */
  committed(blocks: readonly EntryBlock[], index: number): void {
    const [{ log }, mark] = [this.#deps, markIn(blocks)];
    if (mark === 0) log.groupCommitted(blocks, index);
    else {
      const [before, later] = splitAt(blocks, mark);
      log.groupCommitted(before, mark);
      this.#reached(mark);
      if (later.length > 0) log.groupCommitted(later, index);
    }
  }

  /** Begins a linked snapshot, so that the journal can be truncated. */
  link(): void {
    const { checkpoint } = this;
    const isBehind = checkpoint.index < this.#deps.log.committedIndex;
    // After a failure, the next snapshot waits for its interval.
    const isFree = !checkpoint.isRunning && checkpoint.failure === null;
    if (this.#canLink && isBehind && isFree) checkpoint.begin('links');
  }

  /** Takes a snapshot, but only a linked one or the first: a later copy may take long. */
  async linkNow(): Promise<void> {
    if (this.#canLink && this.checkpoint.newest?.kind !== 'copy')
      await this.checkpoint.take('links');
  }

  /**
   * See Checkpoint.shed. The entries stay in memory for members that lag; one that needs more gets
   * a snapshot once that fits.
   */
  shed(isSound: () => boolean): void {
    const { node, group, log, encodedSessions } = this.#deps;
    const replica = node.runningReplica(group);
    // Look the entry up now, because it may be evicted while the state syncs.
    const name = replica?.nameAt(Math.min(log.committedIndex, replica.wholeCommit)) ?? null;
    if (name === null || name.index <= this.checkpoint.index) return;
    this.checkpoint.shed(name.index, () => {
      if (!node.isRunning || node.replica(group) !== replica || !isSound()) return false;
      node.compact(group, name, encodedSessions());
      return true;
    });
  }

  /** Aborts a running copy, whose handle keeps the state's folder open. */
  close(): void {
    this.#deps.memory.snapshotTurns.leave(this);
    this.#paused?.release();
    Atomics.store(this.checkpoint.stop, 0, 1);
  }

  get #isLinked(): boolean {
    return this.checkpoint.newest?.kind === 'links';
  }

  #due(): void {
    const { log, memory } = this.#deps;
    if (this.#isLinked) this.checkpoint.begin();
    else if (log.ballot !== 0) this.#markSoon();
    else if (this.checkpoint.isDue(followerIntervals) && this.#hasTurn()) {
      this.checkpoint.begin();
      memory.snapshotTurns.began(this);
    }
  }

  #markSoon(): void {
    const { log, backend } = this.#deps;
    if (log.ballot === 0 || this.#isMarking || this.#markIndex >= log.committedIndex) return;
    this.#isMarking = true;
    // Wait for the end of the tick: a replica accepts no proposal within a step of consensus.
    backend.endOfTurn(() => this.#mark());
  }

  /**
   * Whether a snapshot may begin. A group waits for the snapshots of other groups, but only until
   * its log has grown by half an interval.
   */
  #hasTurn(): boolean {
    const { log, memory, snapshotLogBytes } = this.#deps;
    this.#waitsFromBytes ??= log.takenBytes;
    const isOverdue = log.takenBytes - this.#waitsFromBytes >= snapshotLogBytes / 2;
    return isOverdue || memory.snapshotTurns.isFreeFor(this);
  }

  #mark(): void {
    const { node, group, log, memory } = this.#deps;
    this.#isMarking = false;
    if (!node.isRunning || this.#isLinked || !this.checkpoint.isDue() || !this.#hasTurn()) return;
    log.flush();
    // After the flush, the replica may accept no more proposals.
    if (log.ballot === 0) return;
    this.#markIndex = node.propose(group, [stateMark]);
    memory.snapshotTurns.began(this);
  }

  /** Called when the entries up to a mark, and no later ones, were passed to the log. */
  #reached(mark: number): void {
    const { log, state, backend } = this.#deps;
    // With a full ring the state cannot stop at the mark; only the other members compare.
    const canPause = log.committedIndex === mark && state.appliedIndex <= mark;
    if (this.#isLinked) return;
    // After an open, old marks are delivered again.
    if (this.checkpoint.isRunning || this.checkpoint.index >= mark) return;
    if (canPause) this.#paused = new PausedState(state, backend.timers);
    this.checkpoint.begin();
  }

  async #write(order: Parameters<CheckpointOptions['write']>[0]): Promise<CheckpointResult> {
    const { backend, setting, node, group, memory } = this.#deps;
    const held = this.#paused?.isPaused === true ? this.#paused : null;
    const wallMs = backend.clock.wallMs();
    const argument = {
      ...setting,
      ...order,
      statePath: stateDirectory(setting.directory),
      wallMs,
      ...(held && { begun: held.begun }),
    };
    if (order.kind !== 'links') {
      this.#waitsFromBytes = null;
      memory.snapshotTurns.began(this);
    }
    try {
      const written = await backend.compute('write-snapshot', argument);
      if (written.kind === 'links') return written;
      if (order.kind === 'links') this.#canLink = false;
      if (node.isRunning) node.stateHash(group, written.index, written.stateHash);
      return written;
    } catch (error) {
      if (isThemisError(error, 'THEMIS_STATE_CORRUPT')) this.#deps.stateFailed(error);
      throw error;
    } finally {
      held?.release();
    }
  }

  /** The snapshot's last entry may have been evicted from memory while it was written. */
  async #compact(index: number): Promise<void> {
    const { node, group, encodedSessions, lagging } = this.#deps;
    const replica = node.runningReplica(group);
    // After a crash the state may be ahead of the log's commit index.
    if (replica === undefined || index > replica.commitIndex) return;
    const name = replica.nameAt(index) ?? (await lagging.nameAt(index));
    if (name === null || node.replica(group) !== replica) return;
    node.compact(group, name, encodedSessions());
  }
}
