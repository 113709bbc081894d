/**
 * A TLS handshake of a certificate with itself, in memory. OpenSSL has more rules than are worth
 * repeating (purposes, path lengths, name constraints, weak keys and digests); this applies them
 * before a peer does.
 */
import { Duplex } from 'node:stream';
import { connect, createServer, type SecureContextOptions, type TLSSocket } from 'node:tls';
import { codeOf, messageOf } from '../../runtime/base/index.ts';
import { queueMicrotask } from '../../runtime/io/index.ts';
import type { CertificateIdentity } from './identity.ts';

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

export interface TlsRefusal {
  /** `version`: this process has TLS 1.3 turned off. */
  readonly kind: 'version' | 'signature' | 'other';
  readonly why: string;
}

/** Why peers would refuse the certificate; null if they accept it. */
export async function trialHandshake(
  context: SecureContextOptions,
  kind: CertificateIdentity['kind'],
): Promise<TlsRefusal | null> {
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
    return { kind: refusalKind(error), why: messageOf(error).trim() };
  } finally {
    near.destroy();
    far.destroy();
  }
}

/** The parts of OpenSSL that may report a wrong signature as an error of the connection. */
const signatureLibraries = /^(?:asn1|rsa|elliptic)/;

function refusalKind(error: unknown): TlsRefusal['kind'] {
  if (codeOf(error) === 'ERR_SSL_NO_PROTOCOLS_AVAILABLE') return 'version';
  const { library = '' } = error as { library?: string };
  return signatureLibraries.test(library) ? 'signature' : 'other';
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

function refusalAt(socket: TLSSocket, kind: CertificateIdentity['kind']): TlsRefusal | null {
  const code = String(socket.authorizationError);
  if (socket.authorized || dateCodes.has(code)) return null;
  if (code === 'CERT_SIGNATURE_FAILURE') return { kind: 'signature', why: code };
  if (code !== 'INVALID_PURPOSE') return { kind: 'other', why: reasons[code] ?? code };
  const purposes = kind === 'node' ? 'serverAuth and clientAuth' : 'clientAuth';
  const why = `its key usages, and those of its issuers, must allow digitalSignature, ${purposes}`;
  return { kind: 'other', why };
}
