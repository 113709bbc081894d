/** The CBOR values of queues, for `themis scan` and `get`. */
import { placeOf } from '../../../modules/collection/index.ts';
import { cborEncoding } from '../../../modules/common/index.ts';
import { toTagged } from '../../../runtime/base/index.ts';

export function isJobKey(key: Uint8Array): boolean {
  return /^!\$\$queue\{[#%-~]+\}!!(?:data|failed)!/.test(placeOf(key).ownKey);
}

/** Tagged JSON; null for an entry that no queue has written. */
export function jobJson(key: Uint8Array, value: Uint8Array): string | null {
  try {
    return isJobKey(key) ? JSON.stringify(toTagged(cborEncoding.decode(value))) : null;
  } catch {
    return null;
  }
}
