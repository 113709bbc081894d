/**
 * The visited configurations: the placed answered operations, the state, and the open operations
 * used. The search skips a configuration that was visited with the same open operations or a subset
 * of them, since open operations are optional.
 */
import type { BitSet, BitSetCopy } from './bit-set.js';
import type { KeyValue } from './key-value-model.js';

interface VisitedNode {
  readonly answered: BitSetCopy;
  readonly open: BitSetCopy;
  readonly state: KeyValue;
  readonly next: VisitedNode | undefined;
}

export class Visited {
  readonly #places = new Map<number, VisitedNode>();

  /** Marks a configuration as visited; false if it, or one that subsumes it, already was. */
  add(answered: BitSet, open: BitSet, state: KeyValue): boolean {
    const hash = answered.hash ^ Math.imul(hashOf(state), 0x01000193);
    const chain = this.#places.get(hash);
    for (let place = chain; place !== undefined; place = place.next) {
      const isSame = place.state === state && answered.isEqualTo(place.answered);
      if (isSame && open.includes(place.open)) return false;
    }
    this.#places.set(hash, { answered: answered.copy(), open: open.copy(), state, next: chain });
    return true;
  }
}

/** FNV-1a over the UTF-16 units of a value. */
function hashOf(state: KeyValue): number {
  if (state === null) return 0x9e3779b9;
  let hash = 0x811c9dc5;
  for (let at = 0; at < state.length; at++) {
    hash = Math.imul(hash ^ state.charCodeAt(at), 0x01000193);
  }
  return hash;
}
