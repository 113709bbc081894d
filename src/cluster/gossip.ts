/**
 * Exchanges introductions between nodes: during the handshake, and afterwards to spread the newest
 * directory and each node's newest start.
 */

import { limits } from '../config/index.js';
import type { Clock, TimerHandle, Timers } from '../io/index.js';
import { type Introduction, isTakingPart, type MetadataCalls } from '../metadata/index.js';

export interface GossipDeps {
  readonly timers: Timers;
  readonly clock: Clock;
  readonly callsOf: (address: string) => MetadataCalls;
  readonly introduction: () => Introduction;
  /** Addresses of all other known nodes. */
  readonly addresses: () => readonly string[];
  /** Resolves when the introduction's new information is durable. */
  readonly learn: (other: Introduction) => Promise<void>;
}

export class Gossip {
  /** Nodes whose disk was full when they last answered. */
  readonly fullNodes = new Set<number>();
  readonly #deps: GossipDeps;
  readonly #answers = new Map<string, Introduction>();
  readonly #seenMs = new Map<string, number>();
  readonly #asking = new Map<string, Promise<void>>();
  #timer: TimerHandle | null = null;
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
    this.#answers.set(other.address, other);
    this.#seenMs.set(other.address, this.#deps.clock.monotonicMs());
    const { membership, vitals } = other;
    if (membership === null || !isTakingPart(other)) return;
    if (vitals?.isDiskFull === true) this.fullNodes.add(membership.self.node);
    else this.fullNodes.delete(membership.self.node);
  }

  /** Queries every node that has no query in flight. */
  async round(): Promise<void> {
    const addresses = this.#deps.addresses();
    for (const address of this.#answers.keys()) {
      if (!addresses.includes(address)) this.#answers.delete(address);
    }
    await Promise.all(addresses.map((address) => this.#ask(address)));
  }

  /** Starts periodic rounds. */
  every(periodMs: number): void {
    this.#timer?.cancel();
    this.#timer = this.#deps.timers.every(periodMs, () => void this.round());
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  /** Keeps a silent node's last answer for one period: it may explain why that node exited. */
  #missed(address: string): void {
    const seenMs = this.#seenMs.get(address) ?? Number.NEGATIVE_INFINITY;
    if (this.#deps.clock.monotonicMs() - seenMs > limits.gossipMs) this.#answers.delete(address);
  }

  #ask(address: string): Promise<void> {
    const asking = this.#asking.get(address) ?? this.#exchange(address);
    this.#asking.set(address, asking);
    return asking;
  }

  async #exchange(address: string): Promise<void> {
    const { callsOf, introduction, learn } = this.#deps;
    try {
      const answer = await callsOf(address).introduce(introduction());
      if (this.#isClosed) return;
      await learn(answer);
      this.receive(answer);
    } catch {
      // The health check `peers` reports unreachable nodes.
      this.#missed(address);
    } finally {
      this.#asking.delete(address);
    }
  }
}
