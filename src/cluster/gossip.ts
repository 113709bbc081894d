/**
 * Nodes say what they know to each other: while one starts, to find its place, and afterwards, so
 * that the newest directory and the newest start of each node reach all of them.
 */

import { limits } from '../config/index.js';
import type { Clock, TimerHandle, Timers } from '../io/index.js';
import type { Introduction, MetadataCalls } from '../metadata/index.js';

export interface GossipDeps {
  readonly timers: Timers;
  readonly clock: Clock;
  readonly callsOf: (address: string) => MetadataCalls;
  readonly introduction: () => Introduction;
  /** Every other node, as far as it is known. */
  readonly addresses: () => readonly string[];
  /** Resolves when what is new of it is durable. */
  readonly learn: (other: Introduction) => Promise<void>;
}

export class Gossip {
  readonly #deps: GossipDeps;
  readonly #answers = new Map<string, Introduction>();
  readonly #metMs = new Map<string, number>();
  readonly #asking = new Map<string, Promise<void>>();
  #timer: TimerHandle | null = null;
  #isClosed = false;

  constructor(deps: GossipDeps) {
    this.#deps = deps;
  }

  /** The newest answer of each node that answers, by its address. */
  get answers(): ReadonlyMap<string, Introduction> {
    return this.#answers;
  }

  /** What another node said by itself counts like an answer. */
  met(other: Introduction): void {
    this.#answers.set(other.address, other);
    this.#metMs.set(other.address, this.#deps.clock.monotonicMs());
  }

  /** Asks all nodes; one that is still being asked is not asked twice. */
  async round(): Promise<void> {
    const addresses = this.#deps.addresses();
    for (const address of this.#answers.keys()) {
      if (!addresses.includes(address)) this.#answers.delete(address);
    }
    await Promise.all(addresses.map((address) => this.#ask(address)));
  }

  /** Goes on by itself. */
  every(periodMs: number): void {
    this.#timer?.cancel();
    this.#timer = this.#deps.timers.every(periodMs, () => void this.round());
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  /** A node that ends because of what it was told is remembered until this one has seen why. */
  #missed(address: string): void {
    const metMs = this.#metMs.get(address) ?? Number.NEGATIVE_INFINITY;
    if (this.#deps.clock.monotonicMs() - metMs > limits.gossipMs) this.#answers.delete(address);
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
      this.met(answer);
    } catch {
      // The check `peers` names nodes that do not answer.
      this.#missed(address);
    } finally {
      this.#asking.delete(address);
    }
  }
}
