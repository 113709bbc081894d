/** Requested repairs and scrubs: their progress, time left and result. */
import { ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { Clock } from '../../runtime/io/index.ts';
import { asThemisError } from './task-error.ts';

export type RepairRequest =
  /** `shard` limits the job to one shard of a cluster. */
  | { readonly kind: 'survey' | 'scrub'; readonly shard?: number | undefined }
  | { readonly kind: 'key'; readonly key: Uint8Array };

export interface RepairJob {
  readonly jobId: string;
  /** `0` in a plain store; empty with `replicas` and `connect`. */
  readonly shardId: string;
  /** Empty unless the job is about one document. */
  readonly documentId: string;
  readonly isFullScan: boolean;
  /** Wall clock in milliseconds. */
  readonly submittedAt: number;
  readonly completedAt: number | null;
  readonly documentsScanned: number;
  readonly documentsRepaired: number;
  readonly documentsFailed: number;
  /** Documents that the job covers; 0 until they are counted. */
  readonly documentsTotal: number;
  /** Documents that are known to lack fragments and wait for their repair. */
  readonly documentsLeft: number;
  /** Bytes read so far. */
  readonly bytes: number;
  /** Bytes to read; 0 until they are counted, and in a repair of all values. */
  readonly bytesTotal: number;
  /** Time left at the rate so far; null while there is no rate. */
  readonly etaSeconds: number | null;
  readonly completed: boolean;
  /** True if the job ran to its end and no document failed. */
  readonly success: boolean;
  readonly errorMessage: string | null;
}

export type JobProgress = Partial<typeof noProgress>;

/** Resolves with the reason why the last failed document failed, or null. */
type JobWork = (progress: (changes: JobProgress) => void) => Promise<string | null>;

const noProgress = {
  documentsScanned: 0,
  documentsRepaired: 0,
  documentsFailed: 0,
  documentsTotal: 0,
  documentsLeft: 0,
  bytes: 0,
  bytesTotal: 0,
};

const unfinished = {
  etaSeconds: null,
  completedAt: null,
  completed: false,
  success: false,
  errorMessage: null,
};

export class RepairJobs {
  readonly #clock: Clock;
  readonly #shardId: string;
  readonly #active = new Set<Promise<RepairJob>>();
  #count = 0;

  /** `shardId` is empty for jobs over all shards of a cluster. */
  constructor(clock: Clock, shardId: string) {
    this.#clock = clock;
    this.#shardId = shardId;
  }

  /** An error of `work` ends the job without success. Throws THEMIS_OVERLOADED. */
  async run(
    request: RepairRequest,
    onChange: ((job: RepairJob) => void) | undefined,
    work: JobWork,
  ): Promise<RepairJob> {
    const { size } = this.#active;
    if (size >= limits.repairJobsMax) {
      const message = `${size} repair jobs are under way, the most there may be. Retry later.`;
      throw new ThemisError('THEMIS_OVERLOADED', message);
    }
    const running = this.#run(request, onChange, work);
    this.#active.add(running);
    return running.finally(() => this.#active.delete(running));
  }

  /** Resolves when the jobs that run now have ended. */
  async ended(): Promise<void> {
    await Promise.all(this.#active);
  }

  async #run(
    request: RepairRequest,
    onChange: ((job: RepairJob) => void) | undefined,
    work: JobWork,
  ): Promise<RepairJob> {
    const beganMs = this.#clock.monotonicMs();
    const submittedAt = Math.floor(this.#clock.wallMs());
    this.#count += 1;
    let job: RepairJob = {
      jobId: `repair-${submittedAt}-${this.#count}`,
      shardId: this.#shardId,
      documentId: request.kind === 'key' ? Buffer.from(request.key).toString('utf8') : '',
      isFullScan: request.kind === 'scrub',
      submittedAt,
      ...noProgress,
      ...unfinished,
    };
    let result: Pick<RepairJob, 'success' | 'errorMessage'>;
    try {
      const errorMessage = await work((changes) => {
        if (job.completed) return;
        const seconds = (this.#clock.monotonicMs() - beganMs) / 1000;
        job = { ...job, ...changes, etaSeconds: etaOf({ ...job, ...changes }, seconds) };
        onChange?.(job);
      });
      result = { success: job.documentsFailed === 0, errorMessage };
    } catch (error) {
      result = { success: false, errorMessage: asThemisError(error, 'the repair').message };
    }
    const etaSeconds = job.etaSeconds === null ? null : 0;
    const completedAt = Math.floor(this.#clock.wallMs());
    job = { ...job, ...result, completed: true, completedAt, etaSeconds };
    return job;
  }
}

/** Estimates by bytes while the job reads, then by documents. */
function etaOf(job: RepairJob, seconds: number): number | null {
  const bytesLeft = Math.max(0, job.bytesTotal - job.bytes);
  const tried = job.documentsRepaired + job.documentsFailed;
  if (bytesLeft > 0) return job.bytes > 0 ? (bytesLeft * seconds) / job.bytes : null;
  if (job.documentsLeft > 0) return tried > 0 ? (job.documentsLeft * seconds) / tried : null;
  return job.bytesTotal > 0 || tried > 0 ? 0 : null;
}
