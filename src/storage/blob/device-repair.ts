/**
 * Repair in a plain store: ShardRepair over its devices, with a scrub in catalog order, hot spares
 * and the states of devices. A device is healthy only after a full survey finds nothing missing.
 */

import type { WorkMeter } from '../../runtime/background/index.ts';
import { harmless, ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { EventLog } from '../../runtime/events/index.ts';
import type { FragmentName } from '../device/index.ts';
import type { BlobEntry } from '../state/index.ts';
import type { BlobListing, RepairDeviceView } from './blob-ports.ts';
import { catalogPages } from './catalog-lookup.ts';
import {
  DeviceFragmentHosts,
  type DeviceFragmentHostsDeps,
  type ScrubbedStripe,
  slotBytesOf,
  type ValueStripe,
} from './device-fragment-hosts.ts';
import { HotSpares } from './hot-spare.ts';
import type { Manifest } from './manifest.ts';
import { type JobProgress, type RepairJob, RepairJobs, type RepairRequest } from './repair-jobs.ts';
import { shardId, showRedundancy } from './repair-metrics.ts';
import { allBlobs, type RepairOutcomes } from './repair-watch.ts';
import { Scrub, type ScrubStep, scheduled } from './scrub.ts';
import type { ScrubNote } from './scrub-note.ts';
import type { ShardHealthReport } from './shard-health-report.ts';
import { ShardRepair, type ShardRepairDeps } from './shard-repair.ts';
import { stripeCount } from './stripe-layout.ts';

export interface DeviceRepairDeps
  extends DeviceFragmentHostsDeps,
    Omit<ShardRepairDeps, 'shardId' | 'places' | 'listener'> {
  readonly events?: EventLog;
  readonly catalog: BlobListing & {
    /** The current value of a key, or null if that is no blob. */
    find(key: Uint8Array): Promise<BlobEntry | null>;
  };
  /** The data folder. */
  readonly directory: string;
  readonly scrubBytesPerSecond: number;
  /** True for folders that the store created itself and may create again. */
  readonly isOwnFolder: (path: string) => boolean;
}

type ProgressListener = (progress: JobProgress) => void;

interface ScrubPace {
  /** Reads of the catalog are tasks that report nothing: they do little, and wait several turns. */
  readonly meter: WorkMeter;
  /** Stripes in one step. */
  readonly stripesMax: number;
}

interface CatalogStep extends ScrubStep {
  /** Number of values that the step has finished. */
  readonly values: number;
}

export class DeviceRepair {
  readonly #deps: DeviceRepairDeps;
  readonly #places: DeviceFragmentHosts;
  readonly #repair: ShardRepair;
  readonly #scrub: Scrub;
  readonly #spares: HotSpares;
  readonly #jobs: RepairJobs;
  readonly #failedDevices = new Set<number>();
  #recalled: Promise<unknown> = Promise.resolve();

  constructor(deps: DeviceRepairDeps) {
    const { devices, compute, directory, clusterId } = deps;
    this.#deps = deps;
    this.#jobs = new RepairJobs(deps.clock, shardId);
    this.#places = new DeviceFragmentHosts(deps);
    this.#repair = new ShardRepair({
      ...deps,
      shardId,
      // A survey reads no fragment, so it would call a value whole that is known to be lost.
      catalog: { list: (...page) => this.#recalled.then(() => deps.catalog.list(...page)) },
      places: this.#places,
      namesKeys: true,
      listener: {
        surveying: () => {
          // A new device appears in the list before its change is reported.
          const before = devices.devices;
          return (isWhole) => this.#surveyed(isWhole && before === devices.devices);
        },
        deleted: (blob) => this.#places.damaged.removeBlob(blob),
      },
    });
    const failed = (error: ThemisError): void => this.#repair.note(error);
    const place = { directory, clusterId };
    this.#scrub = new Scrub({
      ...deps,
      // Nobody waits for this scrub, so its steps are as short as they can be.
      steps: (after, meter) => this.#scrubFrom(after, { meter, stripesMax: 1 }),
      notes: {
        read: () => this.#readNote(),
        write: (note) => compute.run('write-scrub-note', { place, note }),
      },
      failed,
    });
    this.#spares = new HotSpares({
      ...deps,
      isNeeded: () => this.#isDeviceNeeded,
      replaced: () => this.#repair.placesChanged(),
      failed,
    });
  }

  start(): void {
    if (this.#deps.isReadOnly === true) {
      this.#readNote().catch(harmless('the survey still finds missing fragments'));
      this.#repair.start();
      return;
    }
    this.#scrub.start();
    this.#repair.start();
    for (const device of this.#deps.devices.devices) this.#spares.deviceChanged(device);
  }

  /** Running jobs end without success. */
  async stop(): Promise<void> {
    await Promise.all([this.#repair.stop(), this.#spares.stop(), this.#scrub.stop()]);
    await this.#jobs.ended();
    await this.#scrub.noteDamaged(this.#places.damaged.worstStripes());
    this.#places.slab.close();
  }

  /** A read found a damaged fragment. The same one may be reported many times. */
  noteDamage(damage: FragmentName): void {
    const { devices, metrics } = this.#deps;
    const place = devices.locate(damage.blob, damage.stripe, damage.number);
    if (place === null || this.#places.damaged.has(damage)) return;
    metrics.fragmentsDamaged.inc();
    this.#places.damaged.add(damage, place.device);
    devices.reportDamage(place.device, 'a read found damage');
    this.#repair.suspect(damage.blob);
  }

  /** Values were written without some of their fragments. */
  noteIncomplete(blobs: Iterable<number>): void {
    for (const blob of blobs) this.#repair.suspect(blob);
  }

  /** See ShardRepair. */
  unreferenced(blobs: readonly { readonly blob: number }[]): void {
    this.#repair.unreferenced(blobs);
  }

  deviceChanged(device: RepairDeviceView): void {
    // Reads that failed while the device was offline do not prove its fragments damaged.
    if (device.state === 'failed') this.#failedDevices.add(device.number);
    else if (this.#failedDevices.delete(device.number))
      this.#places.damaged.removeDevice(device.number);
    this.#spares.deviceChanged(device);
    this.#repair.placesChanged();
  }

  /** Resolves when the job has ended, with or without success. Throws THEMIS_OVERLOADED. */
  run(request: RepairRequest, onChange?: (job: RepairJob) => void): Promise<RepairJob> {
    return this.#jobs.run(request, onChange, async (progress) => {
      const changed = ({ repaired, failures, pending }: RepairOutcomes): void => {
        const counts = { documentsRepaired: repaired, documentsFailed: failures.size };
        progress({ ...counts, documentsLeft: pending });
      };
      const entry = request.kind === 'key' ? await this.#deps.catalog.find(request.key) : undefined;
      if (entry === null) return null;
      const range = entry === undefined ? allBlobs : { after: entry.blob - 1, last: entry.blob };
      const find = (): Promise<void> =>
        entry === undefined ? this.#findAll(request, progress) : this.#findIn(entry, progress);
      const { failures } = await this.#repair.repair(range, find, changed);
      return [...failures.values()].at(-1)?.message ?? null;
    });
  }

  get report(): ShardHealthReport {
    return this.#repair.report;
  }

  /** Updates the gauges. */
  sample(): void {
    const { metrics } = this.#deps;
    showRedundancy(metrics, this.report.status, this.#repair.spares);
    metrics.scrubAgeSeconds.set(this.#scrub.ageSeconds);
  }

  async #findAll({ kind }: RepairRequest, progress: ProgressListener): Promise<void> {
    const { scanned, bytes: bytesTotal } = await this.#repair.survey();
    if (kind === 'survey') return progress({ documentsScanned: scanned, documentsTotal: scanned });
    progress({ documentsTotal: scanned, bytesTotal });
    let [documentsScanned, bytes] = [0, 0];
    for await (const step of this.#requested((pace) => this.#scrubFrom(0, pace))) {
      bytes += step.bytes;
      documentsScanned += step.values;
      if (step.values > 0) progress({ documentsScanned, bytes });
    }
  }

  async #findIn(entry: BlobEntry, progress: ProgressListener): Promise<void> {
    let bytes = 0;
    const steps = this.#requested((pace) => this.#scrubPage([entry], 0, pace));
    for await (const step of steps) bytes += step.bytes;
    await this.#repair.inspect([entry]);
    progress({ documentsScanned: 1, documentsTotal: 1, bytes, bytesTotal: bytes });
  }

  /** Each step waits for a turn of the event loop, so it takes several stripes. */
  #requested(steps: (pace: ScrubPace) => AsyncIterable<CatalogStep>): AsyncIterable<CatalogStep> {
    const pass = this.#deps.background.begin('scrub', { isRequested: true });
    return scheduled(pass, steps({ meter: pass, stripesMax: limits.stripesAtOnce }));
  }

  async *#scrubFrom(first: number, pace: ScrubPace): AsyncGenerator<CatalogStep> {
    let after = first;
    const list: BlobListing['list'] = (...page) =>
      pace.meter.task(() => this.#deps.catalog.list(...page));
    for await (const entries of catalogPages({ list }, first)) {
      yield* this.#scrubPage(entries, after, pace);
      after = entries.at(-1)?.blob ?? after;
    }
  }

  /** A damaged value is queued after its last stripe, and before the position passes it. */
  async *#scrubPage(
    entries: readonly BlobEntry[],
    first: number,
    { meter, stripesMax }: ScrubPace,
  ): AsyncGenerator<CatalogStep> {
    const manifests = this.#repair.decode(entries).map(({ manifest }) => manifest);
    const damagedBlobs = new Set<number>();
    let after = first;
    for (const { stripes, nextBlob } of scrubBatches(manifests, stripesMax)) {
      const sums = { bytes: 0, damaged: 0 };
      for (const checked of await this.#scrubPinned(stripes, meter)) {
        const { blob } = checked.manifest;
        if (checked.parityDiffers) this.#repair.note(parityError(blob, checked.stripe));
        if (checked.damaged > 0) damagedBlobs.add(blob);
        sums.bytes += checked.bytes;
        sums.damaged += checked.damaged;
      }
      const finished = entries.filter(({ blob }) => blob > after && blob < nextBlob);
      const damaged = finished.filter(({ blob }) => damagedBlobs.has(blob));
      if (damaged.length > 0) await meter.task(() => this.#repair.inspect(damaged));
      after = finished.at(-1)?.blob ?? after;
      yield { ...sums, after, values: finished.length };
    }
  }

  async #scrubPinned(stripes: readonly ValueStripe[], meter: WorkMeter): Promise<ScrubbedStripe[]> {
    const { blobs } = this.#deps;
    this.#repair.beforeStripe();
    for (const { manifest } of stripes) blobs.pin(manifest.blob);
    try {
      return await meter.task((report) => this.#places.scrub(stripes, report));
    } finally {
      for (const { manifest } of stripes) blobs.unpin(manifest.blob);
    }
  }

  #readNote(): Promise<ScrubNote | null> {
    const { compute, directory, clusterId, events, isReadOnly = false } = this.#deps;
    const place = { directory, clusterId, isReadOnly };
    const read = compute.run('read-scrub-note', place).then(({ note, repair }) => {
      if (repair !== null && !isReadOnly) events?.repaired(repair);
      return this.#recall(note);
    });
    this.#recalled = read.catch(harmless('the scrub reports it'));
    return read;
  }

  /** Verifies the stripes that were damaged before the open. */
  async #recall(note: ScrubNote | null): Promise<ScrubNote | null> {
    for (const [blob, stripe] of note?.damaged ?? []) {
      const [value] = this.#repair.decode(await this.#deps.catalog.list(blob - 1, 1));
      if (value?.manifest.blob !== blob) continue;
      await this.#places.scrub([{ manifest: value.manifest, stripe }]);
    }
    return note;
  }

  #surveyed(isWhole: boolean): void {
    if (this.#deps.isReadOnly === true) return;
    void this.#scrub.noteDamaged(this.#places.damaged.worstStripes());
    if (isWhole) {
      const { devices } = this.#deps;
      const damaged = this.#places.damaged.devices();
      for (const { number, state } of devices.devices) {
        if (state === 'rebuilding') devices.endRebuild(number);
        else if (state === 'degraded' && !damaged.has(number)) devices.reportHealed(number);
      }
      this.#spares.allIsWhole();
    }
    this.#spares.review();
  }

  /** True while a value lacks fragments, or fewer devices work than a value needs. */
  get #isDeviceNeeded(): boolean {
    const { counts, spares } = this.#repair;
    if (spares.length > 0 || counts === null) return true;
    const working = this.#deps.devices.devices.filter(
      ({ role, state }) => role === 'active' && state !== 'failed',
    );
    return working.length < counts.widthMax;
  }
}

