/**
 * Decides a start by the condition of its store and of its archive. `open` and nodes follow the
 * same table. Invariant: no caller is served an empty store while its archive may have the data.
 */
import { isThemisError } from '../../../runtime/base/index.ts';
import { type ArchiveAccess, ArchiveObjects } from './archive-objects.ts';
import { isAbandoned, requireOwner } from './ownership.ts';
import { readContents } from './spans.ts';

/**
 *   missing     a folder without a store, or a new cluster without entries
 *   unfinished  a restore into it has begun
 *   empty       an embedded store without entries that has never had a base in an archive
 *   used        any other store. `open` waits a second for its archive, and nodes do not wait
 */
export type StoreCondition = 'missing' | 'unfinished' | 'empty' | 'used';

/**
 *   none         the location is empty, or the archive has no segment
 *   unused       another store began it, shipped no write, and never opened or has stopped
 *   own          this store writes it
 *   ahead        it has writes of another copy of this empty store
 *   foreign      it belongs to another store
 *   unreachable  it does not answer, or cannot be read
 */
type ArchiveCondition = 'none' | 'unused' | 'own' | 'ahead' | 'foreign' | 'unreachable';

/**
 *   serve    at once; the archive reports its problems
 *   begin    serve once the archive has a base of the store
 *   restore  with `restore: 'if-missing'`; otherwise as `refuse`
 *   refuse   `open` fails; nodes wait, not ready
 */
type StartAction = 'serve' | 'begin' | 'restore' | 'refuse';

// biome-ignore format: a table
const table: Record<ArchiveCondition, Record<StoreCondition, StartAction>> = {
  none:        { missing: 'begin',   unfinished: 'refuse',  empty: 'begin',  used: 'serve' },
  unused:      { missing: 'begin',   unfinished: 'refuse',  empty: 'begin',  used: 'serve' },
  own:         { missing: 'begin',   unfinished: 'restore', empty: 'begin',  used: 'serve' },
  ahead:       { missing: 'restore', unfinished: 'restore', empty: 'refuse', used: 'serve' },
  foreign:     { missing: 'restore', unfinished: 'restore', empty: 'refuse', used: 'refuse' },
  unreachable: { missing: 'refuse',  unfinished: 'refuse',  empty: 'refuse', used: 'serve' },
};

/** `cause` is the error that shows a condition from `ahead` on. */
type ArchiveFinding = { readonly archive: ArchiveCondition; readonly cause?: unknown };

export function decideStart(store: StoreCondition, found: ArchiveFinding, mayRestore = false) {
  const action = table[found.archive][store];
  return { ...found, action: action === 'restore' && !mayRestore ? 'refuse' : action };
}

export function findingOf(cause: unknown): ArchiveFinding {
  if (isThemisError(cause, 'THEMIS_ARCHIVE_FOREIGN')) return { archive: 'foreign', cause };
  if (isThemisError(cause, 'THEMIS_ARCHIVE_FENCED')) return { archive: 'ahead', cause };
  return { archive: 'unreachable', cause };
}

/** Only reads. A copy that is ahead shows later, when the writer compares the histories. */
export async function inspectArchive(
  access: ArchiveAccess,
  id: string,
  nowMs: number,
): Promise<ArchiveCondition> {
  const archive = await ArchiveObjects.find(access);
  if (archive === null) return 'none';
  const { head, damage } = await readContents(archive);
  if (head === null && damage !== null) throw damage;
  const isUnused = head !== null && damage === null && isAbandoned(head, id, nowMs);
  await requireOwner(archive, isUnused ? null : head, id);
  return head === null ? 'none' : isUnused ? 'unused' : 'own';
}
