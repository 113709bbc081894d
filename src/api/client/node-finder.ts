/**
 * Asks any node for a description of its cluster.
 *
 *   Discovery -> Balancer -> PeerCalls (deadline, retries, hedges, breakers) -> channel
 */

import {
  Balancer,
  Discovery,
  type Endpoint,
  type ResolverDeps,
  resolverOf,
} from '../../network/discovery/index.ts';
import { CallAttempt, Deadline, type PeerCalls } from '../../network/resilience/index.ts';
import type { KnownCluster } from '../../network/rpc/index.ts';
import { isPresent } from '../../protocols/metadata/index.ts';
import { hostPortOf, isLoopback, isThemisError, ThemisError } from '../../runtime/base/index.ts';
import { type BalancerName, limits } from '../../runtime/config/index.ts';
import { type Runtime, within } from '../../runtime/io/index.ts';

export interface NodeFinderDeps extends ResolverDeps, Omit<Runtime, 'keepAlive'> {
  /** Addresses of nodes, or one source of them (discovery/resolver-of.ts). */
  readonly places: readonly string[];
  readonly balancer: BalancerName;
  /** Nodes in this zone come first; null for a client without a zone. */
  readonly zone: string | null;
  readonly isEncrypted: boolean;
  readonly peers: PeerCalls;
  /** `isIdOnly`: the caller needs no welcome. */
  readonly ask: (address: string, signal: AbortSignal, isIdOnly?: boolean) => Promise<KnownCluster>;
}

/** The last error of each address that was asked; null if it has not answered. */
type AskedAddresses = Map<string, unknown>;

