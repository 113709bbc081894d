/**
 * Reads the changes of a replicated shard: from the entries that its replica keeps in memory, and
 * older ones from the node's log.
 */

import type { GroupReplica } from '../../../protocols/consensus/index.js';
import { type KeyRange, ThemisError } from '../../../runtime/base/index.js';
import { addEntries, type JournalQuery } from '../../../store/core/index.js';
import { type ChangePage, ChangePageBuilder, changesGone } from '../../../store/watch/index.js';

export type ReadJournalChanges = (
  query: Omit<JournalQuery, 'log' | 'stream'>,
) => Promise<ChangePage>;

export interface GroupChangesDeps {
  /** Returns undefined once the node has stopped. */
  readonly replica: () => Pick<GroupReplica, 'firstIndex' | 'blocksBetween' | 'nameAt'> | undefined;
  readonly readJournalChanges: ReadJournalChanges;
}

/** Maximum log positions that are cached. */
const positionsMax = 256;

export class GroupChanges {
  readonly #deps: GroupChangesDeps;
  /**
   * Log positions by the last version of a page. They are not returned to callers, because a
   * position is valid only at this node.
   */
  readonly #positions = new Map<number, number | null>();

  constructor(deps: GroupChangesDeps) {
    this.#deps = deps;
  }

  /** Throws THEMIS_REVISION_COMPACTED. */
  async read(after: number, range: KeyRange, upTo: number): Promise<ChangePage> {
    const replica = this.#deps.replica();
    if (replica === undefined) {
      throw new ThemisError('THEMIS_UNAVAILABLE', 'The node has stopped; another one answers.');
    }
    const base = replica.firstIndex - 1;
    if (after >= base) {
      const page = new ChangePageBuilder(range, after);
      for (const block of replica.blocksBetween(after + 1, upTo)) {
        if (!page.isFull) addEntries(page, block, upTo);
      }
      return page.build(null);
    }
    const last = replica.nameAt(base);
    if (last === null) throw changesGone(after, base);
    const positions = this.#positions;
    const position = positions.get(after) ?? null;
    const page = await this.#deps.readJournalChanges({ after, range, last, position });
    positions.set(page.upTo, page.position);
    const [oldest = 0] = positions.keys();
    if (positions.size > positionsMax) positions.delete(oldest);
    return { ...page, position: null };
  }
}
