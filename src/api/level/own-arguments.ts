/** Copies of the arguments that a call reads after it has returned: its caller may reuse them. */

import { ownFence } from '../../protocols/leases/index.js';
import { isBytes } from '../../runtime/base/index.js';
import { isOptions } from './call-options.js';
import { type AnyLevel, bytesOf, levelIn, optionsOf } from './levels.js';

/** Copies options. Anything else is returned as it is, for the call to reject. */
export function ownOptions<T>(options: T): T {
  if (!isOptions(options)) return options;
  const own: T & { lease?: unknown } = { ...(options as T & object) };
  if (own.lease !== undefined) own.lease = ownFence(own.lease);
  return own;
}

/**
 * Returns a function that gives the key as it was at this call. Hooks expect the caller's own
 * object, so a copy is decoded only if that object has changed.
 */
export function keptKey<K>(
  level: object,
  key: K,
  given: { readonly keyEncoding?: unknown; readonly sublevel?: unknown } | undefined,
): () => K {
  if (typeof key !== 'object' || key === null) return () => key;
  if (isBytes(key)) {
    const own = Buffer.isBuffer(key) ? Buffer.from(key) : new Uint8Array(key);
    return () => own as K;
  }
  try {
    const options = optionsOf(given);
    const named: AnyLevel = levelIn(level, options);
    const encoding = named.keyEncoding(options.keyEncoding as 'utf8');
    const encoded = () => bytesOf(encoding.encode(key as never));
    const bytes = Buffer.from(encoded());
    return () => (isEqual(bytes, encoded) ? key : (encoding.decode(bytes) as K));
  } catch {
    // The call itself reports an invalid key or option.
    return () => key;
  }
}

/** A key that has changed may have no encoding any more. */
function isEqual(bytes: Buffer, encoded: () => Uint8Array): boolean {
  try {
    return bytes.equals(encoded());
  } catch {
    return false;
  }
}
