/**
 * The journals of all groups, folded while the log is recovered, where that happens: in the log
 * thread in production. What a replica knows crosses to the main loop as plain data; entries lie in
 * shared memory and are not copied again.
 */
import { isThemisError, KiB, MiB, type ThemisError } from '../../base/index.js';
import {
  type Ballot,
  type BaseRecord,
  EntryBlock,
  JournalReplay,
  type LostSequences,
  type RecoveredGroup,
  readRecord,
} from '../../consensus/index.js';
import type { Kernel } from '../../kernel/index.js';
import type { Damage, LogRecord } from '../../wal/index.js';

/** What is known of a group before its journal is read; plain data. */
export interface KnownGroup {
  readonly group: number;
  /** What the state has. */
  readonly appliedIndex: number;
  /** What the newest snapshot says of the entry that it ends with. */
  readonly snapshot: BaseRecord | null;
}

export interface JournalOptions {
  readonly groups: readonly KnownGroup[];
  /** Skips the records of groups that are not among `groups`. */
  readonly skipsOthers?: boolean;
  readonly keptBytesMax: number;
}

/** Plain data: `reviveGroup` makes a RecoveredGroup of it. */
export interface JournalFound {
  readonly group: number;
  /** Null when nothing was ever journalled. */
  readonly recovered: RecoveredGroup | null;
  /** Why the journal cannot be used: the replica must come back as a new member. */
  readonly lost: string | null;
}

/** Bytes of one piece of memory for records. */
const pieceBytes = 1 * MiB;

export class JournalRecovery {
  readonly #kernel: Kernel;
  readonly #options: JournalOptions;
  readonly #known: ReadonlyMap<number, KnownGroup>;
  readonly #replays = new Map<number, JournalReplay>();
  readonly #broken = new Map<number, ThemisError>();
  #piece: Uint8Array = new Uint8Array(0);
  #used = 0;

  constructor(options: JournalOptions, kernel: Kernel) {
    this.#kernel = kernel;
    this.#options = options;
    this.#known = new Map(options.groups.map((known) => [known.group, known]));
  }

  /** The next intact record of the log. */
  add(record: LogRecord): void {
    const { stream, index } = record;
    if (this.#broken.has(stream)) return;
    if (this.#options.skipsOthers === true && !this.#known.has(stream)) return;
    const bytes = this.#keep(record.payload);
    try {
      this.#replayOf(stream).add(index, readRecord(bytes, this.#kernel));
    } catch (error) {
      if (!isThemisError(error)) throw error;
      this.#broken.set(stream, error);
    }
  }

  /** Everything was read: what each group's replica knows. */
  finish(damages: readonly Damage[], ballotCeiling: Ballot): JournalFound[] {
    const groups = new Set([
      ...this.#known.keys(),
      ...this.#replays.keys(),
      ...this.#broken.keys(),
    ]);
    return [...groups]
      .sort((a, b) => a - b)
      .map((group) => this.#finish(group, damages, ballotCeiling));
  }

  #finish(group: number, damages: readonly Damage[], ballotCeiling: Ballot): JournalFound {
    const snapshot = this.#known.get(group)?.snapshot ?? null;
    const lost = lostOf(group, damages, this.#replays.has(group));
    try {
      const broken = this.#broken.get(group);
      if (broken !== undefined) throw broken;
      const recovered = this.#replayOf(group).finish({ lost, ballotCeiling, snapshot });
      return { group, recovered, lost: null };
    } catch (error) {
      if (!isThemisError(error)) throw error;
      return { group, recovered: null, lost: error.message };
    }
  }

  #replayOf(group: number): JournalReplay {
    let replay = this.#replays.get(group);
    if (replay === undefined) {
      const appliedIndex = this.#known.get(group)?.appliedIndex ?? 0;
      const { keptBytesMax } = this.#options;
      replay = new JournalReplay({ kernel: this.#kernel, appliedIndex, keptBytesMax });
      this.#replays.set(group, replay);
    }
    return replay;
  }

  /** Blocks are views of records, which are valid only during the call that brings them. */
  #keep(payload: Uint8Array): Uint8Array {
    const start = (this.#used + 7) & ~7;
    if (start + payload.length > this.#piece.length) {
      // Small journals take little; long ones few pieces.
      const size = Math.max(Math.min(pieceBytes, 4 * this.#piece.length), payload.length, 16 * KiB);
      this.#piece = new Uint8Array(new SharedArrayBuffer(size));
      this.#used = 0;
      return this.#keep(payload);
    }
    this.#used = start + payload.length;
    this.#piece.set(payload, start);
    return this.#piece.subarray(start, this.#used);
  }
}

/** What came across a thread's border, with the methods of its blocks. */
export function reviveGroup(plain: RecoveredGroup): RecoveredGroup {
  return { ...plain, blocks: plain.blocks.map((block) => new EntryBlock(block)) };
}

/** What damage may have cost of a group's journal; all of it where its stream shows nothing. */
function lostOf(group: number, damages: readonly Damage[], isSeen: boolean): LostSequences[] {
  const lost: LostSequences[] = [];
  for (const damage of damages) {
    for (const range of damage.lost) if (range.stream === group) lost.push(range);
    if (damage.blind && !isSeen) lost.push({ firstIndex: 1, lastIndex: null });
  }
  return lost;
}
