/**
 * Snapshots of a replica's state, which let it truncate its log. Each member of a group takes them
 * on its own schedule.
 */

import { isThemisError, type ThemisError } from '../../../runtime/base/index.ts';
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
} from '../../../store/core/index.ts';
import type { LaggingMembers } from '../driver/lagging-members.ts';
import type { NodeDriver } from '../driver/node-driver.ts';
import type { NodeMemory, SnapshotTaker } from './node-memory.ts';
import type { ShardLog } from './shard-log.ts';

export interface ReplicaSnapshotsDeps {
  readonly backend: Backend;
  readonly group: number;
  readonly driver: NodeDriver;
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

/**
 * Invariant: the journal is truncated only up to a committed entry that is durable in a snapshot or
 * the state.
 */
export class ReplicaSnapshots implements SnapshotTaker {
  readonly checkpoint: Checkpoint;
  readonly #deps: ReplicaSnapshotsDeps;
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
      spaceLeft: () => deps.driver.room?.disk.spaceLeft ?? Number.POSITIVE_INFINITY,
      due: () => this.#due(),
      verifyTables: async (stop) => {
        const read = { ...setting, statePath: stateDirectory(setting.directory), stop };
        return (await backend.compute('verify-tables', read))?.tables ?? [];
      },
      stateDamaged: (error) => deps.stateFailed(error),
    });
  }

  get isBusy(): boolean {
    return this.checkpoint.isRunning;
  }

  retry(): void {
    this.checkpoint.committed();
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
    const { driver, group, log, encodedSessions } = this.#deps;
    const replica = driver.runningReplica(group);
    // Look the entry up now, because it may be evicted while the state syncs.
    const name = replica?.nameAt(Math.min(log.committedIndex, replica.wholeCommit)) ?? null;
    if (name === null || name.index <= this.checkpoint.index) return;
    this.checkpoint.shed(name.index, () => {
      if (!driver.isRunning || driver.replica(group) !== replica || !isSound()) return false;
      driver.compact(group, name, encodedSessions());
      return true;
    });
  }

  /** Aborts a running copy, whose handle keeps the state's folder open. */
  close(): void {
    this.#deps.memory.snapshotTurns.leave(this);
    Atomics.store(this.checkpoint.stop, 0, 1);
  }

  #due(): void {
    if (this.checkpoint.newest?.kind === 'links') this.checkpoint.begin();
    else if (this.#hasTurn()) {
      this.checkpoint.begin();
      this.#deps.memory.snapshotTurns.began(this);
    }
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

  async #write(order: Parameters<CheckpointOptions['write']>[0]): Promise<CheckpointResult> {
    const { backend, setting, memory } = this.#deps;
    const wallMs = backend.clock.wallMs();
    const argument = { ...setting, ...order, statePath: stateDirectory(setting.directory), wallMs };
    if (order.kind !== 'links') {
      this.#waitsFromBytes = null;
      memory.snapshotTurns.began(this);
    }
    try {
      const written = await backend.compute('write-snapshot', argument);
      if (order.kind === 'links' && written.kind === 'copy') this.#canLink = false;
      return written;
    } catch (error) {
      if (isThemisError(error, 'THEMIS_STATE_CORRUPT')) this.#deps.stateFailed(error);
      throw error;
    }
  }

  /** The snapshot's last entry may have been evicted from memory while it was written. */
  async #compact(index: number): Promise<void> {
    const { driver, group, encodedSessions, lagging } = this.#deps;
    const replica = driver.runningReplica(group);
    // After a crash the state may be ahead of the log's commit index.
    if (replica === undefined || index > replica.commitIndex) return;
    const name = replica.nameAt(index) ?? (await lagging.nameAt(index));
    if (name === null || driver.replica(group) !== replica) return;
    driver.compact(group, name, encodedSessions());
  }
}
