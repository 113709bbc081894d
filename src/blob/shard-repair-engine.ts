/**
 * Keeps a shard's large values whole, by itself: compares what must be on the devices with what is
 * there, repairs what is missing, reads everything now and then, and puts spares in the place of
 * devices that fail.
 *
 *   survey --+
 *   scrub  --+--> queue (least redundancy first) --> repairs, a few at a time --> survey again
 *   reads  --+
 *
 * A device that is being rebuilt is healthy again when a whole survey after the last repair found
 * nothing missing: that is a proof, and the end of a job is not.
 */
import type { ThemisError } from '../base/index.js';
import { limits } from '../config/index.js';
import type { Clock, RandomStream, TimerHandle, Timers } from '../io/index.js';
import type { Kernel } from '../kernel/index.js';
import type { BlobEntry } from '../state/index.js';
import { BlobRepair } from './blob-repair.js';
import type { BlobCompute } from './blob-tasks.js';
import { CatalogLookup } from './catalog-lookup.js';
import { CatalogSurvey, type SurveyCounts } from './catalog-survey.js';
import { DamagedFragments } from './damaged-fragments.js';
import { HotSpares } from './hot-spare.js';
import { JobRunner } from './job-runner.js';
import type { RepairOutcome } from './job-scope.js';
import { decodeManifest, type Manifest } from './manifest.js';
import type { FragmentDamage } from './read-judge.js';
import { spareOf, surveyBlob } from './redundancy-survey.js';
import type { RepairJob } from './repair-jobs.js';
import { type RepairMetrics, showRedundancy } from './repair-metrics.js';
import { RepairPace } from './repair-pace.js';
import type { BlobListing, RepairBlobs, RepairDevices, RepairDeviceView } from './repair-ports.js';
import { RepairQueue } from './repair-queue.js';
import { RepairTally } from './repair-tally.js';
import { Scrub } from './scrub.js';
import type { ScrubPlace } from './scrub-note.js';
import { countLacking, type ShardHealthReport, statusOf } from './shard-health-report.js';
import { SharedSlab } from './shared-slab.js';
import { SurplusCopies } from './surplus-copies.js';
import { asThemisError } from './task-error.js';

/** The one shard of an embedded store. */
export const shardId = '0';

export interface ShardRepairDeps {
  readonly catalog: BlobListing & {
    /** The blob that is the value of a key now; null when it is none. */
    find(key: Uint8Array): Promise<BlobEntry | null>;
  };
  readonly devices: RepairDevices;
  readonly blobs: RepairBlobs;
  readonly compute: BlobCompute;
  readonly kernel: Kernel;
  readonly clock: Clock;
  readonly timers: Timers;
  /** Runs a task in a later turn of the loop. */
  readonly defer: (task: () => void) => void;
  readonly random: RandomStream;
  readonly place: ScrubPlace;
  readonly metrics: RepairMetrics;
  readonly scrubBytesPerSecond: number;
  /** True while the foreground has work that repair should not compete with. */
  readonly isBusy: () => boolean;
  /** True for folders that the store made for itself and may make again. */
  readonly isOwnFolder: (path: string) => boolean;
}

/** A device that comes back may still be loading when the first is made. */
const surplusPasses = 2;
const everything = (): boolean => true;

export class ShardRepairEngine {
  readonly #deps: ShardRepairDeps;
  readonly #queue = new RepairQueue();
  readonly #damaged = new DamagedFragments();
  readonly #jobs: JobRunner;
  readonly #tally: RepairTally;
  readonly #pace: RepairPace;
  readonly #slab: SharedSlab;
  readonly #repair: BlobRepair;
  readonly #scrub: Scrub;
  readonly #spares: HotSpares;
  readonly #survey: CatalogSurvey;
  readonly #lookup: CatalogLookup;
  readonly #surplus: SurplusCopies;
  readonly #running = new Map<number, Promise<void>>();
  /** Blobs that lack something, and how many more fragments each can lose. */
  readonly #incomplete = new Map<number, number>();
  readonly #timers: TimerHandle[] = [];
  #surveying: Promise<SurveyCounts> | null = null;
  #isSurveyWanted = false;
  /** Of the last survey; null when none was whole. */
  #counts: SurveyCounts | null = null;
  /** Changes of devices: a survey that one fell into proves nothing. */
  #deviceChanges = 0;
  /** Passes to make for copies too many. */
  #surplusPasses = surplusPasses;
  #tidying: Promise<void> | null = null;
  #isRunning = false;

