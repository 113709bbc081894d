/**
 * Fetches fragments of a stripe from nodes into the slab, and reconstructs those that no node has.
 * Every fragment is verified against the manifest. A fetch that takes `fragmentHedgeMs` is hedged:
 * other fragments are fetched beside it, and its node is asked last until it answers.
 */
import { copyShared, isThemisError, must, ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { type Timers, within } from '../../../runtime/io/index.ts';
import {
  type BlobCompute,
  digestOf,
  fragmentStride,
  type Manifest,
  type SharedSlab,
  stripeLength,
} from '../../../storage/blob/index.ts';
import type { FragmentNode } from '../../../store/contract/index.ts';

/** The fragments of a value at one node; see FragmentNode.find. */
export interface Holder {
  readonly node: FragmentNode;
  readonly found: Uint8Array;
}

export interface GatheringDeps {
  readonly slab: SharedSlab;
  readonly compute: BlobCompute;
  readonly clusterId: Uint8Array;
  readonly timers: Timers;
  /** The nodes that owe the answer to a hedged fetch. All reads of a node share the set. */
  readonly late: Set<number>;
}

export interface StripeBuffer {
  readonly manifest: Manifest;
  readonly stripe: number;
  readonly holders: readonly Holder[];
  /** The offset of a slab slot that holds the whole stripe. */
  readonly offset: number;
}

/** Puts the wanted fragments at their places in the slot. Throws THEMIS_BLOB_LOST. */
export function gather(
  deps: GatheringDeps,
  slot: StripeBuffer,
  wanted: readonly number[],
): Promise<void> {
  return new Gathering(deps, slot).run(wanted);
}

/**
 * Invariants: each failed attempt removes a source; no fetch writes to the slot while a thread
 * joins the stripe, or after `run` has ended.
 */
class Gathering {
  readonly #stride: number;
  readonly #deps: GatheringDeps;
  readonly #manifest: Manifest;
  readonly #stripe: number;
  readonly #offset: number;
  /** Nodes to try for each fragment; one that fails is removed. */
  readonly #sources: FragmentNode[][];
  /** Fragments in the slot, and the node that sent each. */
  readonly #fetched = new Map<number, FragmentNode>();
  /** Running fetches, by fragment. */
  readonly #asked = new Map<number, { readonly node: number; readonly ended: Promise<void> }>();
  #takesFragments = true;

  constructor(deps: GatheringDeps, { manifest, stripe, offset, holders }: StripeBuffer) {
    const { data, parity } = manifest;
    this.#deps = deps;
    this.#manifest = manifest;
    this.#stripe = stripe;
    this.#offset = offset;
    this.#stride = fragmentStride(manifest, stripe);
    const first = stripe * (data + parity);
    const rankOf = ({ node }: Holder): number => Number(deps.late.has(node.node));
    const sorted = holders.toSorted((a, b) => rankOf(a) - rankOf(b));
    this.#sources = Array.from({ length: data + parity }, (_, number) => {
      return sorted.filter(({ found }) => found[first + number] === 1).map(({ node }) => node);
    });
  }

  async run(wanted: readonly number[]): Promise<void> {
    try {
      for (;;) {
        const present = this.#enough(wanted, (number) => this.#fetched.has(number));
        this.#takesFragments = present === null;
        if (present === null) await this.#fetchMore(wanted);
        else if (
          await this.#join(
            present,
            wanted.filter((one) => !present.includes(one)),
          )
        )
          return;
      }
    } finally {
      this.#takesFragments = false;
    }
  }

  /** The wanted fragments if all are usable, or else `data` usable ones, wanted ones first. */
  #enough(wanted: readonly number[], isUsable: (number: number) => boolean) {
    if (wanted.every(isUsable)) return wanted;
    const first = wanted.filter(isUsable);
    const rest = [...this.#sources.keys()].filter((one) => isUsable(one) && !wanted.includes(one));
    const count = Math.max(this.#manifest.data, first.length);
    return first.length + rest.length < count ? null : [...first, ...rest].slice(0, count);
  }

  /** Resolves when a fetch has ended, or is late. Without enough timely nodes it asks all. */
  async #fetchMore(wanted: readonly number[]): Promise<void> {
    const { timers, late } = this.#deps;
    const isAvailable = (one: number) => this.#fetched.has(one) || this.#sourcesOf(one).length > 0;
    const isTimely = (one: number): boolean => {
      const node = this.#asked.get(one)?.node ?? this.#sourcesOf(one)[0]?.node;
      return this.#fetched.has(one) || (node !== undefined && !late.has(node));
    };
    const available = [...this.#sources.keys()].filter(isAvailable);
    if (this.#enough(wanted, isAvailable) === null) throw this.#lost(available.length);
    for (const number of this.#enough(wanted, isTimely) ?? available) {
      if (!this.#fetched.has(number) && !this.#asked.has(number)) this.#fetch(number);
    }
    const asked = [...this.#asked.values()];
    const first = Promise.race(asked.map(({ ended }) => ended));
    if (asked.every(({ node }) => late.has(node))) return first;
    await within(timers, limits.fragmentHedgeMs, first, () => {
      for (const { node } of this.#asked.values()) late.add(node);
    });
  }

  #sourcesOf(number: number): FragmentNode[] {
    return must(this.#sources[number], 'a list for each');
  }

  #lost(available: number): ThemisError {
    const message =
      `Stripe ${this.#stripe} of a large value needs ${this.#manifest.data} of its fragments, ` +
      `and nodes that answer have ${available} undamaged. Bring nodes back if any are away, or ` +
      'else restore the value.';
    return new ThemisError('THEMIS_BLOB_LOST', message);
  }

  #fetch(number: number): void {
    const { slab, late } = this.#deps;
    const sources = this.#sourcesOf(number);
    const node = must(sources[0], 'it is available');
    const name = { blob: this.#manifest.blob, stripe: this.#stripe, number };
    const take = (sealed: Uint8Array): void => {
      if (!this.#takesFragments) return;
      copyShared(slab.bytes, this.#offset + number * this.#stride, sealed);
      this.#fetched.set(number, node);
    };
    const end = (isSound: boolean): void => {
      this.#asked.delete(number);
      late.delete(node.node);
      if (!isSound && sources[0] === node) sources.shift();
    };
    const expected = { ...name, digest: digestOf(this.#manifest, name) };
    const ended = node.read(expected, this.#stride, take).then(end, (error: unknown) => {
      end(false);
      if (!isThemisError(error)) throw error;
    });
    this.#asked.set(number, { node: node.node, ended });
  }

  /** False if a fragment fails verification; the next round fetches it from another node. */
  async #join(present: readonly number[], wanted: readonly number[]): Promise<boolean> {
    const { slab, compute, clusterId } = this.#deps;
    const { blob, data, parity, digests } = this.#manifest;
    const first = this.#stripe * (data + parity);
    const wrong = await compute.run('join-stripe', {
      slab: slab.posted,
      clusterId,
      offset: this.#offset,
      blob,
      stripe: this.#stripe,
      length: stripeLength(this.#manifest, this.#stripe),
      data,
      parity,
      digests: Array.from(digests.subarray(first, first + data + parity)),
      present,
      wanted,
    });
    for (const { number } of wrong) {
      this.#fetched.delete(number);
      this.#sourcesOf(number).shift();
    }
    return wrong.length === 0;
  }
}
