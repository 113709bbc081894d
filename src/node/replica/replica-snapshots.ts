/**
 * Snapshots of a replica's state. They shorten its log, and they show whether the members of its
 * group have the same state: no checksum covers a defect of the applier, or a record that LevelDB
 * lost.
 *
 *   leader         proposes a mark when a snapshot is due
 *   every member   takes a snapshot of the state at exactly the mark, and sends its hash
 *   a member that differs from a quorum rebuilds its state (state-hashes.ts, replica-host.ts)
 *
 * Snapshots are hashed as they are written, so a comparison costs an entry and a few messages.
 */
import { isThemisError, type ThemisError } from '../../base/index.js';
import { type EntryBlock, markIn, splitAt, stateMark } from '../../consensus/index.js';
import type { TimerHandle, Timers } from '../../io/index.js';
import {
  type Backend,
  Checkpoint,
  type CheckpointResult,
  type ComputeTarget,
  type EngineMetrics,
  type SnapshotSurvey,
  type StateClient,
} from '../../store/index.js';
import type { ReplicaNode } from './replica-node.js';
import type { ShardLog } from './shard-log.js';

export interface ReplicaSnapshotsDeps {
  readonly backend: Backend;
  readonly group: number;
  readonly node: ReplicaNode;
  readonly log: ShardLog;
  readonly state: StateClient;
  readonly setting: ComputeTarget;
  /** Those on disk when the state was opened. */
  readonly found: SnapshotSurvey['snapshots'];
  readonly snapshotLogBytes: number;
  readonly metrics: EngineMetrics;
  /** Those of the log, encoded. */
  readonly sessions: () => Uint8Array;
  /** A snapshot reads the whole state, and has found a damaged record. */
  readonly stateFailed: (error: ThemisError) => void;
}

/** A follower waits for the leader's mark for another interval of the log. */
const followerIntervals = 2;

export class ReplicaSnapshots {
  readonly checkpoint: Checkpoint;
  readonly #deps: ReplicaSnapshotsDeps;
  /** The state waits at a mark for the snapshot that is being taken. */
  #held: HeldState | null = null;
  /** Index of the newest mark that was proposed here. */
  #markIndex = 0;
  #isMarking = false;
  /** Blocks committed since a snapshot was begun; null while none is written. */
  #since: EntryBlock[] | null = null;

  constructor(deps: ReplicaSnapshotsDeps) {
    const { backend, log, state, setting, metrics, found, snapshotLogBytes } = deps;
    this.#deps = deps;
    this.checkpoint = new Checkpoint({
      snapshotLogBytes,
      snapshots: found,
      loggedBytes: 0,
      whenApplied: () => state.whenApplied(log.committedIndex),
      write: () => this.#write(),
      prune: async (kept) => {
        await backend.compute('prune-snapshots', { ...setting, kept });
      },
      syncState: () => state.sync(),
      // The journal is shortened up to the newest snapshot: other members have the rest, too.
      truncateLog: async () => undefined,
      logBytes: () => log.takenBytes,
      taken: ({ index }) => {
        metrics.snapshotsTaken.inc();
        this.#compact(index);
      },
      due: () => this.#due(),
    });
  }

  /** Further entries of the group are committed: the log has them, and the state stops at marks. */
  committed(blocks: readonly EntryBlock[], index: number): void {
    const mark = markIn(blocks);
    if (mark === 0) this.#feed(blocks, index);
    else {
      const [before, behind] = splitAt(blocks, mark);
      this.#feed(before, mark);
      this.#reached(mark, before);
      if (behind.length > 0) this.#feed(behind, index);
    }
  }

  /** The state is being closed. */
  close(): void {
    this.#held?.release();
  }

  #feed(blocks: readonly EntryBlock[], index: number): void {
    this.#since?.push(...blocks);
    this.#deps.log.groupCommitted(blocks, index);
  }

  #due(): void {
    const { log, backend } = this.#deps;
    if (log.ballot === 0) {
      if (this.checkpoint.isDue(followerIntervals)) this.checkpoint.begin();
    } else if (!this.#isMarking && this.#markIndex < log.committedIndex) {
      this.#isMarking = true;
      // A replica that is being stepped takes no proposal.
      backend.endOfTurn(() => this.#mark());
    }
  }

  #mark(): void {
    const { node, group, log } = this.#deps;
    this.#isMarking = false;
    if (!node.isRunning || !this.checkpoint.isDue()) return;
    log.flush();
    // The flush may have used the space for proposals.
    if (log.ballot === 0) return;
    this.#markIndex = node.propose(group, [stateMark]);
  }

  /** Everything up to a mark is committed, and nothing behind it yet. */
  #reached(mark: number, blocks: readonly EntryBlock[]): void {
    const { log, state, backend } = this.#deps;
    // Logs are told of their commits again at an open.
    if (this.checkpoint.isRunning || this.checkpoint.index >= mark) return;
    // Without room in the ring the state does not get to the mark now; others compare.
    if (log.committedIndex === mark && state.appliedIndex <= mark) {
      this.#held = new HeldState(state, backend.timers);
      this.#since = blocks.slice(-1);
    }
    this.checkpoint.begin();
  }

  async #write(): Promise<CheckpointResult> {
    const { backend, setting, node, group } = this.#deps;
    const held = this.#held?.isHeld === true ? this.#held : null;
    if (held === null) this.#since = [];
    const wallMs = backend.clock.wallMs();
    const argument = { ...setting, membershipEpoch: 1, wallMs };
    try {
      const written = await backend.compute(
        'write-snapshot',
        held === null ? argument : { ...argument, begun: held.begun },
      );
      if (node.isRunning) node.stateHash(group, written.index, written.stateHash);
      return written;
    } catch (error) {
      if (isThemisError(error, 'THEMIS_STATE_CORRUPT')) this.#deps.stateFailed(error);
      throw error;
    } finally {
      held?.release();
    }
  }

  /** The entry that the snapshot ends with may have left memory while it was written. */
  #compact(index: number): void {
    const { node, group, sessions } = this.#deps;
    const since = this.#since ?? [];
    this.#since = null;
    const replica = node.isRunning ? node.replica(group) : undefined;
    // After a crash the state may know of commits that the log has yet to hear of.
    if (replica === undefined || index > replica.commitIndex) return;
    const block = since.find(({ firstIndex, lastIndex }) => {
      return firstIndex - 1 <= index && index <= lastIndex;
    });
    const name = replica.nameAt(index) ?? block?.nameAt(index);
    if (name !== undefined) node.compact(group, name, sessions());
  }
}

/** A state waits at a mark for at most so long, in milliseconds: writers need the ring's room. */
const holdMsMax = 500;
/** How often it is checked whether the snapshot has begun, in milliseconds. */
const checkMs = 1;

/** A state that applies nothing until the snapshot of it has begun. */
class HeldState {
  /** Set to 1 when the snapshot's records are fixed, whatever is applied from then on. */
  readonly begun = new Int32Array(new SharedArrayBuffer(4));
  readonly #state: StateClient;
  readonly #checks: TimerHandle;
  #leftMs = holdMsMax;
  isHeld = true;

  constructor(state: StateClient, timers: Timers) {
    this.#state = state;
    state.hold();
    this.#checks = timers.every(checkMs, () => {
      this.#leftMs -= checkMs;
      if (this.#leftMs <= 0 || Atomics.load(this.begun, 0) === 1) this.release();
    });
  }

  release(): void {
    if (!this.isHeld) return;
    this.isHeld = false;
    this.#checks.cancel();
    this.#state.release();
  }
}
