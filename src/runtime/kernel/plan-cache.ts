/**
 * LRU cache of prepared reconstructions, keyed by the present and the wanted shards. A lost device
 * makes one pattern repeat for every stripe. Bounded by the number of plans and of their
 * coefficients.
 */
import type { PreparedProduct, ShardProduct } from './coding-kernel.ts';

interface CachedPlan {
  readonly prepared: PreparedProduct;
  readonly coefficients: number;
}

export class PlanCache {
  readonly #plansMax: number;
  readonly #coefficientsMax: number;
  readonly #prepare: (product: ShardProduct) => PreparedProduct;
  /** In order of use: a Map iterates as its keys were inserted. */
  readonly #entries = new Map<bigint, CachedPlan>();
  #coefficients = 0;

  constructor(
    { plansMax, coefficientsMax }: { readonly plansMax: number; readonly coefficientsMax: number },
    prepare: (product: ShardProduct) => PreparedProduct,
  ) {
    this.#plansMax = plansMax;
    this.#coefficientsMax = coefficientsMax;
    this.#prepare = prepare;
  }

  /** Returns the cached plan, or prepares the product that `make` returns. */
  get(key: bigint, make: () => ShardProduct): PreparedProduct {
    const known = this.#entries.get(key);
    if (known !== undefined) {
      this.#entries.delete(key);
      this.#entries.set(key, known);
      return known.prepared;
    }
    const product = make();
    const coefficients = product.coefficients.length;
    this.#evict(this.#plansMax - 1, this.#coefficientsMax - coefficients);
    const prepared = this.#prepare(product);
    this.#entries.set(key, { prepared, coefficients });
    this.#coefficients += coefficients;
    return prepared;
  }

  clear(): void {
    this.#evict(0, 0);
  }

  /** Frees the least recently used plans until both bounds hold. */
  #evict(plansMax: number, coefficientsMax: number): void {
    for (const [key, entry] of this.#entries) {
      if (this.#entries.size <= plansMax && this.#coefficients <= coefficientsMax) return;
      this.#entries.delete(key);
      this.#coefficients -= entry.coefficients;
      entry.prepared.close();
    }
  }
}
