/**
 * Certificate, key and authorities for TLS, validated together when they are read. Anything that a
 * peer would refuse in a handshake is refused here, with the name of the file.
 */
import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { createSecureContext } from 'node:tls';
import { messageOf, ThemisError } from '../base/index.js';
import { limits } from '../config/index.js';
import { type CertificateIdentity, identityOf } from './identity.js';

export interface PemFile {
  readonly path: string;
  readonly text: string;
}

export interface MaterialFiles {
  readonly ca: PemFile;
  readonly certificate: PemFile;
  readonly key: PemFile;
}

export interface Material {
  /** In PEM; the certificate with its intermediates. */
  readonly ca: string;
  readonly certificate: string;
  readonly key: string;
  readonly identity: CertificateIdentity;
  readonly serial: string;
  /** Milliseconds since 1970: the earliest expiry in the chain. */
  readonly expiresMs: number;
}

const pemCertificate = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;

/** Throws THEMIS_CERTIFICATE_INVALID, which names the file and what to do. */
export function readMaterial(
  files: MaterialFiles,
  kind: CertificateIdentity['kind'],
  nowMs: number,
) {
  const { ca, certificate, key } = files;
  const authorities = certificatesIn(ca);
  for (const authority of authorities) {
    if (!authority.ca) throw invalid(ca, `holds ${subjectText(authority)}, which is no CA`);
  }
  const [own, ...intermediates] = certificatesIn(certificate);
  if (!own.checkPrivateKey(privateKeyIn(key))) {
    throw invalid(key, `does not belong to ${certificate.path}; copy both from one issue`);
  }
  const chain = chainOf(own, intermediates, authorities);
  if (chain === null) {
    throw invalid(certificate, `was not issued by a CA in ${ca.path}; add that CA, or issue again`);
  }
  for (const link of chain) {
    const file = authorities.includes(link) ? ca : certificate;
    if (startOf(link) > nowMs) {
      throw invalid(file, `is not valid before ${link.validFrom}; check this machine's clock`);
    }
    if (endOf(link) <= nowMs) throw invalid(file, `expired on ${link.validTo}; issue it again`);
  }
  const identity = identityOf(own);
  if (identity?.kind !== kind) {
    const uri = `urn:themis:${kind}:CLUSTER:${kind === 'node' ? 'NUMBER' : 'NAME'}`;
    throw invalid(certificate, `names no ${kind}; issue it with the URI ${uri} as a subject name`);
  }
  const material: Material = {
    ca: ca.text,
    certificate: certificate.text,
    key: key.text,
    identity,
    serial: own.serialNumber,
    expiresMs: Math.min(...chain.map(endOf)),
  };
  checkForTls(material, certificate);
  return material;
}

/** OpenSSL has rules of its own, such as the shortest key. */
function checkForTls({ ca, certificate, key }: Material, file: PemFile): void {
  try {
    createSecureContext({ ca, cert: certificate, key });
  } catch (error) {
    throw invalid(file, `is refused by TLS (${messageOf(error)}); issue another`, error);
  }
}

function certificatesIn(file: PemFile): [X509Certificate, ...X509Certificate[]] {
  const blocks = file.text.match(pemCertificate) ?? [];
  if (blocks.length > limits.certificatesInFileMax) {
    throw invalid(file, `holds more than ${limits.certificatesInFileMax} certificates`);
  }
  try {
    const [first, ...rest] = blocks.map((block) => new X509Certificate(block));
    if (first !== undefined) return [first, ...rest];
  } catch (error) {
    throw invalid(file, `cannot be read as a certificate (${messageOf(error)})`, error);
  }
  throw invalid(file, 'holds no certificate in PEM');
}

function privateKeyIn(file: PemFile): KeyObject {
  if (file.text.includes('ENCRYPTED')) {
    throw invalid(file, 'is encrypted; store it without a passphrase, readable by its owner alone');
  }
  try {
    return createPrivateKey(file.text);
  } catch (error) {
    // The cause may quote the file.
    throw invalid(file, 'holds no private key in PEM', error instanceof Error ? error.name : null);
  }
}

/** From the certificate to an authority; null when a signature is missing or wrong. */
function chainOf(
  own: X509Certificate,
  intermediates: readonly X509Certificate[],
  authorities: readonly X509Certificate[],
): X509Certificate[] | null {
  const chain = [own];
  for (let last = own; ; ) {
    const issuedLast = (issuer: X509Certificate): boolean =>
      issuer.ca && last.checkIssued(issuer) && last.verify(issuer.publicKey);
    const authority = authorities.find(issuedLast);
    if (authority !== undefined) return [...chain, authority];
    const next = intermediates.find((one) => !chain.includes(one) && issuedLast(one));
    if (next === undefined) return null;
    chain.push(next);
    last = next;
  }
}

function startOf(certificate: X509Certificate): number {
  return Date.parse(certificate.validFrom);
}

function endOf(certificate: X509Certificate): number {
  return Date.parse(certificate.validTo);
}

function subjectText(certificate: X509Certificate): string {
  return JSON.stringify(certificate.subject ?? 'a certificate without a name');
}

function invalid({ path }: PemFile, why: string, cause?: unknown): ThemisError {
  return new ThemisError('THEMIS_CERTIFICATE_INVALID', `${path} ${why}.`, cause);
}
