/**
 * Certificate, key and authorities for TLS, validated together when they are read. Anything that a
 * peer would refuse in a handshake is refused here, with the name of the file.
 */
import type { X509Certificate } from 'node:crypto';
import type { SecureContextOptions } from 'node:tls';
import { KiB } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import {
  Authorities,
  type Chain,
  endOf,
  issuerText,
  isValidAt,
  startOf,
  subjectText,
} from './authorities.ts';
import { renewalAdvice } from './expiry-findings.ts';
import type { CertificateIdentity } from './identity.ts';
import { IdentityMap } from './identity-map.ts';
import { certificatesIn, invalidFile, privateKeyIn, type TextFile } from './pem-file.ts';
import { trialHandshake } from './trial-handshake.ts';

export interface OwnFiles {
  readonly certificate: TextFile;
  readonly key: TextFile;
}

export interface MaterialFiles extends OwnFiles {
  readonly ca: TextFile;
  /** Empty if the folder has none. */
  readonly identities: TextFile;
}

/** The holder that a certificate must name; `any` accepts both. */
export type HolderKind = CertificateIdentity['kind'] | 'any';

/** The peers that a process accepts. */
export interface Trust {
  readonly authorities: Authorities;
  readonly identities: IdentityMap;
}

export interface Material {
  /** In PEM; the certificate with its intermediates. */
  readonly ca: string;
  readonly certificate: string;
  readonly key: string;
  /** Path of the certificate's file. */
  readonly path: string;
  /** All certificates in the file at `path`. */
  readonly listed: Chain;
  readonly chain: Chain;
  /** The CAs whose revocation makes peers refuse the certificate. */
  readonly issuers: readonly X509Certificate[];
  /** The certificates of `ca.crt`. */
  readonly authorities: readonly X509Certificate[];
  /** Advice on `ca.crt`, if TLS can mistake one of its CAs for an issuer in the chain. */
  readonly ambiguity: string | null;
  /** The period, in milliseconds since 1970, in which no CA becomes valid or expires. */
  readonly sinceMs: number;
  readonly untilMs: number;
  readonly identity: CertificateIdentity;
  readonly serial: string;
  /** Milliseconds since 1970: the earliest expiry in the chain. */
  readonly expiresMs: number;
}

/** Throws THEMIS_CERTIFICATE_INVALID, which names the file and what to do. */
export function readTrust({ ca, identities }: MaterialFiles): Trust {
  return { authorities: new Authorities(ca), identities: new IdentityMap(identities) };
}

/** Throws THEMIS_CERTIFICATE_INVALID, which names the file and what to do. */
export async function readMaterial(
  { certificate, key }: OwnFiles,
  trust: Trust,
  kind: HolderKind,
  nowMs: number,
): Promise<Material> {
  const listed = certificatesIn(certificate);
  const [own] = listed;
  if (!own.checkPrivateKey(privateKeyIn(key))) {
    throw invalidFile(key, `does not belong to ${certificate.path}; copy both from one issue`);
  }
  if (own.raw.length > limits.certificateBytesMax) {
    const limit = `${limits.certificateBytesMax / KiB} KiB`;
    throw invalidFile(
      certificate,
      `has a certificate of over ${limit}; issue one with fewer names`,
    );
  }
  const chains = trust.authorities.chainsOf(listed, nowMs);
  const chain = validChain(certificate, trust.authorities, listed, chains.at(-1), nowMs);
  const identity = trust.identities.identityOf(own);
  if (identity === null || (kind !== 'any' && identity.kind !== kind)) {
    const fault = trust.identities.faultOf(own);
    throw invalidFile(certificate, fault ?? identityAdvice(kind, trust.identities.file));
  }
  const material: Material = {
    key: key.text,
    path: certificate.path,
    listed,
    identity,
    serial: own.serialNumber,
    ...chainParts(listed, chain, chains),
    ...trustParts(listed, chain, trust.authorities, nowMs),
  };
  const refusal = await trialHandshake(tlsContextOf(material), identity.kind);
  if (refusal === null) return material;
  if (refusal.kind === 'version') {
    const why = 'cannot be used, since TLS 1.3 is turned off; start Node without --tls-max-v1.2';
    throw invalidFile(certificate, why);
  }
  if (material.ambiguity !== null && refusal.kind === 'signature') {
    throw invalidFile(trust.authorities.file, material.ambiguity);
  }
  throw invalidFile(certificate, `is refused by TLS: ${refusal.why}; issue another`);
}

