/**
 * The visited configurations: the placed answered operations, the state, and the open operations
 * used. The search skips a configuration that was visited with the same open operations or a subset
 * of them, since open operations are optional.
 */
import type { BitSet, BitSetCopy } from './bit-set.js';
import type { Model } from './model.js';

interface VisitedNode<State> {
  readonly answered: BitSetCopy;
  readonly open: BitSetCopy;
  readonly state: State;
  readonly next: VisitedNode<State> | undefined;
}

export class Visited<State> {
  readonly #model: Pick<Model<State, never, never>, 'equal' | 'hash'>;
  readonly #places = new Map<number, VisitedNode<State>>();

  constructor(model: Pick<Model<State, never, never>, 'equal' | 'hash'>) {
    this.#model = model;
  }

  /** Marks a configuration as visited; false if it, or one that subsumes it, already was. */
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
