/**
 * Reads the changes of a replicated shard: from the entries that its replica keeps in memory, and
 * older ones from the node's log. A short command is made whole from the entry that it refers to,
 * so the history of a replica that lacks that entry begins after the short command.
 *
 * A reader of the whole log, such as the archive, must keep up with the writers. So the leader
 * keeps that reader's entries within its budget of memory, and reads older entries from disk once.
 */

import type { GroupReplica } from '../../../protocols/consensus/index.ts';
import { recordKeys } from '../../../protocols/transaction/index.ts';
import {
  isThemisError,
  type KeyRange,
  MiB,
  must,
  ThemisError,
} from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { Clock } from '../../../runtime/io/index.ts';
import {
  isShortCommand,
  recordIn,
  referencesIn,
  wholeCommandBytes,
  writeWholeCommand,
} from '../../../storage/state/index.ts';
import { addEntries, type JournalQuery } from '../../../store/core/index.ts';
import {
  type ChangePage,
  ChangePageBuilder,
  changesGone,
  commandsIn,
  isChangeOf,
} from '../../../store/watch/index.ts';

export type ReadJournalChanges = (
  query: Omit<JournalQuery, 'log' | 'stream'>,
) => Promise<ChangePage>;

export interface GroupChangesDeps {
  /** Returns undefined once the node has stopped. */
  readonly replica: () => Pick<GroupReplica, 'firstIndex' | 'blocksBetween' | 'nameAt'> | undefined;
  readonly readJournalChanges: ReadJournalChanges;
  readonly clock: Pick<Clock, 'monotonicMs'>;
}

/** Maximum log positions that are cached. */
const positionsMax = 256;
/** Entries are kept this long after they were read, since later commits refer to prepares. */
const keptReadMs = 4_000;
/** Maximum bytes of prepares that are carried from one page on disk to the next. */
const carriedBytesMax = 4 * MiB;

export class GroupChanges {
  readonly #deps: GroupChangesDeps;
  /**
   * Log positions by the last version of a page. They are not returned to callers, because a
   * position is valid only at this node.
   */
  readonly #positions = new Map<number, number>();
  /** The lowest position of the whole-log reads in each of the last seconds, oldest first. */
  #reads: { readonly second: number; after: number }[] = [];
  /** Prepares from disk whose commits were not read yet, by index. */
  readonly #carried = new Map<number, Uint8Array>();

  constructor(deps: GroupChangesDeps) {
    this.#deps = deps;
  }

  /** The index after which a reader of the whole log will need the entries; infinite for none. */
  get wantedAfter(): number {
    const idleMs = this.#deps.clock.monotonicMs() - 1_000 * (this.#reads.at(-1)?.second ?? 0);
    if (idleMs > limits.archiveStallMs) return Infinity;
    return Math.min(...this.#reads.map(({ after }) => after));
  }

  /** Throws THEMIS_REVISION_COMPACTED. */
  async read(after: number, range: KeyRange, upTo: number): Promise<ChangePage> {
    const isWholeLog = range.gte === undefined && range.gt === undefined;
    if (isWholeLog) this.#noteRead(after);
    const carries = isWholeLog && after + 1 < (this.#deps.replica()?.firstIndex ?? 0);
    const logged = await this.#readLogged(after, carries ? {} : range, upTo);
    if (isWholeLog && !carries) this.#carried.clear();
    if (!carries && !hasShortCommand(logged)) return logged;
    const page = new ChangePageBuilder(range, after);
    const prepares = new Map<number, Uint8Array>();
    for (const [version, command] of commandsIn(logged)) {
      // The rest of a page from disk would have to be read again.
      if (page.isFull && !carries) return page.build(null);
      if (carries) this.#carry(version, command);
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

  #noteRead(after: number): void {
    const second = Math.floor(this.#deps.clock.monotonicMs() / 1_000);
    const last = this.#reads.at(-1);
    if (last?.second === second) last.after = Math.min(last.after, after);
    else this.#reads.push({ second, after });
    this.#reads = this.#reads.filter((read) => 1_000 * (second - read.second) < keptReadMs);
  }

  #carry(index: number, command: Uint8Array): void {
    if (command.length < limits.referencedBytesMin || command.length > carriedBytesMax) return;
    if (!isShortCommand(command) && !isChangeOf(command, 0, recordKeys)) return;
    // A copy, since a view would retain its whole page.
    this.#carried.set(index, new Uint8Array(command));
    let bytes = 0;
    for (const { length } of this.#carried.values()) bytes += length;
    for (const [oldest, { length }] of this.#carried) {
      if (bytes <= carriedBytesMax) return;
      this.#carried.delete(oldest);
      bytes -= length;
    }
  }

  /** The entry of a prepare, unless it must be read from disk. */
  #takePrepare(index: number): Uint8Array | undefined {
    const carried = this.#carried.get(index);
    this.#carried.delete(index);
    const replica = this.#deps.replica();
    if (replica === undefined || index < replica.firstIndex) return carried;
    const [entry] = replica.blocksBetween(index, index)[0]?.entries() ?? [];
    return entry?.payload;
  }

  /** Null if a prepare is gone. `prepares` caches entries: one read finds those of many commits. */
  async #whole(
    short: Uint8Array,
    upTo: number,
    prepares: Map<number, Uint8Array>,
  ): Promise<Uint8Array | null> {
    const records: Uint8Array[] = [];
    for (const { index, key } of referencesIn(short)) {
      const known = prepares.get(index) ?? this.#takePrepare(index);
      if (known !== undefined) prepares.set(index, known);
      else {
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