/** Recomputes the chain for other CAs or another time. Keeps the old chain if none is valid. */
export function materialAt(material: Material, authorities: Authorities, nowMs: number): Material {
  const { listed } = material;
  const chains = authorities.chainsOf(listed, nowMs);
  const chain = chains.at(-1);
  const isValid = chain?.every((link) => isValidAt(link, nowMs)) === true;
  const next = isValid ? { ...material, ...chainParts(listed, chain, chains) } : material;
  return { ...next, ...trustParts(listed, next.chain, authorities, nowMs) };
}

function chainParts(listed: Chain, chain: Chain, chains: readonly Chain[]) {
  // The issuers in order, then the file's other certificates, which lead to other peers' CAs.
  const sent = [...chain.slice(0, -1), ...listed].map(String);
  return {
    certificate: [...new Set(sent)].join(''),
    chain,
    issuers: [...chains, listed].flatMap((links) => links.slice(1)),
    expiresMs: Math.min(...chain.map(endOf)),
  };
}

function trustParts(listed: Chain, chain: Chain, authorities: Authorities, nowMs: number) {
  const all = [...authorities.certificates, ...listed.slice(1)];
  const dates = all.flatMap((one) => [startOf(one), endOf(one)]);
  return {
    ca: authorities.pemAt(nowMs),
    authorities: authorities.certificates,
    ambiguity: authorities.ambiguityIn(chain, nowMs),
    sinceMs: Math.max(...dates.filter((ms) => ms <= nowMs)),
    untilMs: Math.min(...dates.filter((ms) => ms > nowMs)),
  };
}

/** Returns all TLS options: `setSecureContext` resets any omitted option, and the ticket keys. */
export function tlsContextOf({
  ca,
  certificate,
  key,
}: Pick<Material, 'ca' | 'certificate' | 'key'>): SecureContextOptions {
  return { ca, cert: certificate, key, minVersion: 'TLSv1.3' };
}

function validChain(
  certificate: TextFile,
  authorities: Authorities,
  listed: Chain,
  chain: Chain | undefined,
  nowMs: number,
): Chain {
  if (chain === undefined) {
    const advice = `add its issuer ${issuerText(listed[0])}, or the CA above that, to ca.crt, or issue again`;
    throw invalidFile(certificate, `was not issued by a CA in ${authorities.file.path}; ${advice}`);
  }
  for (const link of chain) {
    const file = authorities.certificates.includes(link) ? authorities.file : certificate;
    const which = link === chain[0] ? '' : ` (the CA ${subjectText(link)})`;
    if (startOf(link) > nowMs) {
      const advice = "check this machine's clock";
      throw invalidFile(file, `is not valid before ${link.validFrom}${which}; ${advice}`);
    }
    if (endOf(link) <= nowMs) {
      const advice = link === chain[0] ? 'issue it again' : renewalAdvice;
      throw invalidFile(file, `expired on ${link.validTo}${which}; ${advice}`);
    }
  }
  return chain;
}

function identityAdvice(kind: HolderKind, identities: TextFile): string {
  const uris = {
    node: 'urn:themis:node:CLUSTER:NUMBER',
    client: 'urn:themis:client:CLUSTER:NAME',
  };
  const holder = kind === 'any' ? 'node or client' : kind;
  const uri = kind === 'any' ? `${uris.node} or ${uris.client}` : uris[kind];
  const mapping = `or map its names to that, and to no other party, in ${identities.path}`;
  return `names no ${holder}; issue it with the URI ${uri} as a subject name, ${mapping}`;
}
