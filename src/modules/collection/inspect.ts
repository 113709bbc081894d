/** Stored records for the command line, which knows no types. */
import type { Themis } from '../../api/database/index.js';
import { bufferOf, isThemisError, toTagged } from '../../runtime/base/index.js';
import { readDefinitions } from './definition.js';
import { asBuffers, CollectionLayout, type Fields, recordIn } from './layout.js';
import { wholeSpan } from './ranges.js';

/** All records in the order of their keys, at one point in time. */
export async function* recordsWithExpiries(
  db: Themis,
  name: string,
): AsyncGenerator<readonly [record: Fields, expiresMs: number | undefined]> {
  const { gte, lt } = wholeSpan(new CollectionLayout(name, []).records);
  const options = { ...asBuffers, gte, lt, expiries: true };
  for await (const entry of db.iterator<Buffer, Buffer>(options)) {
    const [key, value, expiresMs] = entry as readonly [Buffer, Buffer, number?];
    yield [recordIn(value, key), expiresMs];
  }
}

/** A collection whose definition, records or index entries can begin with this prefix. */
export async function collectionAt(db: Themis, prefix: Uint8Array): Promise<string | undefined> {
  const text = bufferOf(prefix).toString('latin1');
  const overlaps = (own: string): boolean => own.startsWith(text) || text.startsWith(own);
  const names = overlaps('!$') ? [...(await readDefinitions(db)).keys()] : [];
  return names.find((name) => [`!$!${name}`, `!$${name}!`, `!$${name}$`].some(overlaps));
}

export function isRecordKey(key: Uint8Array): boolean {
  return /^!\$[#%-~]+!/.test(bufferOf(key).toString('latin1', 0, 128));
}

/** A record as tagged JSON; null for an entry that no collection has written. */
export function recordJson(key: Uint8Array, value: Uint8Array): string | null {
  try {
    return isRecordKey(key) ? JSON.stringify(toTagged(recordIn(bufferOf(value), key))) : null;
  } catch (error) {
    if (isThemisError(error, 'LEVEL_DECODE_ERROR')) return null;
    throw error;
  }
}
