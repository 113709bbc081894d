/**
 * First-come, first-served queues for keys. A write that waits for a lock holds a claim on its
 * keys, and so does a transaction with a turn. Writers with a later ticket, or with none, wait for
 * that claim.
 */
import { assert } from '../../../runtime/base/index.js';
import { isInSpans, joined, type KeySpan } from './key-span.js';
import type { Reads } from './recent-writes.js';

/** The ticket of a caller without a claim: every claim precedes it. */
export const noTicket = Number.MAX_SAFE_INTEGER;

export interface Claim {
  /** Position in the order of all claims, from 1. */
  readonly ticket: number;
  readonly names: readonly string[];
  /** In ascending order, without overlap. */
  readonly spans: readonly KeySpan[];
  /** Callbacks that run when the claim is removed. */
  readonly waiting: (() => void)[];
}

/** Invariant: `#byName` and `#ranges` index exactly the claims in `#all`. */
export class KeyClaims {
  readonly #all = new Set<Claim>();
  /** The claims on each key, in ticket order. */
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

  /** Returns false if the claim was already removed. */
  remove(claim: Claim): boolean {
    if (!this.#all.delete(claim)) return false;
    for (const name of claim.names) {
      const claims = this.#byName.get(name);
      claims?.delete(claim);
      if (claims?.size === 0) this.#byName.delete(name);
    }
    this.#ranges.delete(claim);
    const indexed = this.#byName.size + this.#ranges.size;
    assert(this.#all.size > 0 || indexed === 0, 'no key stays claimed without a claim');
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

  /** Earlier claims on `keys` or on keys in `spans`; from each key's queue only the latest. */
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
