/**
 * Places in the queues of keys. A write that waits for a lock has one, and so has a transaction
 * whose turn it is. Whoever comes later, or has no ticket, waits for it; other keys are free.
 */
import { isInSpans, joined, type KeySpan } from './key-span.js';
import type { Reads } from './recent-writes.js';

/** The ticket of a caller without a claim: every claim precedes it. */
export const noTicket = Number.MAX_SAFE_INTEGER;

export interface Claim {
  /** Rises from 1 in the order of the claims. */
  readonly ticket: number;
  readonly names: readonly string[];
  /** In ascending order, without overlap. */
  readonly spans: readonly KeySpan[];
  /** Called when the claim is removed. */
  readonly waiting: (() => void)[];
}

export class KeyClaims {
  readonly #all = new Set<Claim>();
  /** Each in the order of tickets. */
  readonly #byName = new Map<string, Set<Claim>>();
  readonly #ranges = new Set<Claim>();
  #lastTicket = 0;

  get isEmpty(): boolean {
    return this.#all.size === 0;
  }

  add({ keys, spans }: Reads): Claim {
    const ticket = ++this.#lastTicket;
    const claim: Claim = { ticket, names: [...keys], spans: joined(spans), waiting: [] };
    this.#all.add(claim);
    for (const name of claim.names) {
      this.#byName.set(name, (this.#byName.get(name) ?? new Set()).add(claim));
    }
    if (spans.length > 0) this.#ranges.add(claim);
    return claim;
  }

  /** False for a claim that was removed before. */
  remove(claim: Claim): boolean {
    if (!this.#all.delete(claim)) return false;
    for (const name of claim.names) {
      const claims = this.#byName.get(name);
      claims?.delete(claim);
      if (claims?.size === 0) this.#byName.delete(name);
    }
    this.#ranges.delete(claim);
    for (const resolve of claim.waiting) resolve();
    return true;
  }

  clear(): void {
    for (const claim of this.#all) this.remove(claim);
  }

  /** Whether a claim with an earlier ticket has the key. */
  isClaimed(name: string, ticket: number): boolean {
    if (this.#all.size === 0) return false;
    const [first] = this.#byName.get(name) ?? [];
    if (first !== undefined && first.ticket < ticket) return true;
    for (const claim of this.#ranges) {
      if (claim.ticket < ticket && isInSpans(name, claim.spans)) return true;
    }
    return false;
  }

  /** Claims with earlier tickets that have one of these keys; of each key only the last one. */
  before({ keys, spans }: Reads, ticket: number): Set<Claim> {
    const found = new Set<Claim>();
    if (this.#all.size === 0) return found;
    const disjoint = joined(spans);
    const inSpans = spans.length === 0 ? [] : [...this.#byName.keys()];
    for (const name of [...keys, ...inSpans.filter((one) => isInSpans(one, disjoint))]) {
      const last = [...(this.#byName.get(name) ?? [])].findLast((one) => one.ticket < ticket);
      if (last !== undefined) found.add(last);
      for (const claim of this.#ranges) {
        if (claim.ticket < ticket && isInSpans(name, claim.spans)) found.add(claim);
      }
    }
    return found;
  }
}
