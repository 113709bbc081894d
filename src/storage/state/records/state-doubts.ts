/**
 * The doubts of a replica's salvaged state: the keys that it may have wrong. They are a record of
 * the state (FF 'd'), so they change in one batch with the keys. The record counts only while the
 * meta record has `doubtedStateFormat`, which releases without doubts refuse.
 *
 *   record   | crc u32 | aheadUntil | count | range ... |
 *   range    | from | to | hidesOlder u8 | newestVersion |
 *
 * Numbers are varints, and each key follows its length. The crc covers the rest.
 */
import { compareKeys, keyAfter } from '../../../runtime/base/index.ts';
import {
  bodyOf,
  bodyReader,
  bytes,
  fields,
  flag,
  listOf,
  varint,
} from '../../../runtime/codec/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { Kernel } from '../../../runtime/kernel/index.ts';
import type { DamagedKeyRange } from '../../tables/index.ts';
import { doubtsKey, userKeysEnd } from './state-key.ts';
import {
  corrupt,
  crcBytes,
  doubtedStateFormat,
  hasValidCrc,
  type StateMeta,
  sealRecord,
} from './state-record.ts';

/** Stored keys from `from` up to, but without, `to`. */
export interface StoredRange {
  readonly from: Uint8Array;
  readonly to: Uint8Array;
}

export type DoubtedRange = StoredRange & Pick<DamagedKeyRange, 'hidesOlder' | 'newestVersion'>;

/** Plain data, sent between threads. */
export interface StateDoubts {
  /** The state has records of a peer that was at this index. It is exact from that index on. */
  readonly aheadUntil: number;
  /** Ranges of users' keys. They may overlap. */
  readonly ranges: readonly DoubtedRange[];
}

export const noDoubts: StateDoubts = { aheadUntil: 0, ranges: [] };

const doubtsCodec = fields<StateDoubts>({
  aheadUntil: varint,
  ranges: listOf(
    fields<DoubtedRange>({ from: bytes, to: bytes, hidesOlder: flag, newestVersion: varint }),
  ),
});

export function encodeDoubts(kernel: Kernel, doubts: StateDoubts): Uint8Array {
  const body = bodyOf((writer) => doubtsCodec.write(writer, doubts));
  const record = Buffer.concat([Buffer.alloc(crcBytes), body]);
  sealRecord(kernel, record, 0);
  return record;
}

/** Throws THEMIS_STATE_CORRUPT. */
export async function readDoubts(
  store: { get(key: Uint8Array): Promise<Buffer | undefined> },
  kernel: Kernel,
  { format }: StateMeta,
): Promise<StateDoubts> {
  if (format !== doubtedStateFormat) return noDoubts;
  const record = await store.get(doubtsKey);
  if (record === undefined || record.length < crcBytes || !hasValidCrc(kernel, record, 0)) {
    throw corrupt('the list of ranges in doubt', doubtsKey);
  }
  return doubtsCodec.read(bodyReader(record.subarray(crcBytes)));
}

/** The applied index from which the state has no doubts; Infinity while it lacks a range. */
export function wholeFrom({ aheadUntil, ranges }: StateDoubts): number {
  return ranges.length === 0 ? aheadUntil : Number.POSITIVE_INFINITY;
}

export function overlap(a: StoredRange, b: StoredRange): boolean {
  return compareKeys(a.from, b.to) < 0 && compareKeys(b.from, a.to) < 0;
}

/** The parts of `ranges` outside `removed`. */
export function withoutRange<Range extends StoredRange>(
  ranges: readonly Range[],
  removed: StoredRange,
): Range[] {
  return ranges.flatMap((range) => {
    if (!overlap(range, removed)) return [range];
    const before = { ...range, to: removed.from };
    const after = { ...range, from: removed.to };
    return [before, after].filter(({ from, to }) => compareKeys(from, to) < 0);
  });
}

/** Adds the users' keys of lost blocks. Joins neighbours as far as the limits demand. */
export function withLosses(
  doubts: StateDoubts,
  losses: readonly DamagedKeyRange[],
  appliedIndex: number,
): StateDoubts {
  const newestStored = Math.max(appliedIndex, doubts.aheadUntil);
  const added = losses
    .filter(({ first }) => compareKeys(first, userKeysEnd) < 0)
    .map(({ first, last, hidesOlder, newestVersion }) => ({
      from: first,
      to: compareKeys(last, userKeysEnd) < 0 ? keyAfter(last) : userKeysEnd,
      hidesOlder,
      newestVersion: Math.min(newestVersion, newestStored),
    }));
  let ranges = [...doubts.ranges, ...added].sort((a, b) => compareKeys(a.from, b.from));
  while (areTooMany(ranges)) ranges = joinedInPairs(ranges);
  return { ...doubts, ranges };
}

function areTooMany(ranges: readonly StoredRange[]): boolean {
  const keyBytes = ranges.reduce((sum, { from, to }) => sum + from.length + to.length, 0);
  return ranges.length > limits.doubtedRangesMax || keyBytes > limits.repairPageBytes;
}

function joinedInPairs(sorted: readonly DoubtedRange[]): DoubtedRange[] {
  return sorted.flatMap((range, at) => {
    if (at % 2 === 1) return [];
    const next = sorted[at + 1] ?? range;
    return {
      from: range.from,
      to: compareKeys(range.to, next.to) < 0 ? next.to : range.to,
      hidesOlder: true,
      newestVersion: Math.max(range.newestVersion, next.newestVersion),
    };
  });
}

/** With an inclusive end. Only a key that ends with 00 has a predecessor; any other is included. */
export function asDamaged({ from, to, ...rest }: DoubtedRange): DamagedKeyRange {
  return { ...rest, first: from, last: to.at(-1) === 0 ? to.subarray(0, -1) : to };
}
