/**
 * Checks a caller's options against a row of call-table.ts. An unknown name is refused, unless a
 * hook or listener receives it. A name that resembles an option is refused even then, so that a
 * listener for metrics does not turn `ttl` into a value that never expires.
 */
import { inspect } from 'node:util';
import { AbstractLevel, AbstractSnapshot } from 'abstract-level';
import { HeldLease } from '../../protocols/leases/index.ts';
import { invalid, isBytes, temporalClass, withoutSecrets } from '../../runtime/base/index.ts';
import { meantBy, suggestion } from './near-misses.ts';

export interface ValueRule {
  readonly accepts: (value: unknown) => boolean;
  /** Completes "give …". */
  readonly wanted: string;
}

export interface CallRow {
  /** The options, each with the rule for its value; null if its reader checks the value. */
  readonly takes: Readonly<Record<string, ValueRule | null>>;
  /** Shown to a caller whose argument is no object of options. */
  readonly example: string;
  /** Names without an effect, which are never suggested. */
  readonly passes?: readonly string[];
  /** Options of other methods, which this method cannot honour, each with advice. */
  readonly refuses?: Readonly<Record<string, string>>;
  /** `keys.map(db.get, db)` passes an index in place of the options. */
  readonly ignoresIndex?: boolean;
  /** Only `undefined` stands for no options, and an unknown name is refused whatever its value. */
  readonly isStrict?: boolean;
}

type NameRule =
  | { readonly kind: 'free' | 'guard' }
  | { readonly kind: 'value'; readonly rule: ValueRule }
  | { readonly kind: 'refused'; readonly advice: string }
  | { readonly kind: 'unknown'; readonly meant: string | null };

/** Bounds the cache of one row; further unknown names are examined at each call. */
const namesMax = 256;
/** The options of a call that has none. */
export const noOptions = Object.freeze({});

/** Invariant: `#rules` has every name of the row. */
export class OptionsCheck {
  readonly #row: CallRow;
  readonly #narrowing: readonly string[];
  readonly #suggested: readonly string[];
  readonly #rules = new Map<string, NameRule>();

  /** `narrowing`: options that must not be inherited. */
  constructor(row: CallRow, narrowing: readonly string[]) {
    const { takes, passes = [], refuses = {} } = row;
    this.#row = row;
    this.#narrowing = narrowing;
    this.#suggested = Object.keys(takes).filter((name) => name !== 'transaction');
    for (const name of passes) this.#rules.set(name, { kind: 'free' });
    for (const [name, rule] of Object.entries(takes)) {
      if (rule !== null) this.#rules.set(name, { kind: 'value', rule });
      else this.#rules.set(name, { kind: isGuard(name) ? 'guard' : 'free' });
    }
    for (const [name, advice] of Object.entries(refuses)) {
      this.#rules.set(name, { kind: 'refused', advice });
    }
  }

  /**
   * Returns the options, or an empty object for none. Throws THEMIS_CONFIG_INVALID.
   *
   * `isHooked`: a hook or listener of the application gets the options.
   */
  check<T extends object>(given: T | undefined, isHooked = false): Partial<T> {
    if (given === undefined) return noOptions;
    if (!isOptions(given)) return this.#absent(given);
    this.checkFields(given, isHooked);
    return given;
  }

  /** `check` for an operation of a batch, which checks its shape. */
  checkFields(options: object, isHooked: boolean): void {
    if (typeof options === 'object' && options !== null) checkOwn(options, this.#narrowing);
    for (const name in options) {
      const rule = this.#ruleOf(name);
      if (rule.kind === 'free') continue;
      const value = (options as Record<string, unknown>)[name];
      if (rule.kind === 'guard') checkGuard(options, name);
      else if (rule.kind === 'unknown') this.#checkUnknown(options, name, rule.meant, isHooked);
      else if (rule.kind === 'refused' && (isGuard(name) || (value ?? false) !== false)) {
        throw invalid(`This call takes no ${name}; ${rule.advice}.`);
      } else if (rule.kind === 'value' && value !== undefined && !rule.rule.accepts(value)) {
        throw invalid(`${name} is ${shown(value)}; give ${rule.rule.wanted}.`);
      }
    }
  }

  #checkUnknown(options: object, name: string, meant: string | null, isHooked: boolean): void {
    if (!this.#isGiven(options, name)) return;
    if (meant === null) {
      if (isHooked) return;
      throw invalid(`There is no option ${name}; this call takes ${this.#suggested.join(', ')}.`);
    }
    // A wrapper may have translated the option, and passed on both.
    if (!this.#row.isStrict && this.#isGiven(options, meant)) return;
    const renaming = isHooked ? ' If it is meant for a hook or listener, rename it.' : '';
    throw invalid(`There is no option ${name}; ${suggestion(name, meant)}${renaming}`);
  }

  #isGiven(options: object, name: string): boolean {
    return this.#row.isStrict === true || Reflect.get(options, name) != null;
  }

  #absent(given: unknown): object {
    const { isStrict, ignoresIndex, example } = this.#row;
    // `isTimed && { ttlMs }` is a way to give no options.
    if ((!given && !isStrict) || (typeof given === 'number' && ignoresIndex)) return noOptions;
    if (typeof given === 'function') {
      throw invalid('The options are a function; this call takes no callback. Await its result.');
    }
    throw invalid(`The options are ${shown(given)}; give an object such as ${example}.`);
  }

