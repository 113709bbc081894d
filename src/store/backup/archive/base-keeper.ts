/** A writer's background jobs: writing bases, retrying large values, hashing the state, expiry. */
import { assert, messageOf } from '../../../runtime/base/index.js';
import { limits } from '../../../runtime/config/index.js';
import { type ArchiveObjects, nullIfCorrupt } from './archive-objects.js';
import {
  type BaseDescriptor,
  expireBefore,
  hashState,
  lossOf,
  readBase,
  renewBase,
  writeBase,
} from './bases.js';
import { expireBranches } from './branches.js';
import { type JobDeps, LackingValues } from './lacking-values.js';
import type {
  ArchiveHeader,
  ArchiveSegment,
  BaseName,
  ReplayRoute,
  StateCheck,
} from './segments.js';
import { newestRoute, readContents } from './spans.js';
import type { HeldCut } from './store-cuts.js';
import { ageAt, pauseMsMax } from './timeline.js';
import { scrubValues } from './value-scrub.js';

const jobNames = {
  base: 'Writing a base',
  expiry: 'Removing expired data',
  retry: 'Copying large values',
  check: 'Hashing the state',
} as const;

/** Each begins right after a segment, which shows that its writer still has the archive. */
export type CutJob = keyof typeof jobNames;

/** First and longest delay after a job has failed, in milliseconds. */
const [retryMs, retryMsMax] = [2_000, 300_000];
/** Hashing may use 1/checkShare of the time. */
const checkShare = 100;
/** A store that is never idle is hashed at this interval. */
const busyCheckMs = 3_600_000;
/** The longest interval between two attempts to expire a base that seems old enough. */
const expiryMsMax = 3_600_000;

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
  /** The store has accepted a loss since that base. The log has no commands for a loss. */
  #hasNewLoss = false;
  #expiryAtMs = 0;
  readonly #bornMs: number;
  #failures = 0;
  #notBeforeMs = 0;
  /** The last hash: when the next may follow, and the point of the chain that it covers. */
  #checked: { nextMs: number; segment: number; chainBytes: number; check: StateCheck | null };

  constructor(deps: JobDeps) {
    this.#deps = deps;
    this.lacking = new LackingValues(deps);
    this.#bornMs = deps.clock.monotonicMs();
    this.#checked = { nextMs: deps.clock.monotonicMs(), segment: 0, chainBytes: 0, check: null };
  }

  get times() {
    return { earliestMs: this.bases[0]?.timeMs ?? null, baseMs: this.#newest?.timeMs ?? null };
  }

  /** `listed` are the bases from before `head` was read. */
  async load(archive: ArchiveObjects, listed: BaseName[], head: ArchiveSegment | null) {
    await this.lacking.load(archive);
    const name = head && newestRoute(listed, head.header)?.base;
    // A base that cannot be read is replaced.
    const found = name ? await readBase(archive, name).catch(nullIfCorrupt) : null;
    [this.bases, this.#newest] = [listed, found];
  }

  /** Null if the chain cannot be restored. */
  routeTo(chain: Pick<ArchiveHeader, 'chain' | 'origin'>): ReplayRoute | null {
    return newestRoute(this.#newest === null ? [] : [this.#newest], chain);
  }

  /** Cancels the backoff: the chain has lost an object and needs a new base at once. */
  hurry(): void {
    this.#notBeforeMs = 0;
  }

  /** The newest hash of the span that begins with this segment. */
  checkOf(first: number): StateCheck | null {
    return this.#checked.segment >= first ? this.#checked.check : null;
  }

  /**
   * The job to run next, if any. `head` is null before the chain has begun. `isQuiet` means that
   * the last cut had no changes.
   */
  due(head: ArchiveSegment | null, isQuiet: boolean): CutJob | null {
    const { clock } = this.#deps;
    const newest = this.#newest;
    if (this.running !== null || clock.monotonicMs() < this.#notBeforeMs) return null;
    if (head === null || newest === null || this.routeTo(head.header) === null) return 'base';
    const { chain, chainBytes, retentionMs = Infinity, origin } = head.header;
    const bytesMax = Math.max(limits.archiveBaseLogBytes, 4 * newest.run.bytes);
    const isOld =
      ageAt(head.header) - ageAt(newest) > Math.min(limits.archiveBaseMsMax, retentionMs / 2);
    const isWinding = (origin?.skips.length ?? 0) > limits.archiveSkipsMax;
    // An inherited base allows no hash, and lacks the writes of clients during the restore.
    const hasSettled = clock.monotonicMs() - this.#bornMs > limits.archiveInheritedMs;
    if (isInherited(newest, head) && (hasSettled || isWinding)) return 'base';
    if (chainBytes - newest.chainBytes > bytesMax || isOld || this.#hasNewLoss) return 'base';
    const mayExpire = this.#pastRetention(retentionMs).length > 0;
    if (mayExpire && clock.monotonicMs() >= this.#expiryAtMs) return 'expiry';
    if (this.lacking.isDue) return 'retry';
    const checked = this.#checked.segment >= chain ? this.#checked.chainBytes : 0;
    // No restore could be compared with the hash: see `followsRestore`.
    if (chainBytes <= Math.max(checked, newest.chainBytes) || isInherited(newest, head))
      return null;
    return clock.monotonicMs() >= this.#checked.nextMs + (isQuiet ? 0 : busyCheckMs)
      ? 'check'
      : null;
  }

  /** `held` is the last moment of `segment`; the job releases it. */
  begin(job: CutJob, archive: ArchiveObjects, held: HeldCut, segment: ArchiveSegment): void {
    assert(this.running === null, 'one job runs at a time');
    const work = {
      base: () => this.#base(archive, held, segment),
      expiry: () => this.#expire(archive, segment),
      retry: () => this.lacking.retry(archive, held),
      check: () => this.#check(held, segment),
    }[job]();
    const released = work.finally(() => held.release());
    this.running = released.then(
      () => this.#ended(null),
      (error) => this.#ended(`${jobNames[job]} for the archive failed: ${messageOf(error)}`),
    );
  }

  #ended(problem: string | null): void {
    const { clock, events, signal } = this.#deps;
    this.running = null;
    if (signal.aborted) return;
    this.problem = problem;
    this.#failures = problem === null ? 0 : this.#failures + 1;
    if (problem === null) return;
    const delayMs = Math.min(retryMsMax, retryMs * 2 ** (this.#failures - 1));
    this.#notBeforeMs = clock.monotonicMs() + delayMs;
    events.record('warn', 'archive job failed', problem);
  }

  /** The bases that could replace older ones by the wall clock, newest first. */
  #pastRetention(retentionMs: number): BaseName[] {
    const endMs = this.#deps.clock.wallMs() - retentionMs;
    return this.bases.filter(({ timeMs }, at) => at > 0 && timeMs <= endMs).reverse();
  }

  /**
   * Keeps the newest base that is past the retention by the clock and by the archive's age,
   * everything after it, and the bases that later restores began with.
   */
  async #expire(archive: ArchiveObjects, { header }: ArchiveSegment): Promise<void> {
    const { retentionMs = Infinity } = header;
    const marginMs = pauseMsMax(retentionMs);
    this.#expiryAtMs = this.#deps.clock.monotonicMs() + Math.min(expiryMsMax, marginMs);
    for (const name of this.#pastRetention(retentionMs)) {
      const base = await readBase(archive, name).catch(nullIfCorrupt);
      if (base === null || ageAt(header) - ageAt(base) < retentionMs + marginMs) continue;
      let oldest = name;
      for (const { first, routes } of (await readContents(archive)).spans.toReversed()) {
        const start = routes[0]?.base ?? oldest;
        if (first > oldest.segment && start.segment < oldest.segment) oldest = start;
      }
      await expireBefore(archive, oldest);
      this.bases = this.bases.filter(({ segment }) => segment >= oldest.segment);
      return expireBranches(archive, retentionMs, this.#deps.clock.wallMs());
    }
  }

  async #base(archive: ArchiveObjects, held: HeldCut, segment: ArchiveSegment): Promise<void> {
    const before = this.routeTo(segment.header) && this.#newest;
    const lineage = await held.lineage();
    const isSame =
      before?.chainBytes === segment.header.chainBytes &&
      !isInherited(before, segment) &&
      lossOf(before) === lineage.loss;
    const renewed = isSame ? await renewBase(archive, { ...before, lineage }, segment) : null;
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

  async #check(held: HeldCut, { number: segment, header }: ArchiveSegment): Promise<void> {
    const { clock, signal } = this.#deps;
    const { timeMs, chainBytes } = header;
    const beganMs = clock.monotonicMs();
    const hash = await hashState(held, timeMs, signal);
    const nextMs = beganMs + (clock.monotonicMs() - beganMs) * checkShare;
    const { loss } = await held.lineage();
    this.#hasNewLoss = this.#newest !== null && lossOf(this.#newest) !== loss;
    if (hash !== null && !this.#hasNewLoss)
      this.#checked = { nextMs, segment, chainBytes, check: { timeMs, hash } };
  }
}

/** Whether the base is that of the store from which this one was restored. */
function isInherited(base: BaseName, { header }: ArchiveSegment): boolean {
  return base.segment < (header.restored?.segment ?? 0);
}
