/** The arguments of `increment`, common to databases, sublevels and transactions. */
import { invalid } from '../../runtime/base/index.ts';
import {
  type AnyLevel,
  builtInOf,
  callOptions,
  checkAmount,
  isHooked,
  levelIn,
  optionsOf,
} from '../level/index.ts';
import type { IncrementOptions } from './entry-methods.ts';

/** The encodings that read decimal digits back, each with its form of a number. */
const counterForms = new Map<string | undefined, (sum: number) => unknown>([
  ['utf8+buffer', String],
  ['json+buffer', Number],
  ['buffer', (sum) => Buffer.from(String(sum))],
  ['view+buffer', (sum) => Buffer.from(String(sum))],
]);

export interface CheckedIncrement {
  readonly options: IncrementOptions;
  /** The level of the key. */
  readonly level: AnyLevel;
  /** A sum as hooks and listeners get it. */
  readonly asValue: (sum: number) => unknown;
}

export type IncrementArguments = [by?: number, options?: IncrementOptions];

/** Only an amount that is left out is 1: `undefined` is a slip, which `checkIncrement` refuses. */
export function withAmount(given: IncrementArguments): [number, (IncrementOptions | undefined)?] {
  return given.length === 0 ? [1] : (given as [number, IncrementOptions?]);
}

/** Throws THEMIS_CONFIG_INVALID. */
export function checkIncrement(
  from: object,
  by: unknown,
  given: IncrementOptions | undefined,
): CheckedIncrement {
  checkAmount(by);
  const level = levelIn(from, optionsOf(given));
  const options = callOptions.increment.check(given, isHooked(level));
  return { options, level, asValue: counterForm(level, options.valueEncoding) };
}

/** Gives a sum the form of the encoding's values. Throws THEMIS_CONFIG_INVALID. */
export function counterForm(level: AnyLevel, valueEncoding: unknown): (sum: number) => unknown {
  const encoding = level.valueEncoding(valueEncoding as 'utf8');
  const asValue = counterForms.get((builtInOf(encoding) ?? encoding).name);
  if (asValue !== undefined) return asValue;
  throw invalid(
    `increment stores decimal digits, which the value encoding ${encoding.commonName} does not ` +
      "read as a number. Give { valueEncoding: 'json' } here and to the reads of the key.",
  );
}
