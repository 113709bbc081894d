/** Splits a read of many keys, so that it blocks no node's event loop for long. */
import { limits } from '../../../runtime/config/index.ts';

/** Reads one part after the other. */
export function readInParts<Value>(
  keys: readonly Uint8Array[],
  read: (keys: readonly Uint8Array[]) => Promise<Value[]>,
): Promise<Value[]> {
  return keys.length <= limits.readKeysMax ? read(keys) : readParts(keys, read);
}

async function readParts<Value>(
  keys: readonly Uint8Array[],
  read: (keys: readonly Uint8Array[]) => Promise<Value[]>,
): Promise<Value[]> {
  const values: Value[] = [];
  for (let at = 0; at < keys.length; at += limits.readKeysMax) {
    values.push(...(await read(keys.slice(at, at + limits.readKeysMax))));
  }
  return values;
}
