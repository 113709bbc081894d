/**
 * Reads the changes of a replicated shard: from the entries that its replica keeps in memory, and
 * older ones from the node's log. A short command is made whole from the entry that it refers to,
 * so the history of a replica that lacks that entry begins after the short command.
 */

import type { GroupReplica } from '../../../protocols/consensus/index.js';
import { recordKeys } from '../../../protocols/transaction/index.js';
import { isThemisError, type KeyRange, must, ThemisError } from '../../../runtime/base/index.js';
import { limits } from '../../../runtime/config/index.js';
import {
  isShortCommand,
  recordIn,
  referencesIn,
  wholeCommandBytes,
  writeWholeCommand,
} from '../../../storage/state/index.js';
import { addEntries, type JournalQuery } from '../../../store/core/index.js';
import {
  type ChangePage,
  ChangePageBuilder,
  changesGone,
  commandsIn,
} from '../../../store/watch/index.js';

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
  readonly #positions = new Map<number, number>();

  constructor(deps: GroupChangesDeps) {
    this.#deps = deps;
  }

  /** Throws THEMIS_REVISION_COMPACTED. */
  async read(after: number, range: KeyRange, upTo: number): Promise<ChangePage> {
    const logged = await this.#readLogged(after, range, upTo);
    if (!hasShortCommand(logged)) return logged;
    const page = new ChangePageBuilder(range, after);
    const prepares = new Map<number, Uint8Array>();
    for (const [version, command] of commandsIn(logged)) {
      if (page.isFull) return page.build(null);
      const whole = isShortCommand(command)
        ? await this.#whole(command, logged.upTo, prepares)
        : command;
      if (whole === null) throw changesGone(after, version);
      page.skipTo(version - 1);
      page.add(version, whole);
    }
    page.skipTo(logged.upTo);
    return page.build(null);
  }

  /** Null if a prepare is gone. `prepares` caches entries: one read finds those of many commits. */
  async #whole(
    short: Uint8Array,
    upTo: number,
    prepares: Map<number, Uint8Array>,
  ): Promise<Uint8Array | null> {
    const records: Uint8Array[] = [];
    for (const { index, key } of referencesIn(short)) {
      if (!prepares.has(index)) {
        try {
          const page = await this.#readLogged(index - 1, recordKeys, upTo);
          for (const entry of commandsIn(page)) prepares.set(...entry);
        } catch (error) {
          if (!isThemisError(error, 'THEMIS_REVISION_COMPACTED')) throw error;
        }
      }
      const prepare = prepares.get(index);
      if (prepare === undefined) return null;
      records.push(must(recordIn(prepare, key), 'a reference names the entry of its record'));
    }
    const whole = new Uint8Array(wholeCommandBytes(short));
    writeWholeCommand(short, records, whole, 0);
    return whole;
  }

  /** The commands as they were logged, short ones included. */
  async #readLogged(after: number, range: KeyRange, upTo: number): Promise<ChangePage> {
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
    const position = this.#positionAt(after);
    const page = await this.#deps.readJournalChanges({ after, range, last, position });
    if (page.position !== null) positions.set(page.upTo, page.position);
    const [oldest = 0] = positions.keys();
    if (positions.size > positionsMax) positions.delete(oldest);
    return { ...page, position: null };
  }

  /** A cached position at or shortly before a version; null if a search is cheaper. */
  #positionAt(after: number): number | null {
    let [low, high] = [Number.NEGATIVE_INFINITY, Number.POSITIVE_INFINITY];
    for (const [version, position] of this.#positions) {
      if (version <= after) low = Math.max(low, position);
      if (version >= after) high = Math.min(high, position);
    }
    return high - low <= limits.segmentFileBytes ? low : null;
  }
}

function hasShortCommand({ memory, commands }: ChangePage): boolean {
  for (let at = 0; at < commands.length; at++) {
    if (isShortCommand(memory, commands.startAt(at))) return true;
  }
  return false;
}
