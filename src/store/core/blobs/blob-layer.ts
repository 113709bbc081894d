/**
 * The large values of a plain store: devices, blobs and repair. They open with the store if it has
 * large values, otherwise with the first one.
 *
 * An unreferenced blob joins the replaced values, which may delete it, only once the write that
 * dropped it is durable. A buffered log is synced first, so that a crash never restores a key
 * without its data. Blobs that could not be deleted take space until the next open; `health`
 * reports them, and no call fails.
 */

import type { ReplicatedLog } from '../../../protocols/consensus/index.ts';
import { closingError, harmless, ThemisError } from '../../../runtime/base/index.ts';
import { limits, type ValidatedOptions } from '../../../runtime/config/index.ts';
import {
  type FolderMark,
  hasMark,
  markFolder,
  type TimerHandle,
} from '../../../runtime/io/index.ts';
import {
  asThemisError,
  type BlobDraft,
  type BlobStore,
  type BlobWriteStream,
  type ByteRange,
  type DeviceRepair,
  decodeManifest,
  type RedundancyRules,
  type RepairJob,
  type RepairMetrics,
  type RepairRequest,
  ReplacedValues,
  replacedBytesMax,
  type ShardHealthReport,
  type SizedExtent,
  stripeCount,
} from '../../../storage/blob/index.ts';
import {
  type DeviceSet,
  type DeviceView,
  tableName,
  takeOverCommand,
} from '../../../storage/device/index.ts';
import type { BlobEntry, BlobReference, LargeValueCache } from '../../../storage/state/index.ts';
import type {
  BlobSource,
  DeviceStatus,
  ErasureWaits,
  Obstacle,
  ValueLayout,
} from '../../contract/index.ts';
import type { Backend, BlobClasses, OpenState } from '../backend/backend.ts';
import { eraseDevices } from '../erasure/device-erasure.ts';
import { openReader } from '../erasure/state-erasure.ts';
import type { StoreBlobs } from '../shard/store.ts';
import { BlobCatalog } from './blob-catalog.ts';
import { rulesOf, storeRedundancy } from './store-redundancy.ts';

export interface BlobLayerDeps {
  readonly backend: Backend;
  readonly options: ValidatedOptions;
  readonly log: Pick<ReplicatedLog, 'committedIndex'>;
  readonly state: OpenState;
  readonly cache: LargeValueCache;
  /** Makes all committed entries durable. */
  readonly syncLog: () => Promise<void>;
  /** See Log.spaceLeft. */
  readonly logSpaceLeft: () => number;
  /** The blob that a key refers to now; null if the key is absent or its value is inline. */
  readonly find: (key: Uint8Array) => Promise<BlobEntry | null>;
  readonly metrics: RepairMetrics;
}

interface OpenedLayer {
  readonly devices: DeviceSet;
  readonly blobs: BlobStore;
  readonly repair: DeviceRepair;
  readonly replaced: ReplacedValues<SizedExtent>;
}

/**
 * Invariants: the devices are opened once, and never after `close`; one deletion runs at a time.
 */
export class BlobLayer implements BlobSource, StoreBlobs {
  /** Until a watch asks for values, few replaced ones are kept. */
  isWatched = false;
  readonly #deps: BlobLayerDeps;
  readonly #catalog: BlobCatalog;
  /** The newest record that the open has found in the log. */
  readonly #openedIndex: number;
  /** The data folder at the open of the store; the devices may be opened much later. */
  readonly #folder: FolderMark;
  #opening: Promise<OpenedLayer> | null = null;
  #opened: OpenedLayer | null = null;
  #unreferenced: BlobReference[] = [];
  #deleting: Promise<void> | null = null;
  #collecting: Promise<void> | null = null;
  #surveyTimer: TimerHandle | null = null;
  #isUsed = false;
  #isClosed = false;
  #garbageFailure: ThemisError | null = null;
  /** Whether an unreferenced blob stays for another copy of the data folder. */
  #hasKept = false;

