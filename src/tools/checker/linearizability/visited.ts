/**
 * Where a search has been: which answered operations were placed, in which state, at the cost of
 * which open ones. To be there again gains nothing, and neither does being there with more open
 * operations used up, for the search may leave any of them out.
 */
import type { BitSet, BitSetCopy } from './bit-set.js';
import type { Model } from './model.js';

interface VisitedPlace<State> {
  readonly answered: BitSetCopy;
  readonly open: BitSetCopy;
  readonly state: State;
  readonly next: VisitedPlace<State> | undefined;
}

export class Visited<State> {
  readonly #model: Pick<Model<State, never, never>, 'equal' | 'hash'>;
  readonly #places = new Map<number, VisitedPlace<State>>();

  constructor(model: Pick<Model<State, never, never>, 'equal' | 'hash'>) {
    this.#model = model;
  }

  /** False if the search was there, or at a better place; otherwise it is there from now on. */
  add(answered: BitSet, open: BitSet, state: State): boolean {
    const hash = answered.hash ^ Math.imul(this.#model.hash(state), 0x01000193);
    const chain = this.#places.get(hash);
    for (let place = chain; place !== undefined; place = place.next) {
      if (
        this.#model.equal(place.state, state) &&
        answered.isEqualTo(place.answered) &&
        open.includes(place.open)
      ) {
        return false;
      }
    }
    this.#places.set(hash, { answered: answered.copy(), open: open.copy(), state, next: chain });
    return true;
  }
}
