/**
 * Copies entries out of a page of records, in the form that their reader wants. A call of Node's
 * decoder costs as much as the rest of an entry, so short strings do without a call of their own.
 */
import { limits } from '../../../runtime/config/index.js';
import { PackedParts } from '../kv/packed-entries.js';
import { expiryAt, storedValue, valueKinds } from '../records/state-record.js';
import type { EntryForm, FormedEntry } from '../records/store-cursor.js';
import type { HasExpired } from '../records/stored-value.js';

/** Longer keys are faster through the decoder. */
const spelledBytesMax = 40;
/** The arguments of `String.fromCharCode`, for each length. */
const charCodes = Array.from({ length: spelledBytesMax + 1 }, (_, length) => {
  return Array.from({ length }, () => 0);
});

/** Invariant: `#text` has one character for each byte of the page from `#textAt` on. */
export class PageEntries {
  readonly #page: Buffer;
  readonly #end: number;
  readonly #form: EntryForm;
  readonly #parts: PackedParts;
  #text = '';
  #textAt = 0;
  /** Set by a character of several bytes, after which offsets in the text would be wrong. */
  #isWide = false;

  /**
   * Entries are taken in the order of their offsets, and lie before `end`. Values decode faster if
   * the bytes between them are ASCII.
   */
  constructor(page: Buffer, end: number, form: EntryForm) {
    this.#page = page;
    this.#end = end;
    this.#form = form;
    this.#parts = new PackedParts(page, end);
  }

  /** A value that expires or is large comes as bytes, and so does its key. */
  entry(kind: number, keyAt: number, keyEnd: number, valueAt: number, end: number): FormedEntry {
    if (kind === valueKinds.inline) return [this.#key(keyAt, keyEnd), this.#value(valueAt, end)];
    const key = this.#parts.copy(keyAt, keyEnd);
    const value = storedValue(kind, this.#parts.copy(valueAt, end));
    const expiresMs = expiryAt(kind, this.#page, valueAt);
    return expiresMs === 0 ? [key, value] : [key, value, expiresMs];
  }

  /** A key is no slice of the text: a caller that collects keys would retain all values. */
  #key(from: number, to: number): Buffer | string {
    const form = this.#form.keys;
    if (form !== 'string') return form === 'bytes' ? this.#parts.copy(from, to) : '';
    return shortAscii(this.#page, from, to) ?? this.#page.toString(undefined, from, to);
  }

  #value(from: number, to: number): Buffer | string {
    const form = this.#form.values;
    if (form !== 'string') return form === 'bytes' ? this.#parts.copy(from, to) : '';
    if (to > this.#textAt + this.#text.length && !this.#decodeText(from, to)) {
      return this.#page.toString(undefined, from, to);
    }
    return this.#text.slice(from - this.#textAt, to - this.#textAt);
  }

  /** Decodes a value together with the next ones; false if it must be decoded alone. */
  #decodeText(from: number, to: number): boolean {
    if (this.#isWide || 2 * (to - from) > limits.pageTextBytes) return false;
    const end = Math.min(from + limits.pageTextBytes, this.#end);
    const text = this.#page.toString(undefined, from, end);
    this.#isWide = text.length !== end - from;
    if (this.#isWide) return false;
    this.#text = text;
    this.#textAt = from;
    return true;
  }
}

export function isExpired(entry: FormedEntry, hasExpired: HasExpired): boolean {
  return entry.length > 2 && hasExpired(entry[2] as number, entry[0] as Uint8Array);
}

function shortAscii(bytes: Uint8Array, from: number, to: number): string | undefined {
  if (to - from > spelledBytesMax) return undefined;
  const codes = charCodes[to - from] as number[];
  for (let at = from; at < to; at++) {
    const code = bytes[at] as number;
    if (code > 0x7f) return undefined;
    codes[at - from] = code;
  }
  return String.fromCharCode.apply(null, codes);
}