  constructor(deps: BlobLayerDeps) {
    this.#deps = deps;
    this.#catalog = new BlobCatalog(deps.state.store, deps.backend.kernel.kernel);
    this.#openedIndex = deps.log.committedIndex;
    this.#folder = markFolder(deps.backend.fileSystem, deps.options.location);
  }

  /** True once the devices are open. */
  get inUse(): boolean {
    return this.#opened !== null;
  }

  /** The first error in deleting unreferenced blobs, or null. */
  get garbageFailure(): ThemisError | null {
    return this.#garbageFailure;
  }

  get devices(): readonly DeviceStatus[] {
    return this.#opened?.devices.devices.map(statusOf) ?? [];
  }

  /** Empty while the devices are not open. */
  get reports(): readonly ShardHealthReport[] {
    return this.#opened === null ? [] : [this.#opened.repair.report];
  }

  /** For health(): sentences on other copies of the data folder. */
  get caveats(): string[] {
    const refusal = this.#opened?.devices.refusal;
    if (refusal) return [refusal.message];
    if (!this.#hasKept) return [];
    return [
      'The devices keep large values that this store does not need, because another copy of its ' +
        'folder may. If no such copy is in use, close the store and run ' +
        `${takeOverCommand(this.#deps.options.location)} to free them.`,
    ];
  }

  /** Starts the first survey and the scrub. A read-only store leaves them until it is asked. */
  startSurvey(): void {
    const opened = this.#opened;
    if (opened === null || this.#isClosed) return;
    this.#collecting ??= this.#inBackground(() => this.#collect(opened));
  }

  /** Updates the gauges of repair. */
  sample(): void {
    this.#opened?.repair.sample();
  }

  /** Resolves when the job has ended. */
  async repair(request: RepairRequest, onChange: (job: RepairJob) => void): Promise<RepairJob> {
    const { repair } = await this.#open();
    await this.#collecting;
    // On a full disk the catalog may lack the last commits.
    await this.#deps.state.client.tryToApply(this.#deps.log.committedIndex);
    return repair.run(request, onChange);
  }

  async addDevice(path: string, isSpare: boolean): Promise<DeviceStatus> {
    const { devices } = await this.#open();
    return statusOf(await devices.addDevice(path, isSpare ? 'spare' : 'active'));
  }

  async replaceDevice(device: number, path: string): Promise<DeviceStatus> {
    const { devices } = await this.#open();
    checkKnown(devices, device);
    return statusOf(await devices.replaceDevice(device, path));
  }

  async removeDevice(device: number): Promise<void> {
    const { devices } = await this.#open();
    checkKnown(devices, device);
    await devices.removeDevice(device);
  }

  async stat({ manifest, blob }: BlobReference): Promise<ValueLayout> {
    const { devices } = await this.#open();
    const layout = decodeManifest(this.#deps.backend.kernel.kernel, manifest);
    const { data, parity, length } = layout;
    const stripes = stripeCount(layout);
    const usable = devices.devices.flatMap((one) => (one.state === 'failed' ? [] : [one.number]));
    let present = 0;
    for (let stripe = 0; stripe < stripes; stripe++) {
      for (let number = 0; number < data + parity; number++) {
        const places = devices.places({ blob, stripe, number });
        if (places.some(({ device }) => usable.includes(device))) present++;
      }
    }
    const fragments = stripes * (data + parity);
    return { bytes: length, large: { blob, data, parity, stripes, fragments, present } };
  }

  /**
   * Opens the devices if there are large values or the options name devices. Throws as
   * DeviceSet.open.
   */
  async openIfUsed(): Promise<void> {
    const { backend, options } = this.#deps;
    const hasTable = backend.fileSystem.stat(`${options.location}/${tableName}`) !== null;
    const isNamed = options.devices !== undefined || options.spares !== undefined;
    if (!hasTable && !isNamed && (await this.#catalog.list(0, 1)).length === 0) return;
    await this.#openOnce();
    const { timers, surveyDelayMs } = backend;
    if (surveyDelayMs === undefined) this.#surveyIfWritable();
    else this.#surveyTimer = timers.after(surveyDelayMs, () => this.#surveyIfWritable());
  }

  async write(key: Uint8Array, value: Uint8Array, isStable: boolean): Promise<BlobDraft> {
    this.#surveyIfWritable();
    if (this.#opened !== null) return this.#opened.blobs.write(key, value, isStable);
    const ownKey = Uint8Array.from(key);
    const ownValue = isStable ? value : new Uint8Array(value);
    const { blobs } = await this.#open();
    return blobs.write(ownKey, ownValue, true);
  }

  async openWriteStream(key: Uint8Array): Promise<BlobWriteStream> {
    const { blobs } = await this.#open();
    return blobs.openWriteStream(key);
  }

  settle(draft: BlobDraft, outcome: 'committed' | 'abandoned'): void {
    this.#opened?.blobs.settle(draft, outcome);
  }

  async read({ manifest }: BlobReference): Promise<Buffer> {
    const { blobs } = await this.#open();
    return blobs.read(manifest);
  }

  readSync({ manifest, blob }: BlobReference): Buffer {
    if (this.#opened !== null) return this.#opened.blobs.readSync(manifest);
    const message = `Blob ${blob} cannot be read: the devices are not open yet; use get().`;
    throw new ThemisError('THEMIS_BLOB_LOST', message);
  }

  async *readStream(
    { manifest }: BlobReference,
    range: ByteRange,
  ): AsyncGenerator<Buffer, void, undefined> {
    const { blobs } = await this.#open();
    yield* blobs.readStream(manifest, range);
  }

  unreferenced(references: readonly BlobReference[]): void {
    if (this.#isClosed) return;
    for (const { blob } of references) this.#deps.cache.delete(blob);
    this.#unreferenced.push(...references);
    this.#deleting ??= this.#inBackground(() => this.#deleteUnreferenced());
  }

  /** Deletes the values that only the history of the log needs. */
  async dropReplaced(): Promise<void> {
    this.#surveyIfWritable();
    await this.#collecting;
    await this.#deleting;
    this.#opened?.replaced.clear();
  }

  /** Removes the unreferenced values from the files of the devices. */
  async erase(waits: ErasureWaits): Promise<Obstacle[]> {
    if (this.#opening === null) return [];
    const { backend, state, log } = this.#deps;
    const { devices, blobs, replaced } = await this.#open();
    await this.#collecting;
    return eraseDevices({
      backend,
      devices,
      waits,
      unnamed: async (values) => {
        const uncommitted = new Set(blobs.uncommitted);
        await state.client.whenApplied(log.committedIndex);
        const named = await this.#catalog.blobs();
        return values.filter((blob) => !named.has(blob) && !uncommitted.has(blob));
      },
      collect: async () => replaced.clear(),
      obstacleOf: (values) => {
        const isKept = values.some((blob) => this.#keeps(devices, blob));
        const why = isKept ? this.caveats.join(' ') : this.#garbageFailure?.message;
        return why === undefined ? openReader : { cause: 'device', why };
      },
    });
  }

  /** Writes nothing afterwards. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#surveyTimer?.cancel();
    this.#unreferenced = [];
    const opened = await this.#opening?.catch(harmless('the opener got the error'));
    await this.#deleting;
    await this.#collecting;
    opened?.replaced.close();
    await opened?.repair.stop();
    await opened?.blobs.close();
    await opened?.devices.close();
  }

  #surveyIfWritable(): void {
    if (!this.#deps.options.readOnly) this.startSurvey();
  }

  #open(): Promise<OpenedLayer> {
    this.#isUsed = true;
    this.#surveyIfWritable();
    return this.#openOnce();
  }

  #openOnce(): Promise<OpenedLayer> {
    if (this.#isClosed) return Promise.reject(closingError());
    this.#opening ??= this.#openNow().catch((error: unknown) => {
      this.#opening = null;
      throw error;
    });
    return this.#opening;
  }

  async #openNow(): Promise<OpenedLayer> {
    const { backend, options, logSpaceLeft } = this.#deps;
    const redundancy = storeRedundancy(backend, options);
    const rules = rulesOf(redundancy);
    const classes = await backend.blobClasses().catch((error: unknown) => {
      throw asThemisError(error, 'Loading the code of large values');
    });
    const devices = await this.#openDevices(classes, rules.width, JSON.stringify(redundancy));
    try {
      const blobs = this.#createBlobs(classes, devices, rules);
      const repair = this.#createRepair(classes, devices, blobs);
      const replaced = new ReplacedValues<SizedExtent>({
        timers: backend.timers,
        bytesMax: () => replacedBytesMax(this.#historyBytes, logSpaceLeft(), devices.devices),
        remove: (values) => blobs.remove(values),
      });
      const opened = { devices, blobs, repair, replaced };
      this.#opened = opened;
      if (this.#isUsed) this.#surveyIfWritable();
      return opened;
    } catch (error) {
      await devices.close();
      throw error;
    }
  }

  #openDevices(classes: BlobClasses, width: number, redundancy: string): Promise<DeviceSet> {
    const { backend, options, state } = this.#deps;
    const { fileSystem, clock, timers, random } = backend;
    if (!hasMark(fileSystem, options.location, this.#folder)) {
      const message = `${options.location} was replaced while its store was open. Close the store.`;
      throw new ThemisError('THEMIS_DEVICE_FAILED', message);
    }
    return classes.DeviceSet.open({
      ...state.setting.identity,
      disk: backend.disk,
      fileSystem,
      clock,
      timers,
      random,
      kernel: backend.kernel.kernel,
      directory: options.location,
      user: 'store',
      paths: options.devices ?? null,
      defaultPaths: this.#defaultPaths(width),
      spares: options.spares ?? [],
      redundancy,
      kernelName: options.kernel,
      threads: backend.deviceThreads,
      repaired: backend.events.repaired,
      lockFolder: (path) => backend.lock(path),
      volumeBytes: backend.volumeBytes,
      isReadOnly: options.readOnly,
      acceptLoss: options.recovery === 'accept-loss',
    });
  }

  #createBlobs(classes: BlobClasses, devices: DeviceSet, rules: RedundancyRules): BlobStore {
    const { backend, options, state } = this.#deps;
    const { fileSystem, clock, timers, random } = backend;
    return new classes.BlobStore({
      devices,
      fileSystem,
      clock,
      timers,
      defer: backend.defer,
      disk: backend.disk,
      kernel: backend.kernel.kernel,
      compute: backend.blobCompute,
      spool: backend.spool,
      coding: backend.coding().kernel,
      cache: this.#deps.cache,
      reads: backend.fragmentReads(state.setting.identity.clusterId),
      random: random.stream('blobs'),
      clusterId: state.setting.identity.clusterId,
      memoryBytes: options.blobMemoryBytes,
      compresses: () => options.compression,
      redundancyOf: (key) => rules.codeOf(key),
      knownBlobMax: async () => {
        await state.client.unlessStalled(state.client.whenApplied(this.#openedIndex));
        return this.#catalog.highest();
      },
    });
  }

  /** Device paths inside the data folder, enough for the widest erasure code. */
  #defaultPaths(width: number): readonly string[] {
    const { location } = this.#deps.options;
    const length = Math.max(limits.defaultDevices, width);
    return Array.from({ length }, (_, i) => `${location}/device-${i}`);
  }

  #createRepair(classes: BlobClasses, devices: DeviceSet, blobs: BlobStore): DeviceRepair {
    const { backend, options, state, find, metrics } = this.#deps;
    const { location: directory } = options;
    const repair = new classes.DeviceRepair({
      catalog: { list: (after, count) => this.#catalog.list(after, count), find },
      devices,
      blobs: blobs.pins,
      compute: backend.blobCompute,
      kernel: backend.kernel.kernel,
      clock: backend.clock,
      timers: backend.timers,
      random: backend.random.stream('repair'),
      events: backend.events,
      directory,
      clusterId: state.setting.identity.clusterId,
      metrics,
      scrubBytesPerSecond: options.scrubBytesPerSecond,
      isReadOnly: options.readOnly,
      background: backend.background,
      isBusy: () => blobs.active > 0,
      isOwnFolder: (path) => path.startsWith(`${directory}/device-`),
    });
    devices.listener = {
      deviceChanged: (device) => repair.deviceChanged(device),
      fragmentDamaged: (_device, name) => repair.noteDamage(name),
    };
    blobs.listener = {
      damaged: (damage) => repair.noteDamage(damage),
      incomplete: (names) => repair.noteIncomplete(new Set(names.map(({ blob }) => blob))),
    };
    return repair;
  }

  get #historyBytes(): number {
    const { snapshotLogBytes } = this.#deps.options;
    return Math.min(snapshotLogBytes, this.isWatched ? Infinity : limits.unwatchedValueBytesMax);
  }

  /** After recovery, finds the unreferenced values and starts repair. */
  async #collect({ devices, blobs, repair, replaced }: OpenedLayer): Promise<void> {
    await this.#deps.state.client.whenApplied(this.#openedIndex);
    const named = await this.#catalog.blobs();
    const found = await blobs.findGarbage((blob) => named.has(blob) || this.#keeps(devices, blob));
    // So many were kept for a watch, which may resume.
    const foundBytes = found.reduce((sum, { bytes }) => sum + (bytes < Infinity ? bytes : 0), 0);
    this.isWatched ||= foundBytes > limits.unwatchedValueBytesMax;
    replaced.add(found);
    if (!this.#isClosed) repair.start();
  }

  /** Releases unreferenced blobs in batches. The next open retries a failed batch. */
  async #deleteUnreferenced(): Promise<void> {
    try {
      const { devices, blobs, repair, replaced } = await this.#open();
      while (this.#unreferenced.length > 0 && !this.#isClosed) {
        const batch = this.#unreferenced;
        this.#unreferenced = [];
        if (this.#deps.options.durability === 'buffered') await this.#deps.syncLog();
        const own = batch.filter(({ blob }) => !this.#keeps(devices, blob));
        replaced.add(own.map((reference) => blobs.extentOf(reference)));
        repair.unreferenced(batch);
        // Even a few values would keep the volumes of an emptied store.
        if (!this.isWatched && (await this.#catalog.list(0, 1)).length === 0) replaced.clear();
      }
    } finally {
      // In a later microtask, a batch that has come meanwhile would wait for the next one.
      this.#deleting = null;
    }
  }

  #keeps(devices: DeviceSet, unreferenced: number): boolean {
    const isKept = devices.isKept(unreferenced);
    this.#hasKept ||= isKept;
    return isKept;
  }

  /** Background work has no caller, so its failure is recorded instead of thrown. */
  async #inBackground(work: () => Promise<void>): Promise<void> {
    try {
      await work();
    } catch (error) {
      const failure = asThemisError(error, 'deleting unreferenced values');
      if (failure.code !== 'THEMIS_CLOSED') this.#garbageFailure ??= failure;
    }
  }
}

function statusOf(device: DeviceView): DeviceStatus {
  const { number, id, path, role, state, why } = device;
  const { fragments, liveBytes, deadBytes, freeBytes } = device;
  return { number, id, path, role, state, why, fragments, liveBytes, deadBytes, freeBytes };
}

function checkKnown(devices: DeviceSet, number: number): void {
  if (devices.devices.some((device) => device.number === number)) return;
  const known = devices.devices.map((device) => `${device.number} (${device.path})`).join(', ');
  const fault =
    typeof number === 'number'
      ? `There is no device ${number}`
      : `The device has the type ${typeof number}, so give its number`;
  const message = `${fault}; there are ${known || 'none'}.`;
  throw new ThemisError('THEMIS_CONFIG_INVALID', message);
}
