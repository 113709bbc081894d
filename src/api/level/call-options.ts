/**
 * Checks a caller's options against a row of call-table.ts. Unknown names pass, because
 * abstract-level hands them to hooks and listeners; a near miss of a known name does not.
 */
import { inspect } from 'node:util';
import { AbstractLevel, AbstractSnapshot } from 'abstract-level';
import { HeldLease } from '../../protocols/leases/index.js';
import { invalid } from '../../runtime/base/index.js';
import { meantBy, warnOfOption } from './near-misses.js';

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
  /** Options of other libraries that have no counterpart, in lower case, each with advice. */
  readonly foreign?: Readonly<Record<string, string>>;
  /** Names that released programs may pass without harm, but that look like an option. */
  readonly warns?: Readonly<Record<string, string>>;
  /** `keys.map(db.get, db)` passes an index in place of the options. */
  readonly ignoresIndex?: boolean;
  /** With `ignoresIndex`: the warning for that number, which may be meant as an option. */
  readonly indexWarning?: string;
  /** Only `undefined` stands for no options, and a near miss is refused whatever its value. */
  readonly isStrict?: boolean;
}

type NameRule =
  | { readonly kind: 'free' | 'unknown' }
  | { readonly kind: 'value'; readonly rule: ValueRule }
  | { readonly kind: 'refused' | 'ignored'; readonly advice: string }
  | { readonly kind: 'miss'; readonly advice: string; readonly meant: string | null };

/** Bounds the cache of one row; further unknown names are examined at each call. */
const namesMax = 256;
const noOptions = Object.freeze({});

/** Invariant: `#rules` has every name of the row. */
export class OptionsCheck {
  readonly #row: CallRow;
  readonly #narrowing: readonly string[];
  readonly #suggested: readonly string[];
  readonly #rules = new Map<string, NameRule>();

  /** `narrowing`: options that must not be inherited. */
  constructor(row: CallRow, narrowing: readonly string[]) {
    const { takes, passes = [], refuses = {}, warns = {} } = row;
    this.#row = row;
    this.#narrowing = narrowing;
    this.#suggested = Object.keys(takes).filter((name) => name !== 'transaction');
    for (const name of passes) this.#rules.set(name, { kind: 'free' });
    for (const [name, rule] of Object.entries(takes)) {
      this.#rules.set(name, rule === null ? { kind: 'free' } : { kind: 'value', rule });
    }
    for (const [name, advice] of Object.entries(refuses)) {
      this.#rules.set(name, { kind: 'refused', advice });
    }
    for (const [name, advice] of Object.entries(warns)) {
      this.#rules.set(name, { kind: 'ignored', advice });
    }
  }

  /**
   * Returns the options, or an empty object for none. Throws THEMIS_CONFIG_INVALID.
   *
   * `isHooked`: code of the application gets the options and may use a name such as `ttl`, so a
   * near miss only gives a warning.
   */
  check<T extends object>(given: T | undefined, isHooked = false): Partial<T> {
    if (given === undefined) return noOptions;
    if (!isOptions(given)) return this.#absent(given);
    this.checkFields(given, isHooked);
    return given;
  }

  /** `check` for an operation of a batch, whose shape the batch checks. */
  checkFields(options: object, isHooked: boolean): void {
    if (typeof options === 'object' && options !== null) checkOwn(options, this.#narrowing);
    for (const name in options) {
      const rule = this.#ruleOf(name);
      if (rule.kind === 'free' || rule.kind === 'unknown') continue;
      const value: unknown = Reflect.get(options, name);
      if (rule.kind === 'miss') this.#checkMiss(options, name, rule, isHooked);
      else if (rule.kind === 'refused' && isSet(name, value)) {
        throw invalid(`This call takes no ${name}; ${rule.advice}.`);
      } else if (rule.kind === 'ignored' && !isHooked && isSet(name, value)) {
        warnIgnored(name, `${rule.advice}.`);
      } else if (rule.kind === 'value' && value !== undefined && !rule.rule.accepts(value)) {
        throw invalid(`${name} is ${shown(value)}; give ${rule.rule.wanted}.`);
      }
    }
  }

  /** The first name that is no option of the call. */
  unknownIn(options: object): string | undefined {
    const kinds: readonly NameRule['kind'][] = ['unknown', 'ignored'];
    return Object.keys(options).find((name) => kinds.includes(this.#ruleOf(name).kind));
  }

  #checkMiss(
    options: object,
    name: string,
    { advice, meant }: Extract<NameRule, { kind: 'miss' }>,
    isHooked: boolean,
  ): void {
    const has = (option: string | null) => option !== null && Reflect.get(options, option) != null;
    // A wrapper may have translated the option, and passed on both.
    if (this.#row.isStrict !== true && (!has(name) || has(meant))) return;
    if (!isHooked) throw invalid(`There is no option ${name}; ${advice}`);
    warnIgnored(name, advice);
  }

  #absent(given: unknown): object {
    const { isStrict, ignoresIndex, indexWarning, example } = this.#row;
    if (typeof given === 'number' && indexWarning !== undefined) warnOfOption(indexWarning);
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
    const { foreign = {} } = this.#row;
    const lower = name.toLowerCase();
    const meant = meantBy(name, this.#suggested);
    let rule: NameRule = { kind: 'unknown' };
    if (Object.hasOwn(foreign, lower)) rule = { kind: 'miss', advice: `${foreign[lower]}.`, meant };
    else if (meant !== null) rule = { kind: 'miss', advice: `did you mean ${meant}?`, meant };
    if (this.#rules.size < namesMax) this.#rules.set(name, rule);
    return rule;
  }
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

/** A missing lease or version must not pass for none. */
function isSet(name: string, value: unknown): boolean {
  if (value === null) return name === 'lease' || name === 'ifVersion';
  return value !== undefined && value !== false;
}

/** A caller's value in a message, without the contents of objects. */
export function shown(value: unknown): string {
  const text = inspect(value, { depth: -1, maxStringLength: 40 });
  return typeof value === 'string' ? `the string ${text}` : text.slice(0, 60);
}

export function warnIgnored(name: string, advice: string): void {
  warnOfOption(`Themis ignores the option ${name}; ${advice}`);
}
