/** The store behind `connect`: a router whose shards are all in other processes. */

import {
  DirectorySlots,
  eraseNodes,
  RoutedStore,
  ShardLeader,
} from '../../cluster/router/index.ts';
import type { CallPolicy } from '../../network/resilience/index.ts';
import {
  type CertificateFolder,
  type CertificateIdentity,
  Confinement,
  defineCertificateGauges,
} from '../../network/security/index.ts';
import {
  askReport,
  givenUpSender,
  notRelayed,
  type RemoteNode,
  type RemoteShard,
  simultaneous,
} from '../../network/session/index.ts';
import { groupOf, readSlots, type SlotMap, type Welcome } from '../../protocols/metadata/index.ts';
import { defineSagaMetrics, ReportedSagas } from '../../protocols/saga/index.ts';
import { defineConflicts } from '../../protocols/transaction/index.ts';
import {
  fellSilent,
  harmless,
  isThemisError,
  must,
  ThemisError,
  type ThemisEvent,
} from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { EventQuery } from '../../runtime/events/index.ts';
import { within } from '../../runtime/io/index.ts';
import type { Kernel } from '../../runtime/kernel/index.ts';
import { GivenUpCalls, type Measurements, type SloQuestion } from '../../runtime/slo/index.ts';
import type { Counter, Gauge, MetricsArena, Scrape } from '../../runtime/telemetry/index.ts';
import type { UploadDeps } from '../../storage/blob/index.ts';
import type { StoreCursor } from '../../storage/state/index.ts';
import {
  decodeRestore,
  ErasureWaits,
  type Health,
  type NodeAnswer,
  type ReadPoint,
  refuseHalfRestored,
  requireErased,
  restoreKey,
  type ShardService,
  type StoreStatus,
} from '../../store/contract/index.ts';
import { arenaText, scrapeOf } from '../../store/core/index.ts';
import { judge } from '../../store/health/index.ts';
import { type BoundedKind, CallTimeout } from './call-timeout.ts';
import { ClusterAccess, type ClusterAccessDeps } from './cluster-access.ts';
import { reportOf, statusOf } from './cluster-report.ts';
import type { ClusterTracker } from './cluster-tracker.ts';
import { type NearReadsDeps, nearReads } from './near-reads.ts';
import { NodeClock } from './node-clock.ts';
import type { NodeFinder } from './node-finder.ts';

export interface ClientStoreDeps extends Omit<ClusterAccessDeps, 'cluster' | 'lost'>, UploadDeps {
  readonly view: ClusterTracker;
  /** Monotonic time at which the first description of `view` was requested. */
  readonly askedMs?: number;
  /** Aborts `open`. */
  readonly signal?: AbortSignal;
  readonly kernel: Kernel;
  readonly policy: CallPolicy;
  /** Metrics of this client; each node serves its own. */
  readonly arena: MetricsArena;
  /** Null: plaintext. */
  readonly certificates: CertificateFolder | null;
  readonly finder?: Pick<NodeFinder, 'caveats'>;
  /** See ConnectOptions. */
  readonly timeoutMs?: number | undefined;
  readonly restoring?: boolean;
  /** Closes the transport of the sessions. */
  readonly close: () => Promise<void>;
  /** Null: the leader of a shard answers all reads. */
  readonly near: NearReadsDeps | null;
}

interface ClientParts {
  readonly access: ClusterAccess;
  readonly sessionMetrics: SessionMetrics;
  readonly metadata: ShardLeader;
  readonly source: DirectorySlots;
}

type TimedMethod = 'getMany' | 'hasMany' | 'stat' | 'put' | 'delete' | 'write' | 'query';
type ArgumentsOf<Method extends TimedMethod | 'iterate'> = Parameters<RoutedStore[Method]>;

export class ClientStore extends RoutedStore {
  readonly expiryClock: NodeClock;
  readonly calls: GivenUpCalls;
  readonly #deps: ClientStoreDeps;
  readonly #access: ClusterAccess;
  readonly #sessionMetrics: SessionMetrics;
  readonly #showCertificates: (() => void) | null;
  readonly #metadata: ShardLeader;
  readonly #timeout: CallTimeout | null;
  readonly #sagaMeter: ReportedSagas;

