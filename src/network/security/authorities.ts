/**
 * The CAs of `ca.crt`, and the chains that lead to them. A chain ends at an *anchor*: a root, or an
 * intermediate CA whose issuer the file lacks.
 *
 * Only signatures and dates are checked here. OpenSSL checks purposes and constraints in each
 * handshake, but cannot check an open connection again.
 */
import type { X509Certificate } from 'node:crypto';
import { certificatesIn, invalidFile, type TextFile } from './pem-file.ts';

/** A certificate first, then its issuers. */
export type Chain = readonly [X509Certificate, ...X509Certificate[]];

/** OpenSSL's trust settings in DER: an anchor for the purposes serverAuth and clientAuth. */
const trustedForTls = Buffer.from('3016301406082b0601050507030106082b06010505070302', 'hex');

export class Authorities {
  readonly file: TextFile;
  readonly certificates: readonly X509Certificate[];
  readonly #anchors: ReadonlySet<X509Certificate>;

  /** Throws THEMIS_CERTIFICATE_INVALID. */
  constructor(file: TextFile) {
    const all = certificatesIn(file);
    const other = all.find((one) => !one.ca);
    if (other !== undefined) throw invalidFile(file, `holds ${subjectText(other)}, which is no CA`);
    this.file = file;
    this.certificates = all;
    this.#anchors = new Set(
      all.filter((one) => isRoot(one) || !all.some((issuer) => isIssuedBy(one, issuer))),
    );
  }

  /**
   * The CAs in PEM, for the TLS option `ca`. OpenSSL prefers them to the certificates that a peer
   * sends, and tries no second chain, so only CAs with a currently valid chain are included. An
   * intermediate anchor is marked as trusted, or OpenSSL would not end a chain at it.
   */
  pemAt(nowMs: number): string {
    const valid = this.certificates.filter((one) => isValidAt(one, nowMs));
    const usable = valid.filter((one) => this.#search(one, new Set(valid)) !== null);
    // Never empty: Node would trust the public CAs instead.
    const blocks = (usable.length > 0 ? usable : this.certificates).map((one) => {
      if (!this.#anchors.has(one) || isRoot(one)) return one.toString();
      const base64 = Buffer.concat([one.raw, trustedForTls]).toString('base64');
      const lines = base64.replace(/.{1,64}/g, '$&\n');
      return `-----BEGIN TRUSTED CERTIFICATE-----\n${lines}-----END TRUSTED CERTIFICATE-----\n`;
    });
    return blocks.join('');
  }

  /**
   * The chain from the first certificate to an anchor, through the others in any order; null if
   * there is none. A CA may be listed with several lifetimes: a valid chain is preferred, and of
   * those the one whose CAs last longest.
   */
  chainOf(listed: Chain, nowMs: number): Chain | null {
    return this.chainsOf(listed, nowMs).at(-1) ?? null;
  }

  /**
   * All relevant chains: first the chain that TLS would choose, which prefers the CAs of the file,
   * then each chain that expires later than the previous one. A revocation in any of them counts.
   */
  chainsOf([own, ...others]: Chain, nowMs: number): Chain[] {
    const byEnd = (a: X509Certificate, b: X509Certificate): number => endOf(b) - endOf(a);
    const all = [...this.certificates.toSorted(byEnd), ...others.toSorted(byEnd)];
    const valid = all.filter((one) => isValidAt(one, nowMs));
    const chains: Chain[] = [];
    let chain = this.#search(own, new Set(valid));
    while (chain !== null) {
      chains.push(chain);
      if (chain.length === 1) break;
      const endMs = Math.min(...chain.slice(1).map(endOf));
      chain = this.#search(own, new Set(valid.filter((one) => endOf(one) > endMs)));
    }
    if (chains.length > 0) return chains;
    const invalid = this.#search(own, new Set(all));
    return invalid === null ? [] : [invalid];
  }

  /**
   * Returns advice if the file has a CA with the same name as an issuer in the chain but another
   * key; otherwise null. OpenSSL could confuse them: it matches by name and key identifier.
   */
  ambiguityIn(chain: Chain, nowMs: number): string | null {
    const valid = this.certificates.filter((one) => isValidAt(one, nowMs));
    const signed = chain.slice(0, -1);
    const namesake = valid.find((one) =>
      signed.some((link) => link.checkIssued(one) && !link.verify(one.publicKey)),
    );
    if (namesake === undefined) return null;
    return (
      `holds a CA ${subjectText(namesake)} that no key identifier tells from another CA of that ` +
      'name, so TLS accepts the certificates of only one of them; give the new CA another name'
    );
  }

  /** Each issuer is tried once, which bounds the work that a peer can cause. */
  #search(link: X509Certificate, untried: Set<X509Certificate>): Chain | null {
    if (this.#anchors.has(link)) return [link];
    for (const issuer of untried) {
      if (!isIssuedBy(link, issuer)) continue;
      untried.delete(issuer);
      const rest = this.#search(issuer, untried);
      if (rest !== null) return [link, ...rest];
    }
    return null;
  }
}

export function isIssuedBy(certificate: X509Certificate, issuer: X509Certificate): boolean {
  return issuer.ca && certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey);
}

export function isRoot(certificate: X509Certificate): boolean {
  return isIssuedBy(certificate, certificate);
}

export function isValidAt(certificate: X509Certificate, nowMs: number): boolean {
  return startOf(certificate) <= nowMs && nowMs < endOf(certificate);
}

export function startOf(certificate: X509Certificate): number {
  return Date.parse(certificate.validFrom);
}

export function endOf(certificate: X509Certificate): number {
  return Date.parse(certificate.validTo);
}

export function subjectText({ subject }: X509Certificate): string {
  return nameText(subject);
}

export function issuerText({ issuer }: X509Certificate): string {
  return nameText(issuer);
}

/** Node.js returns undefined for a certificate's empty name, although its types say string. */
function nameText(name: string | undefined): string {
  return JSON.stringify(name?.replaceAll('\n', ', ') ?? 'a certificate without a name');
}
