/** Expiry of the values that an attempt has read. An expiry conflicts like a write at that time. */
import { isInSpans, joined } from './key-span.js';
import type { Reads } from './recent-writes.js';

/** The earliest expiry within the keys and ranges that the commit validates; undefined for none. */
export function firstExpiry(
  expiries: ReadonlyMap<string, number>,
  guarded: Iterable<Reads>,
): number | undefined {
  let first = Number.POSITIVE_INFINITY;
  const spans = new Set<Reads['spans'][number]>();
  for (const reads of guarded) {
    for (const name of reads.keys) first = Math.min(first, expiries.get(name) ?? first);
    for (const span of reads.spans) spans.add(span);
  }
  if (spans.size > 0) {
    const disjoint = joined([...spans]);
    for (const [name, ms] of expiries) if (ms < first && isInSpans(name, disjoint)) first = ms;
  }
  return Number.isFinite(first) ? first : undefined;
}
