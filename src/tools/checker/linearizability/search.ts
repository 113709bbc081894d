/**
 * Wing and Gong's search with Lowe's cache (G. Lowe, "Testing for linearizability", 2016, and arXiv
 * 1504.00204): place operations one by one as real time and the model allow, backtrack when none
 * fits, and never visit a configuration twice.
 *
 * Two additions. Unanswered operations need not be placed: taking effect unobserved at the very end
 * is equivalent to never taking effect. Read-only operations are placed as soon as they fit,
 * without backtracking: if any valid order exists from here, one exists that begins with them.
 */
import { crc32 } from 'node:zlib';
import { BitSet, type BitSetCopy } from './bit-set.ts';
import { EntryList } from './entry-list.ts';
import {
  isObservation,
  type KeyValue,
  type KeyValueOperation,
  refused,
  step,
} from './key-value-model.ts';

export interface SearchResult {
  readonly kind: 'found' | 'impossible' | 'given-up';
  /** The longest valid order; if one was found, it has every answered operation. */
  readonly longest: readonly KeyValueOperation[];
  readonly steps: number;
}

/** Operations of one key in the order of their invocations. */
export function search(operations: readonly KeyValueOperation[], stepsMax: number): SearchResult {
  const list = new EntryList(operations);
  const path = new SearchPath(list);
  let steps = 0;
  const ended = (kind: SearchResult['kind'], entries: readonly number[]) => {
    return { kind, longest: entries.map((entry) => list.operationOf(entry)), steps };
  };
  path.observe();
  let entry = list.first();
  while (!path.isComplete()) {
    if (entry === 0) {
      const last = path.goBack();
      if (last === 0) return ended('impossible', path.longest());
      entry = list.after(last);
      continue;
    }
    if (steps >= stepsMax) return ended('given-up', path.longest());
    steps++;
    entry = path.change(entry) ? list.first() : list.after(entry);
  }
  return ended('found', path.entries());
}

/** The operations placed so far, and the longest such sequence. */
class SearchPath {
  readonly #list: EntryList;
  readonly #visited = new Visited();
  readonly #answered: BitSet;
  readonly #open: BitSet;
  readonly #entries: number[] = [];
  /** The state before each entry. */
  readonly #states: KeyValue[] = [];
  #state: KeyValue = null;
  #answeredCount = 0;
  #longest: number[] = [];
  #longestCount = 0;
  /** Length of the common prefix of the current path and the longest path. */
  #common = 0;

  constructor(list: EntryList) {
    this.#list = list;
    this.#answered = new BitSet(list.answered.length);
    this.#open = new BitSet(list.open.length);
  }

  isComplete(): boolean {
    return this.#answeredCount === this.#list.answered.length;
  }

  entries(): readonly number[] {
    return this.#entries;
  }

  longest(): readonly number[] {
    this.#remember();
    return this.#longest;
  }

  /** Places every read-only operation that is valid in the current state. */
  observe(): void {
    for (let entry = this.#list.first(); entry !== 0 && !this.#list.isOpen(entry);) {
      const isPlaced = this.#isObservation(entry) && this.#step(entry) !== refused;
      // Removing its return may have unblocked other operations.
      if (isPlaced) this.#push(entry, this.#state);
      entry = isPlaced ? this.#list.first() : this.#list.after(entry);
    }
  }

  /**
   * Places a mutating operation, then the reads that fit after it. False if the model refuses it,
   * or the resulting configuration was already visited.
   */
  change(entry: number): boolean {
    if (this.#isObservation(entry)) return false;
    const state = this.#step(entry);
    if (state === refused) return false;
    this.#push(entry, state);
    this.observe();
    if (this.#visited.add(this.#answered, this.#open, this.#state)) return true;
    this.goBack();
    return false;
  }

  /** Undoes the last mutation and the reads after it. Returns its entry, or 0 if there is none. */
  goBack(): number {
    this.#remember();
    for (;;) {
      const entry = this.#pop();
      if (entry === 0 || !this.#isObservation(entry)) return entry;
    }
  }

  #isObservation(entry: number): boolean {
    return isObservation(this.#list.operationOf(entry));
  }

  #step(entry: number): KeyValue | typeof refused {
    return step(this.#state, this.#list.operationOf(entry));
  }

  #push(entry: number, state: KeyValue): void {
    this.#entries.push(entry);
    this.#states.push(this.#state);
    this.#state = state;
    if (this.#list.isOpen(entry)) {
      this.#open.set(this.#list.indexOf(entry));
    } else {
      this.#answered.set(this.#list.indexOf(entry));
      this.#answeredCount++;
    }
    this.#list.lift(entry);
  }

  #pop(): number {
    const entry = this.#entries.pop();
    if (entry === undefined) return 0;
    this.#state = this.#states.pop() as KeyValue;
    this.#common = Math.min(this.#common, this.#entries.length);
    if (this.#list.isOpen(entry)) {
      this.#open.clear(this.#list.indexOf(entry));
    } else {
      this.#answered.clear(this.#list.indexOf(entry));
      this.#answeredCount--;
    }
    this.#list.unlift(entry);
    return entry;
  }

  /** Saves the longest path incrementally, so that frequent backtracking stays cheap. */
  #remember(): void {
    if (this.#answeredCount <= this.#longestCount) return;
    this.#longest.length = this.#common;
    for (let at = this.#common; at < this.#entries.length; at++) {
      this.#longest.push(this.#entries[at] as number);
    }
    this.#longestCount = this.#answeredCount;
    this.#common = this.#entries.length;
  }
}

interface VisitedNode {
  readonly answered: BitSetCopy;
  readonly open: BitSetCopy;
  readonly state: KeyValue;
  readonly next: VisitedNode | undefined;
}

/**
 * The visited configurations: the placed answered operations, the state, and the open operations
 * used. The search skips a configuration that was visited with the same open operations or a subset
 * of them, since open operations are optional.
 */
class Visited {
  readonly #places = new Map<number, VisitedNode>();

  /** Marks a configuration as visited; false if it, or one that subsumes it, already was. */
  add(answered: BitSet, open: BitSet, state: KeyValue): boolean {
    const hash = answered.hash ^ crc32(state ?? '');
    const chain = this.#places.get(hash);
    for (let place = chain; place !== undefined; place = place.next) {
      const isSame = place.state === state && answered.isEqualTo(place.answered);
      if (isSame && open.includes(place.open)) return false;
    }
    this.#places.set(hash, { answered: answered.copy(), open: open.copy(), state, next: chain });
    return true;
  }
}
