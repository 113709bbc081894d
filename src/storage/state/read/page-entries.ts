/**
 * Copies entries out of a page of records, in the form that their reader wants. A call of Node's
 * decoder costs as much as the rest of an entry, so short strings do without a call of their own.
 */
import { isAscii } from 'node:buffer';
import { viewOf } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { PackedParts } from '../kv/packed-entries.ts';
import { expiryAt, storedValue, valueKinds } from '../records/state-record.ts';
import type { EntryForm, FormedEntry, PartForm } from '../records/store-cursor.ts';
import type { HasExpired } from '../records/stored-value.ts';

/** Longer keys are faster through the decoder. */
const spelledBytesMax = 40;
/** The arguments of `String.fromCharCode`, for each length. */
const charCodes = Array.from({ length: spelledBytesMax + 1 }, (_, length) => {
  return Array.from({ length }, () => 0);
});
/** In a page that is not all ASCII, a longer string is faster through the decoder than checked. */
const checkedBytesMax = 256;

/** Invariant: `#text` has one character for each byte of the page from `#textAt` to `#textEnd`. */
export class PageEntries {
  readonly #page: Buffer;
  readonly #end: number;
  readonly #keys: PartForm;
  readonly #values: PartForm;
  readonly #hasStrings: boolean;
  readonly #parts: PackedParts;
  #text = '';
  #textAt = 0;
  #textEnd = 0;
  /** Of the whole page; undefined until a string needs it. */
  #isAscii: boolean | undefined;
  #view: DataView | undefined;

  /**
   * Entries are taken in the order of their offsets, and lie before `end`. Strings decode faster if
   * the bytes between them are ASCII.
   */
  constructor(page: Buffer, end: number, form: EntryForm) {
    const { keys } = form;
    this.#page = page;
    this.#end = end;
    this.#keys = keys;
    this.#values = form.values;
    this.#hasStrings = form.values === 'string' && (keys === 'string' || keys === 'latin1');
    this.#parts = new PackedParts(page, end);
  }

  /**
   * A value that expires or is large comes as bytes, and so does its key. A key is no slice of the
   * text, or a caller that collects the keys of a long scan would retain all values.
   */
  entry(kind: number, keyAt: number, keyEnd: number, valueAt: number, end: number): FormedEntry {
    if (kind === valueKinds.inline) {
      return [this.#copied(this.#keys, keyAt, keyEnd), this.#sliced(this.#values, valueAt, end)];
    }
    const key = this.#parts.copy(keyAt, keyEnd);
    const value = storedValue(kind, this.#parts.copy(valueAt, end));
    const expiresMs = expiryAt(kind, this.#page, valueAt);
    return expiresMs === 0 ? [key, value] : [key, value, expiresMs];
  }

  /** An inline entry of a short scan. Beside a value that is a string, the key is a slice too. */
  pair(keyAt: number, keyEnd: number, valueAt: number, end: number): FormedEntry {
    const text = this.#text;
    const textAt = this.#textAt;
    if (end <= this.#textEnd && this.#isText(keyAt, valueAt, end)) {
      return [
        text.slice(keyAt - textAt, keyEnd - textAt),
        text.slice(valueAt - textAt, end - textAt),
      ];
    }
    const isBesideText = this.#values === 'string' && 2 * (end - keyAt) <= limits.pageTextBytes;
    if (isBesideText && end > this.#textEnd) this.#decodeText(keyAt);
    const key = isBesideText
      ? this.#sliced(this.#keys, keyAt, keyEnd)
      : this.#copied(this.#keys, keyAt, keyEnd);
    return [key, this.#sliced(this.#values, valueAt, end)];
  }

  /** Whether both parts of an entry are strings with a character for each byte. */
  #isText(keyAt: number, valueAt: number, end: number): boolean {
    if (!this.#hasStrings) return false;
    if (this.#isAscii === true) return true;
    return this.#hasOnlyAscii(this.#keys === 'latin1' ? valueAt : keyAt, end);
  }

  /** A string that retains no other entry. */
  #copied(form: PartForm, from: number, to: number): Buffer | string {
    if (form === 'unused') return '';
    if (form === 'bytes') return this.#parts.copy(from, to);
    const page = this.#page;
    if (form === 'latin1') return spelled(page, from, to, 0xff) ?? page.toString(form, from, to);
    return spelled(page, from, to, 0x7f) ?? page.toString(undefined, from, to);
  }

  /** A slice of the text, if the part is short and has a character for each byte. */
  #sliced(form: PartForm, from: number, to: number): Buffer | string {
    const isText = form === 'latin1' || (form === 'string' && this.#hasOnlyAscii(from, to));
    if (!isText) return this.#copied(form, from, to);
    if (to > this.#textEnd) {
      if (2 * (to - from) > limits.pageTextBytes) return this.#page.toString('latin1', from, to);
      this.#decodeText(from);
    }
    return this.#text.slice(from - this.#textAt, to - this.#textAt);
  }

  #decodeText(from: number): void {
    this.#textAt = from;
    this.#textEnd = Math.min(from + limits.pageTextBytes, this.#end);
    this.#text = this.#page.toString('latin1', from, this.#textEnd);
  }

  /** May be false for a long part that is ASCII. */
  #hasOnlyAscii(from: number, to: number): boolean {
    const page = this.#page;
    this.#isAscii ??= isAscii(new Uint8Array(page.buffer, page.byteOffset, this.#end));
    if (this.#isAscii) return true;
    if (to - from > checkedBytesMax) return false;
    this.#view ??= viewOf(page);
    const view = this.#view;
    let bits = 0;
    let at = from;
    for (; at + 16 <= to; at += 16) {
      bits |= view.getInt32(at, true) | view.getInt32(at + 4, true);
      bits |= view.getInt32(at + 8, true) | view.getInt32(at + 12, true);
    }
    for (; at + 4 <= to; at += 4) bits |= view.getInt32(at, true);
    for (; at < to; at++) bits |= page[at] as number;
    return (bits & 0x8080_8080) === 0;
  }
}

export function isExpired(entry: FormedEntry, hasExpired: HasExpired): boolean {
  return entry.length > 2 && hasExpired(entry[2] as number, entry[0] as Uint8Array);
}

/** Undefined for a long string, and for a byte above `codeMax`. */
function spelled(bytes: Uint8Array, from: number, to: number, codeMax: number): string | undefined {
  if (to - from > spelledBytesMax) return undefined;
  const codes = charCodes[to - from] as number[];
  for (let at = from; at < to; at++) {
    const code = bytes[at] as number;
    if (code > codeMax) return undefined;
    codes[at - from] = code;
  }
  return String.fromCharCode.apply(null, codes);
}
