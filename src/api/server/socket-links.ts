/** Links between nodes that are processes of their own: one server, and a channel to each node. */

import type { NodeHandlers, NodeLinks } from '../../cluster/member/index.ts';
import type { CallFailure } from '../../network/frames/index.ts';
import {
  ClientShares,
  type LoopTiming,
  type ResourceBounds,
  within,
} from '../../network/resilience/index.ts';
import {
  auditing,
  callMetrics,
  type Dial,
  failureLog,
  fullText,
  healthService,
  type Interceptor,
  leaseService,
  MetadataClient,
  metadataService,
  PeerNetwork,
  RpcClient,
  RpcServer,
  reflectionService,
  refusalOf,
  ServingStatus,
  sessionGuard,
  shardingService,
  startOf,
  startText,
  transactionService,
} from '../../network/rpc/index.ts';
import {
  type AuditEntry,
  AuditLog,
  CertificateFolder,
  type CertificateIdentity,
  defineCertificateGauges,
  urisOf,
} from '../../network/security/index.ts';
import type { NodeAddresses, NodeStart } from '../../protocols/metadata/index.ts';
import { assert, hostPortOf, isThemisError, must } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { EventRecorder } from '../../runtime/events/index.ts';
import type {
  BackgroundFiles,
  ConnectionBounds,
  FramePort,
  Network,
  ServeBytes,
} from '../../runtime/io/index.ts';
import { isGivenUp, type KindNumber, kinds } from '../../runtime/slo/index.ts';
import { type Counter, MetricsArena } from '../../runtime/telemetry/index.ts';
import { arenaText } from '../../store/core/index.ts';
import { leaseHandlers } from './lease-handlers.ts';
import type { NodeAdminDeps } from './node-admin.ts';
import { dataHandlers } from './sharding-handlers.ts';
import { transactionHandlers } from './transaction-handlers.ts';

export interface SocketLinksOptions extends LoopTiming {
  /** Where administrative calls are logged. */
  readonly auditPath: string;
  /** Null: plaintext. */
  readonly certificates: string | null;
  readonly callFailed: (failure: CallFailure) => void;
  readonly files: BackgroundFiles;
  readonly events?: EventRecorder;
  /** Limits on connections. The default assumes ample file descriptors. */
  readonly bounds?: ConnectionBounds;
  /** Default: the bounds of the table of shared resources. */
  readonly resourceBounds?: ResourceBounds;
  /** Default: sockets of this machine. */
  readonly dial?: Dial;
  readonly serve?: ServeBytes;
}

/** Invariant: it listens once, and all its connections use one folder of certificates. */
export class SocketLinks implements NodeLinks {
  readonly shares: ClientShares;
  readonly #options: SocketLinksOptions;
  readonly #certificates: CertificateFolder | null;
  readonly #client: RpcClient;
  readonly #audit: AuditLog;
  readonly #network: PeerNetwork;
  readonly #health = new ServingStatus();
  readonly #arena = new MetricsArena();
  readonly #showCertificates: (() => void) | null;
  readonly #refused: Counter;
  #refusalReportedMs = Number.NEGATIVE_INFINITY;
  #server: RpcServer | null = null;
  #handlers: NodeHandlers | null = null;
  #places: NodeAddresses | null = null;

  static async open(options: SocketLinksOptions): Promise<SocketLinks> {
    const { certificates: path, clock, timers, files, events } = options;
    const clientExpires = (sentence: string): void => {
      events?.record('warn', 'client certificate expires', sentence);
    };
    const certificates =
      path === null
        ? null
        : await CertificateFolder.open({ path, kind: 'node', files, clock, timers, clientExpires });
    return new SocketLinks(options, certificates);
  }

  private constructor(options: SocketLinksOptions, certificates: CertificateFolder | null) {
    const { timers, clock, files, auditPath, dial, bounds, resourceBounds } = options;
    const connections = within(bounds?.rpcClients ?? limits.rpcConnectionsMax);
    this.shares = new ClientShares(options, { connections, ...resourceBounds });
    const client = new RpcClient({ certificates, timers, dial, keepsRefused: true });
    this.#options = options;
    this.#certificates = certificates;
    this.#client = client;
    this.#showCertificates = certificates && defineCertificateGauges(this.#arena, certificates);
    this.#refused = this.#arena.counter(
      'themis_rpc_connections_refused_total',
      'Connections that this node did not accept: too many at once, or no file descriptor left.',
    );
    this.#audit = new AuditLog({ path: auditPath, files, clock });
    if (certificates !== null && options.events) recordCertificates(certificates, options.events);
    const places = (): NodeAddresses => must(this.#places, 'a node that is called has a network');
    this.#network = new PeerNetwork({ client, timers, places, isExpired: () => this.isExpired() });
  }

