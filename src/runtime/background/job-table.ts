/** The policy of the scheduler. docs/internals/BACKGROUND.md says what each job does. */
import { limits } from '../config/index.ts';

/** `urgent`: repairs, and an operator's requests. `needed`: work that writes cause. */
export type JobPriority = 'urgent' | 'needed' | 'routine';

export interface JobPolicy {
  readonly priority: JobPriority;
  /** The time in which a pass must end. */
  readonly passMs: number;
  /** Steps whose elapsed time counts as one's: they mostly wait for syncs or peers. Default 1. */
  readonly overlap?: number;
  /** Concurrent steps wait for the same syncs, so more than `overlap` of them still count as one. */
  readonly sharesWaits?: boolean;
  /**
   * One step runs at a time. For steps that wait for LevelDB's one thread of compactions: each
   * occupies a thread of libuv meanwhile, and four shards would leave none for reads and writes.
   */
  readonly isSerial?: boolean;
  /**
   * A step awaits one long call, which goes on in another thread while the event loop serves calls.
   * Only the last burst of calls can have delayed such a step.
   */
  readonly waitsOnce?: boolean;
}

const minuteMs = 60_000;
const hourMs = 60 * minuteMs;

const policies = {
  repair: { priority: 'urgent', passMs: hourMs, overlap: limits.stripesAtOnce, sharesWaits: true },
  survey: { priority: 'urgent', passMs: limits.surveyIntervalMs },
  copy: { priority: 'urgent', passMs: hourMs, overlap: 2 },
  split: { priority: 'urgent', passMs: 12 * hourMs, overlap: 2 },
  backup: { priority: 'urgent', passMs: 12 * hourMs },
  expiry: { priority: 'needed', passMs: 10_000, overlap: 4 },
  snapshot: { priority: 'needed', passMs: minuteMs, waitsOnce: true },
  history: { priority: 'needed', passMs: minuteMs },
  tombstones: { priority: 'needed', passMs: hourMs, isSerial: true, waitsOnce: true },
  balance: { priority: 'needed', passMs: limits.scrubPassMs },
  tables: { priority: 'routine', passMs: minuteMs, isSerial: true, waitsOnce: true },
  spare: { priority: 'routine', passMs: minuteMs },
  comparison: { priority: 'routine', passMs: limits.comparisonIntervalMs },
  audit: { priority: 'routine', passMs: limits.scrubPassMs, waitsOnce: true },
  scrub: { priority: 'routine', passMs: limits.scrubPassMs },
} satisfies Record<string, JobPolicy>;

export type BackgroundJob = keyof typeof policies;

export const backgroundJobs: Readonly<Record<BackgroundJob, JobPolicy>> = policies;

/**
 * The share of the time in which one job may work, by the load. Jobs that together exceed `total`
 * are scaled down alike. A job that is `behind` its deadline is not. An idle store limits only
 * routine jobs, and only beside urgent ones: as if it were busy.
 */
export const jobShares = {
  busy: { urgent: 0.5, needed: 0.25, routine: 0.05, total: 0.5, behind: 0.5 },
  slow: { urgent: 0.25, needed: 0.1, routine: 0.01, total: 0.25, behind: 0.5 },
} as const;
