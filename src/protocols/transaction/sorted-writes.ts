/**
 * A transaction's writes in key order, for its cursors. They are kept in sorted runs, as in an LSM
 * tree, so each write is merged a logarithmic number of times.
 *
 * Invariants:
 * - A run is immutable, so a cursor sees the writes as of its creation without a copy.
 * - Each run is more than twice as long as the next newer run.
 */

import { assert, type KeyRange, lowerBound } from '../../runtime/base/index.ts';
import { isAboveRange, isBelowRange, isInRange } from './common/key-span.ts';

/** A write as the transaction's own cursors see it. */
export interface OwnEntry {
  readonly name: string;
  /** Null for a deletion. The bytes are shared and must not be modified. */
  readonly value: Uint8Array | null;
}

type SortedWriteRun = readonly OwnEntry[];

export class SortedWrites {
  /** Oldest first. */
  readonly #runs: SortedWriteRun[] = [];

  /** Adds writes with distinct keys; each replaces any earlier write of its key. */
  add(entries: OwnEntry[]): void {
    if (entries.length === 0) return;
    let run: SortedWriteRun = entries.sort((a, b) => (a.name < b.name ? -1 : 1));
    for (let older = this.#runs.at(-1); older !== undefined; older = this.#runs.at(-1)) {
      if (older.length > 2 * run.length) break;
      this.#runs.pop();
      run = merged(older, run);
    }
    const olderLength = this.#runs.at(-1)?.length ?? Number.POSITIVE_INFINITY;
    assert(olderLength > 2 * run.length, 'a run is more than twice as long as the next newer run');
    assert(run.length >= entries.length, 'a merge keeps every new write');
    this.#runs.push(run);
  }

  cursor(range: KeyRange): OwnCursor {
    return new OwnCursor(this.#runs, range);
  }
}

/** The indexes from `low` up to `end` (exclusive) are in the range; `at` is the next to read. */
interface SortedRunPosition {
  readonly run: SortedWriteRun;
  readonly low: number;
  readonly end: number;
  at: number;
}

/** Iterates over the writes in a range, in the range's direction. */
export class OwnCursor {
  /** Undefined at the end. */
  current: OwnEntry | undefined;
  readonly #range: KeyRange;
  readonly #step: 1 | -1;
  readonly #positions: readonly SortedRunPosition[];

  constructor(runs: readonly SortedWriteRun[], range: KeyRange) {
    const { reverse } = range;
    this.#range = range;
    this.#step = reverse === true ? -1 : 1;
    this.#positions = runs.map((run) => {
      const low = firstIndex(run, (name) => !isBelowRange(name, range));
      const end = firstIndex(run, (name) => isAboveRange(name, range));
      return { run, low, end, at: reverse === true ? end - 1 : low };
    });
    this.#findCurrent();
  }

  next(): void {
    const name = this.current?.name;
    for (const position of this.#positions) {
      if (position.run[position.at]?.name === name) position.at += this.#step;
    }
    this.#findCurrent();
  }

  /** A target outside the range ends the cursor until the next seek. */
  seek(target: string): void {
    const isInside = isInRange(target, this.#range);
    for (const position of this.#positions) {
      if (!isInside) position.at = -1;
      else if (this.#step === 1) position.at = firstIndex(position.run, (name) => name >= target);
      else position.at = firstIndex(position.run, (name) => name > target) - 1;
    }
    this.#findCurrent();
  }

  /** If several runs have the key, the newest run wins. */
  #findCurrent(): void {
    let first: OwnEntry | undefined;
    for (const { run, low, end, at } of this.#positions) {
      if (at < low || at >= end) continue;
      const entry = run[at] as OwnEntry;
      if (first === undefined) first = entry;
      else if (this.#step === 1 ? entry.name <= first.name : entry.name >= first.name)
        first = entry;
    }
    this.current = first;
  }
}

/** The first index at which `isPast` holds; the run's length if there is none. */
function firstIndex(run: SortedWriteRun, isPast: (name: string) => boolean): number {
  return lowerBound(0, run.length, (at) => !isPast((run[at] as OwnEntry).name));
}

function merged(older: SortedWriteRun, newer: SortedWriteRun): SortedWriteRun {
  const all: OwnEntry[] = [];
  let at = 0;
  for (const entry of newer) {
    for (let old = older[at]; old !== undefined && old.name <= entry.name; old = older[++at]) {
      if (old.name !== entry.name) all.push(old);
    }
    all.push(entry);
  }
  return all.concat(older.slice(at));
}
