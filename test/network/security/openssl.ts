/** Certificates that openssl makes, as the CA of a company would. */
import { execFileSync, spawnSync } from 'node:child_process';
import { createPublicKey, generateKeyPairSync, type KeyObject } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Issued } from '../../../src/tools/cli/cert/issue-certificate.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';

/** LibreSSL, which macOS has under this name, lacks some of the options. */
export const hasOpenssl = /^OpenSSL [3-9]/.test(
  spawnSync('openssl', ['version']).stdout?.toString() ?? '',
);

export const caExtensions = ['basicConstraints=critical,CA:TRUE', 'keyUsage=keyCertSign,cRLSign'];

export interface OpensslRequest {
  readonly name: string;
  /** Lines of an extension file. */
  readonly extensions: readonly string[];
  /** Default: the certificate signs itself. */
  readonly issuer?: Issued;
  /** Default: a new one of P-256. */
  readonly key?: KeyObject;
  readonly flags?: readonly string[];
}

let folder: string | null = null;

/** Runs openssl in a folder that has these files; returns its output. */
export function openssl(words: readonly string[], files: Readonly<Record<string, string>>): string {
  folder ??= temporaryFolder();
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  return execFileSync('openssl', words, { cwd: folder, encoding: 'utf8', stdio: 'pipe' });
}

export function byOpenssl(request: OpensslRequest): Issued {
  const { name, extensions, issuer, flags = [] } = request;
  const own = request.key ?? generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey;
  const key = own.export({ type: 'pkcs8', format: 'pem' }).toString();
  const signer =
    issuer === undefined ? '-key key' : '-force_pubkey public -CA issuer -CAkey issuer';
  const words = `x509 -new -subj /CN=${name} -days 30 -extfile extensions ${signer}`.split(' ');
  const files = {
    key,
    public: createPublicKey(own).export({ type: 'spki', format: 'pem' }).toString(),
    issuer: issuer === undefined ? '' : issuer.certificate + issuer.key,
    extensions: extensions.join('\n'),
  };
  return { certificate: openssl([...words, ...flags], files), key };
}
