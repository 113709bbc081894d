/**
 * Repair in a cluster: the leader of a shard runs a ShardRepair over the nodes, a new one for each
 * leadership, and serves the steps of requested jobs with it.
 */

import type { ValueRisk } from '../../../protocols/metadata/index.ts';
import type { BackgroundScheduler } from '../../../runtime/background/index.ts';
import { isLeaderLost } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { EventRecorder } from '../../../runtime/events/index.ts';
import type { TimerHandle, Timing } from '../../../runtime/io/index.ts';
import type { Kernel } from '../../../runtime/kernel/index.ts';
import {
  decodeManifest,
  deviceBytes,
  type RepairMetrics,
  ShardRepair,
  stripeCount,
} from '../../../storage/blob/index.ts';
import type { BlobEntry } from '../../../storage/state/index.ts';
import {
  nothingRepaired,
  notLeader,
  type RepairFence,
  type RepairPosition,
  type RepairStep,
  type RepairStepReport,
  repairStart,
} from '../../../store/contract/index.ts';
import type { BlobCatalog } from '../../../store/core/index.ts';
import type { ClusterFragmentHosts } from './cluster-fragment-hosts.ts';
import type { ClusterValues } from './cluster-values.ts';

export interface ValueRepairDeps extends Timing {
  readonly catalog: BlobCatalog;
  /** Resolves when the catalog has everything that is committed now. */
  readonly applied: () => Promise<void>;
  readonly values: ClusterValues;
  readonly background: BackgroundScheduler;
  readonly kernel: Kernel;
  /** The current leadership; ballot 0 while another replica leads. */
  readonly fence: () => RepairFence;
  /** See ShardTerritory. */
  readonly owns: (key: Uint8Array) => boolean;
  readonly ownership: () => string;
  readonly metrics: RepairMetrics;
  readonly events: EventRecorder;
}

interface RepairTerm {
  readonly repair: ShardRepair;
  readonly places: ClusterFragmentHosts;
  readonly timer: TimerHandle;
  /** The nodes and the shard's slots at the last poll; null makes the next poll retry. */
  membership: string | null;
  /** Nodes that the last complete survey asked. */
  surveyed: readonly number[];
  /** Values that were committed since the last inspection began. */
  readonly written: number[];
  isInspecting: boolean;
}

/**
 * Invariants:
 * - Each leadership has its own ShardRepair, and a step that fails after the leadership has ended
 *   throws THEMIS_NOT_LEADER.
 * - The fragments of every value are counted: by a survey, or at the poll after its commit. A write
 *   leaves out a slow node, and no change of the membership need follow.
 */
export class ValueRepair {
  readonly #deps: ValueRepairDeps;
  readonly #openedMs: number;
  #term: RepairTerm | null = null;

  constructor(deps: ValueRepairDeps) {
    this.#deps = deps;
    this.#openedMs = deps.clock.monotonicMs();
  }

  /** Null while another replica leads. */
  get repair(): ShardRepair | null {
    return this.#term?.repair ?? null;
  }

