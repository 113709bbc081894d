/**
 * Fills a page from a range in which some entries yield no record: a filter rejects the record, it
 * is listed at another entry, or it has expired since the scan.
 *
 * A snapshot does not stop the clock, so each read judges expiries by a later time than the read
 * before. A page therefore ends by asking which of its records have expired, and drops every record
 * whose expiry is no later than theirs. The rest is the range at one time. No clock of this process
 * takes part, since the clocks of nodes may differ from it.
 */
import type { Fields } from './layout.ts';

export type ScannedEntry = readonly [key: Buffer, value: Buffer, expiresMs?: number | undefined];

export interface FoundPage {
  readonly records: Fields[];
  /** The key after which the next page begins; undefined at the end of the range. */
  readonly last: Buffer | undefined;
}

/** The reads of one snapshot or transaction. */
export interface PageReads {
  /** Up to `count` further entries; none at the end of the range. */
  entries(count: number): Promise<ScannedEntry[]>;
  records(entries: readonly ScannedEntry[]): Promise<(Fields | undefined)[]>;
  /** The latest expiry among the entries that have expired; 0 if none has. */
  expiredUpToMs(entries: readonly ScannedEntry[]): Promise<number>;
}

export interface PageDemand {
  readonly limit: number;
  readonly scanLimit: number;
  readonly accepts: (record: Fields) => boolean;
}

/** The most records that one read returns. */
export const recordsAtOnce = 256;

export async function filledPage(reads: PageReads, demand: PageDemand): Promise<FoundPage> {
  const { limit, scanLimit, accepts } = demand;
  let found: { entry: ScannedEntry; record: Fields }[] = [];
  let scanned = 0;
  let lastScanned: Buffer | undefined;
  let isOver = false;
  // One record more shows whether a page follows.
  while (found.length <= limit && !isOver) {
    const count = Math.min(limit + 1 + scanned, recordsAtOnce, scanLimit - scanned);
    const entries = await reads.entries(count);
    for (const [at, record] of (await reads.records(entries)).entries()) {
      const entry = entries[at] as ScannedEntry;
      if (record !== undefined && accepts(record)) found.push({ entry, record });
    }
    scanned += entries.length;
    lastScanned = entries.at(-1)?.[0];
    isOver = entries.length === 0 || scanned === scanLimit;
    if (found.length <= limit && !isOver) continue;
    const expiredMs = await reads.expiredUpToMs(found.map(({ entry }) => entry));
    found = found.filter(({ entry: [, , expiresMs] }) => !expiresMs || expiresMs > expiredMs);
  }
  const records = found.slice(0, limit).map(({ record }) => record);
  if (found.length > limit) return { records, last: found[limit - 1]?.entry[0] };
  const hasMore = lastScanned !== undefined && (await reads.entries(1)).length > 0;
  return { records, last: hasMore ? lastScanned : undefined };
}