/** Invariants: after `update`, only answers of that cluster pass. Plaintext stays on loopback. */
export class NodeFinder {
  readonly #deps: NodeFinderDeps;
  readonly #balancer: Balancer;
  readonly #discovery: Discovery;
  #given: readonly Endpoint[] = [];
  /** The given addresses and those that the cluster lists. */
  #addresses: readonly string[] = [];
  #cluster: KnownCluster | null = null;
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
        this.#updateAddresses();
      },
    });
  }

  /** The addresses that `places` currently resolves to. */
  get given(): string[] {
    return this.#given.map(({ address }) => address);
  }

  get caveats(): string[] {
    const { failure } = this.#discovery;
    return failure === null ? [] : [`its search for nodes fails, so it keeps its list. ${failure}`];
  }

  /** Rejects if `places` resolves to no address. */
  start(): Promise<void> {
    return this.#discovery.start();
  }

  /** Adds this cluster's nodes to the addresses, and from now on refuses other clusters. */
  update(cluster: KnownCluster): void {
    this.#cluster = cluster;
    this.#updateAddresses();
  }

  /** Rejects as PeerCalls does. */
  async describe(): Promise<KnownCluster> {
    const { peers, clock } = this.#deps;
    const asked: AskedAddresses = new Map();
    const deadline = new Deadline(clock, limits.clientDescribeMs);
    const usual = peers.run({
      deadline,
      peers: this.#balancer,
      send: (attempt) => this.#askNoting(attempt, asked),
    });
    const found = this.#orAnyOther(usual, asked, deadline);
    try {
      return await (this.#cluster === null ? this.#ofOneCluster(found) : found);
    } catch (error) {
      if (isThemisError(error, 'THEMIS_UNAVAILABLE')) this.#discovery.refresh();
      throw error;
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#discovery.stop();
  }

  /**
   * Asks all given addresses while `first` is pending. Throws THEMIS_CLUSTER_FOREIGN. A silent
   * address gets little time if the cluster lists it, since it is probably a member that is down.
   */
  async #ofOneCluster(first: Promise<KnownCluster>): Promise<KnownCluster> {
    const { ask, timers, isEncrypted } = this.#deps;
    const given = this.given.filter((address) => isEncrypted || isLocal(address));
    if (given.length < 2) return first;
    const answers = new Map<string, KnownCluster>();
    const stop = new AbortController();
    const asked = Promise.allSettled(
      given.map(async (one) => answers.set(one, await ask(one, stop.signal, true))),
    );
    try {
      const cluster = await first;
      const listed = cluster.nodes.filter(isPresent).map(({ address }) => address);
      const isListed = ({ address }: Endpoint): boolean => listed.includes(address);
      const areListed = given.every((address) => listed.includes(address));
      await within(timers, areListed ? limits.listedNodeMs : limits.firstHedgeMs, asked);
      // A copy of all folders has the id of its original, and runs at other addresses.
      const nameOf = ({ clusterId, nodes }: KnownCluster): string => {
        const isElsewhere = nodes.length > 0 && !nodes.some(isListed);
        const isCopy = isElsewhere && clusterId === cluster.clusterId;
        return isCopy ? `another copy of ${clusterId}` : clusterId;
      };
      requireOneCluster(new Map(Array.from(answers, ([one, answer]) => [one, nameOf(answer)])));
      return cluster;
    } finally {
      stop.abort();
    }
  }

  /**
   * Falls back to asking all remaining addresses at once. A new client does so when `usual`
   * fails or is slow: its balancer has no history yet, and retries reach only a few addresses. Any
   * client does so when a node refuses its certificate, since each node has its own trust files.
   */
  async #orAnyOther(
    usual: Promise<KnownCluster>,
    asked: AskedAddresses,
    deadline: Deadline,
  ): Promise<KnownCluster> {
    const { timers } = this.#deps;
    const isNew = this.#cluster === null;
    const first = isNew ? within(timers, 2 * limits.firstHedgeMs, usual, () => null) : usual;
    const early = await first.catch((error: unknown) => {
      if (isRefusal(error) || (isNew && isThemisError(error, 'THEMIS_UNAVAILABLE'))) return null;
      throw error;
    });
    if (early !== null) return early;
    const attempts = this.#addresses
      .filter((one) => !asked.has(one))
      .map((one) => new CallAttempt(one, deadline));
    const others = attempts.map((one) => one.run(timers, () => this.#askNoting(one, asked)));
    try {
      return await Promise.any([usual, ...others]);
    } catch (error) {
      const { errors } = error as AggregateError;
      const other = errors.find((one) => !isThemisError(one, 'THEMIS_UNAVAILABLE'));
      throw refusalAmong(asked) ?? other ?? errors[0];
    } finally {
      for (const attempt of attempts) attempt.abort();
    }
  }

  async #askNoting({ peer, signal }: CallAttempt, asked: AskedAddresses): Promise<KnownCluster> {
    asked.set(peer, null);
    try {
      return await this.#ask(peer, signal);
    } catch (error) {
      if (!signal.aborted && !isSilence(error)) asked.set(peer, error);
      throw error;
    }
  }

  async #ask(address: string, signal: AbortSignal): Promise<KnownCluster> {
    if (this.#isClosed) throw new ThemisError('THEMIS_CLOSED', 'The client was closed.');
    if (!this.#deps.isEncrypted) checkLoopback(address);
    const found = await this.#askUntilAccepted(address, signal);
    if (found.clusterId === (this.#cluster ?? found).clusterId) return found;
    throw new ThemisError('THEMIS_UNAVAILABLE', `${address} belongs to another cluster.`);
  }

  /** A given address may be a load balancer, which leads each new connection to another node. */
  async #askUntilAccepted(address: string, signal: AbortSignal): Promise<KnownCluster> {
    const { given } = this;
    for (let left = given.includes(address) ? limits.refusedTriesMax / given.length : 1; ; left--) {
      try {
        return await this.#deps.ask(address, signal);
      } catch (error) {
        if (!isRefusal(error)) throw error;
        if (left > 1 && !signal.aborted && !this.#isClosed) continue;
        throw new ThemisError(error.code, `${address}: ${error.message}`, error, error.hints);
      }
    }
  }

  /** The given addresses stay in use, because all listed nodes may have been replaced. */
  #updateAddresses(): void {
    const listed = (this.#cluster?.nodes ?? []).filter(({ address }) => {
      return this.#deps.isEncrypted || isLocal(address);
    });
    const all = [...this.#given, ...listed];
    const byAddress = new Map(all.map((node) => [node.address, node]));
    this.#addresses = [...byAddress.keys()];
    this.#balancer.update([...byAddress.values()]);
  }
}

/** `ids`: the cluster of each address. Throws THEMIS_CLUSTER_FOREIGN. */
export function requireOneCluster(ids: ReadonlyMap<string, string>): void {
  const byId = Map.groupBy([...ids.keys()], (address) => ids.get(address));
  if (byId.size < 2) return;
  const parts = [...byId].map(([id, addresses]) => `${addresses.join(', ')} to ${id}`);
  const message =
    `The endpoints belong to different clusters: ${parts.join('; ')}. Stop the node that ` +
    'has the address of another, or name the nodes of one cluster.';
  throw new ThemisError('THEMIS_CLUSTER_FOREIGN', message);
}

function isRefusal(error: unknown): error is ThemisError {
  return isThemisError(error, 'THEMIS_UNAUTHENTICATED');
}

/** Another attempt may succeed: a node is slow, or has no cluster yet. */
export function isSilence(error: unknown): boolean {
  if (!isThemisError(error)) return false;
  return error.code === 'THEMIS_DEADLINE_EXCEEDED' || error.hints.wasSilent === true;
}

/** A refused certificate is the most useful error. It is not final while a node is silent. */
function refusalAmong(asked: AskedAddresses): ThemisError | undefined {
  const refusal = [...asked.values()].find(isRefusal);
  const silent = [...asked.keys()].filter((address) => asked.get(address) === null);
  if (refusal === undefined || silent.length === 0) return refusal;
  const message = `${refusal.message} No answer came from ${silent.join(', ')}.`;
  return new ThemisError(refusal.code, message, refusal, { wasSilent: true });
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
