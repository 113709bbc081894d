/** A database and its sublevels: finds the level that a call names, and its parents. */

import {
  type AbstractBatchOperation,
  type AbstractDatabaseHooks,
  AbstractLevel,
  type AbstractOpenOptions,
  type Transcoder,
} from 'abstract-level';
import { bufferOf, copyBytes, invalid, isBytes, ThemisError } from '../../runtime/base/index.ts';
import type { SignalOptions } from './signals.ts';

export type AnyLevel = AbstractLevel<Uint8Array, unknown, unknown>;

/**
 * abstract-level ties the operations that a hook adds to the class of the level, so that no
 * subclass is an `AbstractLevel` to the compiler. These hooks take operations of any sublevel.
 */
export type LevelHooks<Level> = AbstractDatabaseHooks<
  Level,
  AbstractOpenOptions,
  AbstractBatchOperation<unknown, unknown, unknown>
>;

/** Any sublevel with these key and value types, of whichever database. */
export interface Sublevel<K, V> {
  keyEncoding(): Transcoder.Encoding<K, Uint8Array, K>;
  valueEncoding(): Transcoder.Encoding<V, Uint8Array, V>;
}

/** Options of the calls that Themis adds for one key. */
export interface KeyOptions extends SignalOptions {
  /** Default: that of the level. */
  readonly keyEncoding?: string | undefined;
  /** The key is one of this sublevel. */
  readonly sublevel?: { readonly prefix: string } | undefined;
}

/** Throws THEMIS_CONFIG_INVALID if it is not a sublevel. */
export function levelOf<K, V>(sublevel: Sublevel<K, V>): AbstractLevel<Uint8Array, K, V> {
  if (sublevel instanceof AbstractLevel) return sublevel;
  if (sublevel instanceof Promise) throw invalid('That is a promise; await it first.');
  throw invalid('That is no sublevel; give what db.sublevel(name) returned.');
}

/** The sublevel of the options, or else `level`. Throws THEMIS_CONFIG_INVALID. */
export function levelIn(level: object, { sublevel }: { readonly sublevel?: unknown }): AnyLevel {
  if (sublevel === undefined || sublevel === null) return level as AnyLevel;
  return ownLevel(level, sublevel as Sublevel<unknown, unknown>);
}

/** Throws THEMIS_CONFIG_INVALID unless the sublevel is of the same database as `level`. */
export function ownLevel<K, V>(
  level: object,
  sublevel: Sublevel<K, V>,
): AbstractLevel<Uint8Array, K, V> {
  const named = levelOf(sublevel);
  if (rootOf(named) === rootOf(level)) return named;
  throw foreignSublevel();
}

export function foreignSublevel(): ThemisError {
  return invalid('The sublevel is one of another database; a call works within one.');
}

export function parentOf(level: AnyLevel): AnyLevel | null {
  return (level as AnyLevel & { readonly parent: AnyLevel | null }).parent;
}

/** Of a sublevel, with those of its parents. It is ASCII. */
export function prefixOf(sublevel: object): string {
  return (sublevel as { readonly prefix: string }).prefix;
}

export function rootOf(level: object): unknown {
  return 'db' in level ? level.db : level;
}

/** The TTL of a level's puts that have no expiry of their own. */
export function defaultTtl(level: object): number | undefined {
  return 'db' in level ? (level as { readonly ttlMs?: number }).ttlMs : undefined;
}

/** Whether a prewrite hook or a listener of `write` would see a write of this level. */
export function isHooked(level: AnyLevel | null): boolean {
  if (level === null) return false;
  const hasHook = !(level.hooks.prewrite as { readonly noop?: boolean }).noop;
  return hasHook || level.listenerCount('write') > 0 || isHooked(parentOf(level));
}

/** Whether a listener of `write` would see a write of this level. */
export function isListened(level: AnyLevel | null): boolean {
  return level !== null && (level.listenerCount('write') > 0 || isListened(parentOf(level)));
}

/** Makes the close of a level wait for work that never rejects. */
export function closeAfter(level: AnyLevel, work: Promise<void>): void {
  const resource = { close: () => work, [Symbol.asyncDispose]: () => work };
  level.attachResource(resource);
  void work.then(() => level.detachResource(resource));
}

export const noBytes = Buffer.alloc(0);

/** `isLocal`: with the prefix of this level only, as its parent takes the key. */
export function prefixed(level: AnyLevel, key: Uint8Array, isLocal = false): Uint8Array {
  if (parentOf(level) === null) return bufferOf(key);
  return joinedBytes(level.prefixKey(noBytes, 'buffer', isLocal), key);
}

/** `prefix`, and `key` from an offset on. For short keys, two loops beat `Buffer.concat`. */
export function joinedBytes(prefix: Uint8Array, key: Uint8Array, from = 0): Buffer {
  const whole = Buffer.allocUnsafe(prefix.length + key.length - from);
  copyBytes(whole, 0, prefix, 0, prefix.length);
  copyBytes(whole, prefix.length, key, from, key.length - from);
  return whole;
}

/** Throws LEVEL_INVALID_KEY or LEVEL_INVALID_VALUE. */
export function present<T>(value: T, what: 'key' | 'value'): T {
  if (value !== null && value !== undefined) return value;
  const code = what === 'key' ? 'LEVEL_INVALID_KEY' : 'LEVEL_INVALID_VALUE';
  throw new ThemisError(code, `The ${what} is missing; give one.`);
}

export function bytesOf(encoded: unknown): Uint8Array {
  return isBytes(encoded) ? encoded : Buffer.from(String(encoded));
}

/** Like abstract-level, treats any value that is no object as absent options. */
export function optionsOf<T extends object>(options: T | undefined): Partial<T> {
  return typeof options === 'object' && options !== null ? options : {};
}
