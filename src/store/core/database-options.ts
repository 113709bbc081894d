/** Validates the options of a database and makes their paths absolute. */
import { resolve } from 'node:path';
import {
  isUrl,
  optionTable,
  type ThemisOptions,
  type ValidatedOptions,
  validateOptions,
} from '../../runtime/config/index.js';
import { unlessRefused, wholePath, withSlashes } from '../../runtime/io/index.js';

/** Drops unknown options. Throws THEMIS_CONFIG_INVALID. */
export function databaseOptions(location: string, options: ThemisOptions): ValidatedOptions {
  return Object.freeze(wholePaths(validateOptions(absolute(location), knownOptions(options))));
}

type PathOptions = Pick<ThemisOptions, 'devices' | 'spares' | 'archive' | 'archiveKeyFile' | 'slo'>;

/**
 * Makes paths absolute, and copies objects that the caller could change later. Values of a wrong
 * type are left to the validation.
 */
export function wholePaths<Options extends PathOptions>(options: Options): Options {
  if (typeof options !== 'object' || options === null) return options;
  const { devices, spares, archive, archiveKeyFile, slo } = options;
  return {
    ...options,
    ...(Array.isArray(devices) ? { devices: devices.map(absolute) } : {}),
    ...(Array.isArray(spares) ? { spares: spares.map(absolute) } : {}),
    ...(typeof archive === 'string' && !isUrl(archive) ? { archive: absolute(archive) } : {}),
    ...(typeof slo === 'object' && slo?.constructor === Object ? { slo: { ...slo } } : {}),
    ...(archiveKeyFile === undefined ? {} : { archiveKeyFile: absolute(archiveKeyFile) }),
  };
}

/** Paths are made absolute because the process may change its working directory. */
export function absolute(location: string): string {
  return typeof location === 'string' && location !== ''
    ? withSlashes(resolve(location))
    : location;
}

/**
 * Resolves the symbolic links in `folder`, if `path` is that folder or lies in it. A store opens
 * files by name as long as it runs, and a link that changes must not lead it into another store.
 */
export function pinnedIn(folder: string, path = folder): string {
  if (!`${path}/`.startsWith(`${folder}/`)) return path;
  // Opening reports a folder that cannot be reached.
  return unlessRefused(() => wholePath(folder) + path.slice(folder.length)) ?? path;
}

/**
 * Applies `pinnedIn` to a store and its devices. The device table recognizes the devices inside the
 * store's folder by their paths.
 */
export function pinnedOptions(options: ValidatedOptions): ValidatedOptions {
  const { location, devices, spares } = options;
  const pinned = (path: string): string => pinnedIn(location, path);
  const paths = { devices: devices?.map(pinned), spares: spares?.map(pinned) };
  return { ...options, ...paths, location: pinned(location) };
}

function knownOptions(options: ThemisOptions): ThemisOptions {
  if (typeof options !== 'object' || options === null) return options;
  const known = new Set<string>(optionTable.map(({ name }) => name));
  return Object.fromEntries(Object.entries(options).filter(([name]) => known.has(name)));
}
