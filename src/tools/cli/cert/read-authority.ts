/** The CA that issues: `ca.key`, and the certificate in `ca.crt` that belongs to it. */
import { createPrivateKey, type KeyObject } from 'node:crypto';
import { join } from 'node:path';
import { Authorities, endOf, isRoot } from '../../../network/security/index.ts';
import { ThemisError, usageError } from '../../../runtime/base/index.ts';
import { absolute, type CliContext } from '../common/command.ts';
import { readText } from './certificate-files.ts';
import type { Issued } from './issue-certificate.ts';

export interface IssuingAuthority extends Issued {
  /** PEM; sent with each certificate, for peers that have only the root. */
  readonly intermediates: string;
}

/** Throws THEMIS_USAGE for a missing file, and THEMIS_CERTIFICATE_INVALID for an unusable one. */
export function readAuthority(context: CliContext, folder: string): IssuingAuthority {
  const [path, keyPath] = [join(folder, 'ca.crt'), join(folder, 'ca.key')];
  const advice = '"themis cert init" makes a CA';
  const authorities = new Authorities({ path, text: required(context, path, advice) });
  const key = keyIn(context, keyPath, required(context, keyPath, advice));
  const owners = authorities.certificates.filter((one) => one.checkPrivateKey(key));
  const [own] = owners.toSorted((a, b) => endOf(b) - endOf(a));
  if (own === undefined) throw invalid(`${keyPath} belongs to no CA in ${path}; add that CA`);
  const nowMs = context.environment.clock.wallMs();
  if (endOf(own) <= nowMs)
    throw invalid(`The CA of ${keyPath} expired on ${own.validTo}; renew it`);
  const chain = authorities.chainOf([own], nowMs) ?? [own];
  return {
    certificate: own.toString(),
    key: key.export({ type: 'pkcs8', format: 'pem' }).toString(),
    intermediates: chain.filter((link) => !isRoot(link)).join(''),
  };
}

function keyIn(context: CliContext, path: string, key: string): KeyObject {
  const file = context.settings.text('passphraseFile');
  const isEncrypted = key.includes('ENCRYPTED');
  if (isEncrypted !== (file !== null)) {
    const why = isEncrypted ? 'is encrypted; give' : 'is not encrypted; leave out';
    throw usageError(`${path} ${why} --passphrase-file`);
  }
  const text = file === null ? '' : required(context, absolute(context, file), 'correct the path');
  try {
    // The first line, as openssl reads it.
    return createPrivateKey({ key, passphrase: text.replace(/\r?\n[\s\S]*/, '') });
  } catch {
    // Omit the cause, which may quote the key file.
    const why = isEncrypted ? 'cannot be decrypted with this passphrase' : 'holds no key in PEM';
    throw invalid(`${path} ${why}`);
  }
}

function required({ environment }: CliContext, path: string, advice: string): string {
  const text = readText(environment.fileSystem, path);
  if (text !== null) return text;
  throw usageError(`${path} is missing; ${advice}`);
}

function invalid(why: string): ThemisError {
  return new ThemisError('THEMIS_CERTIFICATE_INVALID', `${why}.`);
}