  /** The parts that the admin API shares with the gRPC server. Call it after `listen`. */
  get forAdmin(): Pick<NodeAdminDeps, 'store' | 'certificates' | 'audit'> {
    const { store } = must(this.#handlers, 'the node listens');
    return { store, certificates: this.#certificates, audit: (entry) => this.audit(entry) };
  }

  get numberNamed(): number | null {
    const identity = this.#certificates?.material.identity;
    if (identity?.kind !== 'node' || identity.numbers.size !== 1) return null;
    return [...identity.numbers][0] ?? null;
  }

  async listen(address: string, handlers: NodeHandlers): Promise<string> {
    const { host, port } = must(hostPortOf(address), 'the address was checked');
    const { clock, timers, callFailed, serve, bounds } = this.#options;
    assert(this.#server === null, 'a node listens once');
    this.#handlers = handlers;
    const methods = [
      ...metadataService(handlers),
      ...shardingService({
        ...dataHandlers(handlers.store, clock, timers),
        status: handlers.status,
        session: (messages, call) => {
          handlers.session(messages, sessionGuard(call, this.#audit), startOf(call.start));
        },
      }),
      ...transactionService(transactionHandlers(handlers.store, clock)),
      ...leaseService(leaseHandlers(handlers, clock, timers)),
      ...this.#network.methods,
    ];
    methods.push(...healthService(this.#health, methods));
    methods.push(...reflectionService(methods));
    this.#server = await RpcServer.listen({
      host,
      port,
      certificates: this.#certificates,
      serve,
      bounds,
      shares: this.shares,
      clock,
      timers,
      interceptors: [
        callMetrics(this.#arena, methods),
        auditing(this.#audit),
        failureLog(clock, callFailed),
        givenUpCalls(handlers.store),
      ],
      methods,
      refused: () => this.#noteRefusal(),
    });
    return port === 0 ? address.replace(/0$/, String(this.#server.port)) : address;
  }

  callsOf(address: string): MetadataClient {
    return new MetadataClient(this.#client.shared(address));
  }

  openSession(address: string, self?: NodeStart, client?: CertificateIdentity): FramePort {
    const relayed = client && urisOf(client).join(' ');
    return this.#client.shared(address).openSession(self && startText(self), relayed);
  }

  network(places: NodeAddresses): Network {
    this.#places = places;
    return this.#network;
  }

  requireNumber(node: number): void {
    this.#certificates?.requireNode(node);
  }

  audit(entry: AuditEntry): void {
    this.#audit.record(entry);
  }

  findings(): string[] {
    return [...(this.#certificates?.findings() ?? []), ...this.#audit.findings()];
  }

  refusalOf(address: string, error: unknown): string | null {
    return refusalOf(address, error);
  }

  isExpired(): boolean {
    return (this.#certificates?.expirySeconds() ?? 1) <= 0;
  }

  metricsText(): Promise<string> {
    this.#showCertificates?.();
    return arenaText(this.#arena);
  }

  setServing(isServing: boolean): void {
    this.#health.isServing = isServing;
  }

  async finishCalls(waitMs: number): Promise<void> {
    await this.#server?.finishCalls(waitMs);
  }

  async close(): Promise<void> {
    this.#client.close();
    await this.#server?.stop();
    this.#certificates?.close();
    await this.#audit.flush();
  }

  #noteRefusal(): void {
    const { bounds, clock, events } = this.#options;
    this.#refused.inc();
    const nowMs = clock.monotonicMs();
    if (bounds === undefined || nowMs - this.#refusalReportedMs < limits.rpcRefusalReportMs) return;
    this.#refusalReportedMs = nowMs;
    events?.record('warn', 'connections refused', fullText(bounds), { bound: bounds.rpcClients });
  }
}

/** Records an event whenever the node reloads its certificate or its trust files. */
function recordCertificates(certificates: CertificateFolder, events: EventRecorder): void {
  let inUse = certificates.material;
  certificates.onChange(() => {
    const before = inUse;
    inUse = certificates.material;
    const { path, chain, expiresMs } = inUse;
    const serial = chain[0]?.serialNumber ?? '';
    if (serial === before.chain[0]?.serialNumber) {
      const message = `The CAs, identities or revocations beside ${path} have changed.`;
      events.record('info', 'trust changed', message, { path });
      return;
    }
    const expires = new Date(expiresMs).toISOString();
    const message = `The certificate ${path} was replaced; ${serial} is valid until ${expires}.`;
    events.record('info', 'certificate replaced', message, { path, serial, expires });
  });
}

const kindsByMethod: ReadonlyMap<string, KindNumber> = new Map([
  ['ShardingService/Get', kinds.read],
  ['ShardingService/Put', kinds.write],
  ['ShardingService/Delete', kinds.write],
  ['ShardingService/Batch', kinds.write],
  ['ShardingService/Scan', kinds.scan],
  ['TransactionService/Read', kinds.read],
  ['TransactionService/Write', kinds.transaction],
  ['LeaseService/Write', kinds.transaction],
]);

/**
 * Counts the gRPC calls that ended without a replica's answer, as a client counts its own. Nothing
 * is counted while `store` throws, during the start and after the stop.
 */
function givenUpCalls(store: () => { gaveUp(kind: KindNumber): void }): Interceptor {
  return {
    end: ({ path }, _status, error) => {
      if (!isThemisError(error)) return;
      const kind = kindsByMethod.get(path.slice(path.lastIndexOf('.') + 1));
      if (kind === undefined || !isGivenUp(kind, error)) return;
      try {
        store().gaveUp(kind);
      } catch (refusal) {
        if (!isThemisError(refusal)) throw refusal;
      }
    },
  };
}
