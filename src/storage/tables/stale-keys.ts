/**
 * Finds the keys of a closed LevelDB folder that a get would read wrongly, now or after a
 * compaction of classic-level's LevelDB. The addon has its own search (native/leveldb/order.h).
 */
import { compareKeys, keyAfter } from '../../runtime/base/index.js';
import type { TableEntry } from './leveldb-table.js';
import type { LiveTable } from './leveldb-version.js';
import { RunCursor, sortedRuns } from './run-cursor.js';
import type { FolderFiles } from './state-note.js';

/**
 * The newest version of each of `splitKeys`, and of each key that has an older version in a table
 * that a get reads first. Throws THEMIS_STATE_CORRUPT for a damaged table.
 */
export function* staleKeys(
  folder: string,
  tables: readonly LiveTable[],
  splitKeys: readonly Uint8Array[],
  files: FolderFiles,
): Generator<TableEntry> {
  const runs = sortedRuns(tables).map((run) => new RunCursor(folder, run, files));
  // The last run has most keys, and hides none.
  const upper = runs.slice(0, -1);
  try {
    let from: Uint8Array = new Uint8Array(0);
    for (let splits = 0; ; ) {
      let split = splitKeys[splits];
      while (split !== undefined && compareKeys(split, from) < 0) split = splitKeys[++splits];
      let key = split;
      for (const run of upper) {
        const next = run.seek(from)?.key;
        if (next !== undefined && (key === undefined || compareKeys(next, key) < 0)) key = next;
      }
      if (key === undefined) return;
      const versions = versionsOf(key, runs);
      from = keyAfter(key);
      // A salvage has emptied the blocks of a split key.
      if (versions.length === 0) continue;
      const newest = versions.reduce((a, b) => (b.sequence > a.sequence ? b : a));
      if (key === split || newest !== versions[0]) yield newest;
    }
  } finally {
    for (const run of runs) run.close();
  }
}

/** The newest version in each run that has the key. */
function versionsOf(key: Uint8Array, runs: readonly RunCursor[]): TableEntry[] {
  const versions: TableEntry[] = [];
  for (const run of runs) {
    const entry = run.seek(key);
    if (entry !== undefined && compareKeys(entry.key, key) === 0) versions.push(entry);
  }
  return versions;
}
