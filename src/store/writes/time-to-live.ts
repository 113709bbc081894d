/**
 * The option `ttlMs` of writes: checked once, and converted to an expiry time. The log stores that
 * time, so every replica deletes the same values.
 */
import { inspect } from 'node:util';
import {
  durationMs,
  instantMs,
  invalid,
  type TimeLength,
  type TimePoint,
} from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { Clock } from '../../runtime/io/index.ts';
import { expiresMsMax } from '../../storage/state/index.ts';

export interface Lifetime {
  /**
   * Milliseconds until the value is gone: above 0, up to 100 years, or Infinity for never. A
   * duration must have no months or years. Default: the TTL of its sublevel, or else never.
   */
  readonly ttlMs?: TimeLength | undefined;
  /** The expiry as a time: an instant, or milliseconds since 1970 as `getEntry` gives them. */
  readonly expiresMs?: TimePoint | undefined;
}

interface WriteOptions extends Lifetime {
  /** Has no effect: `durability` says when a write resolves. Programs for classic-level pass it. */
  readonly sync?: boolean | undefined;
}

declare module 'abstract-level' {
  interface AbstractPutOptions<K, V> extends WriteOptions {}
  interface AbstractDelOptions<K> extends Pick<WriteOptions, 'sync'> {}
  interface AbstractBatchPutOperation<TDatabase, K, V> extends Lifetime {}
  interface AbstractBatchOptions<K, V> extends WriteOptions {}
  interface AbstractChainedBatchPutOptions<TDatabase, K, V> extends Lifetime {}
  interface AbstractChainedBatchWriteOptions extends Pick<WriteOptions, 'sync'> {}
  interface AbstractSublevelOptions<K, V> extends Pick<Lifetime, 'ttlMs'> {}
}

/** In 1973. A time in seconds is below this, and would make a value vanish at once. */
const expiresMsMin = 1e11;

/** Returns the milliseconds. Throws THEMIS_CONFIG_INVALID. */
export function checkTtl(given: unknown): number | undefined {
  const ttlMs = durationMs(given);
  if (ttlMs === undefined || ttlMs === Number.POSITIVE_INFINITY) return ttlMs;
  if (typeof ttlMs === 'number' && ttlMs > 0 && ttlMs <= limits.ttlMsMax) return ttlMs;
  const message =
    `ttlMs is ${shown(ttlMs)}; it must be a number of milliseconds above 0 and up to ` +
    `${limits.ttlMsMax}, or a duration without months and years. ` +
    'Give Infinity for a value that does not expire.';
  throw invalid(message);
}

/** When a value expires that is written now; undefined for never. Throws THEMIS_CONFIG_INVALID. */
export function expiryOf(lifetime: Lifetime, clock: Pick<Clock, 'wallMs'>): number | undefined {
  const ttlMs = checkTtl(lifetime.ttlMs);
  const expiresMs = instantMs(lifetime.expiresMs);
  if (expiresMs === undefined) {
    const isLasting = ttlMs === undefined || ttlMs === Number.POSITIVE_INFINITY;
    return isLasting ? undefined : Math.ceil(clock.wallMs() + ttlMs);
  }
  // A test's fake clock may begin in 1970, and `update` passes on the expiries of that clock.
  const isValid = isTime(expiresMs) || (isTime(expiresMs, 1) && clock.wallMs() < expiresMsMin);
  if (isValid && ttlMs === undefined) return expiresMs;
  const message = isValid
    ? 'Both ttlMs and expiresMs are given; leave one of them out.'
    : `expiresMs is ${shown(expiresMs)}; it must be a whole number of milliseconds since 1970, ` +
      'such as date.getTime(), or an instant, and not before 1973.';
  throw invalid(message);
}

/** A clock that stays at its first reading, so that the values of one write expire together. */
export function stoppedClock(clock: Pick<Clock, 'wallMs'>): Pick<Clock, 'wallMs'> {
  let nowMs: number | undefined;
  return { wallMs: () => (nowMs ??= clock.wallMs()) };
}

/** Whether the value is valid as `expiresMs`. */
export function isTime(value: unknown, min = expiresMsMin): value is number {
  if (typeof value !== 'number' || !Number.isSafeInteger(value)) return false;
  return value >= min && value <= expiresMsMax;
}

function shown(value: unknown): string {
  return inspect(value, { depth: 0, maxStringLength: 40 });
}
