/**
 * The background jobs of an archive's writer. After each segment, the writer asks `due` for a job.
 * One job runs at a time, and the first row that applies is chosen:
 *
 *   base     copies the whole state, if a restore has no base or would replay too much log
 *   expiry   removes the bases and segments that are past the retention
 *   retry    copies the large values that could not be read earlier (lacking-values.ts)
 *   check    hashes the state, so that `themis archive verify` can compare a replay with it
 *
 * After a job has failed, all jobs wait, for a time that doubles with each failure.
 *
 * A restored store that takes a branch over begins with the base of the former store. Such a
 * *predecessor's base* lacks the writes of clients during the restore, and has other manifests for
 * large values, so no hash matches its replay. The store replaces it after `archiveInheritedMs`.
 */
import { assert, messageOf } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { type ArchiveObjects, nullIfCorrupt } from './archive-objects.ts';
import {
  type BaseDescriptor,
  expireBefore,
  hashState,
  lossOf,
  readBase,
  renewBase,
  writeBase,
} from './bases.ts';
import { expireBranches } from './branches.ts';
import { type JobDeps, LackingValues } from './lacking-values.ts';
import type {
  ArchiveHeader,
  ArchiveSegment,
  BaseName,
  ReplayRoute,
  StateCheck,
} from './segments.ts';
import { newestRoute, readContents } from './spans.ts';
import type { HeldCut } from './store-cuts.ts';
import { ageAt, pauseMsMax } from './timeline.ts';
import { scrubValues } from './value-scrub.ts';

const jobNames = {
  base: 'Writing a base',
  expiry: 'Removing expired data',
  retry: 'Copying large values',
  check: 'Hashing the state',
} as const;

/** A job begins right after a segment is written, which proves that the writer owns the branch. */
export type CutJob = keyof typeof jobNames;

/** First and longest delay after a job has failed, in milliseconds. */
const [retryMs, retryMsMax] = [2_000, 300_000];
/** Hashing may use 1/checkShare of the time. */
const checkShare = 100;
/** A store that is never idle is hashed at this interval. */
const busyCheckMs = 3_600_000;
/** The longest interval between two attempts to expire a base that seems old enough. */
const expiryMsMax = 3_600_000;
/** A new base is due once the log is this many times the size of the last base. */
const logBaseRatio = 4;

/** A hash of the state, and the point of the chain at which it was taken. */
interface HashedPoint {
  readonly segment: number;
  readonly chainBytes: number;
  readonly check: StateCheck;
}

/** Invariants: one job runs at a time, and `bases` is sorted by segment. */
export class BaseKeeper {
  /** Oldest first. */
  bases: readonly BaseName[] = [];
  /** Why the last job failed, as a sentence. */
  problem: string | null = null;
  running: Promise<void> | null = null;
  readonly lacking: LackingValues;
  readonly #deps: JobDeps;
  /** The base of the newest moment. */
  #newest: BaseDescriptor | null = null;
  /** The store has accepted a loss of data since that base. A replay of the log would miss it. */
  #hasNewLoss = false;
  #lastHash: HashedPoint | null = null;
  /** Jobs that have failed in a row. */
  #failures = 0;
  // The times below are monotonic.
  readonly #startedMs: number;
  #nextJobMs = 0;
  #nextExpiryMs = 0;
  #nextCheckMs: number;

  constructor(deps: JobDeps) {
    this.#deps = deps;
    this.lacking = new LackingValues(deps);
    this.#startedMs = deps.clock.monotonicMs();
    this.#nextCheckMs = this.#startedMs;
  }

