/**
 * The devices of a store, and the location of every fragment. The main loop holds only decisions
 * and state; device threads make all file calls except those of an open.
 *
 * Invariants:
 * - A fragment is reported durable after its write was synced, and is in the index by then.
 * - A generation is durable in the table before it names the first blob, and is never reused.
 * - Removals happen in memory: after a crash a removed fragment may reappear, and the owner of the
 *   references (the state) removes it again.
 * - A device is changed only under its lock (device-locks.ts), by its owner (device-ownership.ts).
 */
import { copyRepair, must, ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { queueMicrotask, type TimerHandle, unchangedFiles } from '../../runtime/io/index.ts';
import type { Device, DeviceListener, DeviceView } from './device.ts';
import { faultOf, throwTransient } from './device-fault.ts';
import { DeviceLocks } from './device-locks.ts';
import { checkFolders, checkOwner, type FolderAtPath, unnamedRows } from './device-recognition.ts';
import { DeviceRegister } from './device-register.ts';
import type { DeviceSetDeps } from './device-set-deps.ts';
import { readRank } from './device-state.ts';
import { type DeviceRole, type DeviceTable, readTable, tableName } from './device-table.ts';
import { DeviceWatch } from './device-watch.ts';
import { type FragmentName, fragmentFootprint } from './fragment.ts';
import { FragmentIndex, type FragmentSpot, type IndexedFragment } from './fragment-index.ts';
import type { VolumeExtent } from './fragment-reader.ts';
import { notOwner } from './owner-verdict.ts';
import { recognizeFolder } from './recognition.ts';
import { volumePath } from './volume.ts';

/** The location of a fragment. */
export interface FragmentLocation extends FragmentSpot {
  /** Size on the device: header, data, zeros. */
  readonly bytes: number;
  readonly digest: number;
}

export interface DeviceSetListener {
  /** Its state, role or place in the set changed; a removed one is no longer in `devices`. */
  readonly deviceChanged?: (device: DeviceView) => void;
  /** A fragment is corrupt; it stays in the index until it is removed. */
  readonly fragmentDamaged?: (device: DeviceView, name: FragmentName, why: string) => void;
}

export interface DeviceGeneration {
  readonly generation: number;
  /** 8 random bytes, so that two generations with the same number would not mix their data. */
  readonly nonce: Uint8Array;
}

/** Upper bound of fragments in flight; the index keeps room for them. */
const fragmentsInFlight = 65_536;

/** The second renewal outdates a copy from between a value's fragments and its log record. */
const renewalsPerChange = 2;

/** Memory that holds sealed fragments: a slab of the kernel. */
export interface FragmentMemory {
  readonly bytes: Uint8Array;
}

export class DeviceSet {
  listener: DeviceSetListener = {};
  readonly #deps: DeviceSetDeps;
  readonly #index = new FragmentIndex();
  readonly #register: DeviceRegister;
  readonly #watch: DeviceWatch;
  readonly #locks: DeviceLocks;
  /** Pending changes: devices being created, replaced or removed, and the start of a generation. */
  readonly #changes = new Set<Promise<unknown>>();
  #generation: Promise<DeviceGeneration> | null = null;
  #timer: TimerHandle | null = null;
  /** Probe intervals that still end with a renewal of the ownership. */
  #renewalsDue = 0;
  #refusal: ThemisError | null = null;
  #isClosed = false;

  private constructor(deps: DeviceSetDeps, table: DeviceTable, locks: DeviceLocks) {
    this.#deps = deps;
    this.#locks = locks;
    const listener: DeviceListener = {
      changed: (device) => this.#changed(device),
      damaged: (device, name, why) => this.#damaged(device, name, why),
    };
    this.#register = new DeviceRegister(deps, this.#index, table, listener, locks);
    this.#watch = new DeviceWatch(this.#register);
  }

  /**
   * Recognizes the devices and indexes their fragments. A device that cannot be used is `failed`,
   * and the open continues. A store that never wrote a blob starts no thread and changes no folder.
   *
   * Throws THEMIS_FOLDER_FOREIGN, THEMIS_DEVICE_DUPLICATE, THEMIS_FOLDER_INVALID (a new path that
   * is no empty folder), THEMIS_FORMAT_NEWER, THEMIS_TASK_FAILED, and LEVEL_LOCKED when another
   * engine has a device: then all locks are released.
   */
  static async open(deps: DeviceSetDeps): Promise<DeviceSet> {
    const { fileSystem, directory, kernel, clusterId, nodeId } = deps;
    const read = readTable(fileSystem, directory, kernel);
    if (read.kind === 'valid' && read.repaired) {
      deps.repaired?.(copyRepair('device', `${directory}/${tableName}`));
    }
    const found = read.kind === 'valid' ? read.value : null;
    if (found !== null) checkOwner(`${directory}/${tableName}`, found, deps);
    const { redundancy } = deps;
    const empty = { clusterId, nodeId, generation: 0, nextNumber: 0, redundancy, rows: [] };
    const table = found === null ? empty : { ...found, redundancy };
    const folders = foldersOf(deps, found);
    checkFolders(folders, deps);
    const locks = new DeviceLocks(deps);
    const set = new DeviceSet(deps, table, locks);
    try {
      const used = folders.filter((folder) => folder.found.kind === 'device');
      await locks.takeEarly(used.map(({ path }) => path));
      // Read again under the locks: another engine may have changed them before it unlocked.
      await set.#open(foldersOf(deps, found), found);
      return set;
    } catch (error) {
      await set.close();
      throw error;
    }
  }

  /**
   * In path order, active devices first. The array is replaced when a device is added or removed.
   */
  get devices(): readonly DeviceView[] {
    return this.#register.devices;
  }

  /**
   * Begins to write blobs: their ids are generation x 2^32 + counter. Initializes folders that are
   * not devices yet. `knownBlobMax` is the highest blob that the state names, 0 for none. The same
   * generation is returned at every call. Throws THEMIS_DISK_FULL or THEMIS_DEVICE_FAILED when the
   * table cannot be written, and THEMIS_TASK_FAILED; the next call tries again.
   */
  startGeneration(knownBlobMax: number): Promise<DeviceGeneration> {
    this.#generation ??= this.#awaited(this.#startGeneration(knownBlobMax)).catch((error) => {
      this.#generation = null;
      throw error;
    });
    return this.#generation;
  }

  /**
   * Appends a sealed fragment that lies in the memory at `offset`, page-aligned. `done` is called
   * later, once: with null when it is durable and indexed, else with THEMIS_DEVICE_FAILED,
   * THEMIS_DEVICE_FULL, THEMIS_TASK_FAILED, THEMIS_OVERLOADED or THEMIS_CLOSED. The memory must
   * stay as it is until then.
   */
  append(
    device: number,
    name: FragmentName,
    memory: FragmentMemory,
    offset: number,
    bytes: number,
    done: (error: ThemisError | null) => void,
    isWanted?: () => boolean,
  ): void {
    const target = this.#register.get(device);
    if (target === undefined) {
      const message = `There is no device ${device} any more; choose another.`;
      queueMicrotask(() => done(new ThemisError('THEMIS_DEVICE_FAILED', message)));
      return;
    }
    if (this.#index.size > limits.fragmentsMax - fragmentsInFlight) {
      const message = 'There are too many fragments; delete values before new ones are written.';
      queueMicrotask(() => done(new ThemisError('THEMIS_OVERLOADED', message)));
      return;
    }
    this.#renewalsDue = renewalsPerChange;
    const end = this.#deps.disk?.lane(`writes to ${target.path}`).begin();
    const ended = (error: ThemisError | null): void => {
      end?.();
      done(error);
    };
    target.append({
      kind: 'append',
      name,
      memory: memory.bytes,
      offset,
      bytes,
      done: ended,
      isWanted,
    });
  }

  /** Whether an append would leave its memory alone if its `isWanted` became false now. */
  canWithdraw(device: number, name: FragmentName): boolean {
    return this.#register.get(device)?.isQueued(name) === true;
  }

  /** The location of a fragment, preferring a working device; null when there is none. */
  locate(blob: number, stripe: number, number: number): FragmentLocation | null {
    const found = this.#index.find({ blob, stripe, number }, this.#preference);
    return found === null ? null : placeOf(found);
  }

  /** All places of a fragment: more than one after a repair whose old copy came back. */
  places(name: FragmentName): FragmentLocation[] {
    // A device that is being removed stays in the index until it has closed.
    const isInSet = ({ device }: FragmentLocation) => this.#register.get(device) !== undefined;
    return this.#index.places(name).map(placeOf).filter(isInSet);
  }

  /** The location as a reading thread needs it. */
  readPlace({ device, volume, offset, bytes }: FragmentLocation): VolumeExtent {
    const { path } = must(this.#register.get(device), 'the device of a place');
    return { path: volumePath(path, volume), offset, bytes };
  }

  /** Whether another copy of the data folder may need the blob, so that it must not be removed. */
  isKept(blob: number): boolean {
    return this.#register.ownership.isKept(blob);
  }

  /** For a set that is only read: the reason why it could not be opened for writing, or null. */
  get refusal(): ThemisError | null {
    return this.#refusal;
  }

  /** Removes all fragments of a blob, on every device. */
  forgetBlob(blob: number, stripes: number, width: number): void {
    for (let stripe = 0; stripe < stripes; stripe++) {
      for (let number = 0; number < width; number++) {
        const name = { blob, stripe, number };
        for (const place of this.#index.places(name)) this.forgetFragment(name, place);
      }
    }
  }

  /** Removes one copy of a fragment that is unneeded or damaged; false when it is not there. */
  forgetFragment(name: FragmentName, place: FragmentSpot): boolean {
    this.#renewalsDue = renewalsPerChange;
    return this.#register.get(place.device)?.forget(name, place) ?? false;
  }

  /**
   * Visits the places in some entries of the index, starting from cursor 0. Returns the next
   * cursor, null at the end, so that a pass over millions of fragments can yield. The callback may
   * remove the place that it receives.
   */
  visit(
    cursor: number,
    entries: number,
    visit: (name: FragmentName, place: FragmentLocation) => void,
  ): number | null {
    return this.#index.visit(cursor, entries, (name, found) => {
      if (this.#register.get(found.device) !== undefined) visit(name, placeOf(found));
    });
  }

  /**
   * Reports a failed read (`code` and `why` of FragmentFailure). The device is degraded, probed if
   * its folder may be gone, and failed after deviceReadErrorsMax failures.
   */
  reportReadFailure(device: number, code: string, why: string): void {
    const target = this.#register.get(device);
    if (target?.readFailed(code, why) === true) void this.#watch.probeOne(target);
  }

  /** Reports a device that fails; the kind of error determines its new state. */
  reportFault(device: number, error: unknown): void {
    this.#register.get(device)?.faulted(faultOf(error));
  }

  /** A read found damage: the device is degraded until `reportHealed`. */
  reportDamage(device: number, why: string): void {
    this.#register.get(device)?.apply({ kind: 'damage', why });
  }

  /** Reports that every fragment on the device was verified. */
  reportHealed(device: number): void {
    this.#register.get(device)?.apply({ kind: 'healed' });
  }

  beginRebuild(device: number, why: string): void {
    this.#register.get(device)?.apply({ kind: 'begin-rebuild', why });
  }

  /** The device holds all of its fragments again. */
  endRebuild(device: number): void {
    this.#register.get(device)?.apply({ kind: 'end-rebuild' });
  }

  /**
   * For instance when a spare becomes active and the device that it replaces becomes `replaced`.
   */
  setRole(device: number, role: DeviceRole): void {
    must(this.#register.get(device), 'the device whose role changes').role = role;
  }

  /**
   * Makes an empty folder a device of this store while it is open. Throws THEMIS_FOLDER_INVALID
   * when it is not empty, THEMIS_DEVICE_DUPLICATE when it is a device already, LEVEL_LOCKED when
   * another engine has it, THEMIS_DEVICE_FULL, THEMIS_DEVICE_FAILED.
   */
  async addDevice(path: string, role: DeviceRole): Promise<DeviceView> {
    return this.#notifyChanged(await this.#awaited(this.#register.addEmpty(path, role, null)));
  }

  /**
   * Replaces a device with an empty folder, at the same path or another. The old one's fragments
   * leave the index; the new one is `rebuilding`. Throws like addDevice.
   */
  async replaceDevice(device: number, path: string): Promise<DeviceView> {
    const old = must(this.#register.get(device), 'the device that is replaced');
    return this.#notifyChanged(await this.#awaited(this.#register.addEmpty(path, old.role, old)));
  }

  /**
   * Recreates the folder of a device. Null if anything exists at its path, even an empty folder,
   * which may be the mount point of the device's drive.
   */
  async remakeDevice(device: number): Promise<DeviceView | null> {
    const old = must(this.#register.get(device), 'the device that is recreated');
    const probe = await old.call.run('probe', {});
    if (probe.kind === 'fault' || probe.value.found.kind !== 'missing') return null;
    // The operator may have removed or replaced it during the probe.
    if (this.#register.get(device) !== old) return null;
    return this.replaceDevice(device, old.path);
  }

  /**
   * Removes a device and its fragments from the set; its folder is left untouched. The folder of a
   * replaced device is ignored from then on.
   */
  async removeDevice(device: number): Promise<void> {
    const old = this.#register.get(device);
    if (old === undefined) return;
    await this.#awaited(this.#register.remove(old));
    this.#notifyChanged(old);
  }

  /** Frees the space of every removed fragment. Resolves with the devices that may keep some. */
  async purge(): Promise<DeviceView[]> {
    const { devices } = this.#register;
    const arePurged = await Promise.all(devices.map((device) => device.purge()));
    return devices.filter((_, at) => !arePurged[at]);
  }

  /** Waits until no write, compaction or probe is running. */
  async idle(): Promise<void> {
    await this.#watch.idle();
    for (const device of this.#register.devices) await device.idle();
    await this.#register.idle();
  }

  /** Probes every device now, as the timer does. */
  probe(): Promise<void> {
    return this.#watch.probe();
  }

  /**
   * Finishes writes in flight and refuses queued ones with THEMIS_CLOSED. The caller closes the
   * threads.
   */
  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#timer?.cancel();
    await this.#watch.close();
    await Promise.allSettled(this.#changes);
    await Promise.all(this.#register.devices.map((device) => device.close()));
    // Without a timer the open has failed, or has found no devices.
    if (this.#timer !== null) await this.#renewOwnership();
    await this.#register.idle();
    await this.#locks.close();
  }

  async #open(folders: readonly FolderAtPath[], table: DeviceTable | null): Promise<void> {
    const register = this.#register;
    const hasDevices = register.recognize(folders, table);
    const known = register.devices.filter(({ identity }) => identity !== null);
    const admitted = await this.#admit(known);
    const { fileSystem, kernel, repaired } = this.#deps;
    // This read repairs a damaged identity.
    for (const { path } of admitted) recognizeFolder(fileSystem, path, kernel, repaired);
    throwTransient(await Promise.all(admitted.map((device) => device.load())));
    if (!hasDevices) return;
    if (table !== null && this.#deps.acceptLoss !== true) this.#refuseOlderCopy(table, known);
    const generations = known.map(({ identity }) => identity?.generation ?? 0);
    register.generation = Math.max(register.generation, ...generations);
    throwTransient(await register.initialize());
    const isCurrent = table !== null && !register.ownership.isRenewable && register.hasTable(table);
    const fault = isCurrent ? null : await register.renewOwnership();
    if (table === null && fault === null) {
      // The first large value is written only after the table.
      const kind = this.#index.blobMax() > 0 ? 'device' : 'crash';
      const path = `${this.#deps.directory}/${tableName}`;
      this.#deps.repaired?.({ kind, path, what: 'it was lost, and was rebuilt from the devices' });
    }
    this.#startWatch();
  }

  /** Returns the devices that may be loaded, and fails the others. Throws THEMIS_FOLDER_FOREIGN. */
  async #admit(known: readonly Device[]): Promise<readonly Device[]> {
    const found = new Map(known.map((device) => [device, must(device.identity, 'it is known')]));
    const refusals = await this.#register.ownership.admit(found);
    throwTransient(refusals.values());
    const foreign = [...refusals.values()].find(({ code }) => code === 'THEMIS_FOLDER_FOREIGN');
    if (foreign !== undefined && this.#deps.user === 'store') this.#refuse(foreign);
    if (this.#deps.isReadOnly === true) return known;
    for (const [device, refusal] of refusals) device.keepAway(refusal);
    return known.filter((device) => !refusals.has(device));
  }

  /** Any copy may read, since a read verifies each fragment against the copy's own manifest. */
  #refuse(refusal: ThemisError): void {
    if (this.#deps.isReadOnly !== true) throw refusal;
    this.#refusal ??= refusal;
  }

  async #renewOwnership(): Promise<void> {
    if (this.#register.ownership.isRenewable) await this.#register.renewOwnership();
  }

  /** Finds later writes to the devices that have renewed no owner record. */
  #refuseOlderCopy({ generation }: DeviceTable, known: readonly Device[]): void {
    const { directory } = this.#deps;
    const outside = known.filter(({ path }) => !path.startsWith(`${directory}/`));
    const later = outside.filter(({ identity }) => (identity?.generation ?? 0) > generation);
    // A minority is repaired. A crash can leave identities ahead of the table, but no blob.
    if (2 * later.length <= outside.length) return;
    if (Math.floor(this.#index.blobMax() / 2 ** 32) <= generation) return;
    this.#refuse(notOwner(directory, `A newer copy of ${directory} has written to its devices.`));
  }

  async #startGeneration(knownBlobMax: number): Promise<DeviceGeneration> {
    const register = this.#register;
    const known = Math.max(knownBlobMax, this.#index.blobMax());
    const generation = 1 + Math.max(register.generation, Math.floor(known / 2 ** 32));
    register.generation = generation;
    throwTransient(await register.initialize());
    const usable = register.devices.filter(({ isWritable }) => isWritable);
    await Promise.all(usable.map((device) => device.writeGeneration(generation)));
    const fault = await register.renewOwnership();
    if (fault !== null) throw fault;
    this.#startWatch();
    return { generation, nonce: register.randomBytes(8) };
  }

  /** Tracks a change, so that `close` waits for it. */
  async #awaited<T>(change: Promise<T>): Promise<T> {
    this.#changes.add(change);
    try {
      return await change;
    } finally {
      this.#changes.delete(change);
    }
  }

  #notifyChanged(view: DeviceView): DeviceView {
    this.listener.deviceChanged?.(view);
    return view;
  }

  #startWatch(): void {
    if (this.#isClosed) return;
    this.#timer ??= this.#deps.timers.every(limits.deviceWatchMs, () => {
      this.#watch.tick();
      if (this.#renewalsDue === 0) return;
      this.#renewalsDue--;
      void this.#awaited(this.#renewOwnership());
    });
  }

  #changed(device: Device): void {
    if (!this.#register.has(device)) return;
    const isRemembered = device.state !== 'degraded';
    if (isRemembered && !this.#isClosed) void this.#register.writeTable();
    this.listener.deviceChanged?.(device);
  }

  #damaged(device: Device, name: FragmentName, why: string): void {
    device.apply({ kind: 'damage', why });
    if (this.#register.has(device)) this.listener.fragmentDamaged?.(device, name, why);
  }

  readonly #preference = (number: number): number | null => {
    const device = this.#register.get(number);
    return device === undefined ? null : readRank(device.condition);
  };
}

/** The current state of the configured folders and of those added at run time. */
function foldersOf(deps: DeviceSetDeps, table: DeviceTable | null): FolderAtPath[] {
  const { fileSystem, kernel, spares, defaultPaths } = deps;
  const folderAt = (role: DeviceRole) => (path: string) => {
    // The owner is not known yet, so a damaged identity stays.
    return { path, role, found: recognizeFolder(unchangedFiles(fileSystem), path, kernel) };
  };
  const rows = table?.rows ?? [];
  const paths = deps.paths ?? (rows.length > 0 ? [] : defaultPaths);
  const named = [...paths.map(folderAt('active')), ...spares.map(folderAt('spare'))];
  // Configuring other paths does not drop the devices that were added.
  const unnamed = unnamedRows(rows, named).map(({ role, path }) => folderAt(role)(path));
  return [...named, ...unnamed];
}

function placeOf({ device, volume, offset, bytes, digest }: IndexedFragment): FragmentLocation {
  return { device, volume, offset, bytes: fragmentFootprint(bytes), digest };
}
