/** Signs certificates with the key of a CA, by the algorithm that suits the key. */
import { constants, type KeyObject, sign } from 'node:crypto';
import { AlgorithmIdentifier } from '@peculiar/asn1-x509';
import { ThemisError } from '../../../runtime/base/index.ts';

export interface Signer {
  readonly algorithm: AlgorithmIdentifier;
  sign(content: Buffer): Buffer;
}

/** Digest and object identifier by curve (RFC 5758); other curves use those of P-256. */
const ecdsa: Readonly<Record<string, readonly [string, string]>> = {
  secp384r1: ['sha384', '1.2.840.10045.4.3.3'],
  secp521r1: ['sha512', '1.2.840.10045.4.3.4'],
};

/** The last byte of a digest's object identifier, and its length in bytes. */
const pssDigests: Readonly<Record<string, readonly [number, number]>> = {
  sha256: [1, 32],
  sha384: [2, 48],
  sha512: [3, 64],
};

/** Throws THEMIS_CERTIFICATE_INVALID for a key whose signatures TLS 1.3 does not use. */
export function signerOf(key: KeyObject): Signer {
  const by = (digest: string | null, algorithm: string, rest = {}): Signer => ({
    algorithm: new AlgorithmIdentifier({ algorithm, ...rest }),
    sign: (content) => sign(digest, content, key),
  });
  switch (key.asymmetricKeyType) {
    case 'ec': {
      const curve = key.asymmetricKeyDetails?.namedCurve ?? '';
      return by(...(ecdsa[curve] ?? ['sha256', '1.2.840.10045.4.3.2']));
    }
    case 'rsa':
      return by('sha256', '1.2.840.113549.1.1.11', { parameters: null });
    case 'rsa-pss':
      return pssSigner(key);
    case 'ed25519':
      return by(null, '1.3.101.112');
    case 'ed448':
      return by(null, '1.3.101.113');
    default:
      throw unsupported(`of the type ${key.asymmetricKeyType}`);
  }
}

/** A key may prescribe its digests and the length of the salt (RFC 4055). */
function pssSigner(key: KeyObject): Signer {
  const details = key.asymmetricKeyDetails ?? {};
  const { hashAlgorithm = 'sha256', mgf1HashAlgorithm = hashAlgorithm } = details;
  const [digest, mask] = [pssDigests[hashAlgorithm], pssDigests[mgf1HashAlgorithm]];
  const saltLength = Math.max(details.saltLength ?? 0, digest?.[1] ?? 0);
  if (digest === undefined || mask === undefined || saltLength > 0x7f) {
    throw unsupported('for RSA-PSS with SHA-1, SHA-224 or a salt above 127 bytes');
  }
  const hex = (byte: number): string => byte.toString(16).padStart(2, '0');
  const digestIn = (last: number): string => `300d06096086480165030402${hex(last)}0500`;
  // RSASSA-PSS-params in DER: [0] digest, [1] MGF1 with its digest, [2] length of the salt.
  const fields = [
    `a00f${digestIn(digest[0])}`,
    `a11c301a06092a864886f70d010108${digestIn(mask[0])}`,
    `a2030201${hex(saltLength)}`,
  ];
  const parameters = Uint8Array.from(Buffer.from(`3034${fields.join('')}`, 'hex')).buffer;
  const padding = constants.RSA_PKCS1_PSS_PADDING;
  return {
    algorithm: new AlgorithmIdentifier({ algorithm: '1.2.840.113549.1.1.10', parameters }),
    sign: (content) => sign(hashAlgorithm, content, { key, padding, saltLength }),
  };
}

function unsupported(what: string): ThemisError {
  const message = `The key of the CA is ${what}; use a CA with RSA, ECDSA or EdDSA.`;
  return new ThemisError('THEMIS_CERTIFICATE_INVALID', message);
}
