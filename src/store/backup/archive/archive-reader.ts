/** An archive as restores and commands read it. */

import { isThemisError, type KeyRange, must, ThemisError } from '../../../runtime/base/index.js';
import { archiveLocationOf, limits } from '../../../runtime/config/index.js';
import type { EventRecorder } from '../../../runtime/events/index.js';
import { nodeClock, nodeRuntime, spooledObjects } from '../../../runtime/io/index.js';
import { joinedStores, type Lineage } from '../lineage.js';
import type { BeforeFinish, RestoreSource } from '../restore-source.js';
import { ArchiveObjects, accessTo, noArchive, readSecret } from './archive-objects.js';
import { listNotes } from './large-values.js';
import { ArchiveMoment, type ReplayListener } from './moment.js';
import { handOver, seemsRunning } from './ownership.js';
import { type ArchiveHeader, readHead } from './segments.js';
import {
  type ArchiveContents,
  type ArchiveSpan,
  readContents,
  restoredMsOf,
  spanAt,
  timeText,
} from './spans.js';

/** The caller keeps the process alive. Throws THEMIS_ARCHIVE_FOREIGN, _KEY and _UNAVAILABLE. */
export async function openArchive(
  location: string,
  reading: { readonly keyFile?: string | undefined; readonly signal?: AbortSignal } = {},
): Promise<ArchiveObjects> {
  const { keyFile, signal = new AbortController().signal } = reading;
  const place = archiveLocationOf(location);
  const access = accessTo(place, await readSecret(keyFile), nodeRuntime(), signal);
  const archive = await ArchiveObjects.find(access);
  if (archive === null) throw noArchive(place.location, 'has no archive');
  return archive;
}

export interface RestorePoint {
  readonly timeMs: number;
  readonly source: RestoreSource;
  /** Ids of the store that owns the archive, and of the one that wrote this moment. */
  readonly owners: readonly [string, string];
  /** Sentences on how the moment may differ from the chosen time. */
  readonly warnings: readonly string[];
  /** When the owner wrote its newest moment, if it seems to be running. */
  readonly runningAtMs: number | null;
  /** Whether a store has written to the archive since this point was chosen. */
  hasGrown(): Promise<boolean>;
  /** Gives the archive to the restored store, if that was chosen. */
  readonly beforeFinish: BeforeFinish;
  close(): Promise<void>;
}

export function recordRestore(events: EventRecorder, point: RestorePoint): void {
  const { source, timeMs, owners, runningAtMs, warnings } = point;
  const done = `The store was restored from ${source.location}, as of ${timeText(timeMs)}.`;
  const taken =
    `The store ${owners[0]} had not closed the archive. If it still runs, it is fenced, and ` +
    'this store lacks its later writes.';
  const doubts = runningAtMs === null ? warnings : [...warnings, taken];
  const level = doubts.length === 0 ? 'info' : 'warn';
  events.record(level, 'archive restored', [done, ...doubts].join(' '));
}

export interface RestoreChoice {
  /** Null for the newest moment of the archive's owner. */
  readonly atMs: number | null;
  /** Null for all keys. */
  readonly range: KeyRange | null;
  /** Whether the restored store becomes the archive's owner. */
  readonly takesOver: boolean;
  /** Nobody has agreed to lose writes, so the takeover fails if more are shipped before it. */
  readonly isUnattended?: boolean;
  /** Whether a time in a gap stands for the last moment before it. */
  readonly allowsGap?: boolean;
  /** Whether the source is read only once. Otherwise downloads are kept in temporary files. */
  readonly readsOnce?: boolean;
  readonly sortBytes?: number;
  readonly onReplay?: ReplayListener;
}

async function requireWritable(archive: ArchiveObjects): Promise<void> {
  await archive.requireConditionalWrites().catch((error: unknown) => {
    if (!isThemisError(error, 'THEMIS_ARCHIVE_UNAVAILABLE')) throw error;
    const advice = 'A restore writes to it to take it over; with --copy it only reads.';
    throw new ThemisError(error.code, `${error.message} ${advice}`, error.cause);
  });
}

function requireSoundEnd(contents: ArchiveContents, headNumber: number): void {
  if (contents.damage !== null && headNumber !== contents.newest) {
    const advice = 'Restore with --copy, and give the restored store a new archive.';
    const message = `${contents.damage.message} So it cannot be taken over. ${advice}`;
    throw new ThemisError('THEMIS_ARCHIVE_CORRUPT', message);
  }
}

