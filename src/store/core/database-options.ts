/** Validates the options of a database and makes their paths absolute. */
import { relative, resolve } from 'node:path';
import { inCallerContext, refuseSecretAsPath, ThemisError } from '../../runtime/base/index.ts';
import {
  isUrl,
  optionMeantBy,
  type ThemisOptions,
  type ValidatedOptions,
  validateOptions,
} from '../../runtime/config/index.ts';
import { canonicalPath, pinnedIn, withSlashes } from '../../runtime/io/index.ts';

/** Drops options that resemble none. Throws THEMIS_CONFIG_INVALID. */
export function databaseOptions(location: string, options: ThemisOptions): ValidatedOptions {
  const validated = wholePaths(validateOptions(absolute(location), knownOptions(options)));
  const onEvent = inCallerContext(validated.onEvent);
  return Object.freeze({ ...validated, ...(onEvent && { onEvent }) });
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
  refuseSecretAsPath(location);
  return typeof location === 'string' && location !== ''
    ? withSlashes(resolve(location))
    : location;
}

/**
 * Applies `pinnedIn` to a store and its devices. The device table recognizes the devices inside the
 * store's folder by their paths. Throws THEMIS_DEVICE_DUPLICATE for two names of one folder.
 */
export function pinnedOptions(options: ValidatedOptions): ValidatedOptions {
  const { location, devices, spares } = options;
  const all = [...(devices ?? []), ...(spares ?? [])].map(canonicalPath);
  const twice = all.find((path, at) => all.slice(0, at).some((one) => relative(one, path) === ''));
  if (twice !== undefined) {
    throw new ThemisError('THEMIS_DEVICE_DUPLICATE', `${twice} is given twice; give it once.`);
  }
  const pinned = (path: string): string => pinnedIn(location, path);
  const paths = { devices: devices?.map(pinned), spares: spares?.map(pinned) };
  return { ...options, ...paths, location: pinned(location) };
}

/** Tuning options of classic-level and memory-level, which packages pass to any Level class. */
const ofOtherLevels = ['cacheSize', 'storeEncoding'];

/** Drops the options of hooks. A misspelled option stays, so that the validation refuses it. */
function knownOptions(options: ThemisOptions): ThemisOptions {
  if (typeof options !== 'object' || options === null) return options;
  const isKnown = (name: string) => !ofOtherLevels.includes(name) && optionMeantBy(name) !== null;
  return Object.fromEntries(Object.entries(options).filter(([name]) => isKnown(name)));
}
