/** The CBOR values of queues, for `themis scan` and `get`. */
import { cborEncoding } from '../../../modules/common/index.js';
import { latin1, toTagged } from '../../../runtime/base/index.js';

export function isJobKey(key: Uint8Array): boolean {
  return /^!\$\$queue\{[#%-~]+\}!!(?:data|failed)!/.test(latin1(key.subarray(0, 128)));
}

/** Tagged JSON; null for an entry that no queue has written. */
export function jobJson(key: Uint8Array, value: Uint8Array): string | null {
  try {
    return isJobKey(key) ? JSON.stringify(toTagged(cborEncoding.decode(value))) : null;
  } catch {
    return null;
  }
}