  #ruleOf(name: string): NameRule {
    const known = this.#rules.get(name);
    if (known !== undefined) return known;
    const rule = this.#ruleOfUnknown(name);
    if (this.#rules.size < namesMax) this.#rules.set(name, rule);
    return rule;
  }

  #ruleOfUnknown(name: string): NameRule {
    const { refuses = {} } = this.#row;
    const meant = meantBy(name, this.#suggested);
    const refused = meant === null ? meantBy(name, Object.keys(refuses)) : null;
    if (refused === null) return { kind: 'unknown', meant };
    return { kind: 'refused', advice: `as for ${refused}, ${refuses[refused]}` };
  }
}

/** Without its guard a call would do more, so one that is `undefined` must not pass for none. */
function isGuard(name: string): boolean {
  return name === 'lease' || name === 'ifVersion' || name === 'sublevel';
}

/** Throws THEMIS_CONFIG_INVALID if this property of the options is a guard without a value. */
export function checkGuard(options: object, name: string): void {
  if (!isGuard(name) || (options as Record<string, unknown>)[name] !== undefined) return;
  if (name !== 'ifVersion') {
    throw invalid(
      `${name} is undefined; give the result of db.${name}(), or leave the option out.`,
    );
  }
  // `{ ifVersion: entry?.version, ifAbsent: !entry }` has a condition in either case.
  if (Reflect.get(options, 'ifAbsent') === true) return;
  const advice = 'give the version of getEntry, or ifAbsent: true for a key without a value';
  throw invalid(`ifVersion is undefined; ${advice}.`);
}

/** The options of `del`. `keys.map(db.del, db)` passes an index and the array in their place. */
export function withoutIndex<T>(given: T, array: unknown): T | undefined {
  return typeof given === 'number' && Array.isArray(array) ? undefined : given;
}

function checkOwn(options: object, narrowing: readonly string[]): void {
  if (Object.getPrototypeOf(options) === Object.prototype) return;
  const isOwn = (name: string) => Object.prototype.propertyIsEnumerable.call(options, name);
  const name = narrowing.find((one) => Reflect.get(options, one) !== undefined && !isOwn(one));
  if (name === undefined) return;
  throw invalid(`${name} is no own property of the options; give a plain object.`);
}

/** False for a key, a list of keys, and the value of an option in place of the options. */
export function isOptions(given: unknown): boolean {
  if (typeof given !== 'object' || given === null) return false;
  if (Object.getPrototypeOf(given) === Object.prototype) return true;
  if (given instanceof AbstractLevel || given instanceof AbstractSnapshot) return false;
  return !(given instanceof HeldLease) && toTag.call(given) === '[object Object]';
}

const toTag = Object.prototype.toString;

/** A caller's value in a message, without the contents of objects. */
export function shown(value: unknown): string {
  if (temporalClass(value) !== undefined) return `the ${temporalClass(value)} ${value}`;
  // A cut could leave a password without the `@` that marks it.
  const masked = typeof value === 'string' ? withoutSecrets(value) : value;
  // At this depth, a web stream would show itself as `undefined`.
  const text = inspect(masked, { depth: -1, maxStringLength: 40, customInspect: isBytes(value) });
  return typeof value === 'string' ? `the string ${text}` : text.slice(0, 60);
}
