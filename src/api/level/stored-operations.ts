/**
 * Turns the operations of a write into those of the store, for every method and for transactions.
 * They pass the levels that have a hook or listener, from the called level upwards (level-pass.ts).
 * Above the last such level they are encoded in one step.
 */
import { checkKeepsType } from './built-in-encodings.ts';
import { noOptions, type OptionsCheck } from './call-options.ts';
import { type OperationOption, operationOptions, optionPairs } from './call-table.ts';
import type { EncodedOperation } from './checked-write.ts';
import { codecOf } from './codec.ts';
import { coded, throwWithCaller } from './coded-errors.ts';
import { checkType, LevelPass, type RawOperation, ttlIn, type WriteMethod } from './level-pass.ts';
import { type AnyLevel, isHooked, levelIn, optionsOf, parentOf } from './levels.ts';
import { storeCallsOf, writeOrderOf } from './store-calls.ts';

/** Checks the options of a write, and those in the operations of a batch. */
export function checkWrite(
  level: AnyLevel,
  call: OptionsCheck,
  given: object | undefined,
  operations?: unknown,
): object {
  if (given === undefined && operations === undefined) return noOptions;
  const hooked = isHooked(level);
  for (const one of Array.isArray(operations) ? operations : []) call.checkFields(one, hooked);
  return call.check(given, hooked);
}

/** Those of one call, or of one run of a transaction. */
export class StoredOperations {
  readonly #call: WriteMethod;
  /** The operations for the event `write`, by the levels that have listeners, the lowest first. */
  #events: Map<AnyLevel, object[]> | null = null;

  constructor(call: WriteMethod) {
    this.#call = call;
  }

  /** Throws THEMIS_CONFIG_INVALID, LEVEL_INVALID_*, LEVEL_HOOK_ERROR and the errors of encodings. */
  of(level: AnyLevel, given: readonly object[], options: object): readonly EncodedOperation[] {
    try {
      const operations = withDefaults(given, options);
      if (!isHooked(level)) return operations.map((one) => this.#encoded(level, one ?? {}));
      const pass = new LevelPass(level, this.#call);
      for (const operation of operations) pass.add({ ...operation });
      return this.after(pass, pass.operations, options);
    } catch (error) {
      throw coded(error);
    }
  }

  /** Continues with the operations of a pass at the parent of its level. */
  after(pass: LevelPass, operations: readonly object[], options: object) {
    const { level, event } = pass;
    if (event.length > 0) {
      this.#events ??= new Map();
      const earlier = this.#events.getOrInsert(level, []);
      for (const operation of event) earlier.push(operation);
    }
    const parent = parentOf(level);
    if (parent === null) return operations as readonly EncodedOperation[];
    return this.of(parent, operations, forParent(options));
  }

  write(level: AnyLevel, given: readonly object[], options: object): Promise<void> {
    return this.send(level, this.of(level, given, options), options);
  }

  /** Writes encoded operations, and then emits their events. */
  send(level: AnyLevel, operations: readonly EncodedOperation[], options: object): Promise<void> {
    const written = storeCallsOf(level).write(operations, options, this.#call === 'single');
    if (this.#events === null) return written.catch(throwWithCaller);
    return writeOrderOf(level).ordered(written).then(this.emit.bind(this), throwWithCaller);
  }

  /** One event at each level. A parent's comes first, as in Level; in a transaction it comes last. */
  emit(): void {
    const events = [...(this.#events ?? [])];
    if (this.#call !== 'transaction') events.reverse();
    for (const [level, operations] of events) level.emit('write', operations);
  }

  #encoded(from: AnyLevel, operation: RawOperation): EncodedOperation {
    const level = levelIn(from, operation);
    const codec = codecOf(level, operation);
    const key = codec.key(operation.key);
    const type = checkType(operation);
    const { expiresMs, ifVersion, ifAbsent, lease, signal } = operation;
    if (type === 'del') return { type, key, ifVersion, ifAbsent, lease, signal };
    const value = codec.value(operation.value);
    if (this.#call === 'transaction') checkKeepsType(codec.values.encoding, operation.value);
    const ttlMs = ttlIn(level, operation);
    const encoded = { type, key, value, ttlMs, expiresMs, ifVersion, ifAbsent, lease, signal };
    return encoded satisfies Record<OperationOption, unknown>;
  }
}

type PairedOptions = { readonly [Name in OperationOption]?: unknown };

const pairOf = new Map<string, readonly OperationOption[]>(
  optionPairs.flatMap((pair) => pair.map((name) => [name, pair] as const)),
);

/**
 * The options of a call are defaults for its operations. An operation that sets one option of a
 * pair overrides the default for both. An explicit `undefined` keeps the default.
 */
export function withDefaults(operations: readonly object[], options: object): readonly object[] {
  if (options === noOptions) return operations;
  const defaults: PairedOptions = options;
  return operations.map((given) => {
    // V8 adds properties to the result of a spread many times slower.
    const operation = Object.assign({}, options, given) as Record<string, unknown>;
    const own = optionsOf<PairedOptions>(given);
    for (const option in own) {
      const pair = pairOf.get(option);
      if (pair === undefined || pair.every((name) => defaults[name] === undefined)) continue;
      const source = pair.some((name) => own[name] !== undefined) ? own : defaults;
      for (const name of pair) if (name in operation) operation[name] = source[name];
    }
    return operation;
  });
}

const ofOwnOperations: readonly PropertyKey[] = [...operationOptions, 'sublevel'];

/**
 * The options of a write for the parent of its level. The omitted options are already in the
 * caller's operations, and must not apply to the operations that hooks have added.
 */
function forParent(options: object): object {
  if (!ofOwnOperations.some((name) => name in options)) return options;
  const kept = Reflect.ownKeys(options).filter((name) => !ofOwnOperations.includes(name));
  return Object.fromEntries(kept.map((name) => [name, Reflect.get(options, name)]));
}
