/** A router's scans and snapshots. Each reads a cut, and none shows a write called after it. */

import { isLeaderLost, type KeyRange, must, ShortLivedMap } from '../../../runtime/base/index.ts';
import { type StoreCursor, skipOf } from '../../../storage/state/index.ts';
import type { Cut } from '../../../store/contract/index.ts';
import { ListCursor } from '../../../store/scans/index.ts';
import { scanLost, snapshotClosed } from '../reads/cut-errors.ts';
import { ScanPoints } from '../reads/leader-round.ts';
import type { ReadDeadlines } from '../reads/read-deadlines.ts';
import type { WitnessedReads } from '../reads/witnessed-reads.ts';
import { CutMover, type CutMoverDeps } from './cut-mover.ts';
import { CutTaker, type CutTakerDeps, type ScanOfCut } from './cut-taker.ts';
import { RetriedCut } from './retried-cut.ts';

/** A count gets so many keys with its first answer, so that a short one takes one round trip. */
const firstCountedEntries = 64;

export interface RoutedCutsDeps extends CutTakerDeps, Omit<CutMoverDeps, 'take'> {
  readonly readDeadlines: ReadDeadlines;
  readonly witnessed: WitnessedReads;
}

/**
 * Invariants: the number of a snapshot is never reused; a node takes one cut of all shards at a
 * time, apart from those of its archive.
 */
export class RoutedCuts {
  /** Only a client's readers move: the nodes of an embedded cluster never drain. */
  readonly mover: CutMover | null;
  readonly #deps: RoutedCutsDeps;
  readonly #snapshots = new ShortLivedMap<number, Cut>();
  readonly scans: ScanPoints;
  #lastSnapshot = 0;
  /** At a node: the cut of all shards that is being taken, and the next cut, which waits for it. */
  #running: Promise<unknown> | null = null;
  #next: RetriedCut | null = null;

  constructor(deps: RoutedCutsDeps) {
    this.#deps = deps;
    this.scans = new ScanPoints(deps.witnessed);
    // The writes of this client need not wait for the later cut, which shows none of them.
    const take = (range: KeyRange | null) => this.#unordered(range);
    this.mover = deps.form === 'client' ? new CutMover({ ...deps, take }) : null;
  }

  /** See NodeCoordinator. */
  take(range: KeyRange | null): Cut {
    const { form, keyShards } = this.#deps;
    const isOneShard = range !== null && keyShards().shardOfRange(range) !== null;
    return form === 'node' && !isOneShard ? this.#shared() : this.#retried(range, null);
  }

  /** Returns the number of the snapshot. For that of an archive, see SnapshotUse. */
  acquire(isForArchive: boolean): number {
    const cut = isForArchive ? this.#unordered(null) : this.take(null);
    const movable = isForArchive ? undefined : this.mover?.adopt(cut, null);
    this.#snapshots.set(++this.#lastSnapshot, movable ?? cut);
    return this.#lastSnapshot;
  }

  release(snapshot: number): void {
    this.#snapshots.get(snapshot)?.release();
    this.#snapshots.delete(snapshot);
  }

  of(snapshot: number): Cut {
    const cut = this.#snapshots.get(snapshot);
    if (cut === undefined) throw snapshotClosed();
    return cut;
  }

  /** Returns no entries for a closed snapshot; the iterator reports that error. */
  iterate(range: KeyRange, snapshot: number): StoreCursor {
    return this.#snapshots.get(snapshot)?.iterate(range) ?? new ListCursor([], range);
  }

  /** A scan that loses a node starts over once, unless it has already returned entries. */
  scan(range: KeyRange): StoreCursor {
    const isOvertaken = this.#deps.readDeadlines.trackWrites();
    let target: Uint8Array | null = null;
    let asked = 0;
    const scan = { scans: this.scans, wanted: () => (target === null ? asked : 0) };
    const take = (): Cut => {
      const isUnpaused = this.#deps.form === 'client' && this.scans.mayTry();
      const taken = isUnpaused ? this.#retried(range, null, scan) : this.take(range);
      return this.mover?.adopt(taken, range) ?? taken;
    };
    let cut = take();
    let cursor = cursorOf(cut, range);
    let mayStartOver = true;
    const read = async <T>(count: number, step: () => Promise<T>): Promise<T> => {
      asked = count;
      try {
        const result = await step();
        mayStartOver = false;
        return result;
      } catch (error) {
        if (!isLeaderLost(error)) throw error;
        await cut.taken;
        if (!mayStartOver || isOvertaken()) throw scanLost(error);
        mayStartOver = false;
        void cursor.close();
        cut = take();
        cursor = cursorOf(cut, range);
        if (target !== null) cursor.seek(target);
        return read(count, step);
      }
    };
    return {
      nextv: (count) => read(count, () => cursor.nextv(count)),
      skip: () => read(firstCountedEntries, () => skipOf(cursor)),
      seek: (key) => {
        target = key;
        cursor.seek(key);
      },
      close: () => {
        mayStartOver = false;
        return cursor.close();
      },
    };
  }

  /** Callers that come while a cut is being taken share the next one. */
  #shared(): Cut {
    if (this.#next !== null) return this.#next.share();
    const after = this.#running?.then(() => {
      this.#next = null;
    });
    const cut = this.#retried(null, after ?? null);
    if (after !== undefined) this.#next = cut;
    const ended = (): void => {
      if (this.#running === running) this.#running = null;
    };
    const running: Promise<void> = must(cut.taken, 'a pause takes time').then(ended, ended);
    this.#running = running;
    return cut;
  }

  /** A cut for which later writes do not wait. */
  #unordered(range: KeyRange | null): RetriedCut {
    return this.#retried(range, null, null, () => () => undefined);
  }

  #retried(
    range: KeyRange | null,
    after: Promise<unknown> | null,
    scan: ScanOfCut | null = null,
    pending = () => this.#deps.readDeadlines.forCut(range ?? {}),
  ): RetriedCut {
    return new RetriedCut(new CutTaker(this.#deps, range, scan), after, pending);
  }
}

/** Hands the caller's reference to the cut over to a cursor. */
function cursorOf(cut: Cut, range: KeyRange): StoreCursor {
  const cursor = cut.iterate(range);
  cut.release();
  return cursor;
}
