/**
 * A TLS handshake of a certificate with itself, in memory. OpenSSL has more rules than are worth
 * repeating (purposes, path lengths, name constraints, weak keys and digests); this applies them
 * before a peer does.
 */
import { Duplex } from 'node:stream';
import { connect, createServer, type SecureContextOptions, type TLSSocket } from 'node:tls';
import { messageOf } from '../../runtime/base/index.js';
import { queueMicrotask } from '../../runtime/io/index.js';
import type { CertificateIdentity } from './identity.js';

/** Dates are checked by the injected clock, which OpenSSL cannot use. */
const dateCodes: ReadonlySet<string> = new Set(['CERT_HAS_EXPIRED', 'CERT_NOT_YET_VALID']);

const reasons: Readonly<Record<string, string>> = {
  PATH_LENGTH_EXCEEDED: 'a CA above it allows fewer intermediate CAs (pathlen)',
  INVALID_CA: 'one of its issuers may not sign certificates',
  // Node has no code for the remaining errors of OpenSSL.
  UNSPECIFIED:
    "it breaks a CA's name constraints, or its chain has a weak key or digest or an unknown " +
    'critical extension ("openssl verify -auth_level 1" says which)',
};

/** Why peers would refuse the certificate; null if they accept it. */
export async function trialHandshake(
  context: SecureContextOptions,
  kind: CertificateIdentity['kind'],
): Promise<string | null> {
  const near: Duplex = streamTo(() => far);
  const far: Duplex = streamTo(() => near);
  const options = { ...context, rejectUnauthorized: false };
  try {
    const [client, server] = await new Promise<[TLSSocket, TLSSocket]>((resolve, reject) => {
      const listener = createServer({ ...options, requestCert: true }, (accepted) => {
        resolve([dialled, accepted.on('error', reject)]);
      });
      const dialled = connect({ ...options, socket: near, checkServerIdentity: () => undefined });
      dialled.on('error', reject);
      listener.on('tlsClientError', reject).emit('connection', far);
    });
    // Nodes call each other, so they are clients, too.
    return refusalAt(server, kind) ?? (kind === 'node' ? refusalAt(client, kind) : null);
  } catch (error) {
    return messageOf(error).trim();
  } finally {
    near.destroy();
    far.destroy();
  }
}

/** OpenSSL reports a wrong signature by a code, or by an error of the connection. */
export function isSignatureRefusal(refusal: string): boolean {
  return /CERT_SIGNATURE_FAILURE|:error:[0-9A-F]{8}:(?:asn1|rsa|elliptic)/.test(refusal);
}

function streamTo(other: () => Duplex): Duplex {
  return new Duplex({
    read: () => undefined,
    write(bytes, _, done) {
      // TLS must not receive while it is still sending.
      queueMicrotask(() => other().push(bytes));
      done();
    },
  });
}

function refusalAt(socket: TLSSocket, kind: CertificateIdentity['kind']): string | null {
  const code = String(socket.authorizationError);
  if (socket.authorized || dateCodes.has(code)) return null;
  if (code !== 'INVALID_PURPOSE') return reasons[code] ?? code;
  const purposes = kind === 'node' ? 'serverAuth and clientAuth' : 'clientAuth';
  return `its key usages, and those of its issuers, must allow digitalSignature, ${purposes}`;
}
