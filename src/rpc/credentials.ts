/**
 * TLS by a folder of certificates: version 1.3 alone, with a certificate of both sides. New
 * connections follow replaced files; open ones end when their peer is no longer acceptable.
 */
import { X509Certificate } from 'node:crypto';
import {
  type ConnectionOptions,
  createSecureContext,
  type DetailedPeerCertificate,
  type PeerCertificate,
  type Server,
  TLSSocket,
  type TlsOptions,
} from 'node:tls';
import { messageOf, ThemisError } from '../base/index.js';
import { limits } from '../config/index.js';
import type { ByteSocket, Timers } from '../io/index.js';
import {
  type CertificateFolder,
  type Chain,
  identityText,
  mayCall,
  type PeerLost,
  rolesFor,
  tlsContextOf,
} from '../security/index.js';
import type { Peer } from './server-stream.js';

export type Certificates = Pick<
  CertificateFolder,
  'material' | 'identify' | 'admit' | 'isKnown' | 'onChange'
>;

/** For connections to nodes. */
export type ClientTls = Pick<ConnectionOptions, 'secureContext' | 'checkServerIdentity'>;

export function clientTls(certificates: Certificates): ClientTls {
  return {
    secureContext: createSecureContext(tlsContextOf(certificates.material)),
    // Host names are ignored: the certificate identifies the server, which must be a node.
    checkServerIdentity: (_, server) => {
      try {
        if (certificates.identify(linkedChain(server)).identity.kind === 'node') return undefined;
        const message = 'The server has the certificate of a client, not of a node.';
        return new ThemisError('THEMIS_UNAUTHENTICATED', message);
      } catch (error) {
        return error instanceof Error ? error : new ThemisError('THEMIS_IO', messageOf(error));
      }
    },
  };
}

/** Each connection must go through `certifiedPeer`, which refuses those that TLS did not verify. */
export function serverTls(certificates: Certificates): TlsOptions {
  return {
    ...tlsContextOf(certificates.material),
    requestCert: true,
    // Node would close the connection without an alert, and the client would not learn why.
    rejectUnauthorized: false,
    handshakeTimeout: limits.rpcHandshakeMs,
  };
}

/** Destroys a client's socket, with the reason, once the node's certificate is not acceptable. */
export function followServer(socket: TLSSocket, certificates: Certificates): void {
  const lost = (why: Error): void => void socket.destroy(why);
  socket.once('secureConnect', () => {
    try {
      const { release } = certificates.admit(linkedChain(socket.getPeerCertificate(true)), lost);
      socket.once('close', release);
    } catch (error) {
      lost(new ThemisError('THEMIS_UNAUTHENTICATED', messageOf(error), error));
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
  return certificates.onChange(() => server.setSecureContext(tlsContextOf(certificates.material)));
}

/**
 * The peer of a connection whose handshake has ended. `end` is called, with the reason, when its
 * certificate is no longer acceptable. A stranger's socket is destroyed at once. A refused peer of
 * a known CA keeps its connection for a moment, and each call fails with the reason.
 */
export function certifiedPeer(
  socket: ByteSocket,
  certificates: Certificates,
  timers: Timers,
  end: (reason: ThemisError) => void,
): Pick<Peer, 'name' | 'authorize'> {
  try {
    const { identity, checkExpiry, release } = admitClient(socket, certificates, end);
    socket.once('close', release);
    const name = identityText(identity);
    return {
      name,
      authorize(method) {
        checkExpiry();
        if (mayCall(identity, method)) return;
        const needed = rolesFor(method).join(' and ');
        const advice = needed === '' ? '' : `; it needs a certificate with the role ${needed}`;
        const message = `No role of ${name} allows ${method}${advice}.`;
        throw new ThemisError('THEMIS_PERMISSION_DENIED', message);
      },
    };
  } catch (error) {
    const refusal = new ThemisError('THEMIS_UNAUTHENTICATED', messageOf(error), error);
    // The next connection is judged by the files as they are then.
    const timer = timers.after(limits.certificatePollMs, () => end(refusal));
    socket.once('close', () => timer.cancel());
    return {
      name: null,
      authorize() {
        throw refusal;
      },
    };
  }
}

/** Throws THEMIS_UNAUTHENTICATED unless both TLS and the folder accept the client. */
function admitClient(socket: ByteSocket, certificates: Certificates, lost: PeerLost) {
  const presented = socket instanceof TLSSocket ? presentedByClient(socket) : null;
  if (!(socket instanceof TLSSocket) || presented === null) throw stranger(socket);
  if (!socket.authorized) {
    if (!certificates.isKnown(presented)) throw stranger(socket);
    // Throws a more exact reason, if it has one.
    certificates.identify(presented);
    const why = `is refused by TLS (${socket.authorizationError})`;
    const message = `Certificate ${presented[0].serialNumber} ${why}; "themis cert show" checks it.`;
    throw new ThemisError('THEMIS_UNAUTHENTICATED', message);
  }
  return certificates.admit(presented, lost);
}

function stranger(socket: ByteSocket): ThemisError {
  socket.destroy();
  return new ThemisError('THEMIS_UNAUTHENTICATED', 'The client has no certificate of a known CA.');
}

/** Null for none. Not for a client's socket: `getPeerX509Certificate` empties the chain there. */
function presentedByClient(socket: TLSSocket): Chain | null {
  const peer: PeerCertificate | null = socket.getPeerCertificate(true);
  if (peer?.raw === undefined) return null;
  const [own, ...issuers] = linkedChain(peer);
  // The linked chain may lack intermediates that were sent out of order.
  let sent = socket.getPeerX509Certificate()?.issuerCertificate;
  for (let count = 0; sent !== undefined && count < limits.certificatesInFileMax; count += 1) {
    const { raw } = sent;
    if (!issuers.some((issuer) => issuer.raw.equals(raw))) issuers.push(sent);
    sent = sent.issuerCertificate;
  }
  return [own, ...issuers];
}

/** Node links each certificate to its issuer, and a root to itself. */
function linkedChain(peer: PeerCertificate & Partial<DetailedPeerCertificate>): Chain {
  const issuers = new Set<DetailedPeerCertificate>();
  let next = peer.issuerCertificate;
  while (next !== undefined && !issuers.has(next) && issuers.size < limits.certificatesInFileMax) {
    issuers.add(next);
    next = next.issuerCertificate;
  }
  const parsed = ({ raw }: PeerCertificate): X509Certificate => new X509Certificate(raw);
  return [parsed(peer), ...[...issuers].map(parsed)];
}
