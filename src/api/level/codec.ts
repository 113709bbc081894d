/** Turns the keys and values of a level into those of the store, and back. */

import {
  copiedPart,
  keyAbovePrefix,
  messageOf,
  must,
  ScratchBytes,
  ThemisError,
  utf8Bytes,
} from '../../runtime/base/index.ts';
import type { PartForm } from '../../storage/state/index.ts';
import {
  type BuiltInEncoding,
  builtInOf,
  checkKeepsType,
  checkKeyOrder,
  type LevelEncodings,
} from './built-in-encodings.ts';
import { coded } from './coded-errors.ts';
import { quotedKey } from './key-text.ts';
import { type AnyLevel, bytesOf, joinedBytes, noBytes, present } from './levels.ts';
import { encodeTuple } from './tuple-keys.ts';

/** A key or value as the store returns it: as bytes, or as a string in the form of its encoding. */
export type EncodedPart = Uint8Array | string;

/** One of abstract-level's encodings, with the shortcuts that a built-in one allows. */
class PartCodec {
  readonly encoding: { encode(data: never): unknown; decode(part: never): unknown };
  readonly builtIn: BuiltInEncoding | undefined;
  /** The cheapest form that the encoding decodes: `utf8`, `json` and `tuple` need no Buffer. */
  readonly form: PartForm;
  readonly isUtf8: boolean;

  constructor(encoding: PartCodec['encoding']) {
    this.encoding = encoding;
    this.builtIn = builtInOf(encoding);
    const name = this.builtIn?.name;
    this.isUtf8 = name === 'utf8+buffer';
    if (this.isUtf8 || name === 'json+buffer') this.form = 'string';
    else this.form = name === 'tuple' ? 'latin1' : 'bytes';
  }

  encode(data: unknown): Uint8Array {
    // An empty Buffer is not cut from the pool, so it costs more than a short one.
    if (this.isUtf8 && typeof data === 'string') return data === '' ? noBytes : utf8Bytes(data);
    try {
      return bytesOf(this.encoding.encode(data as never));
    } catch (error) {
      throw coded(error);
    }
  }

  decode(part: EncodedPart): unknown {
    return this.isUtf8 && typeof part === 'string' ? part : this.encoding.decode(part as never);
  }

  /** `encoded` in bytes that neither the caller nor the encoding can change. */
  owned(encoded: Uint8Array, data: unknown): Uint8Array {
    const isNew = this.builtIn !== undefined && !ArrayBuffer.isView(data);
    return isNew ? encoded : copiedPart(encoded, 0, encoded.length);
  }
}

const keyBytes = new ScratchBytes();

/** Its methods throw LEVEL_INVALID_KEY, LEVEL_INVALID_VALUE and the errors of the encodings. */
export class LevelCodec {
  /** Of a sublevel, with those of its parents; empty for a database. It is ASCII. */
  readonly prefix: Buffer;
  readonly keys: PartCodec;
  readonly values: PartCodec;
  #end: Uint8Array | null = null;

  constructor(level: AnyLevel, { keyEncoding, valueEncoding }: LevelEncodings) {
    this.prefix = level.prefixKey(noBytes, 'buffer');
    try {
      this.keys = new PartCodec(level.keyEncoding(keyEncoding as 'utf8'));
      this.values = new PartCodec(level.valueEncoding(valueEncoding as 'utf8'));
    } catch (error) {
      throw coded(error);
    }
  }

  /** Only of a sublevel: the first key after its own, which belongs to the parent. */
  get end(): Uint8Array {
    this.#end ??= must(keyAbovePrefix(this.prefix), 'a prefix is ASCII');
    return this.#end;
  }

  /** Encoded, and with the prefix. */
  key(key: unknown): Uint8Array {
    return this.bound(present(key, 'key'));
  }

  /** Like `key`, but also for null and undefined, which an encoding may give a place. */
  bound(key: unknown): Uint8Array {
    const { prefix, keys } = this;
    if (keys.form === 'latin1' && Array.isArray(key)) return encodeTuple(key, prefix);
    checkKeyOrder(keys.encoding, key);
    return prefix.length === 0 ? keys.encode(key) : joinedBytes(prefix, keys.encode(key));
  }

  /** Like `key`, but the next call may overwrite the bytes. */
  borrowedKey(key: unknown): Uint8Array {
    if (!this.keys.isUtf8 || typeof key !== 'string') return this.key(key);
    const { prefix } = this;
    const start = prefix.length;
    const bytes = keyBytes.take(start + key.length);
    for (let at = 0; at < start; at++) bytes[at] = prefix[at] as number;
    for (let at = 0; at < key.length; at++) {
      const code = key.charCodeAt(at);
      if (code > 0x7f) return this.key(key);
      bytes[start + at] = code;
    }
    return bytes;
  }

  value(value: unknown): Uint8Array {
    return this.values.encode(present(value, 'value'));
  }

  /** `key` is the stored key, or a string as the caller gave it. Throws LEVEL_DECODE_ERROR. */
  decodeValue(value: EncodedPart | undefined, key: Uint8Array | string): unknown {
    try {
      return value === undefined ? undefined : this.values.decode(value);
    } catch (error) {
      throw decodeError(typeof key === 'string' ? this.key(key) : key, 'value', error);
    }
  }
}

const ownCodec = Symbol('ownCodec');

/** The codec of a call: that of its level, unless the options name an encoding. */
export function codecOf(
  level: AnyLevel & { [ownCodec]?: LevelCodec },
  options: LevelEncodings,
): LevelCodec {
  if ((options.keyEncoding ?? options.valueEncoding) !== undefined)
    return new LevelCodec(level, options);
  level[ownCodec] ??= new LevelCodec(level, options);
  return level[ownCodec];
}

export function storedKey(level: AnyLevel, key: unknown, keyEncoding?: unknown): Uint8Array {
  return codecOf(level, { keyEncoding }).key(key);
}

/** `storedKey` in bytes that neither the caller nor an encoding can change. */
export function ownStoredKey(level: AnyLevel, key: unknown, keyEncoding?: unknown): Uint8Array {
  const codec = codecOf(level, { keyEncoding });
  return codec.prefix.length > 0 ? codec.key(key) : codec.keys.owned(codec.key(key), key);
}

/** The same for a value of a transaction. */
export function ownStoredValue(
  level: AnyLevel,
  value: unknown,
  valueEncoding?: unknown,
): Uint8Array {
  const codec = codecOf(level, { valueEncoding });
  const stored = codec.value(value);
  checkKeepsType(codec.values.encoding, value);
  return codec.values.owned(stored, value);
}

export function decodeError(key: Uint8Array, part: 'key' | 'value', cause: unknown): ThemisError {
  const what = `${part === 'value' ? 'the value of ' : ''}the key ${quotedKey(key)}`;
  const advice = `Read it with the ${part}Encoding that wrote it.`;
  const message = `Could not decode ${what} (${messageOf(cause)}). ${advice}`;
  return new ThemisError('LEVEL_DECODE_ERROR', message, cause);
}
