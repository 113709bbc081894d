/** The store that may write to an archive, and how it passes to another store or copy. */
import { ThemisError } from '../../../runtime/base/index.js';
import { type ArchiveObjects, archiveAway, noArchive } from './archive-objects.js';
import { type ArchiveHeader, type ArchiveSegment, appendSegment, readHead } from './segments.js';

/** Most former owners that a header lists. An older owner is refused as foreign. */
const fencedMax = 16;
/** Attempts of a handover. It races with a running writer, which appends about once a second. */
const attemptsMax = 50;

/** Throws THEMIS_ARCHIVE_FENCED and THEMIS_ARCHIVE_FOREIGN. */
export function requireOwner(location: string, head: ArchiveSegment | null, id: string): void {
  if (head === null || head.header.owner === id) return;
  const { owner, fenced } = head.header;
  if (fenced.includes(id)) {
    const message =
      `The archive ${location} was restored into the store ${owner}. This store no longer writes ` +
      'to it: stop it, or give it another archive.';
    throw new ThemisError('THEMIS_ARCHIVE_FENCED', message);
  }
  const advice = 'Give each store an archive of its own, or restore this one into a new folder.';
  const message = `The archive ${location} belongs to the store ${owner}, not to ${id}. ${advice}`;
  throw new ThemisError('THEMIS_ARCHIVE_FOREIGN', message);
}

/** The error for a store that has the owner's id, but another history. */
export function fencedByCopy(location: string, what: string): ThemisError {
  const message =
    `The archive ${location} ${what}, so this store does not write to it. If this is a stale ` +
    'copy, stop it or give it another archive. If it is the one to go on with, run ' +
    `"themis archive release ${location}" after you have stopped all other copies.`;
  return new ThemisError('THEMIS_ARCHIVE_FENCED', message);
}

/** The error for a store that yields to a running copy with the same writes. */
export function sharedWithCopy(location: string): ThemisError {
  const message =
    `Another running copy of this store writes to the archive ${location}, which has all writes ` +
    'of this one. The first of them that is written to keeps it. Stop the other copy, or give it ' +
    'another archive; this store then goes on by itself.';
  return new ThemisError('THEMIS_ARCHIVE_FENCED', message);
}

/** Ends the chain, so that any copy of the owner may begin the next. Returns the owner. */
export async function releaseArchive(archive: ArchiveObjects): Promise<string> {
  const head = await readHead(archive);
  if (head === null) throw noArchive(archive.location, 'has no store yet');
  if (head.header.shards.length === 0) return head.header.owner;
  if (await endChain(archive, head, { writer: 'release' })) return head.header.owner;
  throw archiveAway(archive.location, 'a copy of its store writes to it; stop that one first');
}

/** Returns false if another writer has written the segment after `head`. */
async function endChain(
  archive: ArchiveObjects,
  head: ArchiveSegment,
  fields: Partial<ArchiveHeader>,
): Promise<boolean> {
  const next = {
    ...head.header,
    ...fields,
    term: 0,
    chain: head.number + 1,
    chainBytes: 0,
    moments: [],
    shards: [],
    check: null,
  };
  return (await appendSegment(archive, head, next, [])) !== null;
}

/**
 * Makes `heir` the owner, which fences the writer of `owner`. Throws THEMIS_ARCHIVE_FENCED if
 * another restore has taken the archive from `owner` meanwhile.
 */
export async function handOver(
  archive: ArchiveObjects,
  owner: string,
  heir: string,
  restoredMs: number,
): Promise<void> {
  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    const head = await readHead(archive);
    if (head === null) break;
    const { header, number } = head;
    if (header.owner === heir) return;
    if (header.owner !== owner) {
      const message =
        `Another restore has given the archive ${archive.location} to the store ${header.owner} ` +
        'meanwhile. Repeat this one with --copy, or without it to take the archive over.';
      throw new ThemisError('THEMIS_ARCHIVE_FENCED', message);
    }
    const fenced = [...header.fenced, owner].slice(-fencedMax);
    const restored = { timeMs: restoredMs, segment: number + 1 };
    if (await endChain(archive, head, { owner: heir, fenced, restored, writer: 'restore' })) return;
  }
  throw archiveAway(archive.location, 'it could not be handed over; stop its store first');
}
