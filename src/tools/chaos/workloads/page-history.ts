/**
 * The records of the workload `pages`, and the verdict on them. Each rank of the index counts as a
 * key, whose value is the record with that rank. So a write changes ranks, a page reads a run of
 * ranks at one point in time, and `findWrongKeys` compares the two.
 */
import {
  findWrongKeys,
  type KeyChange,
  type KeyEvent,
  type KeySighting,
  type KeysRead,
} from '../../checker/index.ts';

export interface RankedItem {
  readonly period: number;
  readonly id: number;
  /** No two records of a period have one rank at the same time. */
  readonly rank: number;
  /** Unique for each write. */
  readonly stamp: string;
}

export interface ReadPage {
  readonly kind: 'page';
  readonly call: string;
  readonly startMs: number;
  readonly endMs: number;
  readonly period: number;
  readonly reverse: boolean;
  readonly limit: number;
  /** The last record of the page whose cursor was given. */
  readonly after: RankedItem | null;
  readonly records: readonly RankedItem[];
  readonly hasCursor: boolean;
}

export type PageEntry = ReadPage | KeyEvent;

/** Each write replaces all records of one group. The ranks of the groups alternate. */
export const groupCount = 3;
export const allRanks = Array.from({ length: 8 * groupCount }, (_, rank) => rank);

/** The records never expire. */
const anyClock = { offsetMs: 0, errorMs: 0 };

export function ranksOfGroup(group: number): number[] {
  return allRanks.filter((rank) => rank % groupCount === group);
}

/** A write of the records of a group, which also empties the group's other ranks. */
export function rankChanges(period: number, group: number, items: readonly RankedItem[]) {
  return ranksOfGroup(group).map((rank): KeyChange => {
    const item = items.find((one) => one.rank === rank);
    return [nameOfRank(period, rank), item ? nameOfItem(item) : null, { kind: 'never' }];
  });
}

/** The violations that single pages show, without the history of the writes. */
export function findMalformedPages(entries: readonly PageEntry[]): string[] {
  return entries.flatMap((entry) => {
    const problem = entry.kind === 'page' ? problemOf(entry) : null;
    if (entry.kind !== 'page' || problem === null) return [];
    const records = entry.records.map((item) => `${item.rank}: ${nameOfItem(item)}`);
    return [`${entry.call} ${problem}: ${records.join(', ')}`];
  });
}

export function findWrongPages(entries: readonly PageEntry[]): string[] {
  const events = entries.map((entry) => (entry.kind === 'page' ? readOfRanks(entry) : entry));
  return [...findMalformedPages(entries), ...findWrongKeys(events, anyClock)];
}

function problemOf({ records, after, reverse, limit, hasCursor }: ReadPage): string | null {
  const isInOrder = records.every((item, at) => {
    const before = records[at - 1] ?? after;
    if (before === null) return true;
    // Since the page before, another record may have taken the rank of the cursor.
    const distance = item.rank - before.rank || (at === 0 ? item.id - before.id : 0);
    return reverse ? distance < 0 : distance > 0;
  });
  if (!isInOrder) return 'is out of order, or repeats a record';
  if (records.length > limit || (hasCursor && records.length < limit)) {
    return `has ${records.length} records at a limit of ${limit}`;
  }
  const groups = [...Map.groupBy(records, ({ rank }) => rank % groupCount).values()];
  const isTorn = groups.some((items) => items.some(({ stamp }) => stamp !== items[0]?.stamp));
  return isTorn ? 'shows a part of a write' : null;
}

/** A page also shows that the ranks are empty which it has passed over. */
function readOfRanks(page: ReadPage): KeysRead {
  const { call, startMs, endMs, period, records, after, reverse, hasCursor } = page;
  const ranks = reverse ? [...allRanks].reverse() : allRanks;
  const last = hasCursor ? records.at(-1) : undefined;
  const passed = ranks.slice(
    after === null ? 0 : ranks.indexOf(after.rank) + 1,
    last === undefined ? ranks.length : ranks.indexOf(last.rank),
  );
  const empty = passed.filter((rank) => records.every((item) => item.rank !== rank));
  const found = [
    ...records.map((item): KeySighting => [nameOfRank(period, item.rank), nameOfItem(item)]),
    ...empty.map((rank): KeySighting => [nameOfRank(period, rank), null]),
  ];
  return { kind: 'read', call, startMs, endMs, found };
}

function nameOfRank(period: number, rank: number): string {
  return `rank ${period}/${rank}`;
}

function nameOfItem({ id, stamp }: RankedItem): string {
  return `#${id} of ${stamp}`;
}
