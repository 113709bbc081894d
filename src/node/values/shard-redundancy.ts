/** Counts the large values of a shard that lack fragments, at the replica that leads it. */
import {
  countLacking,
  type RepairMetrics,
  RepairTally,
  type ShardHealthReport,
  statusOf,
} from '../../blob/index.js';
import type { Clock } from '../../io/index.js';
import type { MendedValue } from './value-mending.js';

export interface ShardRedundancyDeps {
  readonly group: number;
  readonly clock: Clock;
  readonly metrics: RepairMetrics;
}

export class ShardRedundancy {
  readonly #deps: ShardRedundancyDeps;
  readonly #tally: RepairTally;
  /** Of each value that is not whole, how many more fragments it may lose. */
  readonly #incomplete = new Map<number, number>();
  /** Values of the last survey; null before there was one. */
  #scanned: number | null = null;
  /** A survey is under way. */
  isBusy = false;

  constructor(deps: ShardRedundancyDeps) {
    this.#deps = deps;
    this.#tally = new RepairTally(deps.clock, deps.metrics);
  }

  get isSurveyed(): boolean {
    return this.#scanned !== null;
  }

  /** See `countLacking`. */
  get spares(): number[] {
    return [...this.#incomplete.values()];
  }

  get report(): ShardHealthReport {
    const counts = countLacking(this.#scanned ?? 0, this.spares);
    const status = statusOf({
      isSurveyed: this.isSurveyed,
      degraded: counts.documentsDegraded,
      unrecoverable: counts.documentsUnrecoverable,
      isRepairing: this.isBusy && this.#incomplete.size > 0,
      devicesUnwell: 0,
      devicesRebuilding: 0,
    });
    const { lastScan, lastRepair, lastError } = this.#tally;
    return { shardId: `${this.#deps.group}`, status, ...counts, lastScan, lastRepair, lastError };
  }

  /** All values of the shard behind `after`, up to the last one of these, were looked at. */
  looked(after: number, values: readonly MendedValue[]): void {
    const last = values.at(-1)?.manifest.blob ?? Number.POSITIVE_INFINITY;
    for (const blob of this.#incomplete.keys()) {
      if (blob > after && blob <= last) this.#incomplete.delete(blob);
    }
    for (const { manifest, made, tookMs, spare, failure } of values) {
      if (spare !== null) this.#incomplete.set(manifest.blob, spare);
      if (made === 0 && failure === null) continue;
      this.#tally.attempted();
      this.#deps.metrics.fragmentsRebuilt.add(made);
      if (failure === null) this.#tally.succeeded(tookMs);
      else this.#tally.failed(failure);
    }
    if (this.#incomplete.size === 0) this.#tally.allIsWhole();
  }

  surveyed(values: number): void {
    this.#scanned = values;
    this.#tally.surveyed(values);
  }

  /** Another replica leads, and knows it from now on. */
  reset(): void {
    this.#incomplete.clear();
    this.#scanned = null;
  }
}
