/** The times that an archive can restore. */
import { isoTimeOf, isThemisError, ThemisError } from '../../../runtime/base/index.js';
import { type ArchiveObjects, newBaseAdvice } from './archive-objects.js';
import { type BaseName, hasExpired, listBases } from './bases.js';
import { type ArchiveSegment, allSegments, newestNumber, readSegment } from './segments.js';

/** From the first base of a chain to its last moment. */
export interface ArchiveSpan {
  readonly fromMs: number;
  readonly toMs: number;
  /** Oldest first; never empty. */
  readonly bases: readonly BaseName[];
  readonly last: ArchiveSegment;
}

export interface ArchiveContents {
  /** The newest readable segment. `newest` is the number of the newest segment, readable or not. */
  readonly head: ArchiveSegment | null;
  readonly newest: number;
  /** Oldest first. */
  readonly spans: readonly ArchiveSpan[];
  /** The error of the newest unreadable segment that would have ended a span. */
  readonly damage: ThemisError | null;
  /** Whether that segment is after the newest span, so that the newest moment is unknown. */
  readonly isEndDamaged: boolean;
}

/** Reads the last segment of each chain, or the last one that is not damaged. */
export async function readContents(archive: ArchiveObjects): Promise<ArchiveContents> {
  for (;;) {
    const bases = await listBases(archive);
    const contents = await contentsWith(archive, bases);
    const [oldest] = bases;
    if (contents.damage === null || oldest === undefined) return contents;
    if (!(await hasExpired(archive, oldest))) return contents;
  }
}

async function contentsWith(archive: ArchiveObjects, listed: BaseName[]): Promise<ArchiveContents> {
  let left = listed;
  // A base's segment exists, unless the end of the log was lost.
  const newest = Math.max(await newestNumber(archive), left.at(-1)?.segment ?? 0);
  const spans: ArchiveSpan[] = [];
  let head: ArchiveSegment | null = null;
  let damage: ThemisError | null = null;
  let isEndDamaged = false;
  // Listed after the first error, so that missing segments are not requested one by one.
  let present: Set<number> | undefined;
  for (let number = newest; number >= (left[0]?.segment ?? Math.max(1, newest)); number--) {
    if (present?.has(number) === false) continue;
    try {
      const { commands: _, ...last } = await readSegment(archive, number);
      const { chain, timeMs: toMs } = last.header;
      const bases = left.filter(({ segment }) => segment >= chain && segment <= last.number);
      if (bases[0] !== undefined) spans.unshift({ fromMs: bases[0].timeMs, toMs, bases, last });
      head ??= last;
      left = left.filter(({ segment }) => segment < chain);
      number = chain;
    } catch (error) {
      if (!isThemisError(error, 'THEMIS_ARCHIVE_CORRUPT')) throw error;
      damage ??= error;
      isEndDamaged ||= spans.length === 0;
      present ??= await allSegments(archive);
    }
  }
  return { head, newest, spans, damage, isEndDamaged };
}

/** The time to which the archive's owner was restored; null once that store has written a base. */
export function restoredMsOf({ head, spans }: ArchiveContents): number | null {
  const restored = head?.header.restored;
  if (restored === undefined) return null;
  return (spans.at(-1)?.last.number ?? 0) < restored.segment ? restored.timeMs : null;
}

export function timeText(ms: number): string {
  return new Date(ms).toISOString();
}

/**
 * The span that contains `atMs`, or the newest for null. Throws THEMIS_ARCHIVE_SPAN and _CORRUPT.
 */
export function spanAt(
  location: string,
  contents: ArchiveContents,
  atMs: number | null,
): ArchiveSpan {
  const { spans, damage, isEndDamaged } = contents;
  const span = spans.findLast(({ fromMs, toMs }) => {
    return atMs === null ? !isEndDamaged : atMs >= fromMs && atMs <= toMs;
  });
  if (span !== undefined) return span;
  const texts = spans
    .slice(-5)
    .map(({ fromMs, toMs }) => `${timeText(fromMs)} to ${timeText(toMs)}`);
  const has = `It has ${texts.join(', ') || 'no complete base, so nothing can be restored'}.`;
  if (damage !== null)
    throw new ThemisError(damage.code, `${damage.message} ${has} ${newBaseAdvice(location)}`);
  const wanted = atMs === null ? 'a moment' : timeText(atMs);
  const advice =
    spans.length === 0
      ? ' Its store writes one when it runs with this archive.'
      : ' Choose such a time, or none for the newest moment.';
  throw new ThemisError(
    'THEMIS_ARCHIVE_SPAN',
    `The archive ${location} cannot restore ${wanted}. ${has}${advice}`,
  );
}

/** Milliseconds since 1970. Throws THEMIS_CONFIG_INVALID. */
export function parseTime(text: string): number {
  const time = isoTimeOf(text);
  if (time?.hasZone) return time.ms;
  const wrong = time === null ? 'is no ISO time' : 'has no time zone';
  const advice = 'write it like 2031-05-04T12:30:00Z or 2031-05-04T14:30:00+02:00';
  throw new ThemisError('THEMIS_CONFIG_INVALID', `${JSON.stringify(text)} ${wrong}; ${advice}.`);
}
