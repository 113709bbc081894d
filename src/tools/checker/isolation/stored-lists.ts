/**
 * Lists as keys of a store. A fixed list has one key. A moving list has two: each append deletes
 * one and writes the other. So every read of it depends on an absent key, which comes and goes.
 *
 * All clients use the lists of one generation, then those of the next: lists stay short, and their
 * keys fall into other shards.
 */
import type { ListStep } from './transactions.ts';

export interface PrefixRange {
  readonly gte: string;
  readonly lt: string;
}

export type FoundEntries = ReadonlyMap<string, string>;

export type ListWrite =
  | { readonly type: 'put'; readonly key: string; readonly value: string }
  | { readonly type: 'del'; readonly key: string };

/** Every client appends to the shared lists; each owned list has one writer. */
const names = { shared: ['a', 'b', 'move-a', 'move-b'], owned: ['own', 'move-own'] } as const;

export const allLists = rangeOf('list/');

export function listsOf(generation: number) {
  const prefix = `list/${generation}/`;
  const shared = names.shared.map((name) => prefix + name);
  const owned = names.owned.map((name) => prefix + name);
  return { shared, owned, all: [...shared, ...owned], range: rangeOf(prefix) };
}

export function rangeOf(prefix: string): PrefixRange {
  return { gte: prefix, lt: `${prefix}~` };
}

export function isMoving(list: string): boolean {
  return list.includes('/move-');
}

export function keysOf(list: string): string[] {
  return isMoving(list) ? [`${list}.0`, `${list}.1`] : [list];
}

export function listOfKey(key: string): string {
  return key.replace(/\.\d$/, '');
}

export function parseList(text: string): number[] {
  return text.split(' ').map(Number);
}

/** The read of a list among entries; `isTorn` if both of its keys are there. */
export function readOf(list: string, entries: FoundEntries) {
  const found = keysOf(list).flatMap((key) => entries.get(key) ?? []);
  const [longest = []] = found.map(parseList).sort((a, b) => b.length - a.length);
  const step = { f: 'read', key: list, list: longest } satisfies ListStep;
  return { step, isTorn: found.length > 1 };
}

export function writesOf(list: string, before: readonly number[], appended: number): ListWrite[] {
  const value = [...before, appended].join(' ');
  if (!isMoving(list)) return [{ type: 'put', key: list, value }];
  const put: ListWrite = { type: 'put', key: `${list}.${(before.length + 1) % 2}`, value };
  return before.length === 0 ? [put] : [{ type: 'del', key: `${list}.${before.length % 2}` }, put];
}
