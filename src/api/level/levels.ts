/** A database and its sublevels: finds the level that a call names, and encodes its keys. */

import {
  type AbstractBatchOperation,
  type AbstractDatabaseHooks,
  AbstractLevel,
  type AbstractOpenOptions,
  type Transcoder,
} from 'abstract-level';
import {
  bufferOf,
  copiedPart,
  copyBytes,
  invalid,
  isBytes,
  ThemisError,
  utf8Bytes,
} from '../../runtime/base/index.js';
import { builtInOf, checkKeepsType } from './built-in-encodings.js';
import { operationOptions } from './call-table.js';
import { foreignSublevel } from './checked-write.js';
import { coded } from './coded-errors.js';
import type { SignalOptions } from './signals.js';
import { encodeTuple } from './tuple-keys.js';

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

/** A key of a level, encoded and with its prefix. Throws LEVEL_INVALID_KEY. */
export function storedKey(level: AnyLevel, key: unknown, keyEncoding?: unknown): Uint8Array {
  try {
    const encoding = level.keyEncoding(keyEncoding as 'utf8');
    if (Array.isArray(key) && builtInOf(encoding)?.name === 'tuple') {
      return encodeTuple(key, level.prefixKey(noBytes, 'buffer'));
    }
    return prefixed(level, encodedBytes(encoding, present(key, 'key')));
  } catch (error) {
    throw coded(error);
  }
}

/** A value in the level's encoding. Throws LEVEL_INVALID_VALUE and the errors of the encoding. */
export function storedValue(level: AnyLevel, value: unknown): Uint8Array {
  return encodedBytes(level.valueEncoding(), present(value, 'value'));
}

function encodedBytes(encoding: { encode(data: never): unknown }, data: unknown): Uint8Array {
  if (typeof data !== 'string' || builtInOf(encoding)?.name !== 'utf8+buffer') {
    return bytesOf(encoding.encode(data as never));
  }
  // An empty Buffer is not cut from the pool, so it costs more than a short one.
  return data === '' ? noBytes : utf8Bytes(data);
}

/** Whether the encoding returns bytes that nobody else has. */
function encodesAnew(encoding: object, data: unknown): boolean {
  return builtInOf(encoding) !== undefined && !ArrayBuffer.isView(data);
}

/** `storedKey` in bytes that neither the caller nor an encoding can change. */
export function ownStoredKey(level: AnyLevel, key: unknown, keyEncoding?: unknown): Uint8Array {
  const stored = storedKey(level, key, keyEncoding);
  const isNew =
    parentOf(level) !== null || encodesAnew(level.keyEncoding(keyEncoding as 'utf8'), key);
  return isNew ? stored : copiedPart(stored, 0, stored.length);
}

/** The same for `storedValue`, in a transaction. */
export function ownStoredValue(
  level: AnyLevel,
  value: unknown,
  valueEncoding?: unknown,
): Uint8Array {
  const encoding = level.valueEncoding(valueEncoding as 'utf8');
  const stored = encodedBytes(encoding, present(value, 'value'));
  checkKeepsType(encoding, value);
  return encodesAnew(encoding, value) ? stored : copiedPart(stored, 0, stored.length);
}

/** Whether a prewrite hook or a listener of `write` would see a write of this level. */
export function isObserved(level: AnyLevel | null): boolean {
  if (level === null) return false;
  const hasHook = !Reflect.get(level.hooks.prewrite, 'noop');
  return hasHook || level.listenerCount('write') > 0 || isObserved(parentOf(level));
}

/** Marks a prewrite hook whose only function is the one that applies a sublevel's TTL. */
export const hasOnlyLifetimes = Symbol('hasOnlyLifetimes');

/** Whether code of the application would get the options of a write of this level. */
export function isHooked(level: AnyLevel | null): boolean {
  if (level === null) return false;
  const { prewrite } = level.hooks;
  const hasHook = !Reflect.get(prewrite, 'noop') && !Reflect.get(prewrite, hasOnlyLifetimes);
  return hasHook || level.listenerCount('write') > 0 || isHooked(parentOf(level));
}

/** Whether a listener of `write` would see a write of this level. */
export function isListened(level: AnyLevel | null): boolean {
  return level !== null && (level.listenerCount('write') > 0 || isListened(parentOf(level)));
}

const noBytes = Buffer.alloc(0);

/** `isLocal`: with the prefix of this level only, as its parent takes the key. */
export function prefixed(level: AnyLevel, key: Uint8Array, isLocal = false): Uint8Array {
  if (parentOf(level) === null) return level.prefixKey(bufferOf(key), 'buffer', isLocal);
  // For short keys, two loops beat the `Buffer.concat` of `prefixKey`.
  const prefix = level.prefixKey(noBytes, 'buffer', isLocal);
  const whole = Buffer.allocUnsafe(prefix.length + key.length);
  copyBytes(whole, 0, prefix, 0, prefix.length);
  copyBytes(whole, prefix.length, key, 0, key.length);
  return whole;
}

/** Throws LEVEL_INVALID_KEY or LEVEL_INVALID_VALUE, as abstract-level's methods do. */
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

/**
 * The options of a batch for the parent of its level. The omitted options are already in the
 * caller's operations, and must not apply to the operations that hooks have added.
 */
export function forParent(options: object): object {
  if (!ofOwnOperations.some((name) => name in options)) return options;
  const kept = Reflect.ownKeys(options).filter((name) => !ofOwnOperations.includes(name));
  return Object.fromEntries(kept.map((name) => [name, Reflect.get(options, name)]));
}

const ofOwnOperations: readonly PropertyKey[] = [...operationOptions, 'sublevel'];

/** Whether `level` is `outer`, or lies below it. */
export function isWithin(level: AnyLevel | null, outer: AnyLevel): boolean {
  return level !== null && (level === outer || isWithin(parentOf(level), outer));
}
