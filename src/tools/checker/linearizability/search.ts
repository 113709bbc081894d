/**
 * Wing and Gong's search with Lowe's cache (G. Lowe, "Testing for linearizability", 2016, and
 * arXiv 1504.00204): place one operation after the other that real time allows and the model
 * accepts, go back where nothing fits, and never be in one situation twice.
 *
 * Two things are added. Operations that were never answered need not be placed at all: that they
 * took effect at the very end, where nobody looked, or never, is the same history. And what only
 * observes is placed as soon as it fits, without a way back: if an order exists from here, then
 * also one that begins with it.
 */
import { BitSet } from './bit-set.js';
import { EntryList } from './entry-list.js';
import type { RecordedOperation } from './history.js';
import { type Model, type RefusedStep, refused } from './model.js';
import { Visited } from './visited.js';

/** Asked before each step; names what ran out. */
export type SearchBudget = () => 'steps' | 'time' | null;

export type SearchResult<Input, Output> =
  | { readonly kind: 'found'; readonly order: readonly RecordedOperation<Input, Output>[] }
  | { readonly kind: 'impossible'; readonly longest: readonly RecordedOperation<Input, Output>[] }
  | {
      readonly kind: 'given-up';
      readonly limit: 'steps' | 'time';
      readonly longest: readonly RecordedOperation<Input, Output>[];
    };

/** Operations of one partition in the order of their invocations. */
export function search<State, Input, Output>(
  model: Model<State, Input, Output>,
  operations: readonly RecordedOperation<Input, Output>[],
  budget: SearchBudget,
): SearchResult<Input, Output> {
  const list = new EntryList(operations);
  const path = new SearchPath(model, list);
  const orderOf = (entries: readonly number[]) => entries.map((entry) => list.operationOf(entry));
  path.observe();
  let entry = list.first();
  while (!path.isComplete()) {
    if (entry === 0) {
      const last = path.goBack();
      if (last === 0) return { kind: 'impossible', longest: orderOf(path.longest()) };
      entry = list.after(last);
      continue;
    }
    const limit = budget();
    if (limit !== null) return { kind: 'given-up', limit, longest: orderOf(path.longest()) };
    entry = path.change(entry) ? list.first() : list.after(entry);
  }
  return { kind: 'found', order: orderOf(path.entries()) };
}

/** The operations placed so far, and the longest such sequence. */
class SearchPath<State, Input, Output> {
  readonly #model: Model<State, Input, Output>;
  readonly #list: EntryList<Input, Output>;
  readonly #visited: Visited<State>;
  readonly #answered: BitSet;
  readonly #open: BitSet;
  readonly #entries: number[] = [];
  /** The state before each entry. */
  readonly #states: State[] = [];
  #state: State;
  #answeredCount = 0;
  #longest: number[] = [];
  #longestCount = 0;
  /** How many entries the path and the longest have in common at their start. */
  #common = 0;

  constructor(model: Model<State, Input, Output>, list: EntryList<Input, Output>) {
    this.#model = model;
    this.#list = list;
    this.#visited = new Visited(model);
    this.#answered = new BitSet(list.answered.length);
    this.#open = new BitSet(list.open.length);
    this.#state = model.initial;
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

  /** Places all that only observes and fits here. */
  observe(): void {
    for (let entry = this.#list.first(); entry !== 0 && !this.#list.isOpen(entry); ) {
      const isPlaced = this.#isObservation(entry) && this.#step(entry) !== refused;
      // Its return may have kept others back.
      if (isPlaced) this.#push(entry, this.#state);
      entry = isPlaced ? this.#list.first() : this.#list.after(entry);
    }
  }

  /**
   * Places what may change the state, and what can be observed after it. False if the model
   * refuses it here, or the search was there before.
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

  /** Takes back the last change and what was observed after it. Returns it; 0 if there is none. */
  goBack(): number {
    this.#remember();
    for (;;) {
      const entry = this.#pop();
      if (entry === 0 || !this.#isObservation(entry)) return entry;
    }
  }

  #isObservation(entry: number): boolean {
    const { input, outcome } = this.#list.operationOf(entry);
    return this.#model.isObservation(input, outcome);
  }

  #step(entry: number): State | RefusedStep {
    const { input, outcome } = this.#list.operationOf(entry);
    return this.#model.step(this.#state, input, outcome);
  }

  #push(entry: number, state: State): void {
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
    this.#state = this.#states.pop() as State;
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

  /** Copies only what is new: going back at every step of a long history must stay cheap. */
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