function parityError(blob: number, stripe: number): ThemisError {
  const message =
    `Every fragment of stripe ${stripe} of blob ${blob} is as it was written, and yet its parity ` +
    'is not that of its data: it was written wrong. Write the value again, and report this.';
  return new ThemisError('THEMIS_BLOB_LOST', message);
}

export interface ScrubBatch {
  readonly stripes: readonly ValueStripe[];
  /** The first blob that has stripes in a later batch; Infinity in the last batch. */
  readonly nextBlob: number;
}

/**
 * Divides the stripes of consecutive values among the steps of a scrub.
 *
 * A batch has up to `stripesMax` stripes and `repairTaskBytes`, or one larger stripe. Values
 * without any stripe give one empty batch.
 */
export function* scrubBatches(
  manifests: readonly Manifest[],
  stripesMax: number,
): Generator<ScrubBatch> {
  let stripes: ValueStripe[] = [];
  let bytes = 0;
  for (const manifest of manifests) {
    for (let stripe = 0; stripe < stripeCount(manifest); stripe++) {
      const stripeBytes = slotBytesOf({ manifest, stripe });
      const isFull = stripes.length === stripesMax || bytes + stripeBytes > limits.repairTaskBytes;
      if (isFull && stripes.length > 0) {
        yield { stripes, nextBlob: manifest.blob };
        [stripes, bytes] = [[], 0];
      }
      stripes.push({ manifest, stripe });
      bytes += stripeBytes;
    }
  }
  yield { stripes, nextBlob: Number.POSITIVE_INFINITY };
}
