/** Keys on the command line: text, or hex and base64 for binary keys. */

import type { Themis } from '../../../api/database/index.js';
import { must, ThemisError } from '../../../runtime/base/index.js';
import type { ValueStat } from '../../../store/contract/index.js';
import type { CommandContext } from './command.js';
import { decodeText, isTextEncoding, type TextEncoding } from './encoding.js';

export function keyEncodingOf(context: CommandContext): TextEncoding {
  const name = context.settings.text('keyEncoding') ?? 'utf8';
  return must(isTextEncoding(name) ? name : null, 'the flag allows text encodings alone');
}

export function keyOf(context: CommandContext, word: string): Buffer {
  return decodeText(word, keyEncodingOf(context), 'the key');
}

/** The key that a command names first. */
export function namedKey(context: CommandContext): { readonly word: string; readonly key: Buffer } {
  const word = must(context.words[0], 'the parser requires <key>');
  return { word, key: keyOf(context, word) };
}

/** Throws THEMIS_KEY_NOT_FOUND. */
export async function statOf(
  store: Themis,
  { word, key }: ReturnType<typeof namedKey>,
): Promise<ValueStat> {
  const stat = await store.stat(key);
  if (stat === undefined) throw keyNotFound(word);
  return stat;
}

export function keyNotFound(word: string): ThemisError {
  return new ThemisError('THEMIS_KEY_NOT_FOUND', `there is no key ${JSON.stringify(word)}`);
}
