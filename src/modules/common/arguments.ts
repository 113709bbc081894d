/** Checks the arguments of modules. No hook gets their options, so an unknown one is refused. */
import type { AbstractSublevelOptions } from 'abstract-level';
import type { SublevelOf } from '../../api/database/index.ts';
import { checkGuard, isOptions, meantBy, shown, suggestion } from '../../api/level/index.ts';
import { invalid } from '../../runtime/base/index.ts';

/** A database in any form and with any encodings. */
export type AnyDatabase = {
  sublevel<K, V>(
    name: string | string[],
    options?: AbstractSublevelOptions<K, V>,
  ): SublevelOf<unknown, K, V>;
};

/** Names become a part of a sublevel's name, in which `$` separates them. */
export function checkName(name: unknown, what: string): asserts name is string {
  if (typeof name === 'string' && /^[#%-~]{1,100}$/.test(name)) return;
  const wanted = '1 to 100 ASCII characters without spaces, !, " and $';
  throw invalid(`The name of ${what} is ${shown(name)}; give ${wanted}.`);
}

/** Returns the options, or an empty object for none. Throws THEMIS_CONFIG_INVALID. */
export function optionsAmong<T extends object>(
  given: T | undefined,
  names: readonly string[],
): Partial<T> {
  if (given === undefined) return {};
  if (!isOptions(given)) throw invalid(`The options are ${shown(given)}; give an object.`);
  for (const name in given) {
    if (!names.includes(name)) throw unknownOption(name, names);
    checkGuard(given, name);
  }
  return given;
}

function unknownOption(name: string, names: readonly string[]): Error {
  const meant = meantBy(name, names);
  const advice = meant === null ? `give ${names.join(', ')}.` : suggestion(name, meant);
  return invalid(`There is no option ${name}; ${advice}`);
}

/** Returns the value of an option. Throws THEMIS_CONFIG_INVALID. */
export function wholeNumber(name: string, value: unknown, min: number, max: number): number {
  if (typeof value === 'number' && Number.isInteger(value) && value >= min && value <= max) {
    return value;
  }
  throw invalid(`${name} is ${shown(value)}; give a whole number from ${min} to ${max}.`);
}
