/**
 * Mutual TLS 1.3 with a folder of certificates. New connections use replaced files, and open
 * connections are closed when their peer is no longer acceptable.
 *
 * A resumed session is checked like a new one: each side stores the chain of the full handshake and
 * verifies it again. Any change of the files invalidates all session tickets, so that OpenSSL
 * verifies the chain again, too.
 */
import { X509Certificate } from 'node:crypto';
import {
  type ConnectionOptions,
  createSecureContext,
  type DetailedPeerCertificate,
  type PeerCertificate,
  type SecureContext,
  type Server,
  TLSSocket,
  type TlsOptions,
} from 'node:tls';
import { evictOldest, messageOf, must, ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { ByteSocket, Timers } from '../../runtime/io/index.ts';
import {
  type CertificateFolder,
  type CertificateIdentity,
  type Chain,
  Confinement,
  hasRight,
  identityText,
  type PeerLost,
  rolesIn,
  tlsContextOf,
} from '../security/index.ts';
import { authorizeConfined, rightOf } from './method-rights.ts';
import { ResumedChains } from './resumed-chains.ts';
import type { CallerStanding, Peer } from './server-stream.ts';

export type Certificates = Pick<
  CertificateFolder,
  'material' | 'identify' | 'admit' | 'isKnown' | 'onChange'
>;

/** The TLS options of one connection to a node. */
export type DialledTls = Pick<
  ConnectionOptions,
  'secureContext' | 'checkServerIdentity' | 'session'
>;

/** A node's ticket, and the chain that it presented in the full handshake. */
interface NodeTicket {
  readonly session: Buffer;
  readonly chain: Chain;
}

/** The TLS context and session tickets for calls to nodes. Replaced when certificates change. */
export class ClientTls {
  readonly #certificates: Certificates;
  readonly #context: SecureContext;
  /** By address, oldest first. */
  readonly #tickets = new Map<string, NodeTicket>();

  constructor(certificates: Certificates) {
    this.#certificates = certificates;
    this.#context = createSecureContext(tlsContextOf(certificates.material));
  }

  /** The socket is destroyed, with the reason, once the node's certificate is not acceptable. */
  connect<Socket extends ByteSocket>(address: string, dial: (tls: DialledTls) => Socket): Socket {
    const ticket = this.#tickets.get(address);
    const socket = dial({
      secureContext: this.#context,
      checkServerIdentity: (_, server) => this.#refusalOf(linkedChain(server)),
      ...(ticket === undefined ? {} : { session: ticket.session }),
    });
    if (socket instanceof TLSSocket) {
      socket.once('secureConnect', () => this.#follow(socket, address, ticket));
    }
    return socket;
  }

  /** Host names are ignored: the certificate identifies the server, which must be a node. */
  #refusalOf(chain: Chain): Error | undefined {
    try {
      requireNode(this.#certificates.identify(chain).identity);
      return undefined;
    } catch (error) {
      return error instanceof Error ? error : new ThemisError('THEMIS_IO', messageOf(error));
    }
  }

  /** Node does not call `checkServerIdentity` for a resumed session. */
  #follow(socket: TLSSocket, address: string, offered: NodeTicket | undefined): void {
    const lost = (why: Error): void => void socket.destroy(why);
    try {
      const chain = socket.isSessionReused()
        ? must(offered, 'a resumed session was offered').chain
        : linkedChain(socket.getPeerCertificate(true));
      const { identity, release } = this.#certificates.admit(chain, lost);
      socket.once('close', release);
      requireNode(identity);
      socket.on('session', (session) => this.#keep(address, { session, chain }));
    } catch (error) {
      this.#tickets.delete(address);
      lost(new ThemisError('THEMIS_UNAUTHENTICATED', messageOf(error), error));
    }
  }

  #keep(address: string, ticket: NodeTicket): void {
    this.#tickets.delete(address);
    this.#tickets.set(address, ticket);
    evictOldest(this.#tickets, limits.resumedPeersMax);
  }
}

function requireNode({ kind }: CertificateIdentity): void {
  if (kind === 'node') return;
  const message = 'The server has the certificate of a client, not of a node.';
  throw new ThemisError('THEMIS_UNAUTHENTICATED', message);
}

const resumedChains = new WeakMap<Certificates, ResumedChains>();

/** Shared by all servers of these certificates. */
function resumedChainsOf(certificates: Certificates): ResumedChains {
  return resumedChains.getOrInsertComputed(certificates, () => new ResumedChains());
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

/** Makes a server's new connections use current certificates; returns an unsubscribe function. */
export function followCertificates(
  certificates: Certificates,
  server: Pick<Server, 'setSecureContext'>,
): () => void {
  const renew = (): void => server.setSecureContext(tlsContextOf(certificates.material));
  const undos = [certificates.onChange(renew), resumedChainsOf(certificates).onCleared(renew)];
  return () => {
    for (const undo of undos) undo();
  };
}

/**
 * Authenticates the client of a connection after its handshake. `end` is called when its
 * certificate is no longer acceptable. The socket of a client from an unknown CA is destroyed at
 * once. A refused client from a known CA stays connected briefly, so that its calls get the reason.
 */
export function certifiedPeer(
  socket: ByteSocket,
  certificates: Certificates,
  timers: Timers,
  end: (reason: ThemisError) => void,
): Pick<Peer, 'name' | 'fingerprints' | 'confinement' | 'authorize'> & {
  readonly standing: CallerStanding;
} {
  try {
    const { identity, fingerprints, checkExpiry, release } = admitClient(socket, certificates, end);
    socket.once('close', release);
    const name = identityText(identity);
    const confinement = Confinement.of(identity);
    return {
      name,
      confinement,
      fingerprints,
      standing: standingOf(identity),
      authorize(method, right = rightOf(method)) {
        checkExpiry();
        if (hasRight(identity, right)) return;
        if (confinement !== null) return authorizeConfined(confinement, method);
        const needed = rolesIn(right).join(' and ');
        const advice = needed === '' ? '' : `; it needs a certificate with the role ${needed}`;
        const message = `No role of ${name} allows ${method}${advice}.`;
        throw new ThemisError('THEMIS_PERMISSION_DENIED', message);
      },
    };
  } catch (error) {
    const refusal = new ThemisError('THEMIS_UNAUTHENTICATED', messageOf(error), error);
    // Close soon, so that the client reconnects and is checked against the current files.
    const timer = timers.after(limits.certificatePollMs, () => end(refusal));
    socket.once('close', () => timer.cancel());
    return {
      name: null,
      standing: 'client',
      authorize() {
        throw refusal;
      },
    };
  }
}

function standingOf(identity: CertificateIdentity): CallerStanding {
  if (identity.kind === 'node') return 'node';
  return identity.roles.has('admin') ? 'operator' : 'client';
}

/** Throws THEMIS_UNAUTHENTICATED unless both TLS and the folder accept the client. */
function admitClient(socket: ByteSocket, certificates: Certificates, lost: PeerLost) {
  if (!(socket instanceof TLSSocket)) throw stranger(socket);
  const chains = resumedChainsOf(certificates);
  const presented = socket.isSessionReused()
    ? resumedBy(socket, chains)
    : presentedByClient(socket);
  if (presented === null) throw stranger(socket);
  if (!socket.authorized && !certificates.isKnown(presented)) throw stranger(socket);
  // Store the chain of a refused client too: it also has a session ticket.
  chains.add(presented, socket.authorized);
  if (!socket.authorized) {
    // Throws a more exact reason, if it has one.
    certificates.identify(presented);
    const why = `is refused by TLS (${socket.authorizationError})`;
    const message = `Certificate ${presented[0].serialNumber} ${why}; "themis cert show" checks it.`;
    throw new ThemisError('THEMIS_UNAUTHENTICATED', message);
  }
  return certificates.admit(presented, lost, socket.remoteAddress);
}

function stranger(socket: ByteSocket): ThemisError {
  socket.destroy();
  return new ThemisError('THEMIS_UNAUTHENTICATED', 'The client has no certificate of a known CA.');
}

/**
 * The stored chain of a resumed session. Null if the client has no certificate, although Node.js
 * reports such a session as `authorized`.
 */
function resumedBy(socket: TLSSocket, chains: ResumedChains): Chain | null {
  const own = socket.getPeerX509Certificate();
  return own === undefined ? null : chains.of(own, socket.authorized);
}

/**
 * The client's chain, or null. Server side only: on a client's socket, `getPeerX509Certificate`
 * empties the chain.
 */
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
