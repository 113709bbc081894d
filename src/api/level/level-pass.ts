/**
 * Takes operations through one level, by abstract-level's rules: the level runs its prewrite hooks,
 * encodes the operations, notes them for its event `write`, and adds its prefix.
 */
import type { Transcoder } from 'abstract-level';
import { invalid, ThemisError } from '../../runtime/base/index.ts';
import type { Lifetime } from '../../store/writes/index.ts';
import { checkKeepsType, checkKeyOrder, type LevelEncodings } from './built-in-encodings.ts';
import { wrongType } from './coded-errors.ts';
import type { CheckedConditions } from './conditional-writes.ts';
import {
  type AnyLevel,
  bytesOf,
  defaultTtl,
  levelIn,
  parentOf,
  prefixed,
  present,
} from './levels.ts';
import type { SignalOptions } from './signals.ts';

/** Marks an operation that was decided by the stored value of its key. No hook may move it. */
export const isOfItsKey = Symbol('isOfItsKey');

export interface RawOperation extends CheckedConditions, Lifetime, LevelEncodings, SignalOptions {
  readonly [isOfItsKey]?: boolean;
  readonly type?: unknown;
  readonly key?: unknown;
  readonly value?: unknown;
  readonly sublevel?: unknown;
}

/** An operation as hooks see it, and may change it. */
type OpenOperation = { -readonly [Name in keyof RawOperation]: RawOperation[Name] };

export type WriteMethod = 'single' | 'batch' | 'chained' | 'transaction';

interface HookBatch {
  add(operation: OpenOperation): HookBatch;
}

type HookFunction = (operation: OpenOperation, batch: HookBatch) => unknown;
type AnyEncoding = Transcoder.Encoding<unknown, Uint8Array, unknown>;

/** Encoded operations, and the same as listeners get them. */
class PassedOperations {
  readonly operations: OpenOperation[] = [];
  readonly event: object[] = [];
}

/** As in Level, that of a chained batch keeps the hooks that its level had when it began. */
export class LevelPass {
  readonly level: AnyLevel;
  readonly #firstHooks: HookFunction | null;
  readonly #isListened: boolean;
  readonly #call: WriteMethod;
  #own = new PassedOperations();
  #added = new PassedOperations();
  readonly #batch: HookBatch = {
    add: (operation) => {
      this.#encode(this.#checked({ ...operation }), this.#added);
      return this.#batch;
    },
  };

  constructor(level: AnyLevel, call: WriteMethod) {
    this.level = level;
    this.#firstHooks = hooksOf(level);
    this.#isListened = level.listenerCount('write') > 0;
    this.#call = call;
  }

  /** For the parent: the caller's operations, then those that hooks have added. */
  get operations(): object[] {
    return this.#own.operations.concat(this.#added.operations);
  }

  get length(): number {
    return this.#own.operations.length + this.#added.operations.length;
  }

  /** Empty without listeners. */
  get event(): object[] {
    return this.#own.event.concat(this.#added.event);
  }

  /** Changes the operation. Throws as `StoredOperations.of`. */
  add(given: OpenOperation): void {
    const operation = this.#checked(given);
    const hooks = this.#call === 'chained' ? this.#firstHooks : hooksOf(this.level);
    if (hooks !== null) this.#runHook(hooks, operation);
    // The operations of a hook must work in a transaction as they do in `put`.
    if (this.#call === 'transaction' && operation.type === 'put') {
      checkKeepsType(operation.valueEncoding as object, operation.value);
    }
    this.#encode(operation, this.#own);
  }

  clear(): void {
    this.#own = new PassedOperations();
    this.#added = new PassedOperations();
  }

  /** A hook may change every field but `type` and `sublevel`. */
  #runHook(hook: HookFunction, operation: OpenOperation): void {
    const { type, sublevel } = operation;
    const readKey = operation[isOfItsKey] ? Buffer.from(encodedKey(operation)) : null;
    try {
      hook(operation, this.#batch);
    } catch (error) {
      throw new ThemisError('LEVEL_HOOK_ERROR', 'A prewrite hook failed; see `cause`.', error);
    }
    if (operation.type !== type) throw changedByHook('type');
    if (operation.sublevel !== sublevel) throw changedByHook('sublevel');
    this.#checked(operation);
    if (readKey?.equals(encodedKey(operation)) === false) throw movedByHook();
  }

  /** Replaces the names of encodings by encodings, and applies the TTL of a sublevel. */
  #checked(operation: OpenOperation): OpenOperation {
    const level = levelIn(this.level, operation);
    present(operation.key, 'key');
    operation.keyEncoding = level.keyEncoding(operation.keyEncoding as 'utf8');
    if (checkType(operation) === 'del') return operation;
    present(operation.value, 'value');
    operation.valueEncoding = level.valueEncoding(operation.valueEncoding as 'utf8');
    const ttlMs = ttlIn(level, operation);
    if (ttlMs !== undefined) operation.ttlMs = ttlMs;
    return operation;
  }

  #encode(operation: OpenOperation, into: PassedOperations): void {
    const { level } = this;
    const named = levelIn(level, operation);
    const isPut = operation.type === 'put';
    let key = encodedKey(operation);
    const value = isPut
      ? bytesOf((operation.valueEncoding as AnyEncoding).encode(operation.value))
      : undefined;
    // The key of a sublevel outside this level gets its prefix at a common ancestor.
    if (isWithin(named, level)) {
      for (let below = named; below !== level; below = parentOf(below) ?? level) {
        key = prefixed(below, key, true);
      }
      const isDelegated = operation.sublevel === named;
      if (isDelegated) operation.sublevel = null;
      if (this.#isListened) into.event.push(announced(operation, key, value, isDelegated && level));
      key = prefixed(level, key, true);
    }
    // The caller of a chained batch may reuse its buffers before the write.
    const isKept = this.#call === 'chained';
    operation.key = isKept ? Buffer.from(key) : key;
    operation.keyEncoding = 'buffer';
    if (value !== undefined) {
      operation.value = isKept ? Buffer.from(value) : value;
      operation.valueEncoding = 'buffer';
    }
    into.operations.push(operation);
  }
}