  /** Throws THEMIS_UNAVAILABLE when no replica of the metadata shard answers. */
  static async open(deps: ClientStoreDeps): Promise<ClientStore> {
    const { timers, keepAlive, view, policy } = deps;
    const sessionMetrics = new SessionMetrics(deps.arena);
    const access = new ClusterAccess({
      ...deps,
      cluster: () => view.newest,
      lost: (error) => {
        view.refresh();
        sessionMetrics.lost(error);
      },
    });
    const metadata = new ShardLeader({
      group: 0,
      services: () => access.services(0),
      timers,
      keepAlive,
      policy,
      leaderWaitMs: limits.leaderWaitMs,
      leaderMissing: () => view.refresh(),
    });
    const beganMs = deps.clock.monotonicMs();
    const close = (): void => {
      metadata.close();
      access.close();
    };
    deps.signal?.addEventListener('abort', close);
    try {
      deps.signal?.throwIfAborted();
      // Behind a forward, the search for the leaders also finds the routes to them.
      const welcome = access.hasForwards ? undefined : view.newest.welcome;
      const { isRestoring = false } = view.newest;
      const slots = welcome?.slots ?? (await firstSlots(metadata, deps.slackMs?.() ?? 0));
      const source = new DirectorySlots(metadata, slots);
      const store = new ClientStore(deps, { access, sessionMetrics, metadata, source });
      if (welcome === undefined) await store.#askShards(beganMs, isRestoring);
      else store.#accept(welcome);
      return store;
    } catch (error) {
      close();
      throw error;
    } finally {
      deps.signal?.removeEventListener('abort', close);
    }
  }

  private constructor(
    deps: ClientStoreDeps,
    { access, sessionMetrics, metadata, source }: ClientParts,
  ) {
    const { kernel, clock, timers, keepAlive, view, policy, arena, timeoutMs } = deps;
    const timeout = timeoutMs === undefined ? null : new CallTimeout(timers, timeoutMs);
    const services = (shard: number): RemoteShard[] => access.services(shard);
    const readNear = deps.near && nearReads(deps.near, access);
    const sagaMeter = new ReportedSagas(defineSagaMetrics(arena), timers, async (events) => {
      const all = access.nodes();
      const node = all.find(({ state }) => state !== 'closed') ?? all[0];
      await node?.countSagas(events);
    });
    const ask = () => access.nodes().map((node) => node.wallClock());
    const expiryClock = new NodeClock({ clock, timers, ask });
    super({
      kernel,
      spool: deps.spool,
      clock,
      expiryClock,
      timers,
      keepAlive,
      policy,
      leaderWaitMs: timeout?.leaderWaitMs ?? limits.leaderWaitMs,
      clusterId: view.newest.clusterId,
      services,
      source,
      leaderMissing: () => view.refresh(),
      form: 'client',
      owner: ownerOf(deps.certificates),
      readNear,
      sagaMeter,
      conflicted: defineConflicts(arena),
    });
    this.#deps = deps;
    this.#access = access;
    this.#sessionMetrics = sessionMetrics;
    this.#showCertificates = deps.certificates && defineCertificateGauges(arena, deps.certificates);
    this.#metadata = metadata;
    this.#timeout = timeout;
    this.expiryClock = expiryClock;
    this.#sagaMeter = sagaMeter;
    this.calls = new GivenUpCalls(
      timers,
      givenUpSender(() => access.nodes()),
    );
  }

  override get(key: Uint8Array, snapshot?: number): Promise<Buffer | undefined> {
    return this.bounded(super.get(key, snapshot), 'read');
  }

  override getMany(...taken: ArgumentsOf<'getMany'>): ReturnType<RoutedStore['getMany']> {
    return this.bounded(super.getMany(...taken), 'read');
  }

  /** Also bounds `has`. */
  override hasMany(...taken: ArgumentsOf<'hasMany'>): Promise<boolean[]> {
    return this.bounded(super.hasMany(...taken), 'read');
  }

  override stat(...taken: ArgumentsOf<'stat'>): ReturnType<RoutedStore['stat']> {
    return this.bounded(super.stat(...taken), 'read');
  }

  override put(...taken: ArgumentsOf<'put'>): Promise<void> {
    return this.bounded(super.put(...taken));
  }

  override delete(...taken: ArgumentsOf<'delete'>): Promise<void> {
    return this.bounded(super.delete(...taken));
  }

  override write(...taken: ArgumentsOf<'write'>): Promise<void> {
    return this.bounded(super.write(...taken));
  }

