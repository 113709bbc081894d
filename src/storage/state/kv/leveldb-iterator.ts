/**
 * Iterators of classic-level. A Buffer from its addon costs about two microseconds, including
 * garbage collection; a short string costs a tenth of that. So a snapshot's keys are fetched as
 * strings, and fetched again as bytes if one of them is not UTF-8.
 */
import type { AbstractSnapshot } from 'abstract-level';
import type { ClassicLevel } from 'classic-level';
import { bufferOf, type KeyRange, utf8Bytes } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { KeyValueEntry, KeyValueIterator } from './key-value-store.ts';

type Key = Buffer | string;
type RawEntry = [key: Key, value: Buffer];

interface RawIterator {
  nextv(count: number): Promise<RawEntry[]>;
  close(): Promise<void>;
}

/** Bounds go to the addon as bytes; keys come back as strings. */
const textKeys = {
  name: 'themis-text-keys',
  format: 'utf8',
  encode: (key: Key): Key => key,
  decode: (key: Key): Key => key,
} as const;

/** The character that replaces invalid UTF-8 bytes in a string. */
const replacement = '\ufffd';
/** UTF-8 never begins with this byte or a higher one; the store's internal keys do. */
const binaryStart = 0xf8;
/** After a non-UTF-8 key is found, this many iterators fetch bytes instead of strings. */
const bytesAfterMiss = 64;

/** Creates the iterators of a store, and tracks whether its keys are valid UTF-8. */
export class LevelIterators {
  readonly #level: ClassicLevel<Buffer, Buffer>;
  #bytesFor = 0;

  constructor(level: ClassicLevel<Buffer, Buffer>) {
    this.#level = level;
  }

  /** `asBytes` reads the rest of the range at the same snapshot, which may be released by then. */
  asStrings(
    range: KeyRange,
    snapshot: AbstractSnapshot,
    asBytes: (rest: KeyRange) => KeyValueIterator,
  ): KeyValueIterator {
    if ((range.gte?.[0] ?? 0) >= binaryStart || !this.#isText()) return asBytes(range);
    const entries = this.#entries<Key>(range, { snapshot, keyEncoding: textKeys });
    return new LevelIterator(entries, range, (rest) => {
      this.#bytesFor = bytesAfterMiss;
      return asBytes(rest);
    });
  }

  asBytes(range: KeyRange, snapshot: AbstractSnapshot, hasValues = true): KeyValueIterator {
    return this.#entries<Buffer>(range, { snapshot, values: hasValues });
  }

  #isText(): boolean {
    if (this.#bytesFor === 0) return true;
    this.#bytesFor--;
    return false;
  }

  #entries<K extends Key>(range: KeyRange, options: object) {
    const { stateFetchBytes: highWaterMarkBytes } = limits;
    return this.#level.iterator<K, Buffer>({
      ...levelRange(range),
      highWaterMarkBytes,
      ...options,
    });
  }
}

class LevelIterator implements KeyValueIterator {
  readonly #range: KeyRange;
  readonly #asBytes: (rest: KeyRange) => RawIterator;
  #entries: RawIterator;
  /** The last key returned, while keys are fetched as strings. */
  #last: string | null = null;

  constructor(entries: RawIterator, range: KeyRange, asBytes: (rest: KeyRange) => RawIterator) {
    this.#entries = entries;
    this.#range = range;
    this.#asBytes = asBytes;
  }

  async nextv(count: number): Promise<KeyValueEntry[]> {
    const read = await this.#entries.nextv(count);
    const last = read.at(-1)?.[0];
    if (haveBytes(read)) {
      if (typeof last === 'string') this.#last = last;
      return read;
    }
    await this.#entries.close();
    this.#entries = this.#asBytes(this.#rest());
    const again = await this.#entries.nextv(count);
    return haveBytes(again) ? again : [];
  }

  close(): Promise<void> {
    return this.#entries.close();
  }

  /** The range after the last key that `nextv` returned. */
  #rest(): KeyRange {
    if (this.#last === null) return this.#range;
    const last = Buffer.from(this.#last);
    const { gte, lte, ...others } = this.#range;
    if (others.reverse === true) return { ...others, ...(gte && { gte }), lt: last };
    return { ...others, ...(lte && { lte }), gt: last };
  }
}

/** Converts string keys to bytes; false when one of them lost bytes that are not UTF-8. */
function haveBytes(entries: RawEntry[]): entries is KeyValueEntry[] {
  for (const entry of entries) {
    const key = entry[0];
    if (typeof key !== 'string') continue;
    if (key.includes(replacement)) return false;
    entry[0] = utf8Bytes(key);
  }
  return true;
}

/** A range as options of classic-level. */
export function levelRange(range: KeyRange): { [name: string]: Buffer | boolean } {
  const options: { [name: string]: Buffer | boolean } = {};
  if (range.gte !== undefined) options['gte'] = bufferOf(range.gte);
  if (range.gt !== undefined) options['gt'] = bufferOf(range.gt);
  if (range.lt !== undefined) options['lt'] = bufferOf(range.lt);
  if (range.lte !== undefined) options['lte'] = bufferOf(range.lte);
  if (range.reverse === true) options['reverse'] = true;
  return options;
}
