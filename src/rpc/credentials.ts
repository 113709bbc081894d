/**
 * TLS by a folder of certificates: version 1.3 alone, with a certificate of both sides. New
 * connections follow replaced files; those of a revoked certificate end at once.
 */
import { X509Certificate } from 'node:crypto';
import {
  type ConnectionOptions,
  createSecureContext,
  type SecureContextOptions,
  type Server,
  TLSSocket,
  type TlsOptions,
} from 'node:tls';
import { messageOf, ThemisError } from '../base/index.js';
import { limits } from '../config/index.js';
import type { ByteSocket, Clock } from '../io/index.js';
import { type CertificateFolder, identityText, mayCall, rolesFor } from '../security/index.js';
import type { Peer } from './server-stream.js';

export type Certificates = Pick<
  CertificateFolder,
  'material' | 'identify' | 'isRevoked' | 'onChange'
>;

/** For connections to nodes. */
export type ClientTls = Pick<ConnectionOptions, 'secureContext' | 'checkServerIdentity'>;

export function clientTls(certificates: Certificates): ClientTls {
  return {
    secureContext: createSecureContext(contextOf(certificates)),
    // Host names are ignored: the certificate identifies the server, which must be a node.
    checkServerIdentity: (_, { raw }) => {
      try {
        if (certificates.identify(new X509Certificate(raw)).kind === 'node') return undefined;
        const message = 'The server has the certificate of a client, not of a node.';
        return new ThemisError('THEMIS_UNAUTHENTICATED', message);
      } catch (error) {
        return error instanceof Error ? error : new ThemisError('THEMIS_IO', messageOf(error));
      }
    },
  };
}

export function serverTls(certificates: Certificates): TlsOptions {
  return {
    ...contextOf(certificates),
    requestCert: true,
    rejectUnauthorized: true,
    handshakeTimeout: limits.rpcHandshakeMs,
  };
}

interface SocketOwner {
  readonly socket: ByteSocket;
}

/**
 * Calls back for each connection whose peer's certificate is revoked. Returns a function that
 * unsubscribes.
 */
export function followRevocations<C extends SocketOwner>(
  certificates: Certificates,
  connections: Iterable<C>,
  revoked: (connection: C) => void,
): () => void {
  return certificates.onChange(() => {
    for (const connection of connections) {
      const serial = certificateOf(connection.socket)?.serialNumber;
      if (serial !== undefined && certificates.isRevoked(serial)) revoked(connection);
    }
  });
}

/**
 * Makes a server's new connections use the current certificates. Returns a function that
 * unsubscribes.
 */
export function followCertificates(
  certificates: Certificates,
  server: Pick<Server, 'setSecureContext'>,
): () => void {
  return certificates.onChange(() => server.setSecureContext(contextOf(certificates)));
}

/**
 * The peer of a connection that TLS has accepted. `onExpired` is called when a call starts after
 * the certificate has expired, so that the connection accepts no further calls.
 */
export function certifiedPeer(
  socket: ByteSocket,
  certificates: Certificates,
  clock: Clock,
  onExpired: () => void,
): Pick<Peer, 'name' | 'authorize'> {
  const certificate = certificateOf(socket);
  try {
    if (certificate === null) {
      throw new ThemisError('THEMIS_UNAUTHENTICATED', 'The connection has no certificate.');
    }
    const identity = certificates.identify(certificate);
    const name = identityText(identity);
    const endMs = Date.parse(certificate.validTo);
    return {
      name,
      authorize(method) {
        if (clock.wallMs() >= endMs) onExpired();
        if (mayCall(identity, method)) return;
        const needed = rolesFor(method).join(' and ');
        const advice = needed === '' ? '' : `; it needs a certificate with the role ${needed}`;
        const message = `No role of ${name} allows ${method}${advice}.`;
        throw new ThemisError('THEMIS_PERMISSION_DENIED', message);
      },
    };
  } catch (error) {
    // Refuses the calls rather than the connection, so that the client gets the reason.
    return {
      name: null,
      authorize() {
        throw error;
      },
    };
  }
}

function contextOf({ material }: Certificates): SecureContextOptions {
  const { ca, certificate, key } = material;
  // Always set: a server resets its minimum version when it gets a new context.
  return { ca, cert: certificate, key, minVersion: 'TLSv1.3' };
}

function certificateOf(socket: ByteSocket): X509Certificate | null {
  const certificate = socket instanceof TLSSocket ? socket.getPeerX509Certificate() : undefined;
  return certificate instanceof X509Certificate ? certificate : null;
}
