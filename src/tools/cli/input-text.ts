/** Words of the command line that are not UTF-8. */
import { isUtf8 } from 'node:buffer';
import { usageError } from '../../runtime/base/index.ts';
import type { FileSystem } from '../../runtime/io/index.ts';
import { readWholeFile } from './common/read-file.ts';

const replacement = '\ufffd';
/** Linux exposes the raw command line here, as NUL-terminated arguments. */
const commandLinePath = '/proc/self/cmdline';

/**
 * Throws THEMIS_USAGE for a word that is not UTF-8. Node replaces invalid bytes, so two different
 * keys would become one.
 */
export function checkWords(words: readonly string[], fileSystem: FileSystem): void {
  const word = words.find((one) => one.includes(replacement));
  if (word === undefined) return;
  const isKnown = fileSystem.stat(commandLinePath) !== null;
  if (isKnown && isUtf8(readWholeFile(fileSystem, commandLinePath))) return;
  throw usageError(
    `${JSON.stringify(word)} is not UTF-8; give a key with --key-encoding hex, a value on stdin`,
  );
}
