/** Stands in for cert-manager: turns each Certificate into a secret of the same shape, by openssl. */
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import type { ControlPlane } from './control-plane.ts';

interface CertificateSpec {
  readonly secretName: string;
  readonly commonName: string;
  readonly usages: readonly string[];
  readonly uris: readonly string[];
  readonly dnsNames?: readonly string[];
}

const schema = { type: 'object', 'x-kubernetes-preserve-unknown-fields': true };

export const certificateKind = {
  apiVersion: 'apiextensions.k8s.io/v1',
  kind: 'CustomResourceDefinition',
  metadata: { name: 'certificates.cert-manager.io' },
  spec: {
    group: 'cert-manager.io',
    scope: 'Namespaced',
    names: { kind: 'Certificate', plural: 'certificates' },
    versions: [{ name: 'v1', served: true, storage: true, schema: { openAPIV3Schema: schema } }],
  },
};

/** Returns the CA's certificate. */
export function issueCertificates(plane: ControlPlane): string {
  const cwd = temporaryFolder();
  const openssl = (words: string, ...more: string[]) =>
    execFileSync('openssl', [...words.split(' '), ...more], { cwd, stdio: 'pipe' });
  const request = 'req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc';
  openssl(`${request} -x509 -days 90 -subj /CN=CA -keyout ca.key -out ca.crt`);
  const { items } = plane.get<{ items: { spec: CertificateSpec }[] }>('certificates');
  for (const { spec } of items) {
    const dnsNames = (spec.dnsNames ?? []).map((name) => `DNS:${name}`);
    const names = [...dnsNames, ...spec.uris.map((uri) => `URI:${uri}`)];
    const usages = spec.usages.filter((usage) => usage.endsWith(' auth'));
    const extended = usages.map((usage) => usage.replace(' auth', 'Auth'));
    writeFileSync(join(cwd, 'extensions'), `subjectAltName=${names}\nextendedKeyUsage=${extended}`);
    openssl(`${request} -keyout tls.key -out tls.csr -subj`, `/CN=${spec.commonName}`);
    openssl('x509 -req -in tls.csr -CA ca.crt -CAkey ca.key -extfile extensions -out tls.crt');
    const files = ['ca.crt', 'tls.crt', 'tls.key'];
    const data = Object.fromEntries(files.map((f) => [f, readFileSync(join(cwd, f), 'base64')]));
    const metadata = { name: spec.secretName };
    plane.apply({ apiVersion: 'v1', kind: 'Secret', type: 'kubernetes.io/tls', metadata, data });
  }
  return readFileSync(join(cwd, 'ca.crt'), 'utf8');
}
