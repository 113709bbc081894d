/**
 * Brings a reopened state up to its group's commit index. The replica has voted while the state
 * was closed, so the first entries may have left memory; those come from the log on disk.
 */
import {
  type EntryBlock,
  entryKinds,
  type PaxosGroup,
} from '../../../protocols/consensus/index.ts';
import { isShortCommand, referencesIn } from '../../../storage/state/index.ts';
import type { LaggingMembers } from '../driver/lagging-members.ts';
import type { OpenReplica } from '../shard/open-replica.ts';
import { entryTruncated } from './state-failure.ts';

type StoredLog = Pick<LaggingMembers, 'readFrom' | 'nameAt'>;

/** The lowest of `indexes` that the log continues, or else the start of the log in memory. */
export async function earliestStart(
  log: StoredLog,
  group: PaxosGroup,
  indexes: readonly number[],
): Promise<number> {
  let start = group.firstIndex - 1;
  for (const index of indexes.toSorted((a, b) => b - a)) {
    if (index >= start) continue;
    if ((await log.nameAt(index)) === null) break;
    start = index;
  }
  return start;
}

/**
 * The last committed short command after `start` whose prepare has left the log, or else `start`.
 * An empty state must begin there: it lacks the prepare's record, and could never apply the commit.
 */
export async function lastOrphanedCommit(
  log: StoredLog,
  group: PaxosGroup,
  start: number,
): Promise<number> {
  let [orphaned, next] = [start, start + 1];
  let position: number | null = null;
  for (const end = group.commitIndex; next <= end;) {
    const read: Awaited<ReturnType<StoredLog['readFrom']>> =
      next < group.firstIndex ? await log.readFrom(next, position) : null;
    const block: EntryBlock | undefined = read?.block ?? group.blocksBetween(next, end)[0];
    if (block === undefined) break;
    for (const { index, kind, payload } of block.entries()) {
      if (kind !== entryKinds.command || !isShortCommand(payload)) continue;
      for (const prepare of referencesIn(payload)) {
        const isGone = prepare.index <= start && (await log.nameAt(prepare.index - 1)) === null;
        if (isGone) orphaned = index;
      }
    }
    [next, position] = [block.lastIndex + 1, read?.position ?? null];
  }
  return orphaned;
}

/** Both feeding methods throw THEMIS_SNAPSHOT_CORRUPT if the log lacks the next entry. */
export class LogFeed {
  readonly #log: StoredLog;
  readonly #group: PaxosGroup;
  readonly #replica: OpenReplica;
  /** The last entry that the replica has received, and where the disk has the next one. */
  #fedIndex: number;
  #position: number | null = null;

  constructor(log: StoredLog, group: PaxosGroup, replica: OpenReplica) {
    this.#log = log;
    this.#group = group;
    this.#replica = replica;
    this.#fedIndex = replica.appliedIndex;
  }

  get needsDisk(): boolean {
    return this.#fedIndex + 1 < this.#group.firstIndex;
  }

  /** Reads one block, while the state applies the previous one. */
  async fromDisk(): Promise<void> {
    const read = await this.#log.readFrom(this.#fedIndex + 1, this.#position);
    if (read === null) throw entryTruncated(this.#fedIndex + 1);
    if (this.#replica.isReadable) await this.#replica.whenApplied(this.#fedIndex);
    this.#position = read.position;
    this.#feed([read.block], read.block.lastIndex);
  }

  fromMemory(committedIndex: number): void {
    const next = this.#fedIndex + 1;
    if (next > committedIndex) return;
    const blocks = this.#group.blocksBetween(next, committedIndex);
    const isWhole = blocks[0]?.firstIndex === next && blocks.at(-1)?.lastIndex === committedIndex;
    if (!isWhole) throw entryTruncated(next);
    this.#feed(blocks, committedIndex);
  }

  #feed(blocks: readonly EntryBlock[], index: number): void {
    if (this.#replica.isReadable) this.#replica.log.groupCommitted(blocks, index);
    this.#fedIndex = index;
  }
}
