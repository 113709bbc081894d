/** Splits a read of several keys whose values exceed one answer. */
import { isThemisError } from './errors.ts';

/** `readLong` gets a single key that still fails with THEMIS_VALUE_TOO_LARGE. */
export async function readInHalves<Key, Value>(
  keys: readonly Key[],
  read: (keys: readonly Key[]) => Promise<Value[]>,
  readLong?: (key: Key) => Promise<Value>,
): Promise<Value[]> {
  try {
    return await read(keys);
  } catch (error) {
    if (!isThemisError(error, 'THEMIS_VALUE_TOO_LARGE')) throw error;
    if (keys.length < 2) {
      if (readLong === undefined) throw error;
      return Promise.all(keys.map(readLong));
    }
  }
  const first = await readInHalves(keys.slice(0, keys.length >> 1), read, readLong);
  return first.concat(await readInHalves(keys.slice(keys.length >> 1), read, readLong));
}
