/** The methods that Themis adds for ranges, common to databases, sublevels and transactions. */
import type { AbstractSnapshot } from 'abstract-level';
import { isThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { pagesOf, reservedKeysStart } from '../../storage/state/index.ts';
import {
  type AnyLevel,
  EntryTally,
  entryTally,
  isOptions,
  type KeyBounds,
  type KeyOptions,
  levelRange,
  type OptionsCheck,
  storedRange,
} from '../level/index.ts';

/** A range of keys, with the options of its call. */
export interface RangeOptions<K = string> extends KeyBounds<K>, KeyOptions {}

export interface CompactOptions<K = string> extends RangeOptions<K> {
  /**
   * `'drop'` erases all deleted keys and old values from every file of the store, whatever the
   * range, or fails with THEMIS_ERASURE_INCOMPLETE. A watch that is behind then fails with
   * THEMIS_REVISION_COMPACTED.
   */
  readonly history?: 'drop' | undefined;
}

export interface CountOptions<K = string> extends RangeOptions<K> {
  /** Stops counting at this number. */
  readonly limit?: number | undefined;
  /** Counts the keys of this snapshot. */
  readonly snapshot?: AbstractSnapshot | undefined;
}

interface Scanned {
  iterator(options: object): { nextv(size: number): Promise<unknown[]>; close(): Promise<void> };
}

export async function countKeys(
  level: Scanned,
  call: OptionsCheck,
  given: object | undefined,
): Promise<number> {
  const options = call.check(given);
  const range = { ...options, keys: false, values: false };
  for (let tries = 1; ; tries++) {
    const tally = new EntryTally();
    let count = 0;
    try {
      const pages = pagesOf(
        level.iterator({ ...range, [entryTally]: tally }),
        limits.skippedEntriesMax,
      );
      for await (const { length } of pages) count += length;
      return count + tally.unreturned;
    } catch (error) {
      // An iterator that has begun fails with the owner or node that serves it.
      const isInterrupted = count > 0 && isThemisError(error, 'THEMIS_UNAVAILABLE');
      if (!isInterrupted || tries === limits.countTriesMax) throw error;
    }
  }
}

/** The arguments of `approximateSize` and `compactRange`: two keys, a range, or none. */
export type SpanArguments<K> = [
  first?: K | Uint8Array | RangeOptions<K> | undefined,
  end?: K | Uint8Array,
  options?: KeyOptions | undefined,
];

/** Whether the arguments are a range in place of two keys. No argument is the range of all keys. */
export function isRangeCall<K>(
  first: unknown,
  second: unknown,
  third: unknown,
): first is RangeOptions<K> | undefined {
  return second === undefined && (first === undefined ? third === undefined : isOptions(first));
}

/** The stored keys [start, end) of a range. */
export function storedSpan(level: AnyLevel, options: KeyBounds<unknown>): [Buffer, Buffer] {
  const { gte, gt, lte, lt } = storedRange(level, levelRange(level, options));
  const after = (key: Uint8Array | undefined) => key && Buffer.concat([key, Buffer.of(0)]);
  return [Buffer.from(gte ?? after(gt) ?? []), Buffer.from(after(lte) ?? lt ?? reservedKeysStart)];
}
