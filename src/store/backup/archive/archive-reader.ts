/** An archive as restores and commands read it. */

import { type KeyRange, must, ThemisError } from '../../../runtime/base/index.ts';
import { archiveLocationOf, limits } from '../../../runtime/config/index.ts';
import type { EventRecorder } from '../../../runtime/events/index.ts';
import { type Clock, nodeClock, nodeRuntime, spooledObjects } from '../../../runtime/io/index.ts';
import { joinedStores, type Lineage } from '../lineage.ts';
import type { BeforeFinish, RestoreSource } from '../restore-source.ts';
import { ArchiveObjects, accessTo, noArchive, readSecret } from './archive-objects.ts';
import {
  afterSilence,
  ambiguityOf,
  type Branch,
  chooseBranch,
  hasData,
  originalOf,
  readBranches,
  recordSuccessor,
} from './branches.ts';
import { listNotes } from './large-values.ts';
import { ArchiveMoment, type ReplayListener } from './moment.ts';
import { handOver } from './ownership.ts';
import { type ArchiveHeader, floorIn, seemsRunning } from './segments.ts';
import { type ArchiveSpan, restoredMsOf, spanAt, timeText } from './spans.ts';
import { logsOf } from './store-cuts.ts';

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
  /** Null unless the archive has several branches. */
  readonly branch: string | null;
  /** Sentences on how the moment may differ from the chosen time. */
  readonly warnings: readonly string[];
  /** Records in the restored store how it continues the archive. */
  readonly beforeFinish: BeforeFinish;
  close(): Promise<void>;
}

export function recordRestore(events: EventRecorder, point: RestorePoint): void {
  const { source, timeMs, warnings } = point;
  const done = `The store was restored from ${source.location}, as of ${timeText(timeMs)}.`;
  const level = warnings.length === 0 ? 'info' : 'warn';
  events.record(level, 'archive restored', [done, ...warnings].join(' '));
}

export interface RestoreChoice {
  /** Null for the newest moment. */
  readonly atMs: number | null;
  /** Null for all keys. */
  readonly range: KeyRange | null;
  /** Needed only where several stores have continued one history. */
  readonly branch?: string | undefined;
  /** For `restore: 'if-missing'`: see ownership.ts. Any other restore only reads. */
  readonly takesOver?: boolean;
  /** Whether a time in a gap stands for the last moment before it. */
  readonly allowsGap?: boolean;
  /** Whether the source is read only once. Otherwise downloads are kept in temporary files. */
  readonly readsOnce?: boolean;
  readonly sortBytes?: number;
  readonly onReplay?: ReplayListener;
  /** Lets the restore wait until a replaced store has proved to be stopped, or to be running. */
  readonly wait?: (ms: number) => Promise<void>;
}

/**
 * A killed store looks like an idle one until its next segment is overdue. The wait is bounded,
 * since the clock of that store may have been ahead.
 */
async function decidedBranches(whole: ArchiveObjects, choice: RestoreChoice, clock: Clock) {
  const { atMs, branch: name, wait } = choice;
  const waitMsMax = limits.archiveIdleMsMax + limits.archiveSilenceMs;
  for (let waitedMs = 0; ; waitedMs += limits.archiveAwaitMs) {
    const branches = await readBranches(whole);
    const isAmbiguous = (nowMs: number) => ambiguityOf(branches, { atMs, name, nowMs }) !== null;
    const isPending = isAmbiguous(clock.wallMs()) && !isAmbiguous(afterSilence);
    if (!isPending || wait === undefined || waitedMs > waitMsMax) return branches;
    await wait(limits.archiveAwaitMs);
  }
}

/** Null unless a clock was set back across the time `atMs`, or since its restore point. */
function clockStepAt(spans: readonly ArchiveSpan[], atMs: number, pointMs: number) {
  const spansSince = (sinceMs: number): number =>
    spans.filter(({ fromMs, toMs }) => fromMs <= atMs && sinceMs <= toMs).length;
  // A clock that was corrected while the store was down looks like a long downtime.
  if (atMs - pointMs > limits.archiveIdleMsMax && spansSince(pointMs) > 1) {
    const point = `The restore point before this time, ${timeText(pointMs)},`;
    return { text: `A clock was set back. ${point} may have later writes.`, mayBeWrong: true };
  }
  const text = 'A clock was set back, so the archive has this time twice; this is the later.';
  return spansSince(atMs) > 1 ? { text, mayBeWrong: false } : null;
}

