/**
 * Splits the compaction of a whole state into steps that fit the space reserved on a full disk.
 *
 * Given a range, LevelDB compacts all small tables of a level at once, and deletions produce small
 * tables that span many keys: it would rewrite the whole state before freeing any of it. Given one
 * key, it compacts one table per level, which overlaps about a dozen tables below it.
 */
import { compareBytes } from '../../runtime/base/index.ts';
import { stateSpaceOf } from '../../runtime/io/index.ts';
import { tablesIn } from './leveldb-unused.ts';
import type { LiveTable } from './leveldb-version.ts';
import type { FolderFiles } from './state-note.ts';

/** Shares of the state's space: the 13 tables that a step may write, and a margin. */
const stepPart = 13 / 16;
const unusedPart = 1 / 8;

/** Plain data, sent between threads. */
export interface StepQuery {
  readonly statePath: string;
  /** All states that share the space, including this one. */
  readonly statePaths: readonly string[];
  /** The key of the previous step. */
  readonly after: Uint8Array;
}

export type CompactionStep =
  | { readonly kind: 'key'; readonly key: Uint8Array; readonly tables: number }
  /** The space that the step needs is held by another compaction or by tables still being read. */
  | { readonly kind: 'later' }
  | { readonly kind: 'done' }
  /** The state has no usable MANIFEST to plan steps from. */
  | { readonly kind: 'whole' };

export function nextCompactionStep(
  { statePath, statePaths, after }: StepQuery,
  { fileSystem, kernel }: FolderFiles,
): CompactionStep {
  const own = tablesIn(fileSystem, statePath, kernel);
  if (own === null) return { kind: 'whole' };
  const key = firstOverlap(own.live, after);
  if (key === null) return { kind: 'done' };
  const step = { kind: 'key', key: Uint8Array.from(key), tables: own.live.length } as const;
  const space = fileSystem.space(statePath);
  const liveBytes = own.live.reduce((sum, { bytes }) => sum + bytes, 0);
  if (space.freeBytes >= Math.min(liveBytes, stepPart * stateSpaceOf(space))) return step;
  const unusedBytes = statePaths
    .flatMap(
      (path) => (path === statePath ? own : tablesIn(fileSystem, path, kernel))?.unused ?? [],
    )
    .reduce((sum, table) => sum + (fileSystem.stat(table)?.bytes ?? 0), 0);
  // If waiting would free nothing, try the step: after many deletes it writes almost nothing.
  return unusedBytes > unusedPart * stateSpaceOf(space) ? { kind: 'later' } : step;
}

/** The lowest key above `after` at which one table begins inside another table's range. */
function firstOverlap(tables: readonly LiveTable[], after: Uint8Array): Uint8Array | null {
  let reach: Uint8Array | null = null;
  for (const { first, last } of tables.toSorted((a, b) => compareBytes(a.first, b.first))) {
    const isInside = reach !== null && compareBytes(first, reach) <= 0;
    if (isInside && compareBytes(first, after) > 0) return first;
    if (reach === null || compareBytes(last, reach) > 0) reach = last;
  }
  return null;
}
