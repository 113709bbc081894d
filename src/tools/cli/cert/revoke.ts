/** themis cert revoke: adds certificates to the revocation list. */
import { X509Certificate } from 'node:crypto';
import { join } from 'node:path';
import {
  certificatesIn,
  identityOf,
  identityText,
  keyEntryOf,
  revocationIn,
  revokedTooLong,
} from '../../../network/security/index.ts';
import { messageOf, ThemisError, usageError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { type Answer, absolute, type CliContext } from '../common/command.ts';
import { writeText } from '../object/target-file.ts';
import {
  certsFolder,
  holderFiles,
  readText,
  revokedHeader,
  withLines,
} from './certificate-files.ts';

export async function run(context: CliContext): Promise<Answer> {
  const [word = ''] = context.words;
  const { fileSystem } = context.environment;
  const folder = certsFolder(context);
  const path = join(folder, 'revoked');
  const { serial, entry, holder, authorities } = revokedBy(context, folder, word);
  const before = readText(fileSystem, path) ?? revokedHeader;
  const keys = [...new Set(authorities.map(keyEntryOf))];
  const keyLines = keys.map((key) => `${key} # the key of the CA ${serial}\n`);
  const after = withLines(before, [`${entry}${holder}\n`, ...keyLines]);
  if (Buffer.byteLength(after) > limits.revokedFileBytesMax) {
    const message = `Nothing was revoked: with the new line, ${path} ${revokedTooLong}.`;
    throw new ThemisError('THEMIS_CERTIFICATE_INVALID', message);
  }
  writeText(fileSystem, path, after);
  const why =
    revocationIn(serial) === null
      ? 'the file takes no negative or overlong serial number such as'
      : 'another certificate of the folder has the serial number';
  const what = entry === serial ? serial : `its fingerprint, since ${why} ${serial},`;
  const also = keys.length === 0 ? '' : ' and the key of that CA';
  return { value: { path, serial }, text: `Added ${what}${also} to ${path}.` };
}

interface Revoked {
  readonly serial: string;
  /** The serial number; the fingerprint if the serial is invalid or shared. */
  readonly entry: string;
  /** A comment that names the certificate's holder. */
  readonly holder: string;
  /** The CAs that it names; other certificates may have their keys. */
  readonly authorities: readonly X509Certificate[];
}

function revokedBy(context: CliContext, folder: string, word: string): Revoked {
  const text = readText(context.environment.fileSystem, absolute(context, word));
  if (text === null) {
    const serial = word.toUpperCase();
    if (/^[0-9A-F:]+$/.test(serial) && revocationIn(serial) !== null) {
      const authorities = othersOf(context, folder, '').filter(
        ({ ca, serialNumber, fingerprint256 }) => {
          return (
            ca && [serialNumber, fingerprint256].map(revocationIn).includes(revocationIn(serial))
          );
        },
      );
      return { serial, entry: serial, holder: '', authorities };
    }
    throw usageError(`${word} is no file, and no serial number`);
  }
  const certificate = parsed(word, text);
  checkChain(word, certificate, text);
  const { serialNumber: serial, fingerprint256 } = certificate;
  const identity = identityOf(certificate);
  const isShared = othersOf(context, folder, text).some((other) => {
    return other.serialNumber === serial && other.fingerprint256 !== fingerprint256;
  });
  return {
    serial,
    entry: isShared || revocationIn(serial) === null ? fingerprint256 : serial,
    holder: identity === null ? '' : ` # ${identityText(identity)}`,
    authorities: certificate.ca ? [certificate] : [],
  };
}

/** Only its issuers may follow a certificate; any other would silently stay valid. */
function checkChain(word: string, first: X509Certificate, text: string): void {
  const rest = certificatesOf(() => text).slice(1);
  const chain = new Set([first]);
  for (const link of chain) for (const one of rest) if (link.verify(one.publicKey)) chain.add(one);
  const others = rest.filter((one) => !chain.has(one));
  if (others.length === 0) return;
  const serials = [first, ...others].map(({ serialNumber }) => serialNumber).join(', ');
  const message = `Nothing was revoked: ${word} has several certificates that are no chain (${serials}); give each in a file of its own.`;
  throw usageError(message);
}

function parsed(word: string, text: string): X509Certificate {
  try {
    return new X509Certificate(text);
  } catch (error) {
    throw usageError(`${word} is no certificate (${messageOf(error)})`, error);
  }
}

/** The certificates in `text` and in the folder. A broken file must not prevent a revocation. */
function othersOf(context: CliContext, folder: string, text: string): X509Certificate[] {
  const paths = ['ca.crt', ...holderFiles].map((name) => join(folder, name));
  const reads = paths.map((path) => () => readText(context.environment.fileSystem, path) ?? '');
  return [() => text, ...reads].flatMap(certificatesOf);
}

function certificatesOf(read: () => string): X509Certificate[] {
  try {
    return certificatesIn({ path: '', text: read() });
  } catch {
    return [];
  }
}
