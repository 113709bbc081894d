/** A writer's background jobs: writing bases, retrying large values, hashing the state, expiry. */
import { assert, messageOf } from '../../../runtime/base/index.js';
import { limits } from '../../../runtime/config/index.js';
import type { EventRecorder } from '../../../runtime/events/index.js';
import type { Clock } from '../../../runtime/io/index.js';
import type { ArchiveObjects } from './archive-objects.js';
import {
  type BaseDescriptor,
  type BaseName,
  expireBefore,
  hashState,
  listBases,
  readBase,
  writeBase,
} from './bases.js';
import { LackingValues } from './lacking-values.js';
import type { ArchiveSegment, StateCheck } from './segments.js';
import type { HeldCut } from './store-cuts.js';
import { scrubValues } from './value-scrub.js';

export interface BaseKeeperDeps {
  readonly clock: Clock;
  readonly events: EventRecorder;
  readonly signal: AbortSignal;
  readonly retentionMs: number;
  /** Called for bytes that are durable in the archive. */
  readonly shipped: (bytes: number) => void;
}

/** A job that reads the store at a moment. */
export type CutJob = 'base' | 'retry' | 'check';

const jobNames = {
  base: 'Writing a base',
  retry: 'Copying large values',
  check: 'Hashing the state',
} as const;

/** First and longest delay after a job has failed, in milliseconds. */
const [retryMs, retryMsMax] = [2_000, 300_000];
/** Hashing may use 1/checkShare of the time. */
const checkShare = 100;
/** A store that is never idle is hashed at this interval. */
const busyCheckMs = 3_600_000;

/** Invariants: one job runs at a time, and `bases` is sorted by segment. */
export class BaseKeeper {
  /** Oldest first. */
  bases: readonly BaseName[] = [];
  /** Why the last job failed, as a sentence. */
  problem: string | null = null;
  running: Promise<void> | null = null;
  readonly lacking: LackingValues;
  readonly #deps: BaseKeeperDeps;
  #newest: BaseDescriptor | null = null;
  #failures = 0;
  #notBeforeMs = 0;
  /** The last hash: when the next may follow, and the point of the chain that it covers. */
  #checked: { nextMs: number; chain: number; chainBytes: number; check: StateCheck | null };

  constructor(deps: BaseKeeperDeps) {
    this.#deps = deps;
    this.lacking = new LackingValues(deps);
    this.#checked = { nextMs: deps.clock.monotonicMs(), chain: 0, chainBytes: 0, check: null };
  }

  async load(archive: ArchiveObjects): Promise<void> {
    this.bases = await listBases(archive);
    await this.lacking.load(archive);
    const newest = this.bases.at(-1);
    // A base that cannot be read is replaced.
    this.#newest = newest === undefined ? null : await readBase(archive, newest).catch(() => null);
  }

  hasBase(chain: number): boolean {
    return this.#newest !== null && this.#newest.segment >= chain;
  }

  /** Cancels the backoff: the chain has lost an object and needs a new base at once. */
  hurry(): void {
    this.#notBeforeMs = 0;
  }

  checkOf(chain: number): StateCheck | null {
    return this.#checked.chain === chain ? this.#checked.check : null;
  }

  /**
   * The job to run next, if any. `head` is null before the chain has begun. `isQuiet` means that
   * the last cut had no changes.
   */
  due(head: ArchiveSegment | null, isQuiet: boolean): CutJob | null {
    const { clock, retentionMs } = this.#deps;
    const newest = this.#newest;
    if (!this.#isFree) return null;
    if (head === null || newest === null || !this.hasBase(head.header.chain)) return 'base';
    const { chain, chainBytes, timeMs } = head.header;
    const bytesMax = Math.max(limits.archiveBaseLogBytes, 4 * newest.run.bytes);
    const ageMsMax = Math.min(limits.archiveBaseMsMax, retentionMs / 2);
    if (chainBytes - newest.chainBytes > bytesMax || timeMs - newest.timeMs > ageMsMax)
      return 'base';
    if (this.lacking.isDue) return 'retry';
    const checked = this.#checked.chain === chain ? this.#checked.chainBytes : 0;
    if (chainBytes <= Math.max(checked, newest.chainBytes)) return null;
    return clock.monotonicMs() >= this.#checked.nextMs + (isQuiet ? 0 : busyCheckMs)
      ? 'check'
      : null;
  }

  /** `held` is the last moment of `segment`; the job releases it. */
  begin(job: CutJob, archive: ArchiveObjects, held: HeldCut, segment: ArchiveSegment): void {
    const work = {
      base: () => this.#base(archive, held, segment),
      retry: () => this.lacking.retry(archive, held),
      check: () => this.#check(held, segment),
    }[job]();
    this.#run(
      jobNames[job],
      work.finally(() => held.release()),
    );
  }

  /** Keeps the newest base that is older than the retention, and everything after it. */
  expireIfDue(archive: ArchiveObjects): void {
    const { clock, retentionMs } = this.#deps;
    const at = this.bases.findLastIndex(({ timeMs }) => timeMs <= clock.wallMs() - retentionMs);
    const oldest = this.bases[at];
    if (!this.#isFree || oldest === undefined || at === 0) return;
    const expired = expireBefore(archive, oldest).then(() => {
      this.bases = this.bases.filter(({ segment }) => segment >= oldest.segment);
    });
    this.#run('Removing expired data', expired);
  }

  get #isFree(): boolean {
    return this.running === null && this.#deps.clock.monotonicMs() >= this.#notBeforeMs;
  }

  #run(what: string, work: Promise<void>): void {
    assert(this.running === null, 'one job runs at a time');
    const { clock, events, signal } = this.#deps;
    const ended = (problem: string | null): void => {
      this.running = null;
      if (signal.aborted) return;
      this.problem = problem;
      this.#failures = problem === null ? 0 : this.#failures + 1;
      if (problem === null) return;
      const delayMs = Math.min(retryMsMax, retryMs * 2 ** (this.#failures - 1));
      this.#notBeforeMs = clock.monotonicMs() + delayMs;
      events.record('warn', 'archive job failed', problem);
    };
    this.running = work.then(
      () => ended(null),
      (error: unknown) => ended(`${what} for the archive failed: ${messageOf(error)}`),
    );
  }

  async #base(archive: ArchiveObjects, held: HeldCut, segment: ArchiveSegment): Promise<void> {
    const { base, reused } = await writeBase(archive, held, segment, this.lacking);
    const fromMs = this.bases.at(-1)?.timeMs ?? base.timeMs;
    const { entries, bytes } = base.run;
    this.#deps.shipped(bytes);
    this.#newest = base;
    this.bases = [...this.bases.filter((one) => one.segment < base.segment), base];
    const message = `The archive has a new base of ${entries} ${entries === 1 ? 'entry' : 'entries'}.`;
    this.#deps.events.record('info', 'archive base written', message, { entries, bytes });
    await scrubValues(this.#deps, archive, held, { values: reused, fromMs, toMs: base.timeMs });
  }

  async #check(held: HeldCut, { header }: ArchiveSegment): Promise<void> {
    const { clock, signal } = this.#deps;
    const { timeMs, chain, chainBytes } = header;
    const beganMs = clock.monotonicMs();
    const hash = await hashState(held, timeMs, signal);
    const nextMs = beganMs + (clock.monotonicMs() - beganMs) * checkShare;
    if (hash !== null) this.#checked = { nextMs, chain, chainBytes, check: { timeMs, hash } };
  }
}