  /** The wall times of the oldest base and of the newest. */
  get times() {
    return { earliestMs: this.bases[0]?.timeMs ?? null, baseMs: this.#newest?.timeMs ?? null };
  }

  /** The caller must list the bases before it reads `head`. */
  async load(archive: ArchiveObjects, listed: BaseName[], head: ArchiveSegment | null) {
    await this.lacking.load(archive);
    const name = head && newestRoute(listed, head.header)?.base;
    // Without a readable base, `due` asks for a new one.
    this.#newest = name ? await readBase(archive, name).catch(nullIfCorrupt) : null;
    this.bases = listed;
  }

  /** Null if the chain cannot be restored. */
  routeTo(chain: Pick<ArchiveHeader, 'chain' | 'origin'>): ReplayRoute | null {
    return newestRoute(this.#newest === null ? [] : [this.#newest], chain);
  }

  /** Cancels the backoff: the chain has lost an object and needs a new base at once. */
  hurry(): void {
    this.#nextJobMs = 0;
  }

  /** The newest hash of the span that begins with this segment. */
  checkOf(first: number): StateCheck | null {
    const hash = this.#lastHash;
    return hash !== null && hash.segment >= first ? hash.check : null;
  }

  /**
   * The job to run next, if any. `head` is null before the chain has begun. `isQuiet` means that
   * the last cut had no changes.
   */
  due(head: ArchiveSegment | null, isQuiet: boolean): CutJob | null {
    const base = this.#newest;
    if (this.running !== null || this.#nowMs < this.#nextJobMs) return null;
    if (head === null || base === null || this.#needsNewBase(head.header, base)) return 'base';
    const { retentionMs = Infinity } = head.header;
    const hasOldBases = this.#pastRetention(retentionMs).length > 0;
    if (hasOldBases && this.#nowMs >= this.#nextExpiryMs) return 'expiry';
    if (this.lacking.isDue) return 'retry';
    return this.#needsHash(head.header, base, isQuiet) ? 'check' : null;
  }

  #needsNewBase(head: ArchiveHeader, base: BaseDescriptor): boolean {
    if (this.routeTo(head) === null || this.#hasNewLoss) return true;
    const logBytesMax = Math.max(limits.archiveBaseLogBytes, logBaseRatio * base.run.bytes);
    if (head.chainBytes - base.chainBytes > logBytesMax) return true;
    const ageMsMax = Math.min(limits.archiveBaseMsMax, (head.retentionMs ?? Infinity) / 2);
    if (ageAt(head) - ageAt(base) > ageMsMax) return true;
    if (!isPredecessorBase(base, head)) return false;
    // Each restore to an earlier time adds a part of the log that a replay must skip.
    const hasTooManySkips = (head.origin?.skips.length ?? 0) > limits.archiveSkipsMax;
    return hasTooManySkips || this.#nowMs - this.#startedMs > limits.archiveInheritedMs;
  }

  /** A hash is useful only if the log has grown since the base, and since the last hash. */
  #needsHash(head: ArchiveHeader, base: BaseDescriptor, isQuiet: boolean): boolean {
    const hash = this.#lastHash;
    const hashedBytes = hash !== null && hash.segment >= head.chain ? hash.chainBytes : 0;
    const hasGrown = head.chainBytes > Math.max(hashedBytes, base.chainBytes);
    const dueMs = this.#nextCheckMs + (isQuiet ? 0 : busyCheckMs);
    return hasGrown && !isPredecessorBase(base, head) && this.#nowMs >= dueMs;
  }

  get #nowMs(): number {
    return this.#deps.clock.monotonicMs();
  }

  /** `held` is the last moment of `segment`; the job releases it. */
  begin(job: CutJob, archive: ArchiveObjects, held: HeldCut, segment: ArchiveSegment): void {
    assert(this.running === null, 'one job runs at a time');
    const work = {
      base: () => this.#writeBase(archive, held, segment),
      expiry: () => this.#expire(archive, segment),
      retry: () => this.lacking.retry(archive, held),
      check: () => this.#hash(held, segment),
    }[job]();
    const released = work.finally(() => held.release());
    this.running = released.then(
      () => this.#ended(null),
      (error) => this.#ended(`${jobNames[job]} for the archive failed: ${messageOf(error)}`),
    );
  }

  #ended(problem: string | null): void {
    const { events, signal } = this.#deps;
    this.running = null;
    if (signal.aborted) return;
    this.problem = problem;
    this.#failures = problem === null ? 0 : this.#failures + 1;
    if (problem === null) return;
    const delayMs = Math.min(retryMsMax, retryMs * 2 ** (this.#failures - 1));
    this.#nextJobMs = this.#nowMs + delayMs;
    events.record('warn', 'archive job failed', problem);
  }

  /** The bases that are past the retention by the wall clock, newest first, without the oldest. */
  #pastRetention(retentionMs: number): BaseName[] {
    const endMs = this.#deps.clock.wallMs() - retentionMs;
    return this.bases.filter(({ timeMs }, at) => at > 0 && timeMs <= endMs).reverse();
  }

  /**
   * Removes everything before the newest base that is past the retention. The archive's own age
   * must agree with the wall clock, which may have jumped ahead.
   */
  async #expire(archive: ArchiveObjects, { header }: ArchiveSegment): Promise<void> {
    const { retentionMs = Infinity } = header;
    const marginMs = pauseMsMax(retentionMs);
    this.#nextExpiryMs = this.#nowMs + Math.min(expiryMsMax, marginMs);
    for (const name of this.#pastRetention(retentionMs)) {
      const base = await readBase(archive, name).catch(nullIfCorrupt);
      if (base === null || ageAt(header) - ageAt(base) < retentionMs + marginMs) continue;
      const oldest = await oldestNeededBase(archive, name);
      await expireBefore(archive, oldest);
      this.bases = this.bases.filter(({ segment }) => segment >= oldest.segment);
      return expireBranches(archive, retentionMs, this.#deps.clock.wallMs());
    }
  }

  /** Writes a base. If the state is unchanged, the new base reuses the parts of the last one. */
  async #writeBase(archive: ArchiveObjects, held: HeldCut, segment: ArchiveSegment): Promise<void> {
    const before = this.routeTo(segment.header) && this.#newest;
    const lineage = await held.lineage();
    const isUnchanged =
      before?.chainBytes === segment.header.chainBytes &&
      !isPredecessorBase(before, segment.header) &&
      lossOf(before) === lineage.loss;
    const renewed = isUnchanged ? await renewBase(archive, { ...before, lineage }, segment) : null;
    const { base, reused } = renewed ?? (await writeBase(archive, held, segment, this.lacking));
    const fromMs = this.bases.at(-1)?.timeMs ?? base.timeMs;
    const { entries, bytes } = base.run;
    this.#newest = base;
    this.#hasNewLoss = false;
    this.bases = [...this.bases.filter((one) => one.segment < base.segment), base];
    if (renewed === null) {
      this.#deps.shipped(bytes);
      const message = `The archive has a new base of ${entries} ${entries === 1 ? 'entry' : 'entries'}.`;
      this.#deps.events.record('info', 'archive base written', message, { entries, bytes });
    }
    await scrubValues(this.#deps, archive, held, { values: reused, fromMs, toMs: base.timeMs });
  }

  async #hash(held: HeldCut, { number: segment, header }: ArchiveSegment): Promise<void> {
    const { timeMs, chainBytes } = header;
    const beganMs = this.#nowMs;
    const hash = await hashState(held, timeMs, this.#deps.signal);
    const tookMs = this.#nowMs - beganMs;
    const { loss } = await held.lineage();
    this.#hasNewLoss = this.#newest !== null && lossOf(this.#newest) !== loss;
    if (hash === null || this.#hasNewLoss) return;
    this.#lastHash = { segment, chainBytes, check: { timeMs, hash } };
    this.#nextCheckMs = beganMs + tookMs * checkShare;
  }
}

/** `kept`, or an older base with which a later restore began its chain. */
async function oldestNeededBase(archive: ArchiveObjects, kept: BaseName): Promise<BaseName> {
  let oldest = kept;
  for (const { first, routes } of (await readContents(archive)).spans.toReversed()) {
    const start = routes[0]?.base ?? oldest;
    if (first > oldest.segment && start.segment < oldest.segment) oldest = start;
  }
  return oldest;
}

/** Whether the base is older than the last restore that took the branch over. */
function isPredecessorBase(base: BaseName, { restored }: ArchiveHeader): boolean {
  return base.segment < (restored?.segment ?? 0);
}
