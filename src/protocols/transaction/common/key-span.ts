/**
 * Keys as latin1 strings (names), and spans of them. Names sort like the bytes and work as keys of
 * maps and sets.
 */

import { bufferOf, type KeyRange, lowerBound } from '../../../runtime/base/index.ts';
import { type Codec, fields, orNull } from '../../../runtime/codec/index.ts';

/** All keys from `low` to `high`, both included; a null `high` is unbounded. */
export interface KeySpan {
  low: string;
  high: string | null;
}

/**
 * A direct-mapped cache of names. A transaction converts a key when it reads, writes and commits
 * it, and creating the string costs several times as much as this lookup.
 */
const recentNames = new Array<string>(1024).fill('');
const recentKeyBytesMax = 48;

export function nameOf(key: Uint8Array): string {
  if (key.length > recentKeyBytesMax) return bufferOf(key).toString('latin1');
  let hash = 0;
  for (let at = 0; at < key.length; at++) hash = (hash * 31 + (key[at] as number)) | 0;
  const slot = hash & (recentNames.length - 1);
  if (!isNameOf(recentNames[slot] as string, key)) {
    recentNames[slot] = bufferOf(key).toString('latin1');
  }
  return recentNames[slot] as string;
}

function isNameOf(name: string, key: Uint8Array): boolean {
  if (name.length !== key.length) return false;
  for (let at = key.length - 1; at >= 0; at--) if (name.charCodeAt(at) !== key[at]) return false;
  return true;
}

export function keyOf(name: string): Buffer {
  return Buffer.from(name, 'latin1');
}

export const keyName: Codec<string> = {
  write: (body, name) => body.blob(keyOf(name)),
  read: (body) => nameOf(body.blob()),
};

export const keySpan: Codec<KeySpan> = fields({ low: keyName, high: orNull(keyName) });

/** Converts a range to a span. Exclusive bounds become inclusive, which at worst causes a retry. */
export function spanOf({ gte, gt, lte, lt }: KeyRange): KeySpan {
  const low = gte ?? gt;
  const high = lte ?? lt;
  return {
    low: low === undefined ? '' : nameOf(low),
    high: high === undefined ? null : nameOf(high),
  };
}

export function rangeOf({ low, high }: KeySpan): KeyRange {
  return high === null ? { gte: keyOf(low) } : { gte: keyOf(low), lte: keyOf(high) };
}

/** Merges spans into sorted, disjoint, non-empty spans that cover the same keys. */
export function joined(spans: readonly KeySpan[]): KeySpan[] {
  const sorted = [...spans].sort((a, b) => (a.low < b.low ? -1 : a.low > b.low ? 1 : 0));
  const disjoint: KeySpan[] = [];
  for (const { low, high } of sorted) {
    if (high !== null && high < low) continue;
    const last = disjoint.at(-1);
    if (last === undefined || (last.high !== null && low > last.high)) disjoint.push({ low, high });
    else if (last.high !== null && (high === null || high > last.high)) last.high = high;
  }
  return disjoint;
}

/** Whether a span contains the key. `spans` must be sorted and disjoint: see `joined`. */
export function isInSpans(name: string, spans: readonly KeySpan[]): boolean {
  const span = lastFrom(name, spans);
  return span !== undefined && isInSpan(name, span);
}

/** Whether one of `spans`, which are sorted and disjoint, contains all keys of the span. */
export function covers(spans: readonly KeySpan[], { low, high }: KeySpan): boolean {
  const span = lastFrom(low, spans);
  return span !== undefined && (high === null ? span.high === null : isInSpan(high, span));
}

/** Whether the span shares a key with `spans`, which are sorted and disjoint. */
export function overlaps(spans: readonly KeySpan[], { low, high }: KeySpan): boolean {
  const span = high === null ? spans.at(-1) : lastFrom(high, spans);
  return span !== undefined && (span.high === null || span.high >= low);
}

/** The last span that begins at or before the key. */
function lastFrom(name: string, spans: readonly KeySpan[]): KeySpan | undefined {
  return spans[lowerBound(0, spans.length, (at) => (spans[at] as KeySpan).low <= name) - 1];
}

function isInSpan(name: string, { low, high }: KeySpan): boolean {
  return name >= low && (high === null || name <= high);
}

/** Respects exclusive bounds. As in LevelDB, `gte` overrides `gt`, and `lte` overrides `lt`. */
export function isInRange(name: string, range: KeyRange): boolean {
  return !isBelowRange(name, range) && !isAboveRange(name, range);
}

export function isBelowRange(name: string, { gte, gt }: KeyRange): boolean {
  return gte !== undefined ? name < nameOf(gte) : gt !== undefined && name <= nameOf(gt);
}

export function isAboveRange(name: string, { lte, lt }: KeyRange): boolean {
  return lte !== undefined ? name > nameOf(lte) : lt !== undefined && name >= nameOf(lt);
}
