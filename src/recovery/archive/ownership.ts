/** The store that may write to an archive, and how a restore gives it to another one. */
import { ThemisError } from '../../base/index.js';
import { type ArchiveObjects, archiveAway } from './archive-objects.js';
import { type ArchiveSegment, appendSegment, readHead } from './segments.js';

/** Former owners that a header lists. An earlier one is refused as foreign. */
const fencedMax = 16;
/** A running writer takes the next number about once a second. */
const attemptsMax = 50;

/** Throws THEMIS_ARCHIVE_FENCED and THEMIS_ARCHIVE_FOREIGN. */
export function requireOwner(location: string, head: ArchiveSegment | null, id: string): void {
  if (head === null || head.header.owner === id) return;
  const { owner, fenced } = head.header;
  if (fenced.includes(id)) throw archiveFenced(location, `was restored into the store ${owner}`);
  const advice = 'Give each store an archive of its own, or restore this archive into the store.';
  const message = `The archive ${location} belongs to the store ${owner}, not to ${id}. ${advice}`;
  throw new ThemisError('THEMIS_ARCHIVE_FOREIGN', message);
}

export function archiveFenced(location: string, what: string): ThemisError {
  const advice = 'This store no longer writes to it: stop it, or give it another archive.';
  return new ThemisError('THEMIS_ARCHIVE_FENCED', `The archive ${location} ${what}. ${advice}`);
}

/**
 * Makes `heir` the owner, which fences the writer of `owner`. Throws THEMIS_ARCHIVE_FENCED if
 * another restore has taken the archive from `owner` meanwhile.
 */
export async function handOver(
  archive: ArchiveObjects,
  owner: string,
  heir: string,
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
    const next = {
      ...{ ...header, owner: heir, fenced, writer: 'restore', term: 0 },
      ...{ chain: number + 1, chainBytes: 0, moments: [], shards: [], check: null },
    };
    if ((await appendSegment(archive, head, next, [])) !== null) return;
  }
  throw archiveAway(archive.location, 'it could not be handed over; stop its store first');
}