/** The last moment at or before a time. Throws THEMIS_ARCHIVE_SPAN, _AMBIGUOUS and _CORRUPT. */
export async function restorePointAt(
  whole: ArchiveObjects,
  { atMs: chosenMs, takesOver, allowsGap = false, readsOnce = false, ...choice }: RestoreChoice,
  clock = nodeClock(),
): Promise<RestorePoint> {
  const branches = await decidedBranches(whole, { ...choice, atMs: chosenMs }, clock);
  const wanted = { atMs: chosenMs, name: choice.branch, nowMs: clock.wallMs() };
  const followed = chooseBranch(branches, wanted);
  const { archive, contents } = takesOver ? originalOf(followed, branches) : followed;
  const wantedMs = chosenMs ?? (contents.isEndDamaged ? null : restoredMsOf(contents));
  const chosen = spanAt(archive.location, contents, wantedMs, allowsGap);
  const head = must(contents.head, 'a span has segments');
  if (takesOver && contents.damage && head.number !== contents.newest) throw contents.damage;
  if (takesOver) await archive.requireConditionalWrites();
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
    return { route, atMs, after, moment: await ArchiveMoment.read(from, read) };
  };
  const first = await readIn(chosen);
  // After a clock that was ahead, a later span may end inside the gap.
  const nearer = first.after.findLast(({ toMs }) => {
    return first.moment.gapEndMs !== null && first.moment.timeMs < toMs && toMs < first.atMs;
  });
  if (nearer !== undefined) await first.moment.close();
  const { route, atMs, moment } = nearer === undefined ? first : await readIn(nearer);
  const close = () => moment.close().finally(() => spool?.close());
  const isInGap = moment.gapEndMs !== null || (wantedMs ?? atMs) - atMs > limits.archiveGapMs;
  const clockStep = chosenMs === null ? null : clockStepAt(contents.spans, atMs, moment.timeMs);
  const warnings = isInGap ? [gapText(archive, moment, wantedMs ?? atMs)] : [];
  if (clockStep !== null) warnings.push(clockStep.text);
  if ((isInGap || clockStep?.mayBeWrong) && !allowsGap) {
    await close();
    const advice = 'Choose another time, or accept that restore point with --allow-gap.';
    throw new ThemisError('THEMIS_ARCHIVE_SPAN', [...warnings, advice].join(' '));
  }
  const lineage = async () => lineageAt(moment, head.header);
  if (takesOver && seemsRunning(head, clock.wallMs(), limits.archiveOverdueMs)) {
    const open = `The store ${head.header.owner} had not closed the archive.`;
    warnings.push(`${open} If it still runs, this store lacks its later writes.`);
  }
  return {
    timeMs: moment.timeMs,
    branch: branches.filter(hasData).length > 1 ? archive.name : null,
    source: { ...moment.source(highestFloor(branches, head.header)), isStreamed, lineage },
    warnings,
    beforeFinish: (heir) =>
      takesOver
        ? handOver(archive, { head, moment, route, heir, nowMs: clock.wallMs() })
        : recordSuccessor(logsOf(heir), { archive, contents }, branches, {
            restoredMs: moment.timeMs,
            nowMs: clock.wallMs(),
          }),
    close,
  };
}

function gapText({ location }: ArchiveObjects, moment: ArchiveMoment, wantedMs: number): string {
  const until = moment.gapEndMs === null ? '' : ` until ${timeText(moment.gapEndMs)}`;
  return (
    `The archive ${location} has no restore point after ${timeText(moment.timeMs)}${until}, ` +
    `so it may lack writes from before ${timeText(wantedMs)}.`
  );
}

/** It is above the versions of all stores that have written the archive. */
function highestFloor(branches: readonly Branch[], own: ArchiveHeader): string | null {
  const headers = branches.flatMap(({ contents }) => contents.head?.header ?? []);
  return headers.reduce((a, b) => (floorIn(b) > floorIn(a) ? b : a), own).floor;
}

/** Where a base has no lineage, the ids of the archive's owners stand in for it. */
function lineageAt({ stores, loss, base }: ArchiveMoment, head: ArchiveHeader): Lineage {
  const owners = [head.owner, ...head.fenced.toReversed()].map((id) => ({ id, position: null }));
  const isComplete = base.lineage?.isComplete ?? true;
  return { stores: joinedStores(stores, owners), loss, isComplete };
}
