/** Copies of the arguments that a call reads after it has returned: its caller may reuse them. */

import { ownFence } from '../../protocols/leases/index.ts';
import { isBytes } from '../../runtime/base/index.ts';
import { isOptions, noOptions } from './call-options.ts';
import type { ReadOptions } from './level-options.ts';
import { type AnyLevel, bytesOf, levelIn, optionsOf } from './levels.ts';

type KeptOptions = Pick<ReadOptions, 'keyEncoding' | 'valueEncoding' | 'sublevel'>;

/** Copies options. Anything else is returned as it is, for the call to reject. */
export function ownOptions<T>(options: T): T {
  if (options === noOptions || !isOptions(options)) return options;
  const own: T & { lease?: unknown } = { ...(options as T & object) };
  if (own.lease !== undefined) own.lease = ownFence(own.lease);
  return own;
}

/**
 * Returns a function that gives the key as it was at this call. Hooks expect the caller's own
 * object, so a copy is decoded only if that object has changed.
 */
export function keptKey<K>(level: object, key: K, given: KeptOptions | undefined): () => K {
  return kept(level, key, given, 'keyEncoding');
}

/** The same for a value. */
export function keptValue<V>(level: object, value: V, given: KeptOptions | undefined): () => V {
  return kept(level, value, given, 'valueEncoding');
}

function kept<T>(
  level: object,
  data: T,
  given: KeptOptions | undefined,
  option: 'keyEncoding' | 'valueEncoding',
): () => T {
  if (typeof data !== 'object' || data === null) return () => data;
  if (isBytes(data)) {
    const own = Buffer.isBuffer(data) ? Buffer.from(data) : new Uint8Array(data);
    return () => own as T;
  }
  try {
    const options = optionsOf(given);
    const named: AnyLevel = levelIn(level, options);
    const encoding = named[option](options[option] as 'utf8');
    const encoded = () => bytesOf(encoding.encode(data as never));
    const bytes = Buffer.from(encoded());
    return () => (isEqual(bytes, encoded) ? data : (encoding.decode(bytes) as T));
  } catch {
    // The call itself reports an invalid key or option.
    return () => data;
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
