/** Keys and values in each encoding. A value names its key, and half of it is random. */
import { randomText } from '../harness/index.ts';
import {
  type Encoding,
  keyBytes,
  keyOf,
  stampedKey,
  stringKey,
  ValueSource,
  ycsbStringKey,
  ycsbValueBytes,
} from '../kv/index.ts';

export const valueBytes = 100;
const randomBytes = valueBytes / 2;

export interface Codec {
  key(number: number): unknown;
  /** Only YCSB writes a key again with another `version`. */
  value(number: number, version?: number): unknown;
  /** Whether a store returned the value of this key. */
  belongs(value: unknown, number: number, key: unknown): boolean;
}

const balanceDigits = 8;
const openingBalance = 5 * 10 ** (balanceDigits - 1);
const filler = 'The order was packed, and left the warehouse on time.';
const stringFiller = filler.slice(0, valueBytes - keyBytes - balanceDigits - randomBytes);
const jsonRoom = valueBytes - '{"id":,"token":"","note":""}'.length - randomBytes;

/** | key | balance | random | filler | */
const strings: Codec = {
  key: stringKey,
  value: (number) =>
    `${stringKey(number)}${openingBalance}${randomText(number, 0, randomBytes)}${stringFiller}`,
  belongs: (value, _, key) => typeof value === 'string' && value.startsWith(key as string),
};

const json: Codec = {
  key: stringKey,
  value: (id) => {
    const note = filler.slice(0, jsonRoom - `${id}`.length);
    return { id, token: randomText(id, 0, randomBytes), note };
  },
  belongs: (value, number) => (value as { id: number } | undefined)?.id === number,
};

export function createCodec(encoding: Encoding): Codec {
  if (encoding !== 'buffer') return encoding === 'json' ? json : strings;
  const values = new ValueSource(1, valueBytes);
  return {
    key: keyOf,
    value: (number) => values.next(number, 0),
    belongs: (value, number) => stampedKey(value as Uint8Array | undefined) === number,
  };
}

/** YCSB's records as strings: | key | version | random | filler | */
export function createYcsbCodec(keys: number): Codec {
  // Hashing a key would take a good part of the time of a get.
  const loaded = Array.from({ length: keys }, (_, number) => ycsbStringKey(number));
  const key = (number: number): string => loaded[number] ?? ycsbStringKey(number);
  const rest = filler.repeat(Math.ceil(ycsbValueBytes / filler.length));
  return {
    key,
    value: (number, version = 0) => {
      const head = `${key(number)} ${version} ${randomText(number, version, ycsbValueBytes / 2)}`;
      return head + rest.slice(0, ycsbValueBytes - head.length);
    },
    belongs: strings.belongs,
  };
}

/** The balance in a value of the encoding `string`. */
export function readBalance(value: string): number {
  return Number(value.slice(keyBytes, keyBytes + balanceDigits));
}

export function addToBalance(value: string, amount: number): string {
  const rest = value.slice(keyBytes + balanceDigits);
  return `${value.slice(0, keyBytes)}${readBalance(value) + amount}${rest}`;
}
