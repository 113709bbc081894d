/**
 * Finds values in the tables of an open LevelDB that a later write has replaced or deleted, and
 * the tombstones, which have the deleted keys.
 *
 * A compaction of all keys does not remove every such value. It keeps the versions that a snapshot
 * sees, and leaves a table of the last level alone unless a newer table overlaps it. LevelDB
 * reports neither, so an erasure reads the tables.
 */
import { compareKeys } from '../../runtime/base/index.ts';
import { unlessRefused } from '../../runtime/io/index.ts';
import type { TableEntry } from './leveldb-table.ts';
import { tablesIn } from './leveldb-unused.ts';
import type { LiveTable } from './leveldb-version.ts';
import { SortedRunCursor, sortedRuns } from './sorted-run-cursor.ts';
import type { FolderFiles } from './state-note.ts';

/** Plain data, sent between threads. */
export interface DeadValueQuery {
  readonly statePath: string;
  /** LevelDB's sequence number of the last write that counts. */
  readonly sequence: number;
  readonly from: Uint8Array;
  readonly findsTombstones: boolean;
  /** A step ends after about this many bytes of keys and values. */
  readonly bytesMax: number;
}

/** The first key with a dead value, and the bounds of the table that has the value. */
export interface DeadValue extends Pick<LiveTable, 'first' | 'last'> {
  readonly key: Uint8Array;
}

export type DeadValueStep =
  | { readonly kind: 'end' }
  /** No key below `next` has a dead value. */
  | { readonly kind: 'more'; readonly next: Uint8Array }
  | ({ readonly kind: 'found' } & DeadValue)
  /** A compaction has replaced a file during the step. */
  | { readonly kind: 'changed' };

/** Throws THEMIS_STATE_CORRUPT for a damaged table, and the system's errors. */
export function findDeadValue(query: DeadValueQuery, files: FolderFiles): DeadValueStep {
  const tables = tablesIn(files.fileSystem, query.statePath, files.kernel);
  if (tables === null) return { kind: 'changed' };
  const runs = sortedRuns(tables.live).map(
    (run) => new SortedRunCursor(query.statePath, run, files),
  );
  try {
    return unlessRefused(() => search(runs, query), 'ENOENT') ?? { kind: 'changed' };
  } finally {
    for (const run of runs) run.close();
  }
}

/**
 * The writes after `sequence` lie in upper runs, and hide values that are rightly there. Within one
 * run any older value is dead: a compaction may have dropped the deletion between two values.
 */
function search(runs: readonly SortedRunCursor[], query: DeadValueQuery): DeadValueStep {
  const { from, sequence, bytesMax, findsTombstones } = query;
  const heads = runs.map((run) => run.seek(from));
  for (let bytes = 0; ;) {
    const key = lowestKey(heads);
    if (key === undefined) return { kind: 'end' };
    if (bytes >= bytesMax) return { kind: 'more', next: Uint8Array.from(key) };
    let isReplaced = false;
    for (const [at, run] of runs.entries()) {
      let entry = heads[at];
      for (let newer = 0; entry !== undefined && compareKeys(entry.key, key) === 0; newer++) {
        const isOld = entry.sequence <= sequence;
        const isDead = entry.isDeletion ? findsTombstones : isReplaced || newer > 0;
        if (isOld && isDead) return found(key, run.table);
        isReplaced ||= isOld;
        bytes += key.length + entry.value.length;
        entry = run.next();
      }
      heads[at] = entry;
    }
  }
}

function lowestKey(entries: readonly (TableEntry | undefined)[]): Uint8Array | undefined {
  let lowest: Uint8Array | undefined;
  for (const entry of entries) {
    if (entry === undefined) continue;
    if (lowest === undefined || compareKeys(entry.key, lowest) < 0) lowest = entry.key;
  }
  return lowest;
}

function found(key: Uint8Array, { first, last }: LiveTable): DeadValueStep {
  const copy = (bytes: Uint8Array) => Uint8Array.from(bytes);
  return { kind: 'found', key: copy(key), first: copy(first), last: copy(last) };
}
