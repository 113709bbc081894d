/**
 * Fetches fragments of a stripe from nodes into the slab, and reconstructs those that no node has.
 * Every fragment is verified against the manifest.
 */
import { assert, isThemisError, must, ThemisError } from '../../../runtime/base/index.js';
import {
  type BlobCompute,
  digestOf,
  fragmentStride,
  type Manifest,
  type SharedSlab,
  stripeLength,
} from '../../../storage/blob/index.js';
import type { FragmentNode } from '../../../store/contract/index.js';

/** The fragments of a value at one node; see FragmentNode.find. */
export interface Holder {
  readonly node: FragmentNode;
  readonly found: Uint8Array;
}

export interface GatheringDeps {
  readonly slab: SharedSlab;
  readonly compute: BlobCompute;
  readonly clusterId: Uint8Array;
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

/** Invariant: each failed attempt removes a source, so `run` ends. */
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

  constructor(deps: GatheringDeps, { manifest, stripe, offset, holders }: StripeBuffer) {
    const { data, parity } = manifest;
    this.#deps = deps;
    this.#manifest = manifest;
    this.#stripe = stripe;
    this.#offset = offset;
    this.#stride = fragmentStride(manifest, stripe);
    const first = stripe * (data + parity);
    this.#sources = Array.from({ length: data + parity }, (_, number) => {
      return holders.filter(({ found }) => found[first + number] === 1).map(({ node }) => node);
    });
  }

  async run(wanted: readonly number[]): Promise<void> {
    for (;;) {
      const sourcesBefore = this.#sourceCount;
      const made = wanted.filter((number) => !this.#isAvailable(number));
      const needed = made.length === 0 ? wanted : this.#sourcesFor(wanted);
      const fetched = needed.filter((number) => !this.#fetched.has(number));
      const came = await Promise.all(fetched.map((number) => this.#fetch(number)));
      if (came.every(Boolean) && (await this.#join(needed, made))) return;
      assert(this.#sourceCount < sourcesBefore, 'each failed attempt removes a source');
    }
  }

  get #sourceCount(): number {
    return this.#sources.reduce((sum, nodes) => sum + nodes.length, 0);
  }

  #isAvailable(number: number): boolean {
    return this.#fetched.has(number) || must(this.#sources[number], 'a list for each').length > 0;
  }

  /** Chooses the `data` fragments to reconstruct from, wanted ones first. */
  #sourcesFor(wanted: readonly number[]): number[] {
    const { data } = this.#manifest;
    const available = [...this.#sources.keys()].filter((number) => this.#isAvailable(number));
    const first = available.filter((number) => wanted.includes(number));
    const rest = available.filter((number) => !wanted.includes(number));
    if (available.length >= data) return [...first, ...rest].slice(0, Math.max(data, first.length));
    const message =
      `Stripe ${this.#stripe} of a large value needs ${data} of its fragments, and nodes that ` +
      `answer have ${available.length} undamaged. Bring nodes back if any are away, or else ` +
      'restore the value.';
    throw new ThemisError('THEMIS_BLOB_LOST', message);
  }

  async #fetch(number: number): Promise<boolean> {
    const sources = must(this.#sources[number], 'a list for each');
    const node = must(sources[0], 'it is available');
    const name = { blob: this.#manifest.blob, stripe: this.#stripe, number };
    const room = {
      slab: this.#deps.slab,
      offset: this.#offset + number * this.#stride,
      bytes: this.#stride,
    };
    try {
      if (await node.read({ ...name, digest: digestOf(this.#manifest, name) }, room)) {
        this.#fetched.set(number, node);
        return true;
      }
    } catch (error) {
      if (!isThemisError(error)) throw error;
    }
    sources.shift();
    return false;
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
      must(this.#sources[number], 'a list for each').shift();
    }
    return wrong.length === 0;
  }
}
