/**
 * The number of journal records of each node, gossiped and kept in memory. A copy of a running
 * node's folder has the newest start, but lacks the node's later promises and entries. It is
 * detected because it has fewer records than other nodes have seen.
 */
import type { MemberName } from '../../../protocols/consensus/index.ts';
import { isOlderStart, type NodeJournals } from '../../../protocols/metadata/index.ts';

/** Invariant: only a newer start, or a higher count in the same start, replaces an entry. */
export class KnownJournals {
  readonly #newest = new Map<number, NodeJournals>();

  all(): NodeJournals[] {
    return [...this.#newest.values()];
  }

  learn(reported: readonly NodeJournals[]): void {
    for (const journals of reported) {
      const known = this.#newest.get(journals.node);
      // A newer start always wins: after damage it may have fewer records than the one before.
      const isNewer =
        known === undefined ||
        isOlderStart(known, journals) ||
        (!isOlderStart(journals, known) && journals.records > known.records);
      if (isNewer) this.#newest.set(journals.node, journals);
    }
  }

  /** The highest record count reported for the node; 0 without a report. */
  recordsOf({ node, incarnation }: MemberName): number {
    const known = this.#newest.get(node);
    return known?.incarnation === incarnation ? known.records : 0;
  }
}
