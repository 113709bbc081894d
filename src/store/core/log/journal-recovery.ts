/**
 * Folds the journals of all groups during log recovery, in production in the log thread. The result
 * crosses to the main loop as plain data; entries are in shared memory and are not copied again.
 */

import {
  type Ballot,
  type BaseRecord,
  EntryBlock,
  JournalReplay,
  type LostSequences,
  type RecoveredGroup,
  readRecord,
} from '../../../protocols/consensus/index.ts';
import { isThemisError, KiB, MiB, type ThemisError } from '../../../runtime/base/index.ts';
import type { Kernel } from '../../../runtime/kernel/index.ts';
import type { Damage, LogRecord } from '../../../storage/wal/index.ts';

/** The state of a group before its journal is read; plain data. */
export interface KnownGroup {
  readonly group: number;
  readonly appliedIndex: number;
  /** The last entry of the newest snapshot. */
  readonly snapshot: BaseRecord | null;
}

export interface JournalOptions {
  readonly groups: readonly KnownGroup[];
  readonly keptBytesMax: number;
}

/** Plain data: `reviveGroup` turns it into a RecoveredGroup. */
export interface JournalFound {
  readonly group: number;
  /** Null when nothing was ever journalled. */
  readonly recovered: RecoveredGroup | null;
  /** Why the journal cannot be used: the replica must come back as a new member. */
  readonly lost: string | null;
}

/** Size of one buffer of recovered records. */
const pieceBytes = 256 * KiB;

/** Minimum number of buffers filled between two searches for unused ones. */
const sweptAfterPieces = 8;

/**
 * Buffers for the records of one group. If groups shared buffers, a quiet group would pin the
 * records of all others. A buffer is reused once the replay has discarded its blocks: for a long
 * log, new memory costs more in page faults and garbage collection than verifying the log does.
 *
 * Invariant: no buffer is reused while a block of the replay refers to it.
 */
class RecordPieces {
  readonly #replay: JournalReplay;
  #piece: Uint8Array = new Uint8Array(0);
  #used = 0;
  #filled: Uint8Array[] = [];
  #free: Uint8Array[] = [];
  #sweptAt = sweptAfterPieces;

  constructor(replay: JournalReplay) {
    this.#replay = replay;
  }