/** One function that runs all prewrite hooks of the level. */
function hooksOf({ hooks: { prewrite } }: AnyLevel): HookFunction | null {
  return Reflect.get(prewrite, 'noop') ? null : Reflect.get(prewrite, 'run');
}

/** Level's test suite prescribes the message. */
export function checkType({ type }: RawOperation): 'put' | 'del' {
  if (type === 'put' || type === 'del') return type;
  throw wrongType("A batch operation must have a type property that is 'put' or 'del'");
}

/** The TTL of a put: its own, or that of its level unless it has an expiry time. */
export function ttlIn(level: object, { ttlMs, expiresMs }: Lifetime): Lifetime['ttlMs'] {
  return ttlMs === undefined && expiresMs === undefined ? defaultTtl(level) : ttlMs;
}

/** Whether `level` is `outer`, or lies below it. */
function isWithin(level: AnyLevel | null, outer: AnyLevel): boolean {
  return level !== null && (level === outer || isWithin(parentOf(level), outer));
}

function encodedKey({ key, keyEncoding }: OpenOperation): Uint8Array {
  checkKeyOrder(keyEncoding as object, key);
  return bytesOf((keyEncoding as AnyEncoding).encode(key));
}

function changedByHook(field: string): ThemisError {
  const message =
    `A prewrite hook changed the ${field} of an operation, which Level does not allow. Nothing ` +
    'was written; let the hook add another operation with `batch.add`.';
  return new ThemisError('LEVEL_HOOK_ERROR', message);
}

function movedByHook(): ThemisError {
  const message =
    'A prewrite hook changed the key of an increment, or of a condition in a commit, which has ' +
    'read the given key. Nothing was written; give the key as the hook would make it.';
  return new ThemisError('LEVEL_HOOK_ERROR', message);
}

/** An operation of the event `write`. If it named a sublevel, the level `above` gets it encoded. */
function announced(
  operation: OpenOperation,
  key: Uint8Array,
  value: Uint8Array | undefined,
  above: AnyLevel | false,
): object {
  const ofKey = {
    encodedKey: key,
    ...(above && { key, keyEncoding: above.keyEncoding('buffer') }),
  };
  if (value === undefined) return { ...operation, ...ofKey };
  const ofValue = above && { value, valueEncoding: above.valueEncoding('buffer') };
  return { ...operation, ...ofKey, encodedValue: value, ...ofValue };
}

const checkedHooks = new WeakMap<HookFunction, HookFunction>();

/** Nothing awaits a prewrite hook, so what it adds or throws after an `await` would be lost. */
function asyncHook(): Error {
  return invalid('A prewrite hook cannot be async; await before the write, or use a transaction.');
}

function checkedHook(hook: HookFunction): HookFunction {
  // abstract-level refuses it.
  if (typeof hook !== 'function') return hook;
  return checkedHooks.getOrInsert(hook, (operation, batch) => {
    if (hook(operation, batch) instanceof Promise) throw asyncHook();
  });
}

const prewriteMethods = {
  add(this: object, hook: HookFunction): void {
    if (Object.prototype.toString.call(hook) === '[object AsyncFunction]') throw asyncHook();
    Object.getPrototypeOf(this).add.call(this, checkedHook(hook));
  },
  delete(this: object, hook: HookFunction): void {
    Object.getPrototypeOf(this).delete.call(this, checkedHook(hook));
  },
};

/** Makes the level refuse an async prewrite hook with THEMIS_CONFIG_INVALID. */
export function guardHooks(level: { readonly hooks: { readonly prewrite: object } }): void {
  Object.assign(level.hooks.prewrite, prewriteMethods);
}
