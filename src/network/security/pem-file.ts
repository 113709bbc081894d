/** Certificates and keys from files in PEM. Errors name the file and never quote it. */
import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { messageOf, ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { transientFailure } from '../../runtime/io/index.ts';

export interface TextFile {
  readonly path: string;
  readonly text: string;
}

const pemCertificate = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;

/** Throws THEMIS_CERTIFICATE_INVALID. */
export function certificatesIn(file: TextFile): [X509Certificate, ...X509Certificate[]] {
  const blocks = file.text.match(pemCertificate) ?? [];
  if (blocks.length > limits.certificatesInFileMax) {
    throw invalidFile(file, `holds more than ${limits.certificatesInFileMax} certificates`);
  }
  if (file.text.includes('-----BEGIN TRUSTED CERTIFICATE-----') && blocks.length === 0) {
    throw invalidFile(file, 'holds a TRUSTED CERTIFICATE; convert it with "openssl x509 -in"');
  }
  if (file.text.split('-----BEGIN CERTIFICATE-----').length - 1 > blocks.length) {
    throw invalidFile(file, 'holds a certificate that is cut off; copy the file again');
  }
  try {
    const [first, ...rest] = blocks.map((block) => new X509Certificate(block));
    if (first !== undefined) return [first, ...rest];
  } catch (error) {
    throw invalidFile(file, `cannot be read as a certificate (${messageOf(error)})`, error);
  }
  throw invalidFile(file, 'holds no certificate in PEM');
}

/** Throws THEMIS_CERTIFICATE_INVALID. */
export function privateKeyIn(file: TextFile): KeyObject {
  if (file.text.includes('ENCRYPTED')) {
    const advice = 'store it without a passphrase, readable by its owner alone';
    throw invalidFile(file, `is encrypted; ${advice}`);
  }
  try {
    return createPrivateKey(file.text);
  } catch (error) {
    // The cause may quote the file.
    const cause = error instanceof Error ? error.name : null;
    throw invalidFile(file, 'holds no private key in PEM', cause);
  }
}

export function invalidFile(
  { path }: Pick<TextFile, 'path'>,
  why: string,
  cause?: unknown,
): ThemisError {
  return new ThemisError('THEMIS_CERTIFICATE_INVALID', `${path} ${why}.`, cause);
}

export function unreadableFile(path: string, cause: unknown): ThemisError {
  const why = `cannot be read (${messageOf(cause)}); correct that`;
  return transientFailure(`Reading ${path}`, cause) ?? invalidFile({ path }, why, cause);
}