  /** Copies a payload: blocks are views of records, which are valid only during `add`. */
  keep(payload: Uint8Array): Uint8Array {
    let start = (this.#used + 7) & ~7;
    if (start + payload.length > this.#piece.length) {
      this.#piece = this.#next(payload.length);
      start = 0;
    }
    this.#used = start + payload.length;
    this.#piece.set(payload, start);
    return this.#piece.subarray(start, this.#used);
  }

  #next(bytes: number): Uint8Array {
    if (this.#piece.length >= pieceBytes) this.#filled.push(this.#piece);
    if (this.#free.length === 0 && this.#filled.length >= this.#sweptAt) this.#sweep();
    const free = this.#free.pop();
    if (free !== undefined && free.length >= bytes) return free;
    // Pieces grow, so that short journals take little memory and long ones few pieces.
    const grown = Math.min(pieceBytes, 4 * this.#piece.length);
    return new Uint8Array(Math.max(grown, bytes, KiB));
  }

  #sweep(): void {
    const held = new Set(this.#replay.blocks.map(({ frames }) => frames.buffer));
    this.#free = this.#filled.filter(({ buffer }) => !held.has(buffer));
    this.#filled = this.#filled.filter(({ buffer }) => held.has(buffer));
    this.#sweptAt = Math.ceil(1.25 * this.#filled.length) + sweptAfterPieces;
  }
}

/** Invariants: a group takes no more records after its first invalid one; other groups continue. */
export class JournalRecovery {
  readonly #kernel: Kernel;
  readonly #options: JournalOptions;
  readonly #known: ReadonlyMap<number, KnownGroup>;
  readonly #replays = new Map<number, JournalReplay>();
  readonly #broken = new Map<number, ThemisError>();
  readonly #pieces = new Map<number, RecordPieces>();

  constructor(options: JournalOptions, kernel: Kernel) {
    this.#kernel = kernel;
    this.#options = options;
    this.#known = new Map(options.groups.map((known) => [known.group, known]));
  }

  /** Adds the next intact record of the log. */
  add(record: LogRecord): void {
    const { stream, index } = record;
    if (this.#broken.has(stream)) return;
    const replay = this.#replayOf(stream);
    const pieces = this.#pieces.getOrInsertComputed(stream, () => new RecordPieces(replay));
    const bytes = pieces.keep(record.payload);
    try {
      // The log has verified the record. `#finish` verifies the few applied entries that are kept.
      const appliedIndex = this.#known.get(stream)?.appliedIndex;
      replay.add(index, readRecord(bytes, this.#kernel, appliedIndex));
    } catch (error) {
      if (!isThemisError(error)) throw error;
      this.#broken.set(stream, error);
    }
  }

  /** Returns the recovered state of each group, after the last record. */
  finish(damages: readonly Damage[], ballotCeiling: Ballot): JournalFound[] {
    const groups = new Set([...this.#known.keys(), ...this.#replays.keys()]);
    return [...groups]
      .sort((a, b) => a - b)
      .map((group) => this.#finish(group, damages, ballotCeiling));
  }

  #finish(group: number, damages: readonly Damage[], ballotCeiling: Ballot): JournalFound {
    const { snapshot = null, appliedIndex = 0 } = this.#known.get(group) ?? {};
    const lost = lostOf(group, damages, this.#replays.has(group));
    try {
      const broken = this.#broken.get(group);
      if (broken !== undefined) throw broken;
      const recovered = this.#replayOf(group).finish({ lost, ballotCeiling, snapshot });
      for (const block of recovered?.blocks ?? []) {
        if (block.lastIndex <= appliedIndex) block.verify(this.#kernel);
      }
      return { group, recovered: recovered && withSharedBlocks(recovered), lost: null };
    } catch (error) {
      if (!isThemisError(error)) throw error;
      return { group, recovered: null, lost: error.message };
    }
  }

  #replayOf(group: number): JournalReplay {
    return this.#replays.getOrInsertComputed(group, () => {
      const appliedIndex = this.#known.get(group)?.appliedIndex ?? 0;
      const { keptBytesMax } = this.#options;
      return new JournalReplay({ kernel: this.#kernel, appliedIndex, keptBytesMax });
    });
  }
}

/**
 * Moves the blocks that are kept to shared memory, which reaches the main loop without a copy. The
 * pieces are not shared, because V8 does not count shared memory when it decides to collect.
 */
function withSharedBlocks(recovered: RecoveredGroup): RecoveredGroup {
  let leftBytes = recovered.blocks.reduce((sum, { frames }) => sum + frames.length, 0);
  let free = new Uint8Array(new SharedArrayBuffer(0));
  const blocks = recovered.blocks.map((block) => {
    const { length } = block.frames;
    if (length > free.length) {
      free = new Uint8Array(new SharedArrayBuffer(Math.max(length, Math.min(leftBytes, MiB))));
    }
    const frames = free.subarray(0, length);
    frames.set(block.frames);
    free = free.subarray(length);
    leftBytes -= length;
    return new EntryBlock({ ...block, frames });
  });
  return { ...recovered, blocks };
}

/** Restores the methods of blocks, which are lost between threads. */
export function reviveGroup(plain: RecoveredGroup): RecoveredGroup {
  return { ...plain, blocks: plain.blocks.map((block) => new EntryBlock(block)) };
}

/**
 * The part of a group's journal that damage may have destroyed; all of it if no record was seen.
 */
function lostOf(group: number, damages: readonly Damage[], isSeen: boolean): LostSequences[] {
  const lost: LostSequences[] = [];
  for (const damage of damages) {
    for (const range of damage.lost) if (range.stream === group) lost.push(range);
    if (damage.blind && !isSeen) lost.push({ firstIndex: 1, lastIndex: null });
  }
  return lost;
}
