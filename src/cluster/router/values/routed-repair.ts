/** Repairs and scrubs of a cluster's large values, step by step at the leaders of its shards. */

import { groupOf } from '../../../protocols/metadata/index.ts';
import { isThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { Clock } from '../../../runtime/io/index.ts';
import {
  type JobProgress,
  type RepairJob,
  RepairJobs,
  type RepairRequest,
} from '../../../storage/blob/index.ts';
import { asInternal, BlobReference, blobOf } from '../../../storage/state/index.ts';
import {
  type RepairPosition,
  type RepairStep,
  type RepairStepReport,
  repairStart,
  type ShardService,
} from '../../../store/contract/index.ts';
import { HeldVersion } from '../cuts/held-shard.ts';
import type { ShardLeader } from '../routes/shard-leader.ts';

type RepairedShard = Pick<ShardLeader, 'group' | 'call'>;

export interface RoutedRepairDeps {
  readonly clock: Clock;
  /** The leaders of all shards. */
  readonly leaders: () => readonly RepairedShard[];
  readonly leaderOf: (key: Uint8Array) => RepairedShard;
}

type StepListener = (step: RepairStepReport) => void;

/**
 * The errors of shards without a leader. The job does the other shards, and then fails with the
 * first error.
 */
type Leaderless = Map<number, unknown>;

export class RoutedRepair {
  readonly #deps: RoutedRepairDeps;
  readonly #jobs: RepairJobs;

  constructor(deps: RoutedRepairDeps) {
    this.#deps = deps;
    this.#jobs = new RepairJobs(deps.clock, '');
  }

  /**
   * Resolves when the job has ended, with or without success. Throws THEMIS_OVERLOADED and
   * THEMIS_PERMISSION_DENIED.
   */
  async run(request: RepairRequest, onChange: (job: RepairJob) => void): Promise<RepairJob> {
    const refusals: unknown[] = [];
    const job = await this.#jobs.run(request, onChange, (progress) => {
      return this.#work(request, progress).catch((error: unknown) => {
        if (isThemisError(error, 'THEMIS_PERMISSION_DENIED')) refusals.push(error);
        throw error;
      });
    });
    if (refusals.length > 0) throw refusals[0];
    return job;
  }

  /** Resolves with the reason why the last failed value failed, or null. */
  async #work(
    request: RepairRequest,
    progress: (changes: JobProgress) => void,
  ): Promise<string | null> {
    const sum = { documentsScanned: 0, documentsRepaired: 0, documentsFailed: 0, bytes: 0 };
    let why: string | null = null;
    const onStep: StepListener = (step) => {
      sum.documentsScanned += step.values;
      sum.documentsRepaired += step.repaired;
      sum.documentsFailed += step.failed;
      sum.bytes += step.bytes;
      why = step.why ?? why;
      progress(sum);
    };
    if (request.kind === 'key') {
      await this.#repairKey(request.key, onStep);
      progress({ documentsTotal: sum.documentsScanned, bytesTotal: sum.bytes });
    } else {
      const leaderless: Leaderless = new Map();
      progress(await this.#count(request, leaderless));
      await this.#runOnAll(request.kind, request.shard, onStep, leaderless);
      for (const error of leaderless.values()) throw error;
    }
    return why;
  }

  async #count(
    { kind: step, shard }: Exclude<RepairRequest, { kind: 'key' }>,
    leaderless: Leaderless,
  ): Promise<JobProgress> {
    let documentsTotal = 0;
    let bytes = 0;
    const onStep: StepListener = (counted) => {
      documentsTotal += counted.values;
      bytes += counted.bytes;
    };
    await this.#runOnAll('count', shard, onStep, leaderless);
    return { documentsTotal, bytesTotal: step === 'scrub' ? bytes : 0 };
  }

  async #repairKey(key: Uint8Array, onStep: StepListener): Promise<void> {
    const leader = this.#deps.leaderOf(key);
    const value = await leader.call((service) => largeValueAt(service, key));
    if (value === undefined) return;
    let at: RepairPosition | null = { ...repairStart, after: value - 1 };
    while (at !== null && at.after < value) at = await stepAt(leader, 'scrub', at, onStep);
  }

  /** Runs a step on one shard, or on all, some at a time. */
  async #runOnAll(
    step: RepairStep,
    shard: number | undefined,
    onStep: StepListener,
    leaderless: Leaderless,
  ): Promise<void> {
    const waiting = this.#deps
      .leaders()
      .filter(
        ({ group }) => groupOf(group) === (shard ?? groupOf(group)) && !leaderless.has(group),
      );
    let hasFailed = false;
    const work = async (): Promise<void> => {
      for (let leader = waiting.shift(); leader !== undefined; leader = waiting.shift()) {
        let at: RepairPosition | null = repairStart;
        try {
          while (at !== null && !hasFailed) at = await stepAt(leader, step, at, onStep);
        } catch (error) {
          if (!isThemisError(error, 'THEMIS_UNAVAILABLE')) throw error;
          leaderless.set(leader.group, error);
        }
      }
    };
    const works = Array.from({ length: limits.shardsRepairedAtOnce }, work);
    try {
      await Promise.all(works);
    } finally {
      hasFailed = true;
    }
  }
}

async function stepAt(
  leader: RepairedShard,
  step: RepairStep,
  at: RepairPosition,
  onStep: StepListener,
): Promise<RepairPosition | null> {
  const report = await leader.call((service) => service.repairValues(step, at));
  onStep(report);
  return report.next;
}

/** The number of a key's large value. `stat` would count as a call. */
async function largeValueAt(service: ShardService, key: Uint8Array): Promise<number | undefined> {
  const held = new HeldVersion(service, await service.hold());
  try {
    const cursor = held.iterate(asInternal({ gte: key, lte: key }));
    const [, value] = (await cursor.nextv(1).finally(() => cursor.close()))[0] ?? [];
    return value instanceof BlobReference ? blobOf(value.manifest) : undefined;
  } finally {
    held.release();
  }
}
