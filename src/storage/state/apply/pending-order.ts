/**
 * Finds the first pending writes of a range. The pending index is a hash table, and writers must
 * not pay for an order that no reader needs, so readers sort it piece by piece.
 *
 * The operations are divided into *runs* of equal length, in the order of the log. A search passes
 * over each unsorted run, bisects each sorted run, and sorts one more. So rare searches sort almost
 * nothing, and frequent searches find almost every run sorted.
 */
import {
  assert,
  type KeyInterval,
  KiB,
  keyAfter,
  lowerBound,
} from '../../../runtime/base/index.ts';
import {
  nextOperation,
  operationHeaderBytes,
  operationKey,
  operationKeyBytes,
} from '../records/command.ts';
import type { PendingIndex } from './pending-index.ts';

const runOperations = 512;
/** A search for `count` keys returns fewer if their operations have more than this on average. */
const operationBytesMean = KiB;

export interface PendingSearch {
  readonly interval: KeyInterval;
  readonly isReverse: boolean;
  /** Newer operations are left out. */
  readonly version: number;
  /** The most keys to return; at least 1. */
  readonly count: number;
}

export interface PendingWindow {
  /** The start of the searched interval, in the direction of the search; never empty. */
  readonly interval: KeyInterval;
  /** The newest operation on every pending key of that interval, in the same direction. */
  readonly offsets: readonly number[];
  /** Operations that the search has looked at. */
  readonly visited: number;
}

export class PendingOrder {
  readonly #pending: PendingIndex;
  readonly #memory: Uint8Array;
  /** By the number of a run's first operation: the run's positions in the order of their keys. */
  readonly #sorted = new Map<number, Uint16Array>();

  constructor(pending: PendingIndex, memory: Uint8Array) {
    this.#pending = pending;
    this.#memory = memory;
  }

  first(search: PendingSearch): PendingWindow {
    const { oldestNumber } = this.#pending;
    for (const number of this.#sorted.keys()) {
      if (number < oldestNumber) this.#sorted.delete(number);
    }
    const selection = new Selection(this.#pending, this.#memory, search);
    let maySort = true;
    // Newest first, because that run stays pending for longest.
    for (let end = this.#pending.countUpTo(search.version); end > 0;) {
      const start = Math.max(0, end - 1 - ((oldestNumber + end - 1) % runOperations));
      const isWhole = end - start === runOperations;
      let order = isWhole ? this.#sorted.get(oldestNumber + start) : undefined;
      if (isWhole && order === undefined && maySort) {
        order = selection.sort(start);
        this.#sorted.set(oldestNumber + start, order);
        maySort = false;
      }
      if (order === undefined) selection.addUnsorted(start, end);
      else selection.addSorted(start, order);
      end = start;
    }
    return selection.finish();
  }
}

/**
 * One search; operations are named by their age in the pending index. Invariant: `#ages` has the
 * newest visited operation on each key from `#from` up to `#to`. That interval only shrinks.
 */
class Selection {
  readonly #pending: PendingIndex;
  readonly #memory: Uint8Array;
  readonly #search: PendingSearch;
  #from: Uint8Array;
  #to: Uint8Array | null;
  #ages: number[] = [];
  #visited = 0;

  constructor(pending: PendingIndex, memory: Uint8Array, search: PendingSearch) {
    this.#pending = pending;
    this.#memory = memory;
    this.#search = search;
    this.#from = search.interval.from;
    this.#to = search.interval.to;
  }

  sort(start: number): Uint16Array {
    this.#visited += runOperations * Math.log2(runOperations);
    const positions = Array.from({ length: runOperations }, (_, at) => at);
    return Uint16Array.from(positions.sort((a, b) => this.#compare(start + a, start + b)));
  }

  addUnsorted(start: number, end: number): void {
    this.#visited += end - start;
    for (let age = start; age < end; age++) this.#add(age);
  }

  addSorted(start: number, order: Uint16Array): void {
    const { isReverse } = this.#search;
    const ageAt = (at: number) => start + (order[at] as number);
    const bound = isReverse ? this.#to : this.#from;
    const below = lowerBound(0, order.length, (at) => this.#isBelow(ageAt(at), bound));
    this.#visited += Math.log2(runOperations);
    let at = isReverse ? below - 1 : below;
    while (at >= 0 && at < order.length && this.#add(ageAt(at))) at += isReverse ? -1 : 1;
  }

  finish(): PendingWindow {
    this.#trim();
    const offsets = this.#ages.map((age) => this.#pending.offsetAt(age));
    return { interval: { from: this.#from, to: this.#to }, offsets, visited: this.#visited };
  }

  /** False for a key outside the interval. */
  #add(age: number): boolean {
    if (!this.#isBelow(age, this.#to) || this.#isBelow(age, this.#from)) return false;
    if (this.#ages.push(age) > 2 * this.#search.count) this.#trim();
    return true;
  }

  /** Keeps the newest operation on each of the first keys, and ends the interval at the next key. */
  #trim(): void {
    const { isReverse, count } = this.#search;
    const direction = isReverse ? -1 : 1;
    const ages = this.#ages.sort((a, b) => direction * this.#compare(a, b) || b - a);
    const kept: number[] = [];
    let bytes = 0;
    this.#ages = kept;
    this.#visited += 4 * ages.length;
    for (const age of ages) {
      const last = kept.at(-1);
      if (last !== undefined && this.#compare(last, age) === 0) continue;
      const offset = this.#pending.offsetAt(age);
      if (kept.length >= count || bytes >= count * operationBytesMean) {
        const isInside = this.#isBelow(age, this.#to) && !this.#isBelow(age, this.#from);
        assert(isInside, 'the interval of a search only shrinks');
        const key = Uint8Array.from(operationKey(this.#memory, offset));
        if (isReverse) this.#from = keyAfter(key);
        else this.#to = key;
        return;
      }
      kept.push(age);
      bytes += nextOperation(this.#memory, offset) - offset;
    }
  }

  /** Null is above every key. */
  #isBelow(age: number, bound: Uint8Array | null): boolean {
    return bound === null || this.#compareWith(age, bound, 0, bound.length) < 0;
  }

  #compare(age: number, other: number): number {
    const offset = this.#pending.offsetAt(other);
    const keyBytes = operationKeyBytes(this.#memory, offset);
    return this.#compareWith(age, this.#memory, offset + operationHeaderBytes, keyBytes);
  }

  /** Compares in place: a view of each key would cost several times as much. */
  #compareWith(age: number, other: Uint8Array, otherAt: number, otherBytes: number): number {
    const memory = this.#memory;
    const offset = this.#pending.offsetAt(age);
    const keyAt = offset + operationHeaderBytes;
    const keyBytes = operationKeyBytes(memory, offset);
    const both = Math.min(keyBytes, otherBytes);
    for (let i = 0; i < both; i++) {
      const order = (memory[keyAt + i] as number) - (other[otherAt + i] as number);
      if (order !== 0) return order;
    }
    return keyBytes - otherBytes;
  }
}
