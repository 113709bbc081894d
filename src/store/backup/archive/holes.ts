/** Finds the times that cannot be restored because an object is missing. It only lists names. */
import { isThemisError, type ThemisError } from '../../../runtime/base/index.js';
import { type ArchiveObjects, missing } from './archive-objects.js';
import { type BaseName, hasExpired, missingPart, readBase } from './bases.js';
import { allSegments, readSegment, segmentName } from './segments.js';
import type { ArchiveSpan } from './spans.js';

export type TimeSpan = Pick<ArchiveSpan, 'fromMs' | 'toMs'>;

export interface WholeTimes {
  /** Oldest first. */
  readonly times: readonly TimeSpan[];
  /** The error for the oldest missing object. */
  readonly damage: ThemisError | null;
}

/** The spans without the times that need a missing segment, or a missing piece of a base. */
export async function wholeTimes(
  archive: ArchiveObjects,
  spans: readonly ArchiveSpan[],
): Promise<WholeTimes> {
  const segments = await allSegments(archive);
  const parts = new Set(await archive.store.list('parts'));
  const times: TimeSpan[] = [];
  let damage: ThemisError | null = null;
  const add = (fromMs: number, toMs: number): void => {
    const before = times.at(-1)?.toMs === fromMs ? times.pop() : undefined;
    times.push({ fromMs: before?.fromMs ?? fromMs, toMs });
  };
  const follow = async (base: BaseName, end: BaseName): Promise<void> => {
    const part = missingPart(await readBase(archive, base), parts);
    if (part !== null) throw missing(archive.location, part);
    let last = base.segment;
    while (last < end.segment && segments.has(last + 1)) last++;
    if (last === end.segment) return add(base.timeMs, end.timeMs);
    const { timeMs } = last === base.segment ? base : (await readSegment(archive, last)).header;
    add(base.timeMs, timeMs);
    throw missing(archive.location, segmentName(last + 1));
  };
  for (const { bases, last, toMs } of spans) {
    for (const [at, base] of bases.entries()) {
      try {
        await follow(base, bases[at + 1] ?? { segment: last.number, timeMs: toMs });
      } catch (error) {
        if (!isThemisError(error, 'THEMIS_ARCHIVE_CORRUPT')) throw error;
        if (!(await hasExpired(archive, base))) damage ??= error;
      }
    }
  }
  return { times, damage };
}
