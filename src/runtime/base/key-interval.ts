/** Ranges of keys as callers give them, and as the half-open intervals of cursors and caches. */

/** If both `gte` and `gt` (or `lte` and `lt`) are given, the inclusive bound wins. */
export interface KeyRange {
  readonly gte?: Uint8Array;
  readonly gt?: Uint8Array;
  readonly lt?: Uint8Array;
  readonly lte?: Uint8Array;
  readonly reverse?: boolean | undefined;
  /** The caller ignores the values, so a cursor may return `omittedValue` in their place. */
  readonly keysOnly?: boolean | undefined;
  /** Each shard leaves out its lost ranges. The caller must know that it may lack any key. */
  readonly skipsLost?: boolean | undefined;
}

export interface KeyInterval {
  readonly from: Uint8Array;
  /** Null for no end. */
  readonly to: Uint8Array | null;
}

const firstKey = new Uint8Array(0);

/** Null when the range can hold no key. The interval has copies of the bounds. */
export function intervalOf(range: KeyRange): KeyInterval | null {
  const bounds = boundsOf(range);
  if (bounds === null) return null;
  const { from, to } = bounds;
  return { from: new Uint8Array(from), to: to === null ? null : new Uint8Array(to) };
}

/** `intervalOf` without the copies. */
export function boundsOf({ gte, gt, lt, lte }: KeyRange): KeyInterval | null {
  const from = gte ?? (gt === undefined ? firstKey : keyAfter(gt));
  return intervalBetween(from, lte === undefined ? (lt ?? null) : keyAfter(lte));
}

export function intervalBetween(from: Uint8Array, to: Uint8Array | null): KeyInterval | null {
  return to !== null && compareKeys(from, to) >= 0 ? null : { from, to };
}

/** The rest of the interval after a seek to the target; null for a target outside it. */
export function intervalFrom(
  interval: KeyInterval,
  target: Uint8Array,
  isReverse: boolean,
): KeyInterval | null {
  const { from, to } = interval;
  const isInside = compareKeys(target, from) >= 0 && (to === null || compareKeys(target, to) < 0);
  if (!isInside) return null;
  return isReverse ? { from, to: keyAfter(target) } : { from: Uint8Array.from(target), to };
}

/** Bytewise, as `compareBytes`, but three times as fast with keys of a few dozen bytes. */
export function compareKeys(a: Uint8Array, b: Uint8Array): number {
  const both = Math.min(a.length, b.length);
  for (let i = 0; i < both; i++) {
    const order = (a[i] as number) - (b[i] as number);
    if (order !== 0) return order;
  }
  return a.length - b.length;
}

/** The lowest key above this one. */
export function keyAfter(key: Uint8Array): Uint8Array {
  const after = new Uint8Array(key.length + 1);
  after.set(key);
  return after;
}

/** The lowest key above all keys with this prefix; null if there is none. */
export function keyAbovePrefix(prefix: Uint8Array): Uint8Array | null {
  const at = prefix.findLastIndex((byte) => byte < 0xff);
  if (at < 0) return null;
  const above = new Uint8Array(at + 1);
  for (let before = 0; before < at; before++) above[before] = prefix[before] as number;
  above[at] = (prefix[at] as number) + 1;
  return above;
}

/** The keys of a sublevel such as `shop/eu` begin with `prefix`, and sort below `end`. */
export function sublevelBounds(path: string): { readonly prefix: string; readonly end: string } {
  const start = `!${path.replaceAll('/', '!!')}`;
  return { prefix: `${start}!`, end: `${start}"` };
}
