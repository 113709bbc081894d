/** Stored records for the command line, which knows no types. */
import type { Themis } from '../../api/database/index.js';
import { bufferOf, latin1, toTagged } from '../../runtime/base/index.js';
import { unlessRefused } from '../../runtime/io/index.js';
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

/** The name of the collection whose definition, record or index entry would have this key. */
export function collectionOf(key: Uint8Array): string | undefined {
  return /^!\$!?([^!$]+)/.exec(latin1(key))?.[1];
}

export function isRecordKey(key: Uint8Array): boolean {
  return /^!\$[#%-~]+!/.test(bufferOf(key).toString('latin1', 0, 128));
}

/** A record as tagged JSON; null for an entry that no collection has written. */
export function recordJson(key: Uint8Array, value: Uint8Array): string | null {
  const decode = () => JSON.stringify(toTagged(recordIn(bufferOf(value), key)));
  return isRecordKey(key) ? unlessRefused(decode, 'LEVEL_DECODE_ERROR') : null;
}
