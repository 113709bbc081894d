/**
 * How far the journals of each node were, as nodes have told each other since they started. The
 * folder of a running node may be copied; the copy then has the newest start, and lacks what the
 * node promised and accepted since. It has fewer records than others know of.
 */
import type { MemberName } from '../consensus/index.js';
import { isOlderStart, type NodeJournals } from '../metadata/index.js';

export class KnownJournals {
  readonly #own: () => NodeJournals | null;
  readonly #newest = new Map<number, NodeJournals>();

  /** `own`: those of this node, or null before it takes part. */
  constructor(own: () => NodeJournals | null) {
    this.#own = own;
  }

  all(): NodeJournals[] {
    const own = this.#own();
    if (own !== null) this.learn([own]);
    return [...this.#newest.values()];
  }

  learn(told: readonly NodeJournals[]): void {
    for (const journals of told) {
      const known = this.#newest.get(journals.node);
      // A start with damaged journals may have fewer than the one before.
      const isNewer =
        known === undefined ||
        isOlderStart(known, journals) ||
        (!isOlderStart(journals, known) && journals.records > known.records);
      if (isNewer) this.#newest.set(journals.node, journals);
    }
  }

  /** Records that the node has had as far as anybody knows; 0 for nothing. */
  recordsOf({ node, incarnation }: MemberName): number {
    const known = this.#newest.get(node);
    return known?.incarnation === incarnation ? known.records : 0;
  }
}
