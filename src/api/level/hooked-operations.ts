/**
 * Takes the operations of a transaction from their level up to the database, as `batch` does: each
 * level runs its prewrite hooks, encodes, and adds its prefix. `batch` itself cannot do that: it
 * defers calls while a sublevel opens, and emits `write` before the commit is known.
 */
import type { Transcoder } from 'abstract-level';
import { invalid, ThemisError } from '../../runtime/base/index.js';
import { overDefaults } from './batch-defaults.js';
import { checkKeepsType } from './built-in-encodings.js';
import type { EncodedOperation } from './checked-write.js';
import {
  type AnyLevel,
  bytesOf,
  forParent,
  isWithin,
  levelIn,
  parentOf,
  prefixed,
  present,
} from './levels.js';

/** The operations for the event `write`, by the levels that have listeners. */
export type WriteEvents = Map<AnyLevel, object[]>;

/** Marks an operation that was decided by the stored value of its key. No hook may move it. */
export const isOfItsKey = Symbol('isOfItsKey');

/** An operation as hooks see it, and may change it. */
interface OpenOperation {
  readonly [isOfItsKey]?: boolean;
  type?: unknown;
  key?: unknown;
  value?: unknown;
  keyEncoding?: unknown;
  valueEncoding?: unknown;
  sublevel?: unknown;
}

/** Members that abstract-level's types leave out. */
interface PrewriteHook {
  readonly noop: boolean;
  run(operation: OpenOperation, batch: { add(operation: OpenOperation): unknown }): void;
}

type AnyEncoding = Transcoder.Encoding<unknown, Uint8Array, unknown>;

/** Throws THEMIS_CONFIG_INVALID, LEVEL_INVALID_*, LEVEL_HOOK_ERROR and the errors of encodings. */
export function hookedOperations(
  level: AnyLevel,
  given: readonly object[],
  options: object,
  events: WriteEvents,
): readonly EncodedOperation[] {
  const operations = new LevelPass(level, events).over(overDefaults(given, options), options);
  const parent = parentOf(level);
  if (parent !== null) return hookedOperations(parent, operations, forParent(options), events);
  return operations as EncodedOperation[];
}

class LevelPass {
  readonly #level: AnyLevel;
  /** Null without listeners. */
  readonly #event: object[] | null = null;

  constructor(level: AnyLevel, events: WriteEvents) {
    this.#level = level;
    if (level.listenerCount('write') === 0) return;
    this.#event = events.get(level) ?? [];
    events.set(level, this.#event);
  }

  /** The operations for the parent: the given ones, then those that hooks have added. */
  over(given: readonly object[], options: object): OpenOperation[] {
    const hook = this.#level.hooks.prewrite as AnyLevel['hooks']['prewrite'] & PrewriteHook;
    const added: OpenOperation[] = [];
    const batch = {
      add: (operation: OpenOperation) => {
        added.push(this.#checked({ ...operation }));
        return batch;
      },
    };
    const own = given.map((one) => {
      // V8 adds properties to the result of a spread many times slower.
      const operation = this.#checked(Object.assign({}, options, one));
      if (hook.noop) return this.#encodedOwn(operation);
      // A hook may change every field but these two.
      const { type, sublevel } = operation;
      const readKey = operation[isOfItsKey] ? Buffer.from(encodedKey(operation)) : null;
      try {
        hook.run(operation, batch);
      } catch (error) {
        throw new ThemisError(
          'LEVEL_HOOK_ERROR',
          'A prewrite hook failed in a transaction.',
          error,
        );
      }
      const changed = { ...operation, type };
      // A listener may pass the operation to `batch`, which refuses `sublevel: undefined`.
      if (changed.sublevel !== sublevel) changed.sublevel = sublevel ?? null;
      const checked = this.#checked(changed);
      if (readKey?.equals(encodedKey(checked)) === false) throw movedByHook();
      return this.#encodedOwn(checked);
    });
    return added.length === 0 ? own : [...own, ...added.map((one) => this.#encoded(one))];
  }

  /** Replaces the names of encodings by encodings. */
  #checked(operation: OpenOperation): OpenOperation {
    const { type } = operation;
    if (type !== 'put' && type !== 'del') {
      throw invalid(`The type of an operation is ${String(type)}; give put or del.`);
    }
    const level = levelIn(this.#level, operation);
    present(operation.key, 'key');
    operation.keyEncoding = level.keyEncoding(operation.keyEncoding as 'utf8');
    if (type === 'del') return operation;
    present(operation.value, 'value');
    operation.valueEncoding = level.valueEncoding(operation.valueEncoding as 'utf8');
    return operation;
  }

  /** For the caller's operations. Those of a hook must work in a transaction as they do in `put`. */
  #encodedOwn(operation: OpenOperation): OpenOperation {
    if (operation.type === 'put')
      checkKeepsType(operation.valueEncoding as object, operation.value);
    return this.#encoded(operation);
  }

  #encoded(operation: OpenOperation): OpenOperation {
    const level = this.#level;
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
      if (operation.sublevel !== undefined) operation.sublevel = null;
      this.#event?.push(announced(operation, key, value, named === level ? null : level));
      key = prefixed(level, key, true);
    }
    operation.key = key;
    operation.keyEncoding = 'buffer';
    if (isPut) {
      operation.value = value;
      operation.valueEncoding = 'buffer';
    }
    return operation;
  }
}

function encodedKey({ key, keyEncoding }: OpenOperation): Uint8Array {
  return bytesOf((keyEncoding as AnyEncoding).encode(key));
}

function movedByHook(): ThemisError {
  const message =
    'A prewrite hook changed the key of an increment, or of a condition in a commit, which has ' +
    'read the given key. Nothing was written; give the key as the hook would make it.';
  return new ThemisError('LEVEL_HOOK_ERROR', message);
}

/** An operation of the event `write`; a level `above` that of the operation gets it encoded. */
function announced(
  operation: OpenOperation,
  key: Uint8Array,
  value: Uint8Array | undefined,
  above: AnyLevel | null,
): object {
  const ofKey = {
    encodedKey: key,
    ...(above && { key, keyEncoding: above.keyEncoding('buffer') }),
  };
  if (value === undefined) return { ...operation, ...ofKey };
  const ofValue = above && { value, valueEncoding: above.valueEncoding('buffer') };
  return { ...operation, ...ofKey, encodedValue: value, ...ofValue };
}
