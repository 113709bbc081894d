/**
 * Brings fragments of a stripe from the nodes that have them into the slab, and makes those that
 * no node has. Nothing is handed out that was not verified against the manifest.
 */
import { isThemisError, must, ThemisError } from '../../base/index.js';
import {
  type BlobCompute,
  fragmentLength,
  type Manifest,
  type SharedSlab,
  slotBytes,
  strideOf,
  stripeLength,
} from '../../blob/index.js';
import type { FragmentNode } from '../../shard/index.js';

/** Which fragments of a value a node has: see FragmentNode.find. */
export interface Holder {
  readonly node: FragmentNode;
  readonly found: Uint8Array;
}

export interface GatheringDeps {
  readonly slab: SharedSlab;
  readonly compute: BlobCompute;
  readonly clusterId: Uint8Array;
}

/** Fragments in a slot of the slab: that of a number begins at `offset + number * stride`. */
export interface Gathered {
  readonly offset: number;
  readonly stride: number;
}

/** Calls `use` while the wanted fragments of a stripe lie in the slab. Throws THEMIS_BLOB_LOST. */
export async function withFragments<T>(
  deps: GatheringDeps,
  manifest: Manifest,
  stripe: number,
  wanted: readonly number[],
  holders: readonly Holder[],
  use: (gathered: Gathered) => Promise<T> | T,
): Promise<T> {
  const length = stripeLength(manifest, stripe);
  const offset = await deps.slab.slot(slotBytes(manifest, length));
  try {
    const gathering = new Gathering(deps, manifest, stripe, offset, holders);
    await gathering.bring(wanted);
    return await use({ offset, stride: gathering.stride });
  } finally {
    deps.slab.free(offset);
  }
}

class Gathering {
  readonly stride: number;
  readonly #deps: GatheringDeps;
  readonly #manifest: Manifest;
  readonly #stripe: number;
  readonly #offset: number;
  /** Nodes that may have a fragment, by its number; those that failed leave. */
  readonly #sources: FragmentNode[][];
  /** Fragments that lie in the slot, and who gave them. */
  readonly #there = new Map<number, FragmentNode>();

  constructor(
    deps: GatheringDeps,
    manifest: Manifest,
    stripe: number,
    offset: number,
    holders: readonly Holder[],
  ) {
    const { data, parity } = manifest;
    this.#deps = deps;
    this.#manifest = manifest;
    this.#stripe = stripe;
    this.#offset = offset;
    this.stride = strideOf(fragmentLength(manifest, stripeLength(manifest, stripe)));
    const first = stripe * (data + parity);
    this.#sources = Array.from({ length: data + parity }, (_, number) => {
      return holders.filter(({ found }) => found[first + number] === 1).map(({ node }) => node);
    });
  }

  async bring(wanted: readonly number[]): Promise<void> {
    for (;;) {
      const made = wanted.filter((number) => !this.#isAvailable(number));
      const needed = made.length === 0 ? wanted : this.#enough(wanted);
      const fetched = needed.filter((number) => !this.#there.has(number));
      const came = await Promise.all(fetched.map((number) => this.#fetch(number)));
      if (came.every(Boolean) && (await this.#join(needed, made))) return;
    }
  }

  #isAvailable(number: number): boolean {
    return this.#there.has(number) || must(this.#sources[number], 'a list for each').length > 0;
  }

  /** As many fragments as the others are made from, the wanted ones first. */
  #enough(wanted: readonly number[]): number[] {
    const { blob, data } = this.#manifest;
    const available = [...this.#sources.keys()].filter((number) => this.#isAvailable(number));
    const first = available.filter((number) => wanted.includes(number));
    const rest = available.filter((number) => !wanted.includes(number));
    if (available.length >= data) return [...first, ...rest].slice(0, Math.max(data, first.length));
    const message =
      `Stripe ${this.#stripe} of value ${blob} needs ${data} fragments, and nodes that answer ` +
      `have ${available.length}. Bring nodes back that are away, or restore the value.`;
    throw new ThemisError('THEMIS_BLOB_LOST', message);
  }

  async #fetch(number: number): Promise<boolean> {
    const sources = must(this.#sources[number], 'a list for each');
    const node = must(sources[0], 'it is available');
    const { blob, data, parity, digests } = this.#manifest;
    const digest = must(digests[this.#stripe * (data + parity) + number], 'a digest for each');
    const room = {
      slab: this.#deps.slab,
      offset: this.#offset + number * this.stride,
      bytes: this.stride,
    };
    try {
      if (await node.read({ blob, stripe: this.#stripe, number, digest }, room)) {
        this.#there.set(number, node);
        return true;
      }
    } catch (error) {
      if (!isThemisError(error)) throw error;
    }
    sources.shift();
    return false;
  }

  /** False when some fragment is not what it should be: it is asked for elsewhere then. */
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
      this.#there.delete(number);
      must(this.#sources[number], 'a list for each').shift();
    }
    return wrong.length === 0;
  }
}
