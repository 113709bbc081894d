/** Keys on the command line: as `scan` prints them, or in the encoding that a flag names. */

import type { Themis } from '../../../api/database/index.ts';
import { parseTupleKey, tupleKeyText } from '../../../api/level/index.ts';
import { must, ThemisError } from '../../../runtime/base/index.ts';
import type { ValueLayout } from '../../../store/contract/index.ts';
import { printable } from '../text/text-width.ts';
import type { CliContext } from './command.ts';
import { decodeText, type TextEncoding } from './encoding.ts';

export function keyEncodingOf(context: CliContext): TextEncoding {
  return (context.settings.text('keyEncoding') ?? 'utf8') as TextEncoding;
}

/** A key as `scan` prints it: a tuple, or text with `\xNN` for other bytes. */
export function printedKey(key: Uint8Array): string {
  const text = printable(key);
  // Text that looks like a tuple must not pass for one.
  return (
    tupleKeyText(key) ??
    (parseTupleKey(text) === null ? text : text.replace('tuple[', '\\x74uple['))
  );
}

/** The key that `scan` prints as this word; null for none, and with `--key-encoding`. */
function keyPrintedAs(context: CliContext, word: string): Buffer | null {
  if (context.settings.source('keyEncoding') === 'flag' || keyEncodingOf(context) !== 'utf8')
    return null;
  const byteOf = (_: string, hex = '5c') => String.fromCharCode(Number.parseInt(hex, 16));
  const bytes = Buffer.from(word)
    .toString('latin1')
    .replace(/\\(?:x([\da-f]{2})|\\)/g, byteOf);
  const key = Buffer.from(bytes, 'latin1');
  return parseTupleKey(word) ?? (printedKey(key) === word ? key : null);
}

/** A bound of a range. Two backslashes alone stay two, as in a Windows path. */
export function keyOf(context: CliContext, word: string): Buffer {
  const printed = /\\x|tuple\[/.test(word) ? keyPrintedAs(context, word) : null;
  return printed ?? decodeText(word, keyEncodingOf(context), 'the key');
}

export interface NamedKey {
  readonly word: string;
  readonly key: Buffer;
}

/**
 * The key that a command names first. The word is checked at once. The returned function takes it
 * literally, unless the store lacks that key and the word is a tuple or another key as printed.
 */
export function namedKey(context: CliContext): (store: Themis) => Promise<NamedKey> {
  const word = must(context.words[0], 'the parser requires <key>');
  const literal = decodeText(word, keyEncodingOf(context), 'the key');
  const printed = keyPrintedAs(context, word) ?? literal;
  return async (store) => {
    const has = (key: Buffer) => store.has<Buffer>(key, { keyEncoding: 'buffer' });
    if (printed.equals(literal) || (await has(literal))) return { word, key: literal };
    return { word, key: parseTupleKey(word) !== null || (await has(printed)) ? printed : literal };
  };
}

/** Throws THEMIS_KEY_NOT_FOUND. */
export async function statOf(store: Themis, { word, key }: NamedKey): Promise<ValueLayout> {
  const stat = await store.stat(key);
  if (stat === undefined) throw keyNotFound(word);
  return stat;
}

export function keyNotFound(word: string): ThemisError {
  return new ThemisError('THEMIS_KEY_NOT_FOUND', `there is no key ${JSON.stringify(word)}`);
}