/** The last moment at or before a time. Throws THEMIS_ARCHIVE_SPAN and _CORRUPT. */
export async function restorePointAt(
  archive: ArchiveObjects,
  { atMs: chosenMs, takesOver, allowsGap = false, readsOnce = false, ...choice }: RestoreChoice,
  clock = nodeClock(),
): Promise<RestorePoint> {
  const contents = await readContents(archive);
  const wantedMs = chosenMs ?? (contents.isEndDamaged ? null : restoredMsOf(contents));
  const chosen = spanAt(archive.location, contents, wantedMs, allowsGap);
  const head = must(contents.head, 'a span has segments');
  if (takesOver) requireSoundEnd(contents, head.number);
  if (takesOver) await requireWritable(archive);
  // With lacking values, `requireWhole` is another pass over the base.
  const isStreamed = !archive.isFolder && readsOnce && (await listNotes(archive)).length === 0;
  const spool =
    archive.isFolder || isStreamed ? null : spooledObjects(archive.store, /^(parts|values)/);
  const from = spool === null ? archive : archive.through(spool);
  const readIn = async (span: ArchiveSpan) => {
    const atMs = Math.min(wantedMs ?? span.toMs, span.toMs);
    const found = span.routes.findLast(({ fromMs }) => fromMs <= atMs);
    const route = must(found, 'a span begins with a route');
    const after = contents.spans.slice(contents.spans.indexOf(span) + 1);
    const later = [...after.map(({ fromMs }) => fromMs), clock.wallMs()];
    const read = { ...choice, span, route, atMs, later, known: head };
    return { span, route, atMs, after, moment: await ArchiveMoment.read(from, read) };
  };
  const first = await readIn(chosen);
  // After a clock that was ahead, a later span may end inside the gap.
  const nearer = first.after.findLast(({ toMs }) => {
    return first.moment.gapEndMs !== null && first.moment.timeMs < toMs && toMs < first.atMs;
  });
  if (nearer !== undefined) await first.moment.close();
  const { span, route, atMs, moment } = nearer === undefined ? first : await readIn(nearer);
  const close = () => moment.close().finally(() => spool?.close());
  const warnings: string[] = [];
  if (moment.gapEndMs !== null || (wantedMs ?? atMs) - atMs > limits.archiveGapMs) {
    const until = moment.gapEndMs === null ? '' : ` until ${timeText(moment.gapEndMs)}`;
    const gap =
      `The archive ${archive.location} has no restore point ` +
      `after ${timeText(moment.timeMs)}${until}, ` +
      `so it may lack writes from before ${timeText(wantedMs ?? atMs)}.`;
    warnings.push(gap);
    if (!allowsGap) {
      await close();
      const advice = 'Choose another time, or accept that restore point with --allow-gap.';
      throw new ThemisError('THEMIS_ARCHIVE_SPAN', `${gap} ${advice}`);
    }
  }
  const alike = contents.spans.filter(({ fromMs, toMs }) => fromMs <= atMs && atMs <= toMs);
  if (chosenMs !== null && alike.length > 1) {
    warnings.push('A clock was set back, so the archive has this time twice; this is the later.');
  }
  const lineage = async () => lineageAt(moment, head.header);
  const isRunning = seemsRunning(head, clock.wallMs(), limits.archiveOverdueMs);
  return {
    timeMs: moment.timeMs,
    owners: [head.header.owner, span.last.header.owner],
    // The newest floor is above the versions of all stores that have written the archive.
    source: { ...moment.source(head.header.floor), isStreamed, lineage },
    warnings,
    runningAtMs: isRunning ? head.header.timeMs : null,
    hasGrown: async () => (await readHead(archive, head))?.number !== head.number,
    beforeFinish: async (heir, lost = []) => {
      const handover = { head, moment, route, heir, lost, nowMs: clock.wallMs() };
      if (takesOver) await handOver(archive, { ...handover, isUnattended: choice.isUnattended });
    },
    close,
  };
}

/** Where a base has no lineage, the ids of the archive's owners stand in for it. */
function lineageAt({ stores, loss, base }: ArchiveMoment, head: ArchiveHeader): Lineage {
  const owners = [head.owner, ...head.fenced.toReversed()].map((id) => ({ id, position: null }));
  const isComplete = base.lineage?.isComplete ?? true;
  return { stores: joinedStores(stores, owners), loss, isComplete };
}
