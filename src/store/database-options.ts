/** Validates the options of a database and makes their paths absolute. */
import { resolve } from 'node:path';
import {
  isUrl,
  optionTable,
  type ThemisOptions,
  type ValidatedOptions,
  validateOptions,
} from '../config/index.js';

/** Drops unknown options. Throws THEMIS_CONFIG_INVALID. */
export function databaseOptions(location: string, options: ThemisOptions): ValidatedOptions {
  return Object.freeze(wholePaths(validateOptions(absolute(location), knownOptions(options))));
}

type PathOptions = Pick<ThemisOptions, 'devices' | 'spares' | 'archive' | 'archiveKeyFile'>;

/** Values of a wrong type are left to the validation. */
export function wholePaths<Options extends PathOptions>(options: Options): Options {
  if (typeof options !== 'object' || options === null) return options;
  const { devices, spares, archive, archiveKeyFile } = options;
  return {
    ...options,
    ...(Array.isArray(devices) ? { devices: devices.map(absolute) } : {}),
    ...(Array.isArray(spares) ? { spares: spares.map(absolute) } : {}),
    ...(typeof archive === 'string' && !isUrl(archive) ? { archive: absolute(archive) } : {}),
    ...(archiveKeyFile === undefined ? {} : { archiveKeyFile: absolute(archiveKeyFile) }),
  };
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
