/**
 * Keeps the large values of one shard whole, on devices or on nodes.
 *
 *   survey --+
 *   scrub  --+--> queue (least redundancy first) --> repairs, a few at a time --> survey again
 *   reads  --+
 *
 * A survey compares the catalog with the indexes of the places and reads no fragment. Repair keeps
 * no durable state: after a restart or a change of leader, the first survey finds what is left.
 */

import type {
  BackgroundPass,
  BackgroundScheduler,
  WorkMeter,
} from '../../runtime/background/index.ts';
import { assert, harmless, isThemisError, ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { EventRecorder } from '../../runtime/events/index.ts';
import type { TimerHandle, Timing } from '../../runtime/io/index.ts';
import type { Kernel } from '../../runtime/kernel/index.ts';
import type { BlobEntry } from '../state/index.ts';
import type { BlobListing, RepairBlobs } from './blob-ports.ts';
import { repairStripes } from './blob-repair.ts';
import { CatalogLookup, catalogPages } from './catalog-lookup.ts';
import type { CatalogValue, FragmentHosts, LocatedValue } from './fragment-hosts.ts';
import { namingKey, quotedKey } from './lost-value.ts';
import { decodeManifest, type Manifest } from './manifest.ts';
import { PlacementTally } from './placement-tally.ts';
import type { Code } from './redundancy.ts';
import type { RepairMetrics } from './repair-metrics.ts';
import { RepairQueue } from './repair-queue.ts';
import { type BlobRange, isInRange, type RepairOutcomes, RepairWatch } from './repair-watch.ts';
import { healthReport, type ShardHealthReport } from './shard-health-report.ts';
import { deviceBytes } from './stripe-layout.ts';
import { planValue, type StripePlan } from './stripe-plan.ts';
import { asThemisError } from './task-error.ts';

export interface ShardRepairDeps extends Timing {
  readonly shardId: string;
  readonly catalog: BlobListing;
  readonly places: FragmentHosts;
  readonly blobs: RepairBlobs;
  readonly kernel: Kernel;
  readonly metrics: RepairMetrics;
  readonly events?: EventRecorder;
  /** Whether repair errors include keys. Off on nodes, whose health any caller can read. */
  readonly namesKeys?: boolean;
  /** Surveys, and repairs nothing. */
  readonly isReadOnly?: boolean;
  readonly background: BackgroundScheduler;
  /** True while users read or write large values. The scheduler does not see their streams. */
  readonly isBusy: () => boolean;
  readonly listener: RepairListener;
}

export interface RepairListener {
  /** Called when a survey starts; the returned function is called at its end with the result. */
  surveying?(): (isWhole: boolean) => void;
  /** A survey or a repair failed. */
  failed?(error: ThemisError): void;
  /** The catalog no longer names a queued value. */
  deleted?(blob: number): void;
}

export interface SurveyCounts {
  scanned: number;
  /** Values with a damaged manifest. */
  unreadable: number;
  /** Size of all fragments, headers included. */
  bytes: number;
  /** Fragments of the widest stripe, and so the number of places needed. */
  widthMax: number;
  /** The least parity of a value; Infinity without values. */
  parityMin: number;
  readonly placement: PlacementTally;
}

export class ShardRepair {
  readonly #deps: ShardRepairDeps;
  readonly #queue = new RepairQueue();
  readonly #events: RepairEvents;
  readonly #lookup: CatalogLookup;
  readonly #running = new Map<number, Promise<void>>();
  /** Values that were reported again during their repair, which may have missed the cause. */
  readonly #reportedAgain = new Set<number>();
  /** Values that lack fragments, and how many more each can lose. */
  readonly #incomplete = new Map<number, number>();
  readonly #watches = new Set<RepairWatch>();
  readonly #timers: TimerHandle[] = [];
  #surveying: Promise<SurveyCounts> | null = null;
  #surveyPass: BackgroundPass | null = null;
  /** Lasts for as long as any value is being repaired. */
  #repairPass: BackgroundPass | null = null;
  /** Lasts for one value, so that no deadline makes it stop yielding to calls. */
  #balancePass: BackgroundPass | null = null;
  #isSurveyWanted = false;
  /** A repair has succeeded since the last survey began. */
  #hasProgress = false;
  #counts: SurveyCounts | null = null;
  /**
   * The lowest parity written since the last survey, and in the period before. That survey may have
   * missed such a value, by passing its position or by ending before its commit.
   */
  #writtenParity: [recent: number, earlier: number] = [Infinity, Infinity];
  #placeChanges = 0;
  /** The places' `lossMarks` when the last complete survey began. */
  #surveyedMarks: string | undefined;
  /** The last survey saw only one node, so it accepted values without a spare fragment. */
  #wasAlone = false;
  #lastScan: number | null = null;
  #lastRepair: number | null = null;
  /** Cleared when a survey finds nothing missing. `blob`: the value whose repair failed. */
  #lastError: { readonly error: ThemisError; readonly blob: number | undefined } | null = null;
  #isRunning = false;

  constructor(deps: ShardRepairDeps) {
    this.#deps = deps;
    this.#events = new RepairEvents(deps.events, deps.shardId, () => this.#isRunning);
    this.#lookup = new CatalogLookup(deps.catalog);
  }

  checkInvariants(): void {
    if (this.#queue.size > 0) this.#queue.checkInvariants();
    for (const blob of this.#reportedAgain) {
      assert(this.#running.has(blob), 'a value is reported again only during its repair');
    }
  }

  /** Surveys now, and then periodically. */
  start(): void {
    if (this.#isRunning) return;
    this.#isRunning = true;
    const { timers } = this.#deps;
    this.#timers.push(timers.every(limits.surveyIntervalMs, () => this.#wantSurvey()));
    this.#timers.push(timers.every(limits.repairPollMs, () => this.#work()));
    this.#wantSurvey();
  }

  /** Ends running repairs at their next stripe. Never rejects. */
  async stop(): Promise<void> {
    this.#isRunning = false;
    for (const timer of this.#timers.splice(0)) timer.cancel();
    this.#surveyPass?.end();
    this.#repairPass?.end();
    this.#repairPass = null;
    this.#balancePass?.end();
    for (const watch of this.#watches) watch.abort();
    await Promise.allSettled([...this.#running.values(), this.#surveying]);
  }

  /** Counts of the last survey; null before the first one, and after one that failed. */
  get counts(): Readonly<SurveyCounts> | null {
    return this.#counts;
  }

  /** A place may have lost fragments since the last survey began. */
  get isOutdated(): boolean {
    return this.#surveyedMarks !== this.#deps.places.lossMarks;
  }

  /** For each value that lacks fragments, how many more it can lose. */
  get spares(): number[] {
    return [...this.#incomplete.values()];
  }

  /** Fragments that every whole value can lose; Infinity without values. */
  get parityMin(): number {
    const stored = Math.min(this.#counts?.parityMin ?? Infinity, ...this.#writtenParity);
    return this.#wasAlone && stored < Infinity ? 0 : stored;
  }

  /** Records that a value with this code is being written. */
  writes(code: Code, key?: Uint8Array): void {
    this.#writtenParity[0] = Math.min(this.#writtenParity[0], this.#keptCode(code, key).parity);
  }

  #keptCode(stored: Code, key?: Uint8Array): Code {
    return this.#deps.places.keptCode?.(stored, key) ?? stored;
  }

  get report(): ShardHealthReport {
    const lastRepair = this.#lastRepair;
    const lastError = this.#lastError?.error.message ?? null;
    const lastScan = this.isOutdated ? null : this.#lastScan;
    const hasWork = this.#running.size > 0 || this.#queue.hasReady(this.#now);
    const report = healthReport({
      ...this.#deps.places.health,
      scanned: Math.max(this.#counts?.scanned ?? 0, this.#incomplete.size),
      isSurveyed: this.#counts?.unreadable === 0,
      spares: this.spares,
      isRepairing: hasWork && this.#deps.isReadOnly !== true && this.#incomplete.size > 0,
    });
    return { shardId: this.#deps.shardId, ...report, lastScan, lastRepair, lastError };
  }

  /** Records an error for the report, unless it only says that repair was stopped. */
  note(error: ThemisError, blob?: number): void {
    if (error.code !== 'THEMIS_CLOSED') this.#lastError = { error, blob };
  }

  /** Queues a value that a read or a write found incomplete. */
  suspect(blob: number): void {
    this.#enqueue(blob, 0);
    this.#work();
  }

  /** No version of any key has these values any more, so they need no repair and are not lost. */
  unreferenced(blobs: readonly { readonly blob: number }[]): void {
    const known = blobs.filter(({ blob }) => this.#incomplete.has(blob) || this.#queue.has(blob));
    for (const { blob } of known) this.#forget(blob);
    if (known.length > 0 && this.#queue.size === 0) this.#wantSurvey();
  }

  /** Call when a place is added, removed or changes state: failed repairs may succeed now. */
  placesChanged(): void {
    this.#placeChanges += 1;
    this.#queue.unpark(this.#now);
    this.#wantSurvey();
  }

  /**
   * Retries failed repairs in the range, runs `find` (a survey or a scrub) and waits until every
   * incomplete value in the range is repaired or has failed. Throws THEMIS_CLOSED, and as `find`.
   */
  async repair(
    range: BlobRange,
    find: () => Promise<unknown>,
    changed: (outcomes: RepairOutcomes) => void = () => undefined,
  ): Promise<RepairOutcomes> {
    const watch = new RepairWatch(range, changed);
    this.#watches.add(watch);
    try {
      this.#requireRunning();
      this.#queue.unpark(this.#now, (blob) => isInRange(range, blob));
      this.#work();
      await find();
      this.#requireRunning();
      const lacking = [...this.#incomplete].filter(([blob]) => isInRange(range, blob));
      for (const [blob, spare] of lacking) {
        // A job that works page by page must make progress even if the queue is full.
        const isForced = lacking.length <= limits.surveyBatch;
        if (!this.#queue.add(blob, spare, this.#now, isForced)) watch.settled(blob, queueFull);
      }
      const settled = watch.waitFor(lacking.map(([blob]) => blob));
      this.#queue.unpark(this.#now, (blob) => watch.isPending(blob));
      this.#work();
      await settled;
      this.#requireRunning();
      return watch.outcomes;
    } finally {
      this.#watches.delete(watch);
    }
  }

  /** Surveys the whole catalog. First awaits a running survey, which may have missed a change. */
  async survey(): Promise<SurveyCounts> {
    await this.#surveying?.catch(harmless('its own caller gets the error'));
    if (this.#surveying !== null) return this.#surveying;
    this.#isSurveyWanted = false;
    this.#hasProgress = false;
    this.#surveying = this.#runSurvey();
    try {
      return await this.#surveying;
    } finally {
      this.#surveying = null;
      if (this.#isSurveyWanted) this.#wantSurvey();
      this.#work();
    }
  }

  /** Surveys consecutive entries of the catalog, and queues those that need work. */
  async inspect(entries: readonly BlobEntry[]): Promise<void> {
    await this.#inspect(this.decode(entries));
    this.#work();
  }

  /** Queues those of the newly committed values that lack fragments. Throws as a survey does. */
  async inspectWritten(blobs: readonly number[]): Promise<void> {
    for (let at = 0; at < blobs.length; at += limits.surveyBatch) {
      const page = blobs.slice(at, at + limits.surveyBatch);
      const entries = await Promise.all(page.map((blob) => this.#lookup.find(blob)));
      await this.#inspect(this.decode(entries.filter((entry) => entry !== null)), undefined, false);
      this.#work();
    }
  }

  /** Skips damaged manifests, and records their error. */
  decode(entries: readonly BlobEntry[]): CatalogValue[] {
    return entries.flatMap(({ manifest: encoded, key }) => {
      try {
        return { manifest: decodeManifest(this.#deps.kernel, encoded), encoded, key };
      } catch (error) {
        this.note(asThemisError(error, 'reading a manifest'));
        return [];
      }
    });
  }

  /** Call before the work on each stripe. Throws THEMIS_CLOSED after `stop`. */
  beforeStripe(): void {
    const { isBusy, background } = this.#deps;
    this.#requireRunning();
    if (isBusy()) background.load.markBusy();
  }

  readonly #step = async <T>(work: (meter: WorkMeter) => Promise<T>): Promise<T> => {
    this.beforeStripe();
    this.#repairPass ??= this.#deps.background.begin('repair');
    return this.#repairPass.step(work);
  };

  get #now(): number {
    return this.#deps.clock.monotonicMs();
  }

  #requireRunning(): void {
    if (!this.#isRunning) throw stoppedError();
  }

  #wantSurvey(): void {
    if (!this.#isRunning) return;
    this.#isSurveyWanted = true;
    if (this.#surveying !== null) return;
    this.survey().catch(harmless('`#runSurvey` has recorded the error'));
  }

  async #runSurvey(): Promise<SurveyCounts> {
    const { catalog, listener, clock, metrics } = this.#deps;
    const changes = this.#placeChanges;
    const { lossMarks, isAlone = false } = this.#deps.places;
    const ended = listener.surveying?.();
    const unseen = new Set(this.#incomplete.keys());
    const placement = new PlacementTally();
    const sums = { scanned: 0, unreadable: 0, bytes: 0, widthMax: 0 };
    const counts = { ...sums, parityMin: Infinity, placement };
    const pass = this.#deps.background.begin('survey');
    this.#surveyPass = pass;
    let isWhole = true;
    try {
      for await (const entries of catalogPages(catalog, 0)) {
        this.#requireRunning();
        const values = this.decode(entries);
        counts.scanned += entries.length;
        counts.unreadable += entries.length - values.length;
        for (const { manifest, key } of values) {
          unseen.delete(manifest.blob);
          counts.bytes += deviceBytes(manifest);
          const { data, parity } = this.#keptCode(manifest, key);
          counts.widthMax = Math.max(counts.widthMax, data + parity);
          counts.parityMin = Math.min(counts.parityMin, parity);
        }
        if (!(await pass.step(() => this.#inspect(values, placement)))) isWhole = false;
      }
    } catch (error) {
      this.#counts = null;
      const failure = asThemisError(error, 'the survey');
      this.note(failure);
      listener.failed?.(failure);
      ended?.(false);
      throw error;
    }
    for (const blob of unseen) this.#forget(blob);
    this.#lastScan = Math.floor(clock.wallMs());
    metrics.scans.inc();
    metrics.documentsScanned.add(counts.scanned);
    this.#counts = counts;
    this.#surveyedMarks = lossMarks;
    this.#wasAlone = isAlone;
    this.#writtenParity = [Infinity, this.#writtenParity[0]];
    isWhole &&= changes === this.#placeChanges && counts.unreadable === 0;
    if (isWhole) this.#lastError = null;
    if (isWhole) this.#events.whole();
    ended?.(isWhole);
    return counts;
  }

  /** Resolves with true if none of the values lacks a fragment. */
  async #inspect(values: readonly CatalogValue[], tally?: PlacementTally, movesWhole = true) {
    if (values.length === 0) return true;
    const needy: { readonly manifest: Manifest; readonly spare: number }[] = [];
    for (const value of await this.#deps.places.locate(values)) {
      const { manifest } = value;
      tally?.add(value);
      const [worst] = planValue(value);
      const isEnough = this.#deps.places.isAlone === true && worst?.spare === 0;
      if (worst !== undefined && !isEnough) needy.push({ manifest, spare: worst.spare });
      else if (!this.#queue.isTaken(manifest.blob)) this.#done(manifest.blob);
    }
    // A value that was deleted since it was listed has no fragments, and is not lost.
    const entries = await Promise.all(
      needy.map(({ manifest }) => this.#lookup.find(manifest.blob)),
    );
    let isWhole = true;
    for (const [at, { manifest, spare }] of needy.entries()) {
      const entry = entries[at];
      if (!entry) continue;
      const isIncomplete = this.#record(entry, manifest, spare);
      if (isIncomplete) isWhole = false;
      if (isIncomplete || (movesWhole && this.#queue.admitsWhole(manifest.blob)))
        this.#enqueue(manifest.blob, spare);
    }
    return isWhole;
  }

  /** True if the value lacks fragments; false if it only has copies to move or delete. */
  #record({ blob, key }: BlobEntry, { parity }: Manifest, spare: number): boolean {
    const wasLost =
      this.#lastError?.blob === blob && this.#lastError.error.code === 'THEMIS_BLOB_LOST';
    if (wasLost && spare >= 0) this.#lastError = null;
    if (spare < parity) this.#incomplete.set(blob, spare);
    else this.#incomplete.delete(blob);
    if (spare < parity) this.#events.incomplete();
    if (spare < 0) this.#events.unreadable(blob, key);
    return spare < parity;
  }

  #enqueue(blob: number, spare: number): void {
    if (this.#queue.isTaken(blob)) this.#reportedAgain.add(blob);
    this.#queue.add(blob, spare, this.#now);
  }

  /** If the value is being repaired, the catalog is read again after that. */
  #forget(blob: number): void {
    if (this.#queue.isTaken(blob)) {
      this.#reportedAgain.add(blob);
      return;
    }
    this.#deps.listener.deleted?.(blob);
    this.#done(blob);
  }

  /** The value needs no work, or is deleted. */
  #done(blob: number): void {
    if (!this.#incomplete.delete(blob) && !this.#queue.has(blob)) return;
    this.#queue.done(blob);
    if (this.#lastError?.blob === blob) this.#lastError = null;
    for (const watch of this.#watches) watch.settled(blob, null);
  }

  /** Starts as many repairs as may run. */
  #work(): void {
    if (!this.#isRunning || this.#deps.isReadOnly === true) return;
    const most = this.#deps.places.valuesAtOnce;
    for (const blob of this.#queue.take(this.#now, most - this.#running.size)) {
      assert(!this.#running.has(blob), 'a value has one repair at a time');
      const ended = this.#attempt(blob).finally(() => {
        this.#work();
        if (this.#running.size === 0) this.#repairPass = null;
        // Only a survey after the last repair proves that nothing is missing.
        const isIdle = this.#running.size === 0 && !this.#queue.hasReady(this.#now);
        if (isIdle && this.#hasProgress) this.#wantSurvey();
      });
      this.#running.set(blob, ended);
    }
  }

  async #attempt(blob: number): Promise<void> {
    const { blobs } = this.#deps;
    const changes = this.#placeChanges;
    this.#reportedAgain.delete(blob);
    blobs.pin(blob);
    try {
      await this.#repairValue(blob);
      this.#hasProgress = true;
      if (this.#reportedAgain.has(blob)) this.#queue.giveBack(blob);
      else this.#done(blob);
    } catch (error) {
      this.#failed(blob, asThemisError(error, 'the repair of a value'), changes);
    } finally {
      this.#reportedAgain.delete(blob);
      this.#running.delete(blob);
      blobs.unpin(blob);
    }
  }

  async #repairValue(blob: number): Promise<void> {
    const { places, kernel, clock, metrics, listener } = this.#deps;
    const beganMs = this.#now;
    const entry = await this.#lookup.find(blob);
    // Deleted, or not applied yet; a later survey finds the latter.
    if (entry === null) return listener.deleted?.(blob);
    if (places.blocker !== null) throw places.blocker;
    const manifest = decodeManifest(kernel, entry.manifest);
    const [value] = await places.locate([{ manifest, encoded: entry.manifest, key: entry.key }]);
    const plans = value === undefined ? [] : planValue(value);
    if (value === undefined || plans[0] === undefined) return;
    const isIncomplete = this.#record(entry, value.manifest, plans[0].spare);
    const rebuilt = (): void => {
      metrics.fragmentsRebuilt.inc();
      for (const watch of this.#watches) watch.rebuilt(blob);
    };
    const stripes = plans.flatMap(({ stripe, isBalancing }) => (isBalancing ? [] : stripe));
    if (stripes.length === 0) return this.#balance(value, plans);
    try {
      await repairStripes({ places, step: this.#step, rebuilt }, value, stripes);
    } catch (error) {
      if (isThemisError(error, 'THEMIS_BLOB_LOST')) this.#events.unreadable(blob, entry.key);
      throw this.#deps.namesKeys === true ? namingKey(entry.key, error) : error;
    }
    if (!isIncomplete) return;
    this.#lastRepair = Math.floor(clock.wallMs());
    metrics.attempts.inc();
    metrics.successes.inc();
    metrics.durationSeconds.observe((this.#now - beganMs) / 1000);
    this.#events.repaired();
  }

  /** Ends when a place changes: other values may need repair, and a survey finds this one again. */
  async #balance(value: LocatedValue, plans: readonly StripePlan[]): Promise<void> {
    const { places, background } = this.#deps;
    const changes = this.#placeChanges;
    const pass = background.begin('balance');
    const step = <T>(work: (meter: WorkMeter) => Promise<T>): Promise<T> => pass.step(work);
    this.#balancePass = pass;
    for (const { stripe } of plans) {
      if (changes !== this.#placeChanges) return;
      this.beforeStripe();
      await repairStripes({ places, step, rebuilt: () => undefined }, value, [stripe]);
    }
  }

  #forgetIfDeleted(blob: number): void {
    this.#lookup.find(blob).then(
      (entry) => entry === null && this.#forget(blob),
      (error: unknown) => this.note(asThemisError(error, 'reading the catalog')),
    );
  }

  /** `changes`: the value of `#placeChanges` when the attempt began. */
  #failed(blob: number, error: ThemisError, changes: number): void {
    const isIncomplete = this.#incomplete.has(blob);
    if (isIncomplete && error.code !== 'THEMIS_CLOSED') {
      this.#deps.metrics.attempts.inc();
      this.#deps.metrics.failures.inc();
    }
    this.note(error, blob);
    if (isIncomplete) this.#events.failed(error);
    this.#deps.listener.failed?.(error);
    // Cannot spin: each immediate retry requires another change of places.
    if (!this.#isRunning || changes !== this.#placeChanges) {
      this.#queue.giveBack(blob);
      return;
    }
    if (error.code === 'THEMIS_BLOB_LOST') this.#incomplete.set(blob, -1);
    this.#queue.park(blob, this.#now);
    if (this.#reportedAgain.has(blob)) this.#forgetIfDeleted(blob);
    for (const watch of this.#watches) watch.settled(blob, isIncomplete ? error : null);
  }
}

function stoppedError(): ThemisError {
  return new ThemisError('THEMIS_CLOSED', 'The repair engine was stopped before the job was done.');
}

const queueFull = new ThemisError(
  'THEMIS_OVERLOADED',
  'More values lack fragments than the repair queue holds. Repair continues; run it again later.',
);

/**
 * Records a period in which large values lack fragments: its start, first failure and end. A repair
 * that was stopped warns of nothing, since its places are out of reach as they close.
 */
class RepairEvents {
  readonly #events: EventRecorder | undefined;
  readonly #shard: string;
  readonly #isRunning: () => boolean;
  /** Null while every value is whole. */
  #period: { repaired: number; hasFailed: boolean; readonly named: Set<number> } | null = null;

  constructor(events: EventRecorder | undefined, shard: string, isRunning: () => boolean) {
    this.#events = events;
    this.#shard = shard;
    this.#isRunning = isRunning;
  }

  incomplete(): void {
    if (this.#period !== null || !this.#isRunning()) return;
    this.#period = { repaired: 0, hasFailed: false, named: new Set() };
    const message = `Large values of shard ${this.#shard} lack fragments; their repair begins.`;
    this.#events?.record('warn', 'repair started', message, { shard: Number(this.#shard) });
  }

  unreadable(blob: number, key: Uint8Array): void {
    const named = this.#isRunning() ? this.#period?.named : undefined;
    if (named === undefined || named.has(blob) || named.size >= limits.lostKeysNamedMax) return;
    named.add(blob);
    const message = `The value of the key ${quotedKey(key)} cannot be read now: too many of its fragments are damaged or out of reach.`;
    this.#events?.record('error', 'value unreadable', message, { shard: Number(this.#shard) });
  }

  repaired(): void {
    if (this.#period !== null) this.#period.repaired += 1;
  }

  failed({ code, message }: ThemisError): void {
    if (this.#period === null || this.#period.hasFailed || !this.#isRunning()) return;
    this.#period.hasFailed = true;
    const level = code === 'THEMIS_BLOB_LOST' ? 'error' : 'warn';
    const text = `A repair in shard ${this.#shard} failed, and is retried: ${message}`;
    this.#events?.record(level, 'repair failed', text, { shard: Number(this.#shard), code });
  }

  whole(): void {
    if (this.#period === null) return;
    const { repaired } = this.#period;
    this.#period = null;
    const message = `All large values of shard ${this.#shard} are whole; ${repaired} repaired.`;
    this.#events?.record('info', 'repair ended', message, { shard: Number(this.#shard), repaired });
  }
}
