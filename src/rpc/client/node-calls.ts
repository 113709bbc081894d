/**
 * Calls to the nodes of a cluster: finds the nodes, chooses one for each call, keeps connections.
 *
 *   Discovery -> Balancer -> PeerCalls (deadline, retries, hedges, breakers) -> ConnectionPool
 */
import { hostPortOf, isLoopback, isThemisError, ThemisError } from '../../base/index.js';
import {
  Balancer,
  type BalancerName,
  Discovery,
  type Endpoint,
  type ResolverDeps,
  resolverOf,
} from '../../discovery/index.js';
import type { Clock, Random } from '../../io/index.js';
import {
  type CallAttempt,
  ConnectionPool,
  Deadline,
  defineCallMetrics,
  definePoolMetrics,
  type MethodClass,
  PeerCalls,
} from '../../resilience/index.js';
import type { MetricsArena } from '../../telemetry/index.js';
import type { RpcChannel } from './rpc-channel.js';
import { RpcClient, type RpcClientOptions } from './rpc-client.js';

export interface NodeCallsOptions extends ResolverDeps, RpcClientOptions {
  /** Addresses of nodes, or one source of them (discovery/resolver-of.ts). */
  readonly places: readonly string[];
  readonly balancer: BalancerName;
  /** Nodes in this zone come first; null for a client without a zone. */
  readonly zone: string | null;
  readonly clock: Clock;
  readonly random: Random;
  readonly arena: MetricsArena;
  /** Keeps the process alive until the returned function is called. */
  readonly hold: () => () => void;
}

export interface NodeCall<T> {
  readonly methods: MethodClass;
  readonly timeoutMs: number;
  readonly send: (channel: RpcChannel, attempt: CallAttempt) => Promise<T>;
}

export class NodeCalls {
  readonly #clock: Clock;
  readonly #isEncrypted: boolean;
  readonly #balancer: Balancer;
  /** For calls over other connections to the same nodes: retries and breakers are shared. */
  readonly peers: PeerCalls;
  readonly #pool: ConnectionPool<RpcChannel>;
  readonly #discovery: Discovery;
  #found: readonly Endpoint[] = [];
  #named: readonly Endpoint[] = [];

  /** Rejects with THEMIS_CONFIG_INVALID, or why no node could be found. */
  static async open(options: NodeCallsOptions): Promise<NodeCalls> {
    const calls = new NodeCalls(options);
    const release = options.hold();
    try {
      await calls.#discovery.start();
      return calls;
    } catch (error) {
      await calls.close(0);
      throw error;
    } finally {
      release();
    }
  }

  private constructor(options: NodeCallsOptions) {
    const { arena, balancer, certificates, clock, hold, places, random, timers, zone } = options;
    const resolver = resolverOf(places, options);
    const client = new RpcClient(options);
    this.#clock = clock;
    this.#isEncrypted = certificates !== null;
    const metrics = defineCallMetrics(arena);
    this.peers = new PeerCalls({ clock, timers, random, metrics, hold });
    this.#balancer = new Balancer({ name: balancer, zone, clock, random: random.stream('nodes') });
    this.#discovery = new Discovery({
      resolver,
      timers,
      random: random.stream('discovery'),
      found: (endpoints) => {
        this.#found = endpoints;
        this.#choose();
      },
    });
    this.#pool = new ConnectionPool({
      clock,
      timers,
      metrics: definePoolMetrics(arena),
      open: (address) => client.channel(address),
    });
  }

  /** The nodes that the cluster names. */
  update(nodes: readonly Endpoint[]): void {
    this.#named = nodes;
    this.#choose();
  }

  /** Rejects as PeerCalls does. */
  async run<T>({ methods, timeoutMs, send }: NodeCall<T>): Promise<T> {
    const deadline = Deadline.after(this.#clock, timeoutMs);
    try {
      return await this.peers.run({
        methods,
        deadline,
        peers: this.#balancer,
        send: (attempt) => this.#sendTo(attempt, send),
      });
    } catch (error) {
      if (isThemisError(error, 'THEMIS_UNAVAILABLE')) this.#discovery.refresh();
      throw error;
    }
  }

  /** Resolves when the calls in flight have ended, or after `timeoutMs`. */
  close(timeoutMs: number): Promise<void> {
    this.#discovery.stop();
    return this.#pool.drain(Deadline.after(this.#clock, timeoutMs));
  }

  /** Keeps discovered nodes alongside those that the cluster listed, which may all be gone. */
  #choose(): void {
    const all = [...this.#found, ...this.#named];
    this.#balancer.update([...new Map(all.map((node) => [node.address, node])).values()]);
  }

  async #sendTo<T>(attempt: CallAttempt, send: NodeCall<T>['send']): Promise<T> {
    if (!this.#isEncrypted) checkLoopback(attempt.peer);
    const lease = await this.#pool.lease(attempt.peer, attempt.deadline);
    let isLate = false;
    try {
      return await send(lease.connection, attempt);
    } catch (error) {
      // Late enough for another node to answer first, or for the caller to give up.
      isLate = attempt.isAborted || isThemisError(error, 'THEMIS_DEADLINE_EXCEEDED');
      throw error;
    } finally {
      lease.release(isLate);
    }
  }
}

/** A name may later resolve to another host, and only loopback is called without encryption. */
function checkLoopback(address: string): void {
  if (isLoopback(hostPortOf(address)?.host ?? '')) return;
  const message = `${address} would be called without encryption; give certificates.`;
  throw new ThemisError('THEMIS_CONFIG_INVALID', message);
}
