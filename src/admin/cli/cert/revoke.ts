/** themis cert revoke */
import { X509Certificate } from 'node:crypto';
import { join } from 'node:path';
import { messageOf, ThemisError } from '../../../base/index.js';
import { identityOf, identityText } from '../../../security/index.js';
import { absolute } from '../common/absolute.js';
import type { Answer, CommandContext } from '../common/command.js';
import { writeText } from '../object/target-file.js';
import { certsFolder, readText, revokedHeader } from './certificate-files.js';

export async function run(context: CommandContext): Promise<Answer> {
  const [word = ''] = context.words;
  const { fileSystem } = context.environment;
  const path = join(certsFolder(context), 'revoked');
  const { serial, holder } = certificateOf(context, word);
  const before = readText(fileSystem, path) ?? revokedHeader;
  const separator = before === '' || before.endsWith('\n') ? '' : '\n';
  writeText(fileSystem, path, `${before}${separator}${serial}${holder}\n`);
  return { value: { path, serial }, text: `Added ${serial} to ${path}.` };
}

interface Revoked {
  readonly serial: string;
  /** A comment that names the certificate's holder. */
  readonly holder: string;
}

function certificateOf(context: CommandContext, word: string): Revoked {
  const text = readText(context.environment.fileSystem, absolute(context, word));
  if (text === null) {
    if (/^[0-9a-f:]{1,59}$/i.test(word)) return { serial: word.toUpperCase(), holder: '' };
    throw new ThemisError('THEMIS_USAGE', `${word} is no file, and no serial number`);
  }
  try {
    const certificate = new X509Certificate(text);
    const identity = identityOf(certificate);
    const holder = identity === null ? '' : ` # ${identityText(identity)}`;
    return { serial: certificate.serialNumber, holder };
  } catch (error) {
    throw new ThemisError('THEMIS_USAGE', `${word} is no certificate (${messageOf(error)})`, error);
  }
}
