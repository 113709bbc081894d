/**
 * The cuts that are not durable in the archive yet, oldest first. Each becomes a restore point.
 *
 * Beyond its bounds, the queue first drops cuts whose neighbours are too close for a gap. Only an
 * outage fills it so far that it drops others.
 */
import { commandOperationBytes } from '../../../protocols/transaction/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { CutVersions, HeldCut } from './store-cuts.ts';

/** Invariant: only queued cuts keep a snapshot here. */
export class CutQueue {
  #cuts: readonly CutVersions[] = [];
  readonly #snapshots = new Map<CutVersions, HeldCut>();

  get cuts(): readonly CutVersions[] {
    return this.#cuts;
  }

  add(cut: CutVersions): void {
    if (exceeds(this.#cuts, limits.archiveCutBytes)) this.#replace(spaced(this.#cuts));
    if (exceeds(this.#cuts, limits.archiveCutBytesMax)) this.keep((_, at) => at % 2 === 1);
    this.#cuts = [...this.#cuts, cut];
  }

  /** Puts the cuts of earlier writers first. It drops those of a clock that was ahead of `nowMs`. */
  inherit(cuts: readonly CutVersions[], nowMs: number): void {
    const firstMs = this.#cuts[0]?.takenMs ?? nowMs;
    this.#cuts = [...cuts.filter(({ takenMs }) => takenMs <= firstMs), ...this.#cuts];
  }

  keep(isKept: (cut: CutVersions, at: number) => boolean): void {
    this.#replace(this.#cuts.filter(isKept));
  }

  /** Keeps the large values of a queued cut readable, even if later writes replace them. */
  keepSnapshot(held: HeldCut): void {
    if (this.#snapshots.size >= limits.archiveSnapshotsMax) return;
    if (this.#cuts.includes(held.cut)) this.#snapshots.set(held.cut, held.share());
  }

  /** The caller releases the result. */
  takeSnapshot(cut: CutVersions): HeldCut | null {
    const held = this.#snapshots.get(cut) ?? null;
    this.#snapshots.delete(cut);
    return held;
  }

  releaseSnapshots(): void {
    for (const cut of this.#snapshots.keys()) this.takeSnapshot(cut)?.release();
  }

  #replace(cuts: readonly CutVersions[]): void {
    this.#cuts = cuts;
    for (const cut of this.#snapshots.keys()) {
      if (!cuts.includes(cut)) this.takeSnapshot(cut)?.release();
    }
  }
}

/** The longest cut does not count, since a single transaction may exceed any bound. */
function exceeds(cuts: readonly CutVersions[], bytesMax: number): boolean {
  let bytes = 0;
  let longest = 0;
  for (const { later } of cuts) {
    const own = later.reduce((sum, one) => sum + commandOperationBytes(one), 0);
    bytes += own;
    longest = Math.max(longest, own);
  }
  return cuts.length >= limits.archiveCutsMax || bytes - longest >= bytesMax;
}

/** The fewest of these cuts that leave no new gap, with the first and the last. */
export function spaced(cuts: readonly CutVersions[]): CutVersions[] {
  let keptMs = -Infinity;
  return cuts.filter(({ timeMs }, at) => {
    const nextMs = cuts[at + 1]?.timeMs ?? Infinity;
    if (Math.abs(nextMs - keptMs) <= limits.archiveGapMs) return false;
    keptMs = timeMs;
    return true;
  });
}
