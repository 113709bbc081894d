/**
 * Exchanges introductions between nodes: during the handshake, and afterwards to spread the newest
 * directory and each node's newest start.
 */

import { checkLevel, type Introduction, isTakingPart } from '../../../protocols/metadata/index.ts';
import { isThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { Clock } from '../../../runtime/io/index.ts';
import type { NodeLinks } from '../node-links.ts';

export interface GossipDeps {
  readonly clock: Clock;
  readonly links: Pick<NodeLinks, 'callsOf' | 'refusalOf'>;
  readonly introduction: () => Introduction;
  /** The cluster's feature level, as this node knows it. */
  readonly level: () => number;
  /** Addresses of all other known nodes. */
  readonly addresses: () => readonly string[];
  /** Resolves when the introduction's new information is durable. */
  readonly learn: (other: Introduction) => Promise<void>;
}

/**
 * Invariants:
 * - At most one query per address is in flight.
 * - An answer appears in `answers` only after `learn` has made its news durable.
 */
export class Gossip {
  /** Nodes whose disk was full when they last answered. */
  readonly fullNodes = new Set<number>();
  /** Full nodes whose log had space left only for elections. */
  readonly exhaustedNodes = new Set<number>();
  /** Nodes that had the option `leadLast` when they last answered. */
  readonly leadingLast = new Set<number>();
  /** By node: `NodeVitals.fragmentLosses` of its last answer. */
  readonly fragmentLosses = new Map<number, number>();
  /** By address: why the last query failed, if a certificate or a release was refused. */
  readonly refusals = new Map<string, string>();
  /** Addresses that answered this node's last query. `answers` also includes incoming calls. */
  readonly reached = new Set<string>();
  /** Rises when a node misses a round, or its introduction changes (see `newsOf`). */
  changes = 0;
  readonly #deps: GossipDeps;
  readonly #answers = new Map<string, Introduction>();
  readonly #seenMs = new Map<string, number>();
  readonly #asking = new Map<string, Promise<void>>();
  #lastAsked: string | undefined;
  #isClosed = false;

  constructor(deps: GossipDeps) {
    this.#deps = deps;
  }

  /** The newest answer of each reachable node, by address. */
  get answers(): ReadonlyMap<string, Introduction> {
    return this.#answers;
  }

  /** Throws THEMIS_UPGRADE_NEEDED for a node whose release cannot run in this cluster. */
  admit({ address, featureLevel }: Introduction): void {
    checkLevel(address, featureLevel, this.#deps.level());
  }

  /** Records an introduction; an unsolicited one counts as an answer. */
  receive(other: Introduction): void {
    const before = this.#answers.get(other.address);
    if (before === undefined || newsOf(before) !== newsOf(other)) this.changes++;
    this.#answers.set(other.address, other);
    this.refusals.delete(other.address);
    this.#seenMs.set(other.address, this.#deps.clock.monotonicMs());
    const { membership, vitals } = other;
    if (membership === null || !isTakingPart(other)) return;
    const { node } = membership.self;
    this.fragmentLosses.set(node, vitals?.fragmentLosses ?? 0);
    if (other.load?.leadsLast === true) this.leadingLast.add(node);
    else this.leadingLast.delete(node);
    if (vitals?.isDiskFull === true) this.fullNodes.add(node);
    else this.fullNodes.delete(node);
    if (vitals?.isLogExhausted === true) this.exhaustedNodes.add(node);
    else this.exhaustedNodes.delete(node);
  }

  /**
   * Queries the next `count` nodes in rotation; by default all. Also queries each node for whose
   * last answer `isAwaited` returns true.
   */
  async round(
    count = Number.POSITIVE_INFINITY,
    isAwaited: (answer: Introduction | undefined) => boolean = () => false,
  ): Promise<void> {
    const addresses = this.#deps.addresses();
    for (const known of [this.#answers, this.refusals, this.reached]) {
      for (const address of known.keys()) if (!addresses.includes(address)) known.delete(address);
    }
    const asked = addresses.length <= count ? addresses : this.#next(addresses, count);
    const awaited = addresses.filter((address) => isAwaited(this.#answers.get(address)));
    await this.ask([...asked, ...awaited]);
  }

  /** Queries these nodes. A query that is in flight is awaited instead of repeated. */
  async ask(addresses: readonly string[]): Promise<void> {
    await Promise.all(addresses.map((address) => this.#ask(address)));
  }

  close(): void {
    this.#isClosed = true;
  }

  /** Each node starts its rotation after its own address, which spreads the load. */
  #next(addresses: readonly string[], count: number): string[] {
    const last = this.#lastAsked ?? this.#deps.introduction().address;
    const sorted = addresses.toSorted();
    const next = [...sorted.filter((address) => address > last), ...sorted].slice(0, count);
    this.#lastAsked = next.at(-1);
    return next;
  }

  /** Keeps a silent node's last answer for one period: it may explain why that node exited. */
  #missed(address: string): void {
    if (this.#answers.has(address)) this.changes++;
    const seenMs = this.#seenMs.get(address) ?? Number.NEGATIVE_INFINITY;
    if (this.#deps.clock.monotonicMs() - seenMs > limits.gossipMs) this.#answers.delete(address);
  }

  #ask(address: string): Promise<void> {
    return this.#asking.getOrInsertComputed(address, () => this.#exchange(address));
  }

  async #exchange(address: string): Promise<void> {
    const { links, introduction, learn } = this.#deps;
    try {
      const answer = await links.callsOf(address).introduce(introduction());
      this.admit(answer);
      this.refusals.delete(address);
      if (this.#isClosed) return;
      if (answer.address === address) this.reached.add(address);
      await learn(answer);
      this.receive(answer);
    } catch (error) {
      this.reached.delete(address);
      const refusal = isThemisError(error, 'THEMIS_UPGRADE_NEEDED')
        ? error.message
        : (links.refusalOf?.(address, error) ?? null);
      if (refusal === null) this.refusals.delete(address);
      else this.refusals.set(address, refusal);
      // The health check `peers` reports unreachable nodes.
      this.#missed(address);
    } finally {
      this.#asking.delete(address);
    }
  }
}

/** The parts of an introduction on which the duties of other nodes depend. */
function newsOf({ membership, heard, led, fragments, vitals }: Introduction): string {
  const { self, phase, revision } = membership ?? {};
  return JSON.stringify([self, phase, revision, heard, led.length, fragments, vitals]);
}