  /** Null while another replica leads, or when every value can lose another fragment. */
  get risk(): ValueRisk | null {
    if (this.#term === null) return null;
    const { repair, places } = this.#term;
    const surveyed = repair.isOutdated ? [] : this.#term.surveyed;
    const { spares } = repair;
    const isFragile = spares.includes(0) || (places.isAlone && repair.parityMin === 0);
    const isLost = spares.some((spare) => spare < 0);
    const isSafe = surveyed.length > 0 && !isFragile && !isLost;
    return isSafe ? null : { shard: this.#deps.fence().group, surveyed, isFragile, isLost };
  }

  /** Surveys at once, unless there are values and a starting node has yet to reach its peers. */
  start(hasValues: boolean): void {
    if (this.#term !== null) return;
    const { values, timers, clock } = this.#deps;
    const fence = this.#deps.fence();
    const places = values.places(fence, this.#deps.owns);
    const repair: ShardRepair = new ShardRepair({
      ...this.#deps,
      shardId: `${fence.group}`,
      catalog: { list: (after, count) => this.#list(after, count) },
      places,
      blobs: values.pins,
      isBusy: () => false,
      listener: {
        surveying: () => {
          const { reachable } = places;
          const surveyed = places.balance.surveying();
          return () => {
            if (repair.counts === null) return;
            term.surveyed = reachable;
            surveyed(repair.counts.placement.bytesByPlace);
          };
        },
        failed: (error) => {
          if (isLeaderLost(error)) term.membership = null;
        },
      },
    });
    const pollTerm = () => poll(term, this.#deps.ownership());
    const timer = timers.every(limits.valuePollMs, pollTerm);
    const unseen = { membership: null, surveyed: [], written: [], isInspecting: false };
    const term: RepairTerm = { repair, places, timer, ...unseen };
    this.#term = term;
    if (!hasValues || clock.monotonicMs() - this.#openedMs >= limits.valuePollMs) pollTerm();
  }

  /** Call it when a committed write refers to the value. */
  committed(value: number): void {
    this.#term?.written.push(value);
  }

  stop(): void {
    this.#term?.timer.cancel();
    void this.#term?.repair.stop();
    this.#term = null;
  }

  /** Throws THEMIS_NOT_LEADER and THEMIS_UNAVAILABLE, after which the caller repeats the step. */
  async step(step: RepairStep, at: RepairPosition): Promise<RepairStepReport> {
    const term = this.#term;
    if (term === null) throw notLeader(null);
    try {
      const page = await this.#list(at.after, step === 'scrub' ? 1 : limits.surveyBatch);
      const [first] = page;
      if (step === 'count') return this.#count(page);
      const isScrub = step === 'scrub' && first !== undefined;
      const { bytes, next } = isScrub ? await this.#scrub(first, at) : nothingRepaired;
      if (next !== null) return { ...nothingRepaired, next, bytes };
      if (term !== this.#term) throw notLeader(null);
      term.repair.start();
      const report = await repairPage(term.repair, at.after, page);
      // The steps may have gone to several leaders, so a survey renews the counts of this one.
      if (first === undefined) await term.repair.survey();
      return { ...report, bytes };
    } catch (error) {
      throw term === this.#term ? error : notLeader(null);
    }
  }

  async #list(after: number, count: number): Promise<readonly BlobEntry[]> {
    await this.#deps.applied();
    return this.#deps.catalog.list(after, count);
  }

  #count(page: readonly BlobEntry[]): RepairStepReport {
    const { kernel } = this.#deps;
    const sizes = page.map(({ manifest }) => deviceBytes(decodeManifest(kernel, manifest)));
    return { ...reportOf(page), bytes: sizes.reduce((sum, bytes) => sum + bytes, 0) };
  }

  /** Verifies a part of a value, so that a long one shows progress. `next` is null at its end. */
  async #scrub(
    { blob, manifest }: BlobEntry,
    { after, value, stripes }: RepairPosition,
  ): Promise<Pick<RepairStepReport, 'bytes' | 'next'>> {
    const count = stripeCount(decodeManifest(this.#deps.kernel, manifest));
    // The value of the last step may have been deleted.
    const first = blob === value ? stripes : 0;
    const end = Math.min(first + limits.verifiedStripesMax, count);
    const pass = this.#deps.background.begin('scrub', { isRequested: true });
    const bytes = await pass.step(() => this.#deps.values.verify(manifest, first, end));
    return { bytes, next: end < count ? { after, value: blob, stripes: end } : null };
  }
}

/** A split brings values that no survey of this shard has seen. */
function poll(term: RepairTerm, ownership: string): void {
  const { repair, places } = term;
  const membership = `${places.membership} ${ownership}`;
  if (membership !== term.membership) {
    term.membership = membership;
    // The survey covers them.
    term.written.length = 0;
    repair.placesChanged();
    repair.start();
  } else if (term.written.length > 0 && !term.isInspecting) void inspectWritten(term);
}

async function inspectWritten(term: RepairTerm): Promise<void> {
  term.isInspecting = true;
  try {
    await term.repair.inspectWritten(term.written.splice(0));
  } catch {
    // The next poll begins a survey, which covers these values or reports the error.
    term.membership = null;
  }
  term.isInspecting = false;
}

async function repairPage(
  repair: ShardRepair,
  after: number,
  page: readonly BlobEntry[],
): Promise<RepairStepReport> {
  // The empty last page covers queued values that were deleted from the end of the catalog.
  const range = { after, last: page.at(-1)?.blob ?? Number.POSITIVE_INFINITY };
  const { repaired, failures } = await repair.repair(range, () => repair.inspect(page));
  const errors = [...failures.values()];
  const interruption = errors.find(isLeaderLost);
  if (interruption !== undefined) throw interruption;
  const why = errors.at(-1)?.message ?? null;
  return { ...reportOf(page), repaired, failed: errors.length, why };
}

function reportOf(page: readonly BlobEntry[]): RepairStepReport {
  const last = page.at(-1);
  const next = last === undefined ? null : { ...repairStart, after: last.blob };
  return { ...nothingRepaired, next, values: page.length };
}
