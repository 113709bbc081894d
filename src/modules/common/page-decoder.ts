/**
 * Decodes many short CBOR values from one memory, several times as fast as cbor-x does one by one.
 * It reuses the strings of field names, and cuts ASCII strings from one decoded text.
 *
 * It knows JSON's values, `undefined` and dates. For anything else, and for malformed input, it
 * returns `unusual`, and the caller asks cbor-x. Invariant: any other result equals that of cbor-x.
 */
import { viewOf } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';

export const unusual = Symbol('unusual');

/** The high three bits of an item's first byte. */
const majorTypes = {
  unsigned: 0,
  negative: 1,
  text: 3,
  array: 4,
  map: 5,
  tag: 6,
  simple: 7,
} as const;
/** Its low five bits are the argument, or say how many bytes of it follow. */
const argumentBytes = { one: 24, two: 25, four: 26 } as const;
const simpleCodes = { false: 0xf4, true: 0xf5, null: 0xf6, undefined: 0xf7, double: 0xfb } as const;
const dateTag = 1;
const depthMax = 32;

interface FieldName {
  readonly name: string;
  readonly bytes: Uint8Array;
}

const cachedNameBytesMax = 64;
const nameSlotBits = 12;
/** A direct-mapped cache. */
const fieldNames = new Array<FieldName>(2 ** nameSlotBits).fill({
  name: '',
  bytes: new Uint8Array(0),
});

export class PageDecoder {
  readonly #bytes: Buffer;
  readonly #view: DataView;
  #pageEnd = 0;
  #at = 0;
  #end = 0;
  /** Has a character for each byte from `#textAt` on. */
  #text = '';
  #textAt = 0;

  constructor(memory: Buffer) {
    this.#bytes = memory;
    this.#view = viewOf(memory);
  }

  /** Call it whenever the memory has changed. */
  beginPage(length: number): void {
    this.#pageEnd = length;
    this.#text = '';
    this.#textAt = 0;
  }

  /** The value that fills these bytes. The values of a page are decoded in ascending order. */
  decode(from: number, to: number): unknown {
    this.#at = from;
    this.#end = to;
    const value = this.#value(0);
    return this.#at === to ? value : unusual;
  }

  #value(depth: number): unknown {
    if (this.#at >= this.#end || depth > depthMax) return unusual;
    const code = this.#bytes[this.#at++] as number;
    if (code >> 5 === majorTypes.simple) return this.#simple(code);
    const argument = this.#argument(code);
    if (argument < 0) return unusual;
    switch (code >> 5) {
      case majorTypes.unsigned:
        return argument;
      case majorTypes.text:
        return this.#string(argument);
      case majorTypes.map:
        return this.#object(argument, depth + 1);
      case majorTypes.array:
        return this.#array(argument, depth + 1);
      case majorTypes.negative:
        return argument < 2 ** 31 ? -1 - argument : unusual;
      case majorTypes.tag: {
        const seconds = argument === dateTag ? this.#value(depth + 1) : unusual;
        return typeof seconds === 'number' ? new Date(Math.round(seconds * 1000)) : unusual;
      }
      default:
        return unusual;
    }
  }

  /** -1 if it is cut off, or longer than four bytes. */
  #argument(code: number): number {
    const short = code & 31;
    if (short < argumentBytes.one) return short;
    const at = this.#at;
    this.#at += 1 << (short - argumentBytes.one);
    if (short > argumentBytes.four || this.#at > this.#end) return -1;
    if (short === argumentBytes.one) return this.#bytes[at] as number;
    return short === argumentBytes.two ? this.#view.getUint16(at) : this.#view.getUint32(at);
  }

  #simple(code: number): unknown {
    if (code === simpleCodes.double) {
      this.#at += 8;
      return this.#at > this.#end ? unusual : this.#view.getFloat64(this.#at - 8);
    }
    if (code === simpleCodes.true || code === simpleCodes.false) return code === simpleCodes.true;
    if (code === simpleCodes.null) return null;
    return code === simpleCodes.undefined ? undefined : unusual;
  }

  #string(length: number): string | typeof unusual {
    const from = this.#at;
    if (length > this.#end - from) return unusual;
    const to = from + length;
    this.#at = to;
    if (2 * length > limits.pageTextBytes || !this.#isAscii(from, to)) return this.#utf8(from, to);
    if (to > this.#textAt + this.#text.length) {
      const end = Math.min(from + limits.pageTextBytes, this.#pageEnd);
      this.#text = this.#bytes.toString('latin1', from, end);
      this.#textAt = from;
    }
    return this.#text.slice(from - this.#textAt, to - this.#textAt);
  }

  #isAscii(from: number, to: number): boolean {
    const view = this.#view;
    let bits = 0;
    let at = from;
    for (; at + 4 <= to; at += 4) bits |= view.getInt32(at, true);
    for (; at < to; at++) bits |= view.getUint8(at);
    return (bits & 0x8080_8080) === 0;
  }

  /** cbor-x treats invalid bytes and a byte order mark in its own ways. */
  #utf8(from: number, to: number): string | typeof unusual {
    const text = this.#bytes.toString(undefined, from, to);
    return text.startsWith('\ufeff') || text.includes('\ufffd') ? unusual : text;
  }

  #array(length: number, depth: number): unknown {
    const array: unknown[] = [];
    while (array.length < length) {
      const element = this.#value(depth);
      if (element === unusual) return unusual;
      array.push(element);
    }
    return array;
  }

  #object(fields: number, depth: number): unknown {
    const object: Record<string, unknown> = {};
    for (let left = fields; left > 0; left--) {
      const name = this.#name();
      if (name === null) return unusual;
      const value = this.#value(depth);
      if (value === unusual) return unusual;
      object[name] = value;
    }
    return object;
  }

  #name(): string | null {
    const bytes = this.#bytes;
    if (this.#at >= this.#end) return null;
    const code = bytes[this.#at++] as number;
    const length = code >> 5 === majorTypes.text ? this.#argument(code) : -1;
    const from = this.#at;
    if (length <= 0 || length > this.#end - from) return null;
    const to = from + length;
    this.#at = to;
    const sample =
      length ^
      ((bytes[from] as number) << 8) ^
      ((bytes[(from + to - 2) >> 1] as number) << 16) ^
      ((bytes[to - 1] as number) << 24);
    const slot = Math.imul(sample, 0x9e37_79b1) >>> (32 - nameSlotBits);
    const known = fieldNames[slot] as FieldName;
    const expected = known.bytes;
    let same = 0;
    if (expected.length === length)
      while (same < length && expected[same] === bytes[from + same]) same++;
    return same === length ? known.name : this.#newName(from, to, slot);
  }

  #newName(from: number, to: number, slot: number): string | null {
    const name = this.#utf8(from, to);
    if (name === unusual || name === '__proto__') return null;
    if (to - from <= cachedNameBytesMax) {
      fieldNames[slot] = { name, bytes: new Uint8Array(this.#bytes.subarray(from, to)) };
    }
    return name;
  }
}
