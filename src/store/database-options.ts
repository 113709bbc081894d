/** Validates the options of a database and makes their paths absolute. */
import { resolve } from 'node:path';
import {
  optionTable,
  type ThemisOptions,
  type ValidatedOptions,
  validateOptions,
} from '../config/index.js';

/** Drops unknown options. Throws THEMIS_CONFIG_INVALID. */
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

/** Paths are made absolute because the process may change its working directory. */
export function absolute(location: string): string {
  return typeof location === 'string' && location !== '' ? resolve(location) : location;
}

function knownOptions(options: ThemisOptions): ThemisOptions {
  if (typeof options !== 'object' || options === null) return options;
  const known = new Set<string>(optionTable.map(({ name }) => name));
  return Object.fromEntries(Object.entries(options).filter(([name]) => known.has(name)));
}
