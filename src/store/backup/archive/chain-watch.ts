/** Detects, by listing names, that the newest moment of an archive needs a missing object. */
import { isThemisError } from '../../../runtime/base/index.js';
import { limits } from '../../../runtime/config/index.js';
import type { Clock } from '../../../runtime/io/index.js';
import type { ArchiveObjects } from './archive-objects.js';
import { type BaseName, listBases, missingPart, readBase } from './bases.js';
import { readSegment, segmentName, segmentsBetween } from './segments.js';

export interface ChainBreak {
  /** A sentence without its period. */
  readonly why: string;
  /** The newest time that can still be restored; null if the base itself is damaged. */
  readonly wholeMs: number | null;
}

/** Checks that `base`, its parts and the segments up to `last` exist. Skips large values. */
export async function findBreak(
  archive: ArchiveObjects,
  base: BaseName,
  last: number,
): Promise<{ found: ChainBreak | null; names: number }> {
  const broken = async (why: string, wholeMs: number | null) => {
    await archive.requirePresent();
    return { found: { why, wholeMs }, names: 0 };
  };
  const descriptor = await readBase(archive, base).catch(nullIfCorrupt);
  if (descriptor === null) return broken('its newest base is missing or damaged', null);
  const parts = await archive.store.list('parts');
  const part = missingPart(descriptor, new Set(parts));
  if (part !== null) return broken(`${part} is missing`, null);
  const hole = await firstHole(archive, base.segment + 1, last);
  if (hole === null) return { found: null, names: parts.length + last - base.segment };
  const before = await readSegment(archive, hole - 1).catch(nullIfCorrupt);
  return broken(`${segmentName(hole)} is missing`, before?.header.timeMs ?? base.timeMs);
}

/** Checks the end of the chain often. A full check is the rarer, the more names it must list. */
export class ChainWatch {
  readonly #clock: Clock;
  #nextMs = Number.NEGATIVE_INFINITY;
  /** The last check: its base, its newest segment, and when the next full check is due. */
  #seen: { base: number; last: number; allAtMs: number } | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get isDue(): boolean {
    return this.#clock.monotonicMs() >= this.#nextMs;
  }

  async look(archive: ArchiveObjects, base: BaseName, last: number): Promise<ChainBreak | null> {
    const { archiveLookMs, archiveLookNames, archiveLookAllMsMax } = limits;
    const nowMs = this.#clock.monotonicMs();
    this.#nextMs = nowMs + archiveLookMs;
    const seen = this.#seen;
    if (seen?.base === base.segment && seen.last <= last && nowMs < seen.allAtMs) {
      // Include the last segment seen: the log may have been truncated and then appended to.
      const hole = await firstHole(archive, Math.max(seen.last, base.segment + 1), last);
      const bases = await listBases(archive);
      if (hole === null && bases.some(({ segment }) => segment === base.segment)) {
        seen.last = last;
        return null;
      }
    }
    const { found, names } = await findBreak(archive, base, last);
    const pauseMs = Math.min(archiveLookAllMsMax, (names / archiveLookNames) * archiveLookMs);
    this.#seen = { base: base.segment, last, allAtMs: nowMs + pauseMs };
    return found;
  }
}

async function firstHole(archive: ArchiveObjects, first: number, last: number) {
  let wanted = first;
  for await (const number of segmentsBetween(archive, first, last)) {
    if (number !== wanted) break;
    wanted++;
  }
  return wanted <= last ? wanted : null;
}

function nullIfCorrupt(error: unknown): null {
  if (isThemisError(error, 'THEMIS_ARCHIVE_CORRUPT')) return null;
  throw error;
}
