/**
 * Encodes and decodes a value. Composite codecs write their parts in sequence. Decoded values are
 * copies.
 */

import { ByteReader } from '../base/index.ts';
import type { BodyWriter } from './body-writer.ts';

/** `Written` may be wider than the type that is read, such as a readonly list. */
export interface Codec<T, Written = T> {
  write(body: BodyWriter, value: Written): void;
  read(body: BodyReader): T;
}

/** A codec for each field, in the order in which the fields are written. */
export type FieldCodecs<T> = { readonly [Name in keyof T]-?: Codec<T[Name]> };

/** A whole number from 0. */
export const varint: Codec<number> = {
  write: (body, value) => body.varint(value),
  read: (body) => body.varint(),
};

/** One more than the number, or 0 for null. */
export const varintOrNull: Codec<number | null> = {
  write: (body, value) => body.varint(value === null ? 0 : value + 1),
  read: (body) => {
    const value = body.varint();
    return value === 0 ? null : value - 1;
  },
};

export const flag: Codec<boolean> = {
  write: (body, value) => body.u8(value ? 1 : 0),
  read: (body) => body.u8() === 1,
};

export const text: Codec<string> = {
  write: (body, value) => body.text(value),
  read: (body) => body.text(),
};

/** Bytes, prefixed with their length. */
export const bytes: Codec<Uint8Array> = {
  write: (body, value) => body.blob(value),
  read: (body) => Buffer.from(body.blob()),
};

/** Bytes that end the body. */
export const lastBytes: Codec<Uint8Array> = {
  write: (body, value) => body.rest(value),
  read: (body) => Buffer.from(body.rest()),
};

/** JSON that extends to the end of the body. */
export function json<T>(): Codec<T> {
  return {
    write: (body, value) => body.rest(Buffer.from(JSON.stringify(value))),
    read: (body) => body.json() as T,
  };
}

export function orNull<T, Written = T>({
  write,
  read,
}: Codec<T, Written>): Codec<T | null, Written | null> {
  return {
    write: (body, value) => {
      flag.write(body, value !== null);
      if (value !== null) write(body, value);
    },
    read: (body) => (flag.read(body) ? read(body) : null),
  };
}

/** A list, prefixed with its length. */
export function listOf<T>({ write, read }: Codec<T>): Codec<T[], readonly T[]> {
  return {
    write: (body, values) => {
      body.varint(values.length);
      for (const value of values) write(body, value);
    },
    read: (body) => {
      const values: T[] = [];
      for (let left = body.varint(); left > 0; left--) values.push(read(body));
      return values;
    },
  };
}

/** Values up to the end of the body. */
export function allOf<T>({ write, read }: Codec<T>): Codec<T[], readonly T[]> {
  return {
    write: (body, values) => {
      for (const value of values) write(body, value);
    },
    read: (body) => {
      const values: T[] = [];
      while (body.left > 0) values.push(read(body));
      return values;
    },
  };
}

export function fields<T extends object>(codecs: FieldCodecs<T>): Codec<T> {
  const all = Object.entries(codecs) as [keyof T, Codec<T[keyof T]>][];
  return {
    write: (body, value) => {
      for (const [name, codec] of all) codec.write(body, value[name]);
    },
    read: (body) => {
      const value: Partial<T> = {};
      for (const [name, codec] of all) value[name] = codec.read(body);
      return value as T;
    },
  };
}

/** For each kind, the codecs of all fields except `kind`. */
export type KindCodecs<T extends { readonly kind: string }> = {
  readonly [Kind in T['kind']]: FieldCodecs<Omit<Extract<T, { readonly kind: Kind }>, 'kind'>>;
};

/** Kinds are numbered in their order, from `first`; the number of a value's kind comes first. */
export function kindsOf<T extends { readonly kind: string }>(
  kinds: KindCodecs<T>,
  first: number,
  unknownKind: (number: number) => Error,
): Codec<T> {
  const names: string[] = Object.keys(kinds);
  const codecs = names.map((name) => {
    const kind: Codec<string> = { write: () => undefined, read: () => name };
    return fields({ kind, ...kinds[name as T['kind']] }) as Codec<unknown> as Codec<T>;
  });
  return {
    write: (body, value) => {
      const at = names.indexOf(value.kind);
      body.u8(first + at);
      codecs[at]?.write(body, value);
    },
    read: (body) => {
      const number = body.u8();
      const codec = codecs[number - first];
      if (codec === undefined) throw unknownKind(number);
      return codec.read(body);
    },
  };
}

export type BodyReader = ByteReader<Buffer>;

export function bodyReader(bytes: Buffer = Buffer.alloc(0)): BodyReader {
  return new ByteReader('A message', bytes);
}

/** A view retains its whole buffer, so one that covers less than a quarter of it is copied. */
export function retainable(view: Buffer): Buffer {
  return view.length * 4 >= view.buffer.byteLength ? view : Buffer.from(view);
}
