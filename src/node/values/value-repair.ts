/**
 * Looks after the large values of one shard where it is led: makes fragments anew that no node has,
 * moves those of nodes that leave the cluster, and deletes copies too many. It looks at all of them
 * every few minutes, and at once when a node came, went or was given up.
 */

import { isThemisError, SerialQueue } from '../../base/index.js';
import type { RepairMetrics } from '../../blob/index.js';
import { limits } from '../../config/index.js';
import type { Clock, TimerHandle, Timers } from '../../io/index.js';
import type { Kernel } from '../../kernel/index.js';
import { notLeader, type RepairFence } from '../../shard/index.js';
import type { BlobCatalog } from '../../store/index.js';
import type { ClusterValues } from './cluster-values.js';
import { RequestedRepair } from './requested-repair.js';
import { ShardRedundancy } from './shard-redundancy.js';
import type { MendedValue } from './value-mending.js';

export interface ValueRepairDeps {
  readonly catalog: BlobCatalog;
  /** Resolves when the catalog has everything that is committed now. */
  readonly applied: () => Promise<void>;
  readonly values: ClusterValues;
  readonly kernel: Kernel;
  /** The leadership of now; ballot 0 while another replica leads. */
  readonly fence: () => RepairFence;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly metrics: RepairMetrics;
}

export class ValueRepair {
  readonly #deps: ValueRepairDeps;
  readonly redundancy: ShardRedundancy;
  readonly requested: RequestedRepair;
  #timer: TimerHandle | null = null;
  #surveyedMs = Number.NEGATIVE_INFINITY;
  /** The nodes at the last survey. */
  #nodes = '';
  /** Two looks at one value would make its fragments twice. */
  readonly #turns = new SerialQueue();

  constructor(deps: ValueRepairDeps) {
    this.#deps = deps;
    this.redundancy = new ShardRedundancy({ ...deps, group: deps.fence().group });
    this.requested = new RequestedRepair({
      ...deps,
      mend: (after, count) => this.mend(after, count),
    });
  }

  /** This replica leads. */
  start(): void {
    this.#timer ??= this.#deps.timers.every(limits.valuePollMs, () => void this.#look());
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = null;
    this.redundancy.reset();
  }

  /** Resolves with the number of fragments that were made anew. */
  async survey(): Promise<number> {
    let [after, scanned, made] = [0, 0, 0];
    for (;;) {
      const page = await this.mend(after, limits.surveyBatch);
      const last = page.at(-1);
      if (last === undefined) break;
      after = last.manifest.blob;
      scanned += page.length;
      for (const value of page) made += value.made;
    }
    this.redundancy.surveyed(scanned);
    return made;
  }

  /**
   * Makes the next values behind `after` whole, as far as that is possible; none at the end. Throws
   * THEMIS_NOT_LEADER, and what ValueMending throws.
   */
  mend(after: number, count: number): Promise<readonly MendedValue[]> {
    return this.#turns.take(() => this.#mend(after, count));
  }

  async #mend(after: number, count: number): Promise<readonly MendedValue[]> {
    const { catalog, values } = this.#deps;
    const fence = this.#deps.fence();
    if (fence.ballot === 0) throw notLeader(null);
    await this.#deps.applied();
    const page = await catalog.list(after, count);
    if (page.length === 0) {
      this.redundancy.looked(after, []);
      return [];
    }
    const mended = await values.mend(
      page.map(({ manifest }) => manifest),
      fence,
    );
    const found = await Promise.all(mended.map((value) => this.#unlessGone(value)));
    this.redundancy.looked(after, found);
    return found;
  }

  /** A value that was deleted while it was looked at lacks nothing. */
  async #unlessGone(value: MendedValue): Promise<MendedValue> {
    if (value.spare === null) return value;
    const { blob } = value.manifest;
    const [entry] = await this.#deps.catalog.list(blob - 1, 1);
    return entry?.blob === blob ? value : { ...value, spare: null, failure: null };
  }

  async #look(): Promise<void> {
    const { clock, values } = this.#deps;
    const nowMs = clock.monotonicMs();
    const nodes = values.describeNodes();
    const isDue = nodes !== this.#nodes || nowMs - this.#surveyedMs >= limits.surveyIntervalMs;
    if (this.redundancy.isBusy || !isDue) return;
    this.redundancy.isBusy = true;
    try {
      this.#surveyedMs = nowMs;
      this.#nodes = nodes;
      await this.survey();
    } catch (error) {
      // A node was lost meanwhile, or this one is being stopped: the next round goes on.
      if (!isThemisError(error)) throw error;
      this.#nodes = '';
    } finally {
      this.redundancy.isBusy = false;
    }
  }
}
