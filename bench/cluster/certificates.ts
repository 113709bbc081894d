/** A folder of certificates for nodes and a client, as `themis cert init` makes one. */
import fs from 'node:fs';
import path from 'node:path';
import { type CertificateIdentity, roles, urisOf } from '../../src/network/security/index.ts';
import { issueCertificate } from '../../src/tools/cli/cert/issue-certificate.ts';

const cluster = 'bench';
const hourMs = 3_600_000;
const identities: readonly CertificateIdentity[] = [
  { kind: 'node', cluster, numbers: new Set([1, 2, 3]) },
  { kind: 'client', cluster, name: 'bench', roles: new Set(roles) },
];

export function writeCertificates(folder: string): void {
  fs.mkdirSync(folder);
  const times = { startMs: Date.now() - hourMs, endMs: Date.now() + 24 * hourMs };
  const authority = issueCertificate(
    { name: cluster, use: 'authority', uris: [], hosts: [], ...times },
    null,
  );
  fs.writeFileSync(path.join(folder, 'ca.crt'), authority.certificate);
  for (const identity of identities) {
    const { kind } = identity;
    const request = { name: kind, use: kind, uris: urisOf(identity), hosts: [], ...times };
    const { certificate, key } = issueCertificate(request, authority);
    fs.writeFileSync(path.join(folder, `${kind}.crt`), certificate);
    fs.writeFileSync(path.join(folder, `${kind}.key`), key, { mode: 0o600 });
  }
}
