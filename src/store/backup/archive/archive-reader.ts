/** An archive as restores and commands read it. */
import { isThemisError, must, ThemisError } from '../../../runtime/base/index.js';
import { archiveLocationOf } from '../../../runtime/config/index.js';
import { nodeTimers, systemRandom } from '../../../runtime/io/index.js';
import type { KeyRange } from '../../../storage/state/index.js';
import type { BeforeFinish, RestoreSource } from '../restore-source.js';
import { ArchiveObjects, accessTo, noArchive, readSecret } from './archive-objects.js';
import { ArchiveMoment } from './moment.js';
import { handOver } from './ownership.js';
import { readContents, restoredMsOf, spanAt } from './spans.js';

export interface ArchiveReading {
  readonly keyFile?: string | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** The caller keeps the process alive. Throws THEMIS_ARCHIVE_FOREIGN, _KEY and _UNAVAILABLE. */
export async function openArchive(
  location: string,
  { keyFile, signal = new AbortController().signal }: ArchiveReading = {},
): Promise<ArchiveObjects> {
  const place = archiveLocationOf(location);
  const deps = { timers: nodeTimers(), random: systemRandom().stream('archive'), signal };
  const archive = await ArchiveObjects.find(accessTo(place, await readSecret(keyFile), deps));
  if (archive === null) throw noArchive(place.location, 'has no archive');
  return archive;
}

export interface RestorePoint {
  readonly timeMs: number;
  readonly source: RestoreSource;
  /** Ids of the store that owns the archive, and of the one that wrote this moment. */
  readonly owners: readonly [string, string];
  /** Gives the archive to the restored store, if that was chosen. */
  readonly beforeFinish: BeforeFinish;
  close(): Promise<void>;
}

export interface RestoreChoice {
  /** Null for the newest moment of the archive's owner. */
  readonly atMs: number | null;
  /** Null for all keys. */
  readonly range: KeyRange | null;
  /** Whether the restored store becomes the archive's owner. */
  readonly takesOver: boolean;
  readonly sortBytes?: number;
}

async function requireWritable(archive: ArchiveObjects): Promise<void> {
  await archive.requireConditionalWrites().catch((error: unknown) => {
    if (!isThemisError(error, 'THEMIS_ARCHIVE_UNAVAILABLE')) throw error;
    const advice = 'A restore writes to it to take it over; with --copy it only reads.';
    throw new ThemisError(error.code, `${error.message} ${advice}`, error.cause);
  });
}

/** The last moment at or before a time. Throws THEMIS_ARCHIVE_SPAN and _CORRUPT. */
export async function restorePointAt(
  archive: ArchiveObjects,
  { atMs: chosenMs, takesOver, ...choice }: RestoreChoice,
): Promise<RestorePoint> {
  const contents = await readContents(archive);
  const { head } = contents;
  const atMs = chosenMs ?? (contents.isEndDamaged ? null : restoredMsOf(contents));
  const span = spanAt(archive.location, contents, atMs);
  if (takesOver && contents.damage !== null && head?.number !== contents.newest) {
    const advice = 'Restore with --copy, and give the restored store a new archive.';
    const message = `${contents.damage.message} So it cannot be taken over. ${advice}`;
    throw new ThemisError('THEMIS_ARCHIVE_CORRUPT', message);
  }
  if (takesOver) await requireWritable(archive);
  const base = must(
    span.bases.findLast(({ timeMs }) => timeMs <= (atMs ?? span.toMs)),
    'a span begins with a base',
  );
  const moment = await ArchiveMoment.read(archive, {
    ...choice,
    base,
    atMs: atMs ?? span.toMs,
    lastSegment: span.last.number,
  });
  const { owner, floor } = must(head, 'a span has segments').header;
  return {
    timeMs: moment.timeMs,
    owners: [owner, span.last.header.owner],
    // The newest floor is above the versions of all stores that have written the archive.
    source: moment.source(floor),
    beforeFinish: async (heir) => {
      if (!takesOver) return;
      await handOver(archive, owner, must(heir, 'a restored store has an id'), moment.timeMs);
    },
    close: () => moment.close(),
  };
}
