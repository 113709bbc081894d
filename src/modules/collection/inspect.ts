import { bufferOf, latin1, toTagged } from '../../runtime/base/index.js';
import { unlessRefused } from '../../runtime/io/index.js';
import { recordIn } from './layout.js';

/** The name of the collection whose definition, record or index entry would have this key. */
export function collectionOf(key: Uint8Array): string | undefined {
  return /^!\$(?:!([^!$]+)$|([^!$]+)[!$])/.exec(latin1(key))?.slice(1).join('');
}

export function isRecordKey(key: Uint8Array): boolean {
  return /^!\$[#%-~]+!/.test(bufferOf(key).toString('latin1', 0, 128));
}

/** A record as tagged JSON; null for an entry that no collection has written. */
export function recordJson(key: Uint8Array, value: Uint8Array): string | null {
  const decode = () => JSON.stringify(toTagged(recordIn(bufferOf(value), key)));
  return isRecordKey(key) ? unlessRefused(decode, 'LEVEL_DECODE_ERROR') : null;
}
