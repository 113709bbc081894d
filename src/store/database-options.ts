/** The options of a database as its caller means them: checked, with whole paths. */
import { resolve } from 'node:path';
import {
  optionTable,
  type ThemisOptions,
  type ValidatedOptions,
  validateOptions,
} from '../config/index.js';

/** Options that Themis does not know are left out. Throws THEMIS_CONFIG_INVALID. */
export function databaseOptions(location: string, options: ThemisOptions): ValidatedOptions {
  return wholePaths(validateOptions(absolute(location), knownOptions(options)));
}

function wholePaths(options: ValidatedOptions): ValidatedOptions {
  const { devices, spares } = options;
  return Object.freeze({
    ...options,
    ...(devices === undefined ? {} : { devices: devices.map(absolute) }),
    ...(spares === undefined ? {} : { spares: spares.map(absolute) }),
  });
}

/** Files are named by their whole path: the process may change its folder later. */
export function absolute(location: string): string {
  return typeof location === 'string' && location !== '' ? resolve(location) : location;
}

function knownOptions(options: ThemisOptions): ThemisOptions {
  if (typeof options !== 'object' || options === null) return options;
  const known = new Set<string>(optionTable.map(({ name }) => name));
  return Object.fromEntries(Object.entries(options).filter(([name]) => known.has(name)));
}