  override query(...taken: ArgumentsOf<'query'>): boolean | Promise<boolean> {
    const answered = super.query(...taken);
    return typeof answered === 'boolean' ? answered : this.bounded(answered, 'read');
  }

  override iterate(...taken: ArgumentsOf<'iterate'>): StoreCursor {
    const cursor = super.iterate(...taken);
    return this.#timeout?.ofCursor(cursor) ?? cursor;
  }

  async status(): Promise<StoreStatus> {
    return statusOf(await this.#reports());
  }

  async health(): Promise<Health> {
    const answers = await this.#reports();
    const health = judge(reportOf(this.#deps.view.newest, answers));
    // Caveats, so that the verdict of a cluster is the same for all its clients.
    const own = [
      ...(this.#deps.certificates?.findings() ?? []),
      ...(this.#deps.finder?.caveats ?? []),
    ];
    return { ...health, caveats: [...health.caveats, ...own.map((one) => `This client: ${one}`)] };
  }

  async events(query: EventQuery): Promise<ThemisEvent[]> {
    await this.#deps.view.update();
    return (await this.#access.events(query)).events;
  }

  metrics(): Promise<string> {
    this.#updateGauges();
    return arenaText(this.#deps.arena);
  }

  async scrape(): Promise<Scrape> {
    this.#updateGauges();
    return scrapeOf(this.#deps.arena);
  }

  async observe(question: SloQuestion): Promise<Measurements> {
    const { timers, view, slackMs } = this.#deps;
    const flushed = within(timers, limits.sloGivenUpWaitMs, this.calls.flush());
    // Nodes may have joined since the last refresh.
    await Promise.all([
      flushed,
      within(timers, limits.leaderChangeMs + (slackMs?.() ?? 0), view.update()),
    ]);
    return this.#access.observe(question);
  }

  /** Snapshots the known nodes, and then any nodes that have joined since the last refresh. */
  async takeSnapshot(): Promise<void> {
    const known = this.#access.nodes('direct');
    await Promise.all(known.map(takeSnapshotAt));
    await this.#deps.view.update();
    const isNew = ({ number }: RemoteNode): boolean => known.every((one) => one.number !== number);
    await Promise.all(this.#access.nodes('direct').filter(isNew).map(takeSnapshotAt));
  }

  async erase(): Promise<void> {
    await this.#deps.view.update();
    const nodes = this.#access.nodes('direct');
    requireErased(await eraseNodes({ nodes, waits: new ErasureWaits(this.#deps) }));
  }

  override async close(): Promise<void> {
    await Promise.all([super.close(), this.#sagaMeter.flush()]);
    await within(this.#deps.timers, limits.sloGivenUpWaitMs, this.calls.close());
    this.#metadata.close();
    this.#access.close();
    this.#deps.view.close();
    await this.#deps.close();
  }

  bounded<T>(call: Promise<T>, kind: BoundedKind = 'write'): Promise<T> {
    return this.#timeout?.of(call, kind) ?? call;
  }

  #updateGauges(): void {
    this.#sessionMetrics.count(this.#access.sessionStates());
    this.#showCertificates?.();
  }

  #accept({ leaders, wallMs }: Welcome): void {
    const nodes = new Map(leaders.map(({ shard, node }) => [shard, node]));
    for (const leader of [this.#metadata, ...this.leaders]) {
      leader.suggest(nodes.get(groupOf(leader.group)));
    }
    this.expiryClock.guess(wallMs, this.#deps.askedMs ?? Number.NEGATIVE_INFINITY);
  }

  /** Replaces a node's welcome. Throws THEMIS_RESTORE_UNFINISHED. */
  async #askShards(beganMs: number, isRestoring: boolean): Promise<void> {
    const { clock, slackMs, restoring } = this.#deps;
    // Finds the leaders now, so that the first iterator or snapshot starts without a delay.
    // The wait is bounded, because a shard may lack a leader for a long time.
    const leftMs = Math.ceil(limits.clientLeadersMs - (clock.monotonicMs() - beganMs));
    const waitMs = Math.max(leftMs, limits.clientRefreshMs) + (slackMs?.() ?? 0);
    const sought = this.leaders.map((leader) => leader.seek(waitMs));
    await Promise.all([...sought, this.expiryClock.whenSet()]);
    if (restoring === true) return;
    const record = await this.#restoreRecord();
    if (record !== null) return refuseHalfRestored(decodeRestore(record));
    // Otherwise the other shards remain usable.
    if (!isRestoring) return;
    const message = 'A restore into this cluster is awaited or unfinished. Wait for its end.';
    throw new ThemisError('THEMIS_RESTORE_UNFINISHED', message);
  }

  /** Null if its shard does not answer in time. */
  async #restoreRecord(): Promise<Buffer | undefined | null> {
    const { timers, slackMs } = this.#deps;
    const { leader } = this.routeTo(this.shardOf(restoreKey));
    if (leader.current === null) return null;
    // The read follows a transfer of the leadership, as there are many in a new cluster.
    const read = leader.get(restoreKey).catch((error: unknown) => {
      if (!isThemisError(error)) throw error;
      return null;
    });
    return within(timers, limits.clientLeadersMs + (slackMs?.() ?? 0), read, () => null);
  }

  #reports(): Promise<NodeAnswer[]> {
    const first = this.#access.repeatIfRefused(() => this.#firstReports());
    return simultaneous(first, this.#deps.timers, (number) => {
      const node = this.#access.nodes().find((one) => one.number === number);
      return node && askReport(node);
    });
  }

  /** Asks the known nodes while the list of nodes is refreshed, and then any new nodes. */
  async #firstReports(): Promise<NodeAnswer[]> {
    const asked = new Map(this.#access.nodes().map((node) => [node, askReport(node)]));
    const failure = await this.#deps.view.update();
    const all = this.#access.nodes().map((node) => asked.get(node) ?? askReport(node));
    const answers = await Promise.all(all);
    // If every node refuses the certificate, the cluster must not be reported as down.
    const isRefused = failure?.code === 'THEMIS_UNAUTHENTICATED';
    if (isRefused && answers.every(({ report }) => report === null)) throw failure;
    return answers;
  }
}

/** Outlasts a confinement, because connections with the former certificate stay open. */
function ownerOf(certificates: CertificateFolder | null): () => string {
  let known: CertificateIdentity | undefined;
  let owner = '';
  return () => {
    const identity = certificates?.material.identity;
    if (identity !== undefined && identity !== known)
      owner = Confinement.of(identity)?.owner ?? owner;
    known = identity;
    return owner;
  };
}

function takeSnapshotAt(node: RemoteNode): Promise<void> {
  return node.takeSnapshot().catch((error: unknown) => {
    const isUnsent = isThemisError(error, 'THEMIS_UNAVAILABLE') && error.hints.wasSent === false;
    throw isUnsent ? notRelayed(node.number, error) : error;
  });
}

/**
 * Reads the slot map at the leader of the metadata shard, or at any replica if there is no leader.
 * An outdated map is safe: shards refuse calls made with it. Throws THEMIS_UNAVAILABLE.
 */
async function firstSlots(metadata: ShardLeader, slackMs: number): Promise<SlotMap> {
  if (!(await metadata.seek(limits.clientLeadersMs + slackMs))) {
    const applied = metadata.services.map(async (service) => {
      return (await slotsAt(service, { kind: 'applied', from: 1 })) ?? Promise.reject();
    });
    const slots = await Promise.any(applied).catch(harmless('the next read reports the cause'));
    if (slots !== undefined) return slots;
  }
  const slots = await metadata.read((service) => slotsAt(service, { kind: 'newest' }));
  return must(slots, 'a cluster that answers has a map');
}

function slotsAt(service: ShardService, at: ReadPoint): Promise<SlotMap | null> {
  return readSlots(async (key) => (await service.getMany([key], at))[0]);
}

/** Metrics of a client's sessions. They have no label for the node: there may be many. */
class SessionMetrics {
  readonly #gauges: ReadonlyMap<string, Gauge>;
  readonly #hung: Counter;

  constructor(arena: MetricsArena) {
    const gaugeOf = (state: string): [string, Gauge] => {
      return [state, arena.gauge('themis_rpc_connections', 'Connections to peers.', { state })];
    };
    this.#gauges = new Map(['idle', 'busy'].map(gaugeOf));
    this.#hung = arena.counter(
      'themis_rpc_connections_hung_total',
      'Connections closed because the peer did not answer on them.',
    );
  }

  count(states: readonly string[]): void {
    for (const [state, gauge] of this.#gauges)
      gauge.set(states.filter((one) => one === state).length);
  }

  lost(error: unknown): void {
    if (fellSilent(error)) this.#hung.inc();
  }
}
