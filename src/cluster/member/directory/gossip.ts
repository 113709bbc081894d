/**
 * Exchanges introductions between nodes: during the handshake, and afterwards to spread the newest
 * directory and each node's newest start.
 */

import { type Introduction, isTakingPart } from '../../../protocols/metadata/index.js';
import { limits } from '../../../runtime/config/index.js';
import type { Clock } from '../../../runtime/io/index.js';
import type { NodeLinks } from '../node-links.js';

export interface GossipDeps {
  readonly clock: Clock;
  readonly links: Pick<NodeLinks, 'callsOf' | 'refusalOf'>;
  readonly introduction: () => Introduction;
  /** Addresses of all other known nodes. */
  readonly addresses: () => readonly string[];
  /** Resolves when the introduction's new information is durable. */
  readonly learn: (other: Introduction) => Promise<void>;
}

export class Gossip {
  /** Nodes whose disk was full when they last answered. */
  readonly fullNodes = new Set<number>();
  /** Those of them whose log had room for elections only. */
  readonly exhaustedNodes = new Set<number>();
  /** See NodeVitals; by node, as it last answered. */
  readonly fragmentLosses = new Map<number, number>();
  /** A sentence by address, where the last query failed because of a certificate. */
  readonly refusals = new Map<string, string>();
  /** Addresses at which the last query was answered. Unlike `answers`, only this node's queries. */
  readonly reached = new Set<string>();
  /** Rises when a node misses a round, or answers with news. */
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
    if (vitals?.isDiskFull === true) this.fullNodes.add(node);
    else this.fullNodes.delete(node);
    if (vitals?.isLogExhausted === true) this.exhaustedNodes.add(node);
    else this.exhaustedNodes.delete(node);
  }

  /**
   * Queries `count` nodes in rotation, or all; none that has a query in flight. `isAwaited` selects
   * further ones by their last answer.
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

  /** Queries these nodes, unless a query is in flight. */
  async ask(addresses: readonly string[]): Promise<void> {
    await Promise.all(addresses.map((address) => this.#ask(address)));
  }

  close(): void {
    this.#isClosed = true;
  }

  /** Each node begins after its own address, so that not all ask the same ones. */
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
    const asking = this.#asking.get(address) ?? this.#exchange(address);
    this.#asking.set(address, asking);
    return asking;
  }

  async #exchange(address: string): Promise<void> {
    const { links, introduction, learn } = this.#deps;
    try {
      const answer = await links.callsOf(address).introduce(introduction());
      this.refusals.delete(address);
      if (this.#isClosed) return;
      if (answer.address === address) this.reached.add(address);
      await learn(answer);
      this.receive(answer);
    } catch (error) {
      this.reached.delete(address);
      const refusal = links.refusalOf?.(address, error) ?? null;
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
