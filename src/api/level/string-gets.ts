/**
 * Gets of string keys without options, for the encodings `utf8` and `json`. They bypass
 * abstract-level, whose Buffers and promises would take longer than a read from the cache.
 */

import { ScratchBytes, utf8Bytes } from '../../runtime/base/index.js';
import { type CallTimer, kinds } from '../../runtime/slo/index.js';
import type { EncodedValue, PublicStore } from '../../store/contract/index.js';
import { inheritedScope } from './callback-scopes.js';
import { callerScope } from './calls-beside-tx.js';
import { throwWithCaller } from './coded-errors.js';
import { decodeError } from './decode-errors.js';
import type { Decoder } from './entry-form.js';

const keyBytes = new ScratchBytes();

export class StringGets {
  readonly #store: PublicStore;
  readonly #calls: CallTimer;
  readonly #decoder: Decoder;

  /** `decoder` takes strings. */
  constructor(store: PublicStore, decoder: Decoder) {
    this.#store = store;
    this.#calls = store.calls;
    this.#decoder = decoder;
  }

  /** Null for a get that a transaction has to know of. */
  get(key: string): Promise<unknown> | null {
    const store = this.#store;
    if (callerScope(store.transactions) ?? inheritedScope(store.transactions)) return null;
    const calls = this.#calls;
    try {
      const beganMs = calls.begin(kinds.read);
      // UTF-8 never has the byte FF, which begins reserved keys, so the key needs no check.
      const found: EncodedValue | Promise<EncodedValue> =
        store.getString === undefined ? store.get(utf8Bytes(key)) : store.getString(utf8Of(key));
      if (found instanceof Promise) {
        const decode = (value: EncodedValue) => this.#decode(value, key);
        return calls.end(kinds.read, beganMs, found, key).then(decode, throwWithCaller);
      }
      calls.ended(kinds.read, beganMs, key);
      return Promise.resolve(this.#decode(found, key));
    } catch (error) {
      return Promise.reject(error);
    }
  }

  #decode(value: EncodedValue, key: string): unknown {
    try {
      return value === undefined ? undefined : this.#decoder.decode(value as never);
    } catch (error) {
      throw decodeError(Buffer.from(key), 'value', error);
    }
  }
}

/** The next call may overwrite the bytes. */
function utf8Of(key: string): Uint8Array {
  const bytes = keyBytes.take(key.length);
  for (let at = 0; at < key.length; at++) {
    const code = key.charCodeAt(at);
    if (code > 0x7f) return utf8Bytes(key);
    bytes[at] = code;
  }
  return bytes;
}
