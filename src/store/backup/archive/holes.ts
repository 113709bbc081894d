/** Finds the times that cannot be restored because an object is missing. It only lists names. */
import type { ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { Clock } from '../../../runtime/io/index.ts';
import { type ArchiveObjects, archiveCorrupt, nullIfCorrupt } from './archive-objects.ts';
import { baseObjectName, hasExpired, listBases, missingPart, readBase } from './bases.ts';
import {
  type ArchiveSegment,
  firstMissing,
  type ReplayRoute,
  readSegment,
  segmentName,
  segmentsOn,
} from './segments.ts';
import type { ArchiveSpan } from './spans.ts';
import { type TimeSpan, withoutGaps } from './timeline.ts';

export interface ChainBreak {
  /** A sentence without its period. */
  readonly why: string;
  /** The newest time that can still be restored; null if the route has none. */
  readonly wholeMs: number | null;
}

/**
 * Checks that the base, its parts and the segments up to `last` exist. Skips large values. `first`
 * is the first segment of the span; `parts` are the names in that folder.
 */
async function findBreak(
  archive: ArchiveObjects,
  route: ReplayRoute,
  [first, last]: readonly [number, number],
  parts: ReadonlySet<string>,
): Promise<ChainBreak | null> {
  const broken = async (why: string, wholeMs: number | null) => {
    await archive.requirePresent();
    return { why, wholeMs };
  };
  const base = await readBase(archive, route.base).catch(nullIfCorrupt);
  if (base === null) return broken(`${baseObjectName(route.base)} is missing or damaged`, null);
  const part = missingPart(base, parts);
  if (part !== null) return broken(`${part} is missing`, null);
  const hole = await firstMissing(archive, segmentsOn(route, last));
  if (hole === null) return null;
  const before = await readSegment(archive, hole - 1).catch(nullIfCorrupt);
  const wholeMs = before?.header.timeMs ?? (base.segment >= first ? base.timeMs : null);
  return broken(`${segmentName(hole)} is missing`, hole > first ? wholeMs : null);
}

/** The times that can be restored, oldest span first, and the error for the oldest missing object. */
export async function wholeTimes(
  archive: ArchiveObjects,
  spans: readonly ArchiveSpan[],
): Promise<{ times: TimeSpan[]; damage: ThemisError | null }> {
  const parts = new Set(await archive.store.list('parts'));
  const times: TimeSpan[] = [];
  let damage: ThemisError | null = null;
  for (const { routes, first, last, toMs } of spans) {
    const whole: TimeSpan[] = [];
    for (const [at, route] of routes.entries()) {
      const end = routes[at + 1]?.base ?? { segment: last.number, timeMs: toMs };
      const found = await findBreak(archive, route, [first, end.segment], parts);
      if (found !== null && !(await hasExpired(archive, route.base))) {
        damage ??= archiveCorrupt(archive.location, found.why);
      }
      if (found?.wholeMs === null) continue;
      const before = whole.at(-1)?.toMs === route.fromMs ? whole.pop() : undefined;
      whole.push({ fromMs: (before ?? route).fromMs, toMs: found?.wholeMs ?? end.timeMs });
    }
    times.push(...whole.flatMap((one) => withoutGaps(one, last.header.gaps)));
  }
  return { times, damage };
}

/**
 * Checks the end of a writer's chain often while it grows. A full check is the rarer, the more
 * names it must list.
 */
export class ChainWatch {
  readonly #clock: Clock;
  /** The last check: when it began, what it covered, and when the next full check is due. */
  #seen = { atMs: -Infinity, base: 0, last: 0, chainBytes: 0, allAtMs: 0 };

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  isDue({ base }: ReplayRoute, { header }: ArchiveSegment): boolean {
    const seen = this.#seen;
    const isIdle = seen.base === base.segment && seen.chainBytes === header.chainBytes;
    const pauseMs = isIdle ? limits.archiveLookAllMsMax : limits.archiveLookMs;
    return this.#clock.monotonicMs() >= seen.atMs + pauseMs;
  }

  async look(
    archive: ArchiveObjects,
    route: ReplayRoute,
    { number: last, header }: ArchiveSegment,
  ): Promise<ChainBreak | null> {
    const { archiveLookMs, archiveLookNames, archiveLookAllMsMax } = limits;
    const [before, base] = [this.#seen, route.base.segment];
    const atMs = this.#clock.monotonicMs();
    const seen = { atMs, base, last, chainBytes: header.chainBytes };
    // A check that fails is repeated soon.
    this.#seen = { ...before, atMs, base: 0 };
    if (before.base === base && before.last <= last && atMs < before.allAtMs) {
      // Include the last segment seen: the log may have been truncated and then appended to.
      const added = segmentsOn(route, last).filter((number) => number >= before.last);
      const hole = await firstMissing(archive, added);
      if (hole === null && (await listBases(archive)).some(({ segment }) => segment === base)) {
        this.#seen = { ...before, ...seen };
        return null;
      }
    }
    const parts = new Set(await archive.store.list('parts'));
    const found = await findBreak(archive, route, [header.span?.segment ?? 0, last], parts);
    const names = found === null ? parts.size + last - base : 0;
    const pauseMs = Math.min(archiveLookAllMsMax, (names / archiveLookNames) * archiveLookMs);
    this.#seen = { ...seen, allAtMs: atMs + pauseMs };
    return found;
  }
}
