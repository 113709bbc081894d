/**
 * The settings of one command: configuration files < environment < flags, checked once.
 *
 * A file is JSON, one object, its keys the flags' keys of any command, so that one file serves all.
 * Keys that begin with `//` are comments. Unknown keys and values of the wrong kind are refused,
 * each naming where it came from.
 */
import {
  assert,
  decodeFileText,
  invalid,
  messageOf,
  must,
  ThemisError,
  usageError,
} from '../../../runtime/base/index.ts';
import type { FileSystem } from '../../../runtime/io/index.ts';
import { environmentName, type Flag, type FlagValue, flagName, parseFlag } from './flag.ts';
import { readWholeFile } from './read-file.ts';
import { didYouMean } from './suggestion.ts';

export type SettingSource = 'default' | 'file' | 'environment' | 'flag';

export interface SettingSources {
  /** Flags of the command line, by key. Undefined means not given. */
  readonly flags: Readonly<Record<string, unknown>>;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Later files override earlier ones. */
  readonly files: readonly SettingsFile[];
}

export interface SettingsFile {
  readonly path: string;
  readonly values: Readonly<Record<string, unknown>>;
}

interface SettingValue {
  readonly value: FlagValue;
  readonly source: SettingSource;
  /** The flag, the variable or the file; null for a default. */
  readonly place: string | null;
}

export class Settings {
  readonly #values: ReadonlyMap<string, SettingValue>;

  constructor(values: ReadonlyMap<string, SettingValue>) {
    this.#values = values;
  }

