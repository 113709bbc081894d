/** The repairs that were requested through this node's admin API. Kept in memory only. */
import { assert, messageOf, ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { RepairJob } from '../../../storage/blob/index.ts';
import type { AdminNode } from './admin-node.ts';

export interface AdminJob
  extends Omit<RepairJob, 'documentId' | 'documentsLeft' | 'bytes' | 'bytesTotal'> {
  readonly status: 'queued' | 'running' | 'completed' | 'failed';
}

/** Invariants: ids are unique, and the numbers of running and of kept jobs are bounded. */
export class AdminJobs {
  readonly #node: AdminNode;
  /** Oldest first. */
  readonly #jobs = new Map<string, AdminJob>();
  #count = 0;

  constructor(node: AdminNode) {
    this.#node = node;
  }

  /** `shard`: undefined for all. Throws THEMIS_OVERLOADED and THEMIS_UNAVAILABLE. */
  start(kind: 'survey' | 'scrub', shard: number | undefined, caller: string): AdminJob {
    const { clock, recorder } = this.#node;
    this.#makeRoom();
    const submittedAt = Math.floor(clock.wallMs());
    this.#count += 1;
    const jobId = `repair-${submittedAt}-${this.#node.identity().node}-${this.#count}`;
    assert(!this.#jobs.has(jobId), 'a job has an id of its own');
    const request = { jobId, shardId: `${shard ?? ''}`, isFullScan: kind === 'scrub', submittedAt };
    const queued: AdminJob = {
      ...request,
      status: 'queued',
      completedAt: null,
      etaSeconds: null,
      errorMessage: null,
      documentsTotal: 0,
      documentsScanned: 0,
      documentsRepaired: 0,
      documentsFailed: 0,
      completed: false,
      success: false,
    };
    const update = (job: RepairJob): void => {
      const end = job.success ? 'completed' : 'failed';
      this.#jobs.set(jobId, { ...job, ...request, status: job.completed ? end : 'running' });
    };
    const running = this.#node.repair({ kind, shard }, update);
    this.#jobs.set(jobId, queued);
    const what = `a ${kind === 'scrub' ? 'scrub' : 'repair'} of ${shard ? `shard ${shard}` : 'all shards'}`;
    recorder.record('info', 'repair requested', `Job ${jobId}: ${caller} asked for ${what}.`, {
      job: jobId,
    });
    const failed = (error: unknown): void => {
      const end = { completedAt: Math.floor(clock.wallMs()), errorMessage: messageOf(error) };
      this.#jobs.set(jobId, { ...queued, ...end, status: 'failed', completed: true });
    };
    void running.then(update, failed).then(() => this.#recordEnd(this.get(jobId)));
    return queued;
  }

  /** Throws THEMIS_JOB_UNKNOWN. */
  get(jobId: string): AdminJob {
    const job = this.#jobs.get(jobId);
    if (job !== undefined) return job;
    const rule = `a node keeps the last ${limits.adminJobsKeptMax} that it started, until it stops`;
    throw new ThemisError(
      'THEMIS_JOB_UNKNOWN',
      `This node has no job ${JSON.stringify(jobId)}; ${rule}.`,
    );
  }

  #recordEnd({ jobId, success, documentsRepaired: repaired, errorMessage }: AdminJob): void {
    const outcome = success ? `repaired ${repaired} large values.` : `failed: ${errorMessage}`;
    const details = { job: jobId, success, repaired };
    this.#node.recorder.record(
      success ? 'info' : 'warn',
      'job ended',
      `Job ${jobId} ${outcome}`,
      details,
    );
  }

  #makeRoom(): void {
    const ended = [...this.#jobs.values()].filter(({ completed }) => completed);
    const running = this.#jobs.size - ended.length;
    if (running >= limits.repairJobsMax) {
      const message = `${running} repair jobs are under way, the most there may be. Retry later.`;
      throw new ThemisError('THEMIS_OVERLOADED', message);
    }
    for (const { jobId } of ended.slice(0, -limits.adminJobsKeptMax)) this.#jobs.delete(jobId);
  }
}
