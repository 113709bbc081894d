/**
 * Asks any node for a description of its cluster.
 *
 *   Discovery -> Balancer -> PeerCalls (deadline, retries, hedges, breakers) -> channel
 */
import { hostPortOf, isLoopback, isThemisError, ThemisError } from '../base/index.js';
import { type BalancerName, limits } from '../config/index.js';
import {
  Balancer,
  Discovery,
  type Endpoint,
  type ResolverDeps,
  resolverOf,
} from '../discovery/index.js';
import type { Clock, Random, Timers } from '../io/index.js';
import { Deadline, type PeerCalls } from '../resilience/index.js';
import type { ClusterDescription } from './cluster-tracker.js';

export interface NodeFinderDeps extends ResolverDeps {
  /** Addresses of nodes, or one source of them (discovery/resolver-of.ts). */
  readonly places: readonly string[];
  readonly balancer: BalancerName;
  /** Nodes in this zone come first; null for a client without a zone. */
  readonly zone: string | null;
  readonly isEncrypted: boolean;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly peers: PeerCalls;
  readonly ask: (address: string, signal: AbortSignal) => Promise<ClusterDescription>;
}

export class NodeFinder {
  readonly #deps: NodeFinderDeps;
  readonly #balancer: Balancer;
  readonly #discovery: Discovery;
  #given: readonly Endpoint[] = [];
  #cluster: ClusterDescription | null = null;
  #isClosed = false;

  /** Throws THEMIS_CONFIG_INVALID. */
  constructor(deps: NodeFinderDeps) {
    const { balancer: name, clock, places, random, timers, zone } = deps;
    this.#deps = deps;
    this.#balancer = new Balancer({ name, zone, clock, random: random.stream('nodes') });
    this.#discovery = new Discovery({
      resolver: resolverOf(places, deps),
      timers,
      random: random.stream('discovery'),
      found: (endpoints) => {
        this.#given = endpoints;
        this.#choose();
      },
    });
  }

  /** The addresses that the places stand for now. */
  get given(): string[] {
    return this.#given.map(({ address }) => address);
  }

  /** Rejects with the reason why the places list no node. */
  start(): Promise<void> {
    return this.#discovery.start();
  }

  /** From now on the nodes of this cluster are asked, too, and answers of others are refused. */
  update(cluster: ClusterDescription): void {
    this.#cluster = cluster;
    this.#choose();
  }

  /** Rejects as PeerCalls does. */
  async describe(): Promise<ClusterDescription> {
    const { peers, clock } = this.#deps;
    try {
      return await peers.run({
        deadline: Deadline.after(clock, limits.clientDescribeMs),
        peers: this.#balancer,
        send: ({ peer, signal }) => this.#ask(peer, signal),
      });
    } catch (error) {
      if (isThemisError(error, 'THEMIS_UNAVAILABLE')) this.#discovery.refresh();
      throw error;
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#discovery.stop();
  }

  async #ask(address: string, signal: AbortSignal): Promise<ClusterDescription> {
    if (this.#isClosed) throw new ThemisError('THEMIS_CLOSED', 'The client was closed.');
    if (!this.#deps.isEncrypted) checkLoopback(address);
    const found = await this.#deps.ask(address, signal);
    if (found.clusterId === (this.#cluster ?? found).clusterId) return found;
    throw new ThemisError('THEMIS_UNAVAILABLE', `${address} belongs to another cluster.`);
  }

  /** Keeps the given nodes alongside those that the cluster listed, which may all be gone. */
  #choose(): void {
    const listed = (this.#cluster?.nodes ?? []).filter(({ address }) => {
      return this.#deps.isEncrypted || isLocal(address);
    });
    const all = [...this.#given, ...listed];
    this.#balancer.update([...new Map(all.map((node) => [node.address, node])).values()]);
  }
}

function isLocal(address: string): boolean {
  return isLoopback(hostPortOf(address)?.host ?? '');
}

/** Throws THEMIS_CONFIG_INVALID for a node on another machine, which needs certificates. */
export function checkLoopback(address: string): void {
  if (isLocal(address)) return;
  const message = `${address} would be called without encryption; give certificates.`;
  throw new ThemisError('THEMIS_CONFIG_INVALID', message);
}
