/** Connects the admin API to a node: its store, its certificates and its audit log. */
import type { Socket } from 'node:net';
import { createServer, TLSSocket } from 'node:tls';
import type { NodeHandlers, NodeProcess } from '../../cluster/member/index.ts';
import { certifiedPeer, followCertificates, rolesFor, serverTls } from '../../network/rpc/index.ts';
import type { AuditEntry, CertificateFolder } from '../../network/security/index.ts';
import { hostPortOf, isLoopback, ThemisError } from '../../runtime/base/index.ts';
import type { EventRecorder } from '../../runtime/events/index.ts';
import type { HttpApi, Timers, Timing } from '../../runtime/io/index.ts';
import { listSagas } from '../database/index.ts';
import { AdminApi, type AdminCaller } from './admin-api/admin-api.ts';
import type { AdminNode } from './admin-api/admin-node.ts';

export interface NodeAdminDeps extends Timing {
  readonly node: NodeProcess;
  readonly store: NodeHandlers['store'];
  /** Null: plaintext. */
  readonly certificates: CertificateFolder | null;
  readonly audit: (entry: AuditEntry) => void;
  readonly events: EventRecorder;
}

/** `httpHost`: the host that the HTTP server listens on. */
export function nodeAdmin(deps: NodeAdminDeps, httpHost: string): HttpApi {
  const { node, certificates, timers, audit } = deps;
  const api = new AdminApi({
    node: adminNodeOf(deps),
    timers,
    audit,
    callerOf: (socket) =>
      certificates ? certifiedCaller(socket, certificates, timers) : localCaller(socket),
    isOwnName: (host) => {
      const given = [httpHost, hostPortOf(node.address)?.host];
      if (given.some((own) => own?.toLowerCase() === host)) return true;
      // checkHost throws for a name with a NUL, but no HTTP header can contain one.
      return certificates?.material.chain[0]?.checkHost(host, { subject: 'never' }) !== undefined;
    },
  });
  return { answer: (request) => api.answer(request), secure: certificates && tlsOf(certificates) };
}

function adminNodeOf({ node, store, events, clock }: NodeAdminDeps): AdminNode {
  return {
    clock,
    recorder: events,
    identity: () => node.status(),
    shards: () => node.status().shards.flatMap(({ shard }) => (shard === 0 ? [] : [shard])),
    health: () => node.health(),
    repairCounts: () => node.observer.repairCounts(),
    repair: (request, onChange) => store().blobs.repair(request, onChange),
    transactions: () => store().unfinished.list({ allowEmpty: true }),
    sagas: (limit) => listSagas(store(), limit),
    events: (query) => node.observer.events(query),
  };
}

/** A TLS server without a port: the HTTP server passes it connections that begin with TLS. */
function tlsOf(certificates: CertificateFolder): NonNullable<HttpApi['secure']> {
  return (secured) => {
    const server = createServer(serverTls(certificates), secured);
    server.on('tlsClientError', (_, socket) => socket.destroy());
    // Reloads changed certificates until their folder is closed.
    followCertificates(certificates, server);
    return (socket) => server.emit('connection', socket);
  };
}

function certifiedCaller(
  socket: Socket,
  certificates: CertificateFolder,
  timers: Timers,
): AdminCaller {
  if (socket instanceof TLSSocket && socket.getPeerCertificate()?.raw !== undefined) {
    return certifiedPeer(socket, certificates, timers, () => socket.destroy());
  }
  return {
    name: null,
    authorize(call) {
      const need = `a client certificate with the role ${rolesFor(call).join(' and ')}`;
      const message = `${call} needs ${need}; use https:// on this port, and present one.`;
      throw new ThemisError('THEMIS_UNAUTHENTICATED', message);
    },
  };
}

function localCaller({ remoteAddress = '' }: Socket): AdminCaller {
  const isLocal = isLoopback(remoteAddress.replace(/^::ffff:/, ''));
  return {
    name: isLocal ? 'a local process' : null,
    authorize(call) {
      if (isLocal) return;
      const message = `A node without certificates serves ${call} on loopback only.`;
      throw new ThemisError('THEMIS_PERMISSION_DENIED', message);
    },
  };
}
