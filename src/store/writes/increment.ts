/**
 * The arithmetic of `increment`, for commands and for `tx.increment`.
 * A counter is stored as decimal digits, as `String` and JSON write an integer.
 */
import { utf8Bytes } from '../../runtime/base/index.ts';

export interface Increment {
  readonly key: Uint8Array;
  /** A safe integer. */
  readonly by: number;
  /** The expiry of a new counter. Undefined for never. */
  readonly expiresMs: number | undefined;
  /** A stored counter without an expiry gets `expiresMs`, too. */
  readonly addsExpiry?: boolean | undefined;
}

/** After a refusal nothing is written. */
export type IncrementRefusal = 'not-integer' | 'overflow';
/** The new value, or a refusal. */
export type IncrementOutcome = number | IncrementRefusal;

export interface PlannedIncrement {
  readonly sum: number;
  readonly put: {
    readonly type: 'put';
    readonly key: Uint8Array;
    readonly value: Uint8Array;
    readonly expiresMs: number | undefined;
  };
}

const [minus, zero] = [0x2d, 0x30];
/** JSON writes integers from 1e21 on with an exponent. */
const digitsMax = 22;

/** `stored` is the key's unexpired value, and `storedExpiresMs` its expiry, undefined for never. */
export function planIncrement(
  { key, by, expiresMs, addsExpiry = false }: Increment,
  stored: Uint8Array | undefined,
  storedExpiresMs: number | undefined,
): PlannedIncrement | IncrementRefusal {
  const old = stored === undefined ? 0 : counterValue(stored);
  if (typeof old !== 'number') return old;
  const sum = old + by;
  if (!Number.isSafeInteger(sum)) return 'overflow';
  const value = utf8Bytes(String(sum));
  const takesExpiry = stored === undefined || (addsExpiry && storedExpiresMs === undefined);
  const put = {
    type: 'put',
    key,
    value,
    expiresMs: takesExpiry ? expiresMs : storedExpiresMs,
  } as const;
  return { sum, put };
}

/** No plus sign, space or leading zero: a value such as the postal code `01067` is no counter. */
export function counterValue(stored: Uint8Array): IncrementOutcome {
  const { length } = stored;
  const first = stored[0] === minus ? 1 : 0;
  const hasLeadingZero = length > 1 && stored[first] === zero;
  if (length === first || length > digitsMax || hasLeadingZero) return 'not-integer';
  let value = 0;
  for (let at = first; at < length; at++) {
    const digit = (stored[at] as number) - zero;
    if (digit < 0 || digit > 9) return 'not-integer';
    value = 10 * value + digit;
  }
  if (!Number.isSafeInteger(value)) return 'overflow';
  return first === 0 ? value : -value;
}
