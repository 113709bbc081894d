/** Opens a database and waits until it serves. */
import { isThemisError } from '../../runtime/base/index.ts';
import {
  type EncodingOption,
  type ThemisOptions,
  validateOptions,
} from '../../runtime/config/index.ts';
import type { Decoded, Encodings } from './encodings.ts';
import { Themis } from './themis.ts';

/**
 * Opens (and by default creates) the database in a folder.
 *
 * Errors: THEMIS_CONFIG_INVALID, THEMIS_FOLDER_INVALID, THEMIS_FORMAT_NEWER, THEMIS_FOLDER_FOREIGN,
 * LEVEL_LOCKED when it is open elsewhere (see the options `attach` and `shared`),
 * THEMIS_LOG_CORRUPT and THEMIS_LOG_UNKNOWN when acknowledged records are damaged and nothing has
 * them anymore (see the option `recovery`).
 *
 * @example
 * const db = await open('./data', { valueEncoding: 'json' });
 * await db.put('settings', { currency: 'EUR' });
 */
export function open<KE extends EncodingOption, VE extends EncodingOption, _Inferred>(
  location: string,
  options?: Omit<ThemisOptions, keyof Encodings<KE, VE>> & Encodings<KE, VE>,
): Promise<Themis<Decoded<KE>, Decoded<VE>>>;
/** The same with explicit types: `open<string, User>('./users', { valueEncoding: 'json' })`. */
export function open<K, V>(location: string, options?: ThemisOptions): Promise<Themis<K, V>>;
export async function open<K, V>(
  location: string,
  options: ThemisOptions = {},
): Promise<Themis<K, V>> {
  validateOptions(location, options);
  return opened(new Themis<K, V>(location, options));
}

/** Waits until a database is open; throws the cause of a failure. */
export async function opened<Database extends Pick<Themis, 'open'>>(
  db: Database,
): Promise<Database> {
  try {
    await db.open();
  } catch (error) {
    // abstract-level wraps the error in LEVEL_DATABASE_NOT_OPEN; the cause says what to do.
    const cause = error instanceof Error ? error.cause : undefined;
    throw isThemisError(cause) ? cause : error;
  }
  return db;
}
