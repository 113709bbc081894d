/** The times that an archive can restore. */
import { isoTimeOf, isThemisError, ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { type ArchiveObjects, newBaseAdvice } from './archive-objects.ts';
import { hasExpired, listBases } from './bases.ts';
import {
  type ArchiveSegment,
  allSegments,
  type BaseName,
  newestNumber,
  type ReplayRoute,
  readSegment,
  type WholeSegment,
} from './segments.ts';
import type { TimeSpan } from './timeline.ts';

/** Moments with rising times, in one chain: see Timeline. */
export interface ArchiveSpan extends TimeSpan {
  /** Oldest first; never empty. Each leads to the moments from its time on. */
  readonly routes: readonly (ReplayRoute & { readonly fromMs: number })[];
  /** The bases of its own moments. */
  readonly bases: readonly BaseName[];
  /** The number of its first segment, which may have expired. */
  readonly first: number;
  readonly last: ArchiveSegment;
}

export interface ArchiveContents {
  /** The newest readable segment. `newest` is the number of the newest segment, readable or not. */
  readonly head: WholeSegment | null;
  readonly newest: number;
  /** In the order in which they were written. Their times overlap after a clock was set back. */
  readonly spans: readonly ArchiveSpan[];
  /** The error of the newest unreadable segment that would have ended a span. */
  readonly damage: ThemisError | null;
  /** Whether that segment is after the newest span, so that the newest moment is unknown. */
  readonly isEndDamaged: boolean;
}

/** Reads the last segment of each span, or the last one that is not damaged. */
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
  let head: WholeSegment | null = null;
  let damage: ThemisError | null = null;
  let isEndDamaged = false;
  // Listed after the first error, so that missing segments are not requested one by one.
  let present: Set<number> | undefined;
  for (let number = newest; number >= (left[0]?.segment ?? Math.max(1, newest)); number--) {
    if (present?.has(number) === false) continue;
    try {
      const whole = await readSegment(archive, number);
      const { commands: _, ...last } = whole;
      const first = last.header.span?.segment ?? last.header.chain;
      spans.unshift(...spanUpTo(last, first, left));
      head ??= whole;
      left = left.filter(({ segment }) => segment < first);
      number = first;
    } catch (error) {
      if (!isThemisError(error, 'THEMIS_ARCHIVE_CORRUPT')) throw error;
      damage ??= error;
      isEndDamaged ||= spans.length === 0;
      present ??= await allSegments(archive);
    }
  }
  return { head, newest, spans, damage, isEndDamaged };
}

/** None if no base leads to it. */
function spanUpTo(last: ArchiveSegment, first: number, listed: BaseName[]): ArchiveSpan[] {
  const { chain, span, origin, timeMs: toMs } = last.header;
  const bases = listed.filter(({ segment }) => segment >= first && segment <= last.number);
  const routes: ArchiveSpan['routes'][number][] = bases.map((base) => {
    return { base, skips: [], fromMs: base.timeMs };
  });
  const earlier = listed.filter(({ segment }) => segment < first);
  const route = newestRoute(earlier, { chain, origin });
  if (span !== undefined && route !== null) routes.unshift({ ...route, fromMs: span.timeMs });
  return routes[0] ? [{ fromMs: routes[0].fromMs, toMs, routes, bases, first, last }] : [];
}

/** The shortest route from one of these bases to the end of a chain. */
export function newestRoute(
  bases: readonly BaseName[],
  { chain, origin }: Pick<ArchiveSegment['header'], 'chain' | 'origin'>,
): ReplayRoute | null {
  const base = bases.at(-1);
  if (base !== undefined && base.segment >= chain) return { base, skips: [] };
  return origin && bases.some(({ segment }) => segment === origin.base.segment) ? origin : null;
}

/** The time to which a restore without a span took the owner; null once that has a base. */
export function restoredMsOf({ head, spans }: ArchiveContents): number | null {
  const restored = head?.header.restored;
  if (restored === undefined) return null;
  return (spans.at(-1)?.last.number ?? 0) < restored.segment ? restored.timeMs : null;
}

export function timeText(ms: number): string {
  return new Date(ms).toISOString();
}

/**
 * The newest span that contains `atMs`, or the newest for null. Throws THEMIS_ARCHIVE_SPAN and
 * _CORRUPT.
 */
export function spanAt(
  location: string,
  contents: ArchiveContents,
  atMs: number | null,
  allowsGap = false,
): ArchiveSpan {
  const { spans, damage, isEndDamaged } = contents;
  const before = spans.filter(({ fromMs }) => (atMs === null ? !isEndDamaged : fromMs <= atMs));
  let span = before.findLast(({ toMs }) => atMs === null || atMs <= toMs);
  const earlier = before.sort((a, b) => a.toMs - b.toMs).at(-1);
  // A step of the clock ends a span between two moments, so the last one stands for a while.
  const endMs = earlier?.toMs ?? Number.NaN;
  const hasStepped = spans.some(({ last }) => last.header.span?.beforeMs === endMs);
  const isNear = hasStepped && (atMs ?? 0) - endMs <= limits.archiveGapMs;
  if (damage === null && (allowsGap || isNear)) span ??= earlier;
  if (span !== undefined) return span;
  const texts = spans
    .slice(-5)
    .map(({ fromMs, toMs }) => `${timeText(fromMs)} to ${timeText(toMs)}`);
  const none =
    'no complete base, so nothing can be restored: its first is unfinished, or the branch has ' +
    'expired. A new store needs an empty archive';
  const has = `It has ${texts.join(', ') || none}.`;
  if (damage !== null)
    throw new ThemisError(damage.code, `${damage.message} ${has} ${newBaseAdvice}`);
  const wanted = atMs === null ? 'a moment' : timeText(atMs);
  const orEarlier = earlier === undefined ? '' : '; --allow-gap takes the last one before';
  const advice =
    spans.length === 0
      ? ' Its store writes one when it runs with this archive.'
      : ` Choose such a time, or none for the newest${orEarlier}.`;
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
