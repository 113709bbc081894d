/** Adds the key to LEVEL_DECODE_ERROR. abstract-level decodes after the store has answered. */

import { codeOf, harmless, messageOf, ThemisError } from '../../runtime/base/index.js';
import { builtInOf, type LevelEncodings } from './built-in-encodings.js';
import { throwWithCaller } from './coded-errors.js';
import { quotedKey } from './key-text.js';
import { type AnyLevel, prefixed, rootOf, storedKey } from './levels.js';
import { storedRange } from './ranges.js';

const asBytes = { keyEncoding: 'buffer', valueEncoding: 'buffer' };
/** The entry may have changed since, so the search for it must end. */
const searchedEntriesMax = 1_000_000;

export function decodeError(key: Uint8Array, part: 'key' | 'value', cause: unknown): ThemisError {
  const what = `${part === 'value' ? 'the value of ' : ''}the key ${quotedKey(key)}`;
  const advice = `Read it with the ${part}Encoding that wrote it.`;
  const message = `Could not decode ${what} (${messageOf(cause)}). ${advice}`;
  return new ThemisError('LEVEL_DECODE_ERROR', message, cause);
}

/** Rethrows the error of a `get` or `getSync`. */
export function throwOfKey(
  error: unknown,
  level: AnyLevel,
  key: unknown,
  options: LevelEncodings,
): never {
  if (codeOf(error) !== 'LEVEL_DECODE_ERROR') throwWithCaller(error);
  const stored = storedKey(level, key, options.keyEncoding);
  throwWithCaller(decodeError(stored, 'value', (error as Error).cause));
}

/** Rethrows the error of a read of `keys`, or else of a range, after a search for the entry. */
export async function throwOfEntries(
  error: unknown,
  level: AnyLevel,
  keys: readonly unknown[] | null,
  options: LevelEncodings,
): Promise<never> {
  if (codeOf(error) !== 'LEVEL_DECODE_ERROR') throwWithCaller(error);
  const encodings = [
    level.keyEncoding(options.keyEncoding as 'utf8'),
    level.valueEncoding(options.valueEncoding as 'utf8'),
  ];
  // An encoding of the application must not be called more often than Level would.
  if (!encodings.every(builtInOf)) throwWithCaller(error);
  const search = firstUndecodable(level, keys, options);
  throwWithCaller((await search.catch(harmless('the caller gets the first error'))) ?? error);
}

async function firstUndecodable(
  level: AnyLevel,
  keys: readonly unknown[] | null,
  options: LevelEncodings,
) {
  const prefixBytes = prefixed(level, Buffer.alloc(0)).length;
  for await (const [key, value] of storedEntries(level, keys, options)) {
    let part: 'key' | 'value' = 'key';
    try {
      if (keys === null)
        level.keyEncoding(options.keyEncoding as 'utf8').decode(key.subarray(prefixBytes));
      part = 'value';
      if (value !== undefined) level.valueEncoding(options.valueEncoding as 'utf8').decode(value);
    } catch (cause) {
      return decodeError(key, part, cause);
    }
  }
  return undefined;
}

async function* storedEntries(
  level: AnyLevel,
  keys: readonly unknown[] | null,
  options: LevelEncodings,
) {
  const root = rootOf(level) as AnyLevel;
  // The methods of the class make no spans.
  const { iterator, get } = Object.getPrototypeOf(root) as AnyLevel;
  if (keys === null) {
    const range = { ...storedRange(level, options), limit: searchedEntriesMax, ...asBytes };
    yield* (iterator<Uint8Array, Uint8Array>).call(root, range);
  }
  for (const key of keys ?? []) {
    const stored = storedKey(level, key, options.keyEncoding);
    yield [stored, await (get<Uint8Array, Uint8Array>).call(root, stored, asBytes)] as const;
  }
}
