/**
 * The file `identities`: identities for certificates whose CA issues DNS or SPIFFE names only. A
 * line has one name, then the URIs (identity.ts) that it stands for. Text behind `#` is a comment.
 *
 *   themis-0.themis.db.svc         urn:themis:node:shop:1
 *   spiffe://corp/ns/web/sa/web    urn:themis:client:shop:web urn:themis:role:read
 *   spiffe://corp/ns/web/sa/blog   urn:themis:client:shop:blog urn:themis:sublevel:blog:read
 *
 * Names are compared whole, those of the DNS without regard to case. `*` is no pattern.
 */
import type { X509Certificate } from 'node:crypto';
import {
  type CertificateIdentity,
  identityIn,
  isIdentityUri,
  subjectNamesOf,
  uriFaultIn,
  urisOf,
} from './identity.ts';
import { invalidFile, type TextFile } from './pem-file.ts';

const dnsName = /^(?:\*\.)?[\w-]+(?:\.[\w-]+)*$/;
const uriName = /^(?!urn:themis:)[a-z][a-z0-9+.-]*:[^,"*]+$/;

export class IdentityMap {
  readonly file: TextFile;
  /** DNS names have no colon and URIs have one, so the two kinds cannot collide. */
  readonly #uris = new Map<string, readonly string[]>();

  /** Throws THEMIS_CERTIFICATE_INVALID: a typo must not change the rights of a peer. */
  constructor(file: TextFile) {
    this.file = file;
    for (const [index, line] of file.text.split('\n').entries()) {
      const [name = '', ...uris] = line
        .replace(/(?:^|\s)#.*/, '')
        .trim()
        .split(/\s+/);
      if (name === '') continue;
      const key = dnsName.test(name) ? name.toLowerCase() : name;
      const problem = this.#uris.has(key) ? `repeats ${name}` : problemOf(name, uris);
      if (problem !== null) throw invalidFile({ path: `${file.path}:${index + 1}` }, problem);
      this.#uris.set(key, uris);
    }
  }

  /**
   * The identity that the certificate itself names, or else that of its mapped names. Null if there
   * is none, or more than one party.
   */
  identityOf(certificate: X509Certificate): CertificateIdentity | null {
    return identityIn(this.#urisFor(certificate));
  }

  /** The reason for no identity, if it lies in a URI: see `uriFaultIn`. */
  faultOf(certificate: X509Certificate): string | null {
    return uriFaultIn(this.#urisFor(certificate));
  }

  #urisFor(certificate: X509Certificate): readonly string[] {
    const { uris, hosts } = subjectNamesOf(certificate);
    // A mapped name must not lift the confinement that a certificate has itself.
    if (uris.some(isIdentityUri)) return uris;
    const names = [
      ...uris.filter((uri) => uriName.test(uri)),
      ...hosts.filter((host) => dnsName.test(host)).map((host) => host.toLowerCase()),
    ];
    return [...new Set(names.flatMap((name) => this.#uris.get(name) ?? []))];
  }
}

function problemOf(name: string, uris: readonly string[]): string | null {
  if (!dnsName.test(name) && !uriName.test(name)) {
    return 'must begin with a DNS name or a URI without commas or quotes, such as spiffe://corp/web';
  }
  const fault = uriFaultIn(uris);
  if (fault !== null) return fault;
  const identity = identityIn(uris);
  if (identity === null) {
    return 'needs urn:themis:node:CLUSTER:NUMBER or urn:themis:client:CLUSTER:NAME after the name';
  }
  const used = urisOf(identity);
  const unused = uris.find((uri) => !used.includes(uri));
  return unused === undefined ? null : `has ${unused}, which is no role of a client`;
}