  without(keys: readonly string[]): Settings {
    return new Settings(new Map([...this.#values].filter(([key]) => !keys.includes(key))));
  }

  /** `--dir`, `THEMIS_DIR` or the path of a file; null for a default. */
  place(key: string): string | null {
    return this.#values.get(key)?.place ?? null;
  }

  /** Where the value came from, or null when there is none. */
  source(key: string): SettingSource | null {
    return this.#values.get(key)?.source ?? null;
  }

  value(key: string): FlagValue | null {
    return this.#values.get(key)?.value ?? null;
  }

  /** A copy in which a flag has this value. */
  with(key: string, value: FlagValue): Settings {
    return new Settings(new Map(this.#values).set(key, { value, source: 'flag', place: '' }));
  }

  isOn(key: string): boolean {
    return this.#values.get(key)?.value === true;
  }

  text(key: string): string | null {
    const value = this.value(key);
    assert(value === null || typeof value === 'string', `${key} is a text`);
    return value;
  }

  /** Empty when nothing was given. */
  list(key: string): string[] {
    const text = this.text(key) ?? '';
    return text === '' ? [] : text.split(',');
  }

  number(key: string): number | null {
    const value = this.value(key);
    assert(value === null || typeof value === 'number', `${key} is a number`);
    return value;
  }

  /** The text, or a usage error that names all three ways to give it. */
  requiredText(flag: Flag): string {
    const value = this.text(flag.key);
    if (value !== null && value !== '') return value;
    const others = `${environmentName(flag)}, or "${flag.key}" in --config`;
    throw usageError(`${flagName(flag)} is needed (or ${others})`);
  }
}

/**
 * Resolves the flags of one command. `known` are the flags of every command: the file may hold
 * them all. Throws THEMIS_USAGE for a flag, THEMIS_CONFIG_INVALID for environment and file.
 */
export function resolveSettings(
  flags: readonly Flag[],
  known: readonly Flag[],
  sources: SettingSources,
): Settings {
  for (const file of sources.files) checkFile(known, file);
  const values = new Map<string, SettingValue>();
  for (const flag of flags) {
    const setting = settingOf(flag, sources);
    if (setting !== null) values.set(flag.key, setting);
  }
  return new Settings(values);
}

function settingOf(flag: Flag, { flags, env, files }: SettingSources): SettingValue | null {
  const given = flags[flag.key];
  if (given !== undefined) return checked(flag, given, 'flag', flagName(flag));
  const variable = environmentName(flag);
  const isSet = env[variable] !== undefined && !serviceLink.test(`${variable}=${env[variable]}`);
  if (isSet) return checked(flag, env[variable], 'environment', variable);
  const file = files.findLast(({ values }) => values[flag.key] !== undefined);
  if (file !== undefined) return checked(flag, file.values[flag.key], 'file', file.path);
  if (!('default' in flag) || flag.default === undefined) return null;
  return { value: flag.default, source: 'default', place: null };
}

function checked(flag: Flag, raw: unknown, source: SettingSource, place: string): SettingValue {
  const parsed = parseFlag(flag, raw);
  if ('value' in parsed) return { value: parsed.value, source, place };
  const code = source === 'flag' ? 'THEMIS_USAGE' : 'THEMIS_CONFIG_INVALID';
  const where = source === 'file' ? `"${flag.key}" in ${place}` : place;
  throw new ThemisError(code, `${where} needs ${parsed.expected}, not ${JSON.stringify(raw)}`);
}

function checkFile(known: readonly Flag[], { path, values }: SettingsFile): void {
  const keys = known.map((flag) => flag.key);
  for (const [key, raw] of Object.entries(values)) {
    const candidates = known.filter((flag) => flag.key === key);
    if (candidates.length === 0) {
      const problem = `"${key}" in ${path} is not a setting${didYouMean(key, keys)}`;
      throw invalid(`${problem}; remove or correct it`);
    }
    // Commands may allow different ranges for one key; the value must fit at least one.
    if (candidates.some((flag) => 'value' in parseFlag(flag, raw))) continue;
    checked(must(candidates[0], 'a candidate'), raw, 'file', path);
  }
}

/** Variables that Kubernetes sets in every container for a service that is named themis. */
const serviceLink = /_SERVICE_(?:HOST|PORT)|_(?:TCP|UDP)(?:_[A-Z]+)?=|_PORT=(?:tcp|udp):/;

/** Throws THEMIS_CONFIG_INVALID for a THEMIS_ variable that belongs to no flag. */
export function refuseVariables(known: readonly Flag[], env: SettingSources['env']): void {
  const names = known.map(environmentName);
  for (const [name, value] of Object.entries(env)) {
    if (!name.startsWith('THEMIS_') || names.includes(name)) continue;
    if (serviceLink.test(`${name}=${value}`)) continue;
    throw invalid(`${name} is not a setting${didYouMean(name, names)}; unset or correct it`);
  }
}

/** Reads a configuration file. Throws THEMIS_CONFIG_INVALID, naming the path. */
export function readSettingsFile(fileSystem: FileSystem, path: string): SettingsFile {
  let parsed: unknown;
  try {
    parsed = JSON.parse(decodeFileText(readWholeFile(fileSystem, path)));
  } catch (error) {
    const advice =
      error instanceof SyntaxError
        ? '; JSON has no trailing commas, and a comment is a key: "//": "why"'
        : '';
    const reason = `${path} cannot be read as a JSON file: ${messageOf(error)}${advice}`;
    throw new ThemisError('THEMIS_CONFIG_INVALID', reason, error);
  }
  if (typeof parsed === 'object' && parsed !== null && !Array.isArray(parsed)) {
    const entries = Object.entries(parsed).filter(([key]) => !key.startsWith('//'));
    return { path, values: Object.fromEntries(entries) };
  }
  throw invalid(`${path} must hold one JSON object`);
}

/** The settings of these flags as words of a command line, for another process. */
export function settingWords(settings: Settings, flags: readonly Flag[]): string[] {
  return flags.flatMap((flag) => {
    const value = settings.value(flag.key);
    if (value === null || value === false) return [];
    return value === true ? [flagName(flag)] : [flagName(flag), String(value)];
  });
}
