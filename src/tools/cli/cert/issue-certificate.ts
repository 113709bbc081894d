/**
 * X.509 certificates for `themis cert`: ECDSA P-256, signed by a CA with any type of key.
 *
 * node:crypto makes the keys and signatures, and cannot write certificates; @peculiar/asn1-x509
 * encodes them.
 */
import {
  createHash,
  createPrivateKey,
  generateKeyPairSync,
  type KeyObject,
  randomBytes,
  X509Certificate,
} from 'node:crypto';
import { isIP } from 'node:net';
import { AsnConvert, OctetString } from '@peculiar/asn1-schema';
import * as x509 from '@peculiar/asn1-x509';
import { signerOf } from './signer.ts';

/** Holder and purpose of a certificate. */
export type CertificateUse = 'authority' | 'node' | 'client';

export interface CertificateRequest {
  /** The common name. It is for people; Themis ignores it. */
  readonly name: string;
  readonly use: CertificateUse;
  readonly uris: readonly string[];
  /** Host names and addresses, for clients that compare them, such as grpcurl. */
  readonly hosts: readonly string[];
  readonly startMs: number;
  readonly endMs: number;
}

/** A certificate and its key, in PEM. */
export interface Issued {
  readonly certificate: string;
  readonly key: string;
}

const commonName = '2.5.4.3';
/** Maximum length in characters (RFC 5280). */
const commonNameMax = 64;

/** Without an authority the certificate signs itself. */
export function issueCertificate(request: CertificateRequest, authority: Issued | null): Issued {
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const key = privateKey.export({ type: 'pkcs8', format: 'pem' }).toString();
  const ownName = nameOf(request.name);
  const issuer =
    authority === null
      ? { name: ownName, identifier: identifierOf(publicKey) }
      : partsOf(authority);
  const signer = signerOf(authority === null ? privateKey : createPrivateKey(authority.key));
  const content = new x509.TBSCertificate({
    version: x509.Version.v3,
    serialNumber: serialNumber(),
    signature: signer.algorithm,
    issuer: issuer.name,
    validity: new x509.Validity({
      notBefore: new Date(request.startMs),
      notAfter: new Date(request.endMs),
    }),
    subject: ownName,
    subjectPublicKeyInfo: AsnConvert.parse(spkiOf(publicKey), x509.SubjectPublicKeyInfo),
    extensions: new x509.Extensions(extensionsOf(request, publicKey, issuer.identifier)),
  });
  const certificate = new x509.Certificate({
    tbsCertificate: content,
    signatureAlgorithm: signer.algorithm,
    signatureValue: exactly(signer.sign(Buffer.from(AsnConvert.serialize(content)))),
  });
  const der = Buffer.from(AsnConvert.serialize(certificate));
  return { certificate: new X509Certificate(der).toString(), key };
}

function extensionsOf(
  { use, uris, hosts }: CertificateRequest,
  publicKey: KeyObject,
  issuerIdentifier: ArrayBuffer,
): x509.Extension[] {
  const isAuthority = use === 'authority';
  const { keyCertSign, cRLSign, digitalSignature } = x509.KeyUsageFlags;
  const usage = isAuthority ? keyCertSign | cRLSign : digitalSignature;
  const extensions = [
    extension(
      x509.id_ce_basicConstraints,
      new x509.BasicConstraints(isAuthority ? { cA: true, pathLenConstraint: 0 } : {}),
      true,
    ),
    extension(x509.id_ce_keyUsage, new x509.KeyUsage(usage), true),
    extension(
      x509.id_ce_subjectKeyIdentifier,
      new x509.SubjectKeyIdentifier(identifierOf(publicKey)),
    ),
    extension(
      x509.id_ce_authorityKeyIdentifier,
      new x509.AuthorityKeyIdentifier({
        keyIdentifier: new x509.KeyIdentifier(issuerIdentifier),
      }),
    ),
  ];
  if (isAuthority) return extensions;
  // Nodes call each other, so they are clients, too.
  const purposes = use === 'node' ? [x509.id_kp_serverAuth] : [];
  const names = [
    ...uris.map((uri) => new x509.GeneralName({ uniformResourceIdentifier: uri })),
    ...hosts.map((host) => {
      return new x509.GeneralName(isIP(host) === 0 ? { dNSName: host } : { iPAddress: host });
    }),
  ];
  return [
    ...extensions,
    extension(
      x509.id_ce_extKeyUsage,
      new x509.ExtendedKeyUsage([...purposes, x509.id_kp_clientAuth]),
    ),
    extension(x509.id_ce_subjectAltName, new x509.SubjectAlternativeName(names)),
  ];
}

function extension(id: string, value: object, critical = false): x509.Extension {
  const extnValue = new OctetString(AsnConvert.serialize(value));
  return new x509.Extension({ extnID: id, critical, extnValue });
}

/** CAs compute their key identifiers in different ways, and a certificate must repeat its CA's. */
function partsOf({ certificate }: Issued): {
  readonly name: x509.Name;
  readonly identifier: ArrayBuffer;
} {
  const { raw, publicKey } = new X509Certificate(certificate);
  const { subject, extensions } = AsnConvert.parse(exactly(raw), x509.Certificate).tbsCertificate;
  const stated = extensions?.find(({ extnID }) => extnID === x509.id_ce_subjectKeyIdentifier);
  if (stated === undefined) return { name: subject, identifier: identifierOf(publicKey) };
  const { buffer } = AsnConvert.parse(stated.extnValue, x509.SubjectKeyIdentifier);
  return { name: subject, identifier: buffer };
}

function nameOf(text: string): x509.Name {
  const value = new x509.AttributeValue({ utf8String: text.slice(0, commonNameMax) });
  const part = new x509.AttributeTypeAndValue({ type: commonName, value });
  return new x509.Name([new x509.RelativeDistinguishedName([part])]);
}

/** 16 random bytes that encode a positive integer without leading zeros. */
function serialNumber(): ArrayBuffer {
  const [first = 0, ...rest] = randomBytes(16);
  return Uint8Array.of((first & 0x3f) | 0x40, ...rest).buffer;
}

function spkiOf(publicKey: KeyObject): ArrayBuffer {
  return exactly(publicKey.export({ type: 'spki', format: 'der' }));
}

/** 160 bits of SHA-256 (RFC 7093). */
function identifierOf(publicKey: KeyObject): ArrayBuffer {
  const { subjectPublicKey } = AsnConvert.parse(spkiOf(publicKey), x509.SubjectPublicKeyInfo);
  const digest = createHash('sha256').update(new Uint8Array(subjectPublicKey)).digest();
  return exactly(digest.subarray(0, 20));
}

/** Copies the bytes, because a small Buffer is a slice of a larger ArrayBuffer. */
function exactly(bytes: Uint8Array): ArrayBuffer {
  return Uint8Array.from(bytes).buffer;
}