  constructor(deps: ShardRepairDeps) {
    this.#deps = deps;
    const { clock, random, devices, compute, place, metrics } = deps;
    this.#jobs = new JobRunner({
      clock,
      isInLine: (blob) => this.#queue.has(blob),
      begun: () => {
        // Whoever asks does not wait for the next attempt.
        this.#queue.unpark(this.#now);
        this.#work();
      },
      lastError: () => this.#tally.lastError,
    });
    this.#tally = new RepairTally(clock, metrics);
    this.#pace = new RepairPace(deps);
    const pace = () => this.#pace.turn();
    const failed = (error: ThemisError) => this.#tally.note(error);
    this.#slab = new SharedSlab(random, 2 * limits.blobSlotBytesMax);
    const shared = { devices, compute, slab: this.#slab, damaged: this.#damaged };
    const { clusterId } = place;
    this.#surplus = new SurplusCopies({ ...deps, ...shared, clusterId, pace });
    this.#repair = new BlobRepair({
      ...shared,
      clusterId,
      rebuilt: (fragments, bytes) => {
        metrics.fragmentsRebuilt.add(fragments);
        metrics.readBytes.add(bytes);
      },
      pace,
    });
    this.#scrub = new Scrub({
      ...deps,
      ...shared,
      bytesPerSecond: deps.scrubBytesPerSecond,
      pace,
      verified: (sound, damaged, bytes) => {
        metrics.fragmentsVerified.add(sound);
        metrics.fragmentsDamaged.add(damaged);
        metrics.readBytes.add(bytes);
      },
      found: (_, manifest) => this.#enqueue(manifest),
      failed,
    });
    this.#lookup = new CatalogLookup(deps.catalog);
    this.#survey = new CatalogSurvey({ ...deps, damaged: this.#damaged });
    this.#spares = new HotSpares({
      ...deps,
      isNeeded: () => this.#isDeviceNeeded,
      replaced: () => this.#wantSurvey(),
      failed,
    });
  }

  /** Begins: a survey at once, then one now and then, and the scrub. */
  start(): void {
    if (this.#isRunning) return;
    this.#isRunning = true;
    this.#pace.start();
    this.#jobs.start();
    const { timers, devices } = this.#deps;
    this.#timers.push(timers.every(limits.surveyIntervalMs, () => this.#wantSurvey()));
    this.#timers.push(timers.every(limits.repairPollMs, () => this.#work()));
    for (const device of devices.devices) this.#spares.deviceChanged(device);
    this.#wantSurvey();
    this.#scrub.start();
  }

  /** Lets what is under way end where it may, and ends jobs without success. */
  async stop(): Promise<void> {
    this.#isRunning = false;
    for (const timer of this.#timers.splice(0)) timer.cancel();
    this.#pace.stop();
    this.#jobs.stop();
    await this.#spares.stop();
    await this.#scrub.stop();
    await Promise.all(this.#running.values());
    // Its failure was noted where it began.
    await this.#surveying?.catch(() => undefined);
    await this.#tidying;
    await this.#jobs.ended();
    this.#slab.close();
  }

  /** A read met a fragment that is not what was written. May be told of the same one often. */
  noteDamage({ blob, stripe, number }: FragmentDamage): void {
    const place = this.#deps.devices.locate(blob, stripe, number);
    if (place === null || this.#damaged.has(blob, stripe, number)) return;
    this.#deps.metrics.fragmentsDamaged.inc();
    this.#damaged.add(blob, stripe, number, place);
    this.#deps.devices.reportDamage(place.device, 'a read found damage');
    this.#queue.add(blob, 0, this.#now);
    this.#work();
  }

  /** A value was kept without some of its fragments. */
  noteIncomplete(blobs: Iterable<number>): void {
    for (const blob of blobs) this.#queue.add(blob, 0, this.#now);
    this.#work();
  }

  /** A device's state or place changed. */
  deviceChanged(device: RepairDeviceView): void {
    this.#spares.deviceChanged(device);
    this.#deviceChanges += 1;
    // It may be one that came back, with copies of what was made anew meanwhile.
    if (device.state === 'rebuilding') this.#surplusPasses = surplusPasses;
    // What could not be repaired before may be possible now.
    this.#queue.unpark(this.#now);
    this.#wantSurvey();
  }

  /**
   * Surveys everything and repairs what is missing. Returns the job's id. Throws THEMIS_OVERLOADED
   * when too many jobs are under way.
   */
  triggerRepair(onChange?: (job: RepairJob) => void): string {
    const what = { shardId, documentId: '', isFullScan: false };
    return this.#jobs.begin(what, onChange, everything, async (tell) => {
      const { scanned } = await this.#surveyNow();
      tell({ documentsScanned: scanned, documentsTotal: scanned });
      return this.#incomplete.keys();
    });
  }

  /** Reads and verifies everything at full speed, and repairs what is not well. */
  triggerFullScan(onChange?: (job: RepairJob) => void): string {
    const what = { shardId, documentId: '', isFullScan: true };
    return this.#jobs.begin(what, onChange, everything, async (tell) => {
      const { scanned, bytes: bytesTotal } = await this.#surveyNow();
      tell({ documentsTotal: scanned, bytesTotal });
      await this.#scrub.pass(({ blobs, bytes }) => {
        tell({ documentsScanned: blobs, bytes });
      });
      return this.#incomplete.keys();
    });
  }

  /** Reads, verifies and repairs the value of one key. */
  triggerDocumentRepair(key: Uint8Array, onChange?: (job: RepairJob) => void): string {
    const documentId = Buffer.from(key).toString('utf8');
    let own = 0;
    const isOwn = (blob: number): boolean => blob === own;
    const what = { shardId, documentId, isFullScan: false };
    return this.#jobs.begin(what, onChange, isOwn, async (tell) => {
      const entry = await this.#deps.catalog.find(key);
      if (entry === null) return [];
      own = entry.blob;
      const { bytes } = await this.#scrub.verify(entry);
      this.#enqueue(decodeManifest(this.#deps.kernel, entry.manifest));
      tell({ documentsScanned: 1, documentsTotal: 1, bytes });
      return this.#incomplete.has(own) ? [own] : [];
    });
  }

  getJobStatus(jobId: string): RepairJob | null {
    return this.#jobs.get(jobId);
  }

  whenDone(jobId: string): Promise<RepairJob> {
    return this.#jobs.whenDone(jobId);
  }

  getShardHealthReports(): ShardHealthReport[] {
    const devices = this.#deps.devices.devices.filter(({ role }) => role === 'active');
    const counts = countLacking(this.#counts?.scanned ?? 0, [...this.#incomplete.values()]);
    const status = statusOf({
      isSurveyed: this.#counts?.unreadable === 0,
      degraded: counts.documentsDegraded,
      unrecoverable: counts.documentsUnrecoverable,
      isRepairing: this.#running.size > 0 || this.#queue.hasReady(this.#now),
      devicesUnwell: devices.filter(({ state }) => state === 'failed' || state === 'degraded')
        .length,
      devicesRebuilding: devices.filter(({ state }) => state === 'rebuilding').length,
    });
    return [
      {
        shardId,
        status,
        ...counts,
        lastScan: this.#tally.lastScan,
        lastRepair: this.#tally.lastRepair,
        lastError: this.#tally.lastError,
      },
    ];
  }

  /** Brings the gauges up to date; called before they are shown. */
  sample(): void {
    const { metrics } = this.#deps;
    const [report] = this.getShardHealthReports();
    const spares = [...this.#incomplete.values()];
    if (report !== undefined) showRedundancy(metrics, report.status, spares);
    metrics.scrubAgeSeconds.set(this.#scrub.ageSeconds);
  }

  get #now(): number {
    return this.#deps.clock.monotonicMs();
  }

  /** True while something is not whole, or fewer devices work than a value needs. */
  get #isDeviceNeeded(): boolean {
    if (this.#incomplete.size > 0 || this.#counts === null) return true;
    const working = this.#deps.devices.devices.filter(
      ({ role, state }) => role === 'active' && state !== 'failed',
    );
    return working.length < this.#counts.widthMax;
  }

  #wantSurvey(): void {
    if (!this.#isRunning) return;
    this.#isSurveyWanted = true;
    if (this.#surveying !== null) return;
    void this.#surveyNow().catch((error: unknown) => {
      this.#tally.note(asThemisError(error, 'the survey'));
    });
  }

  /** A survey that begins now, after the one that runs. */
  async #surveyNow(): Promise<SurveyCounts> {
    // The one that runs may have passed what changed since.
    await this.#surveying?.catch(() => undefined);
    if (this.#surveying !== null) return this.#surveying;
    this.#isSurveyWanted = false;
    this.#surveying = this.#runSurvey();
    try {
      return await this.#surveying;
    } catch (error) {
      // What was known before is no knowledge any more.
      this.#counts = null;
      throw error;
    } finally {
      this.#surveying = null;
      if (this.#isSurveyWanted) this.#wantSurvey();
      this.#spares.review();
      this.#work();
    }
  }

  async #runSurvey(): Promise<SurveyCounts> {
    const changes = this.#deviceChanges;
    const { devices } = this.#deps.devices;
    const found = new Set<number>();
    const counts = await this.#survey.run({
      isStopped: () => !this.#isRunning,
      incomplete: (blob, spare) => {
        found.add(blob);
        this.#incomplete.set(blob, spare);
        this.#queue.add(blob, spare, this.#now);
      },
      unreadable: (error) => this.#tally.note(error),
    });
    for (const blob of this.#incomplete.keys()) {
      if (!found.has(blob) && !this.#queue.isTaken(blob)) this.#whole(blob, 'gone');
    }
    this.#tally.surveyed(counts.scanned);
    this.#counts = counts;
    // A device that came is among them before its change is told.
    const isSame = changes === this.#deviceChanges && devices === this.#deps.devices.devices;
    if (isSame && found.size === 0 && counts.unreadable === 0) this.#allIsWhole();
    return counts;
  }

  /** A whole survey, during which no device changed, found nothing missing. */
  #allIsWhole(): void {
    const { devices } = this.#deps;
    const damaged = this.#damaged.devices();
    this.#tally.allIsWhole();
    for (const { number, state } of devices.devices) {
      if (state === 'rebuilding') devices.endRebuild(number);
      else if (state === 'degraded' && !damaged.has(number)) devices.reportHealed(number);
    }
    this.#spares.allIsWhole();
    if (this.#surplusPasses === 0 || this.#tidying !== null) return;
    this.#surplusPasses -= 1;
    this.#tidying = this.#tidy().finally(() => {
      this.#tidying = null;
    });
  }

  /** Lets go of copies that are too many. What it cannot do now, it does after another survey. */
  async #tidy(): Promise<void> {
    try {
      await this.#surplus.tidyAll((blob) => this.#queue.isTaken(blob));
    } catch (error) {
      this.#surplusPasses = surplusPasses;
      this.#tally.note(asThemisError(error, 'letting go of copies'));
    }
  }

  #enqueue(manifest: Manifest): void {
    const isDamaged = this.#damaged.has.bind(this.#damaged);
    const surveys = surveyBlob(manifest, this.#deps.devices, isDamaged);
    if (surveys.length === 0) {
      if (!this.#queue.isTaken(manifest.blob)) this.#whole(manifest.blob, 'gone');
      return;
    }
    const spare = spareOf(manifest, surveys);
    this.#incomplete.set(manifest.blob, spare);
    this.#queue.add(manifest.blob, spare, this.#now);
    this.#work();
  }

  /** Nothing of the blob is missing, or nobody needs it any more. */
  #whole(blob: number, outcome: RepairOutcome): void {
    this.#incomplete.delete(blob);
    this.#queue.done(blob);
    this.#jobs.settled(blob, outcome);
  }

  /** Starts as many repairs as may run. */
  #work(): void {
    if (!this.#isRunning) return;
    const most = this.#pace.most(limits.concurrentRepairsMax);
    for (const blob of this.#queue.take(this.#now, most - this.#running.size)) {
      const ended = this.#repairBlob(blob).finally(() => {
        this.#running.delete(blob);
        this.#work();
        // The survey after the last repair is what says that all is well.
        if (this.#running.size === 0 && !this.#queue.hasReady(this.#now)) this.#wantSurvey();
      });
      this.#running.set(blob, ended);
    }
  }

  async #repairBlob(blob: number): Promise<void> {
    const { blobs, kernel } = this.#deps;
    const began = this.#now;
    const changes = this.#deviceChanges;
    blobs.pin(blob);
    try {
      const entry = await this.#lookup.find(blob);
      if (entry === null) {
        // No readable value names it: it died, or is not applied yet and a survey finds it.
        this.#damaged.removeBlob(blob);
        this.#whole(blob, 'gone');
        return;
      }
      this.#tally.attempted();
      await this.#repair.run(decodeManifest(kernel, entry.manifest));
      this.#tally.succeeded(this.#now - began);
      this.#whole(blob, 'repaired');
    } catch (error) {
      this.#repairFailed(blob, asThemisError(error, 'the repair of a value'), changes);
    } finally {
      blobs.unpin(blob);
    }
  }

  /** `changes`: those of devices when it began; after more it may be possible now. */
  #repairFailed(blob: number, error: ThemisError, changes: number): void {
    if (error.code !== 'THEMIS_CLOSED') this.#tally.failed(error);
    if (error.code === 'THEMIS_CLOSED' || changes !== this.#deviceChanges) {
      // It stays in line; each further attempt needs a further change.
      this.#queue.giveBack(blob);
      return;
    }
    if (error.code === 'THEMIS_BLOB_LOST') this.#incomplete.set(blob, -1);
    this.#queue.park(blob, this.#now);
    this.#jobs.settled(blob, 'failed');
  }
}
