/**
 * Sublevels whose name is in braces, such as `{outbox}`. The braces are a hash tag, so all their
 * keys have one slot, in every release. Their shard also logs their writes in commit order.
 *
 * That needs a lock. A transaction over several shards is answered, and read at other shards,
 * before each shard has logged its writes, so a later write could overtake it. Its part therefore
 * locks the sublevel's *order key* too, and other writes of the sublevel wait for that key. The key
 * is never written or logged: a new leader derives it from the part's writes.
 */
import type { KeyRange } from '../../../runtime/base/index.ts';
import { isAboveRange, spanOf } from './key-span.ts';

/** Like a hash tag, it has the first opening brace of a key. `!` is the separator of sublevels. */
const sublevelInBraces = /^[^{]*!\{[^}]+\}(?=!)/;

/** The first key after the ordered sublevel that has this key; null for other keys. */
export function orderKeyOf(name: string): string | null {
  const prefix = name.includes('!{') ? sublevelInBraces.exec(name) : null;
  return prefix === null ? null : `${prefix[0]}"`;
}

/** Adds the order keys of these keys. */
export function withOrderKeys(names: readonly string[]): readonly string[] {
  let all: Set<string> | null = null;
  for (const name of names) {
    const orderKey = orderKeyOf(name);
    if (orderKey === null) continue;
    all ??= new Set(names);
    all.add(orderKey);
  }
  return all === null ? names : [...all];
}

/** Whether all keys of the range are in one ordered sublevel. */
export function isInOrderedSublevel(range: KeyRange): boolean {
  const orderKey = orderKeyOf(spanOf(range).low);
  return orderKey !== null && isAboveRange(orderKey, range);
}
