/**
 * The devices of a store by number, and the table in which the store persists them.
 *
 * Invariants:
 * - A number stands for one device forever; a device that replaces another has a new one.
 * - The last table written records for every device whether it holds all of its fragments.
 */
import { assert, SerialQueue, ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { RandomStream } from '../../runtime/io/index.ts';
import { Device, type DeviceListener } from './device.ts';
import { faultError, faultOf } from './device-fault.ts';
import { type DeviceIdentity, idBytes } from './device-identity.ts';
import type { DeviceLocks } from './device-locks.ts';
import { DeviceOwnership } from './device-ownership.ts';
import {
  type FolderAtPath,
  isSame,
  type RecognizedDevice,
  recognizeDevices,
} from './device-recognition.ts';
import type { DeviceSetDeps } from './device-set-deps.ts';
import { healthy } from './device-state.ts';
import { type DeviceRole, type DeviceRow, type DeviceTable, encodeTable } from './device-table.ts';
import type { ProbeResult } from './device-tasks.ts';
import type { FragmentIndex } from './fragment-index.ts';
import { whyNotOwn } from './recognition.ts';

export class DeviceRegister {
  readonly ownership: DeviceOwnership;
  readonly #deps: DeviceSetDeps;
  readonly #index: FragmentIndex;
  readonly #random: RandomStream;
  readonly #listener: DeviceListener;
  readonly #locks: DeviceLocks;
  readonly #devices = new Map<number, Device>();
  #listed: readonly Device[] = [];
  #table: DeviceTable;
  /** Rows of replaced devices that no longer belong to the store. */
  #replaced: readonly DeviceRow[];
  readonly #initializing = new SerialQueue();
  readonly #tableWrites = new SerialQueue();

  /** `table`: the stored table, or an empty one. */
  constructor(
    deps: DeviceSetDeps,
    index: FragmentIndex,
    table: DeviceTable,
    listener: DeviceListener,
    locks: DeviceLocks,
  ) {
    this.#deps = deps;
    this.ownership = new DeviceOwnership(deps, table);
    this.#index = index;
    this.#table = table;
    this.#replaced = table.rows.filter(({ role }) => role === 'replaced');
    this.#listener = listener;
    this.#locks = locks;
    this.#random = deps.random.stream('devices');
  }

  /** In path order. The array is immutable; it is replaced when a device is added or removed. */
  get devices(): readonly Device[] {
    return this.#listed;
  }

  /** The highest generation that is known. */
  get generation(): number {
    return this.#table.generation;
  }

  set generation(generation: number) {
    this.#table = { ...this.#table, generation };
  }

  get(number: number): Device | undefined {
    return this.#devices.get(number);
  }

  /** False for a device that was removed. */
  has(device: Device): boolean {
    return this.#devices.get(device.number) === device;
  }

  /**
   * Registers the folders found at an open. True when the store has devices already, so that new
   * ones must be initialized now. Throws the errors of recognizeDevices.
   */
  recognize(folders: readonly FolderAtPath[], table: DeviceTable | null): boolean {
    const recognized = recognizeDevices(folders, table, this.#deps);
    const identities = recognized.flatMap(({ identity }) => identity ?? []);
    const numbers = identities.map(({ number }) => number + 1);
    const nextNumber = Math.max(this.#table.nextNumber, ...numbers);
    this.#table = { ...this.#table, nextNumber };
    for (const one of recognized) {
      const device = this.#create(one);
      this.#locks.adopt(device.number, device.path);
      this.#add(device, null);
    }
    return this.#table.rows.length > 0 || identities.length > 0;
  }

  /** Initializes the folders that are not devices yet; returns null or the error for each. */
  initialize(): Promise<(ThemisError | null)[]> {
    return this.#initializing.take(async () => {
      const fresh = [...this.#devices.values()].filter(
        ({ identity, state }) => identity === null && state !== 'failed',
      );
      const errors: (ThemisError | null)[] = [];
      // One after the other, so that two paths to one folder are noticed.
      for (const device of fresh) errors.push(await this.#make(device));
      return errors;
    });
  }

  randomBytes(length: number): Uint8Array {
    const bytes = new Uint8Array(length);
    this.#random.fill(bytes);
    return bytes;
  }

  /** Initializes an empty folder as a device, replacing `replaced` if given. */
  async addEmpty(path: string, role: DeviceRole, replaced: Device | null): Promise<Device> {
    this.#refuseTaken(path, replaced);
    const why = replaced === null ? null : `it replaces device ${replaced.number}`;
    const state = why === null ? healthy : ({ kind: 'rebuilding', isFull: false, why } as const);
    const fresh = { number: null, identity: null, knownId: null };
    const device = this.#create({ path, role, state, ...fresh });
    const probe = await device.call.run('probe', {});
    if (probe.kind === 'fault') throw device.faulted(probe.fault);
    if (replaced?.path !== path) await this.#refuseUsed(path, probe.value);
    refuseUnlessEmpty(path, probe.value);
    // No write to the old device may reach the new device's folder.
    if (replaced?.path === path) {
      replaced.apply({ kind: 'vanished', why: 'another takes its place' });
      await replaced.idle();
      await this.ownership.release(replaced);
      await this.#locks.release(replaced.number);
    }
    const failure = await this.#make(device);
    if (failure !== null) throw failure;
    // The table is about to be written, so devices that are still unused must be initialized too.
    await this.initialize();
    this.#add(device, replaced);
    if (replaced !== null) await this.#retire(replaced);
    await this.renewOwnership();
    return device;
  }

  /** Removes a device and its fragments; the table keeps the row of a replaced one. */
  async remove(device: Device): Promise<void> {
    const row = device.role === 'replaced' ? this.#rowOf(device, true) : null;
    if (row !== null) this.#replaced = [...this.#replaced, row].slice(-limits.devicesMax);
    this.#listed = this.#listed.filter((one) => one !== device);
    await this.#retire(device);
    await this.writeTable();
  }

  /** Locks a device whose folder returned; null, or the error when another store has it. */
  async readmit(device: Device, identity: DeviceIdentity): Promise<ThemisError | null> {
    await this.ownership.release(device);
    await this.#locks.release(device.number);
    const inUse = await this.#locks.take(device.number, device.path);
    if (inUse !== null) return inUse;
    const refusal = (await this.ownership.admit(new Map([[device, identity]]))).get(device);
    if (refusal === undefined || this.#deps.isReadOnly === true) return null;
    await this.#locks.release(device.number);
    return refusal;
  }

  /** Like `writeTable`, and makes earlier copies of the data folder outdated. */
  renewOwnership(): Promise<ThemisError | null> {
    return this.ownership.renew(this.#listed, () => this.writeTable());
  }

  /** Whether a write of the table would store the same as `stored`. */
  hasTable(stored: DeviceTable): boolean {
    const { kernel } = this.#deps;
    return isSame(encodeTable(kernel, this.#nextTable()), encodeTable(kernel, stored));
  }

  /** Makes the table durable; null, or the error. */
  writeTable(): Promise<ThemisError | null> {
    return this.#tableWrites.take(() => this.#writeTableNow());
  }

  /** Resolves when no write of the table is under way. */
  idle(): Promise<void> {
    return this.#tableWrites.ended();
  }

  #create(one: RecognizedDevice): Device {
    return new Device({
      ...this.#deps,
      ...one,
      number: one.number ?? this.#takeNumber(),
      index: this.#index,
      listener: this.#listener,
    });
  }

  /** Initializes the folder under its lock; null, or the error that failed the device. */
  async #make(device: Device): Promise<ThemisError | null> {
    const { number, path } = device;
    const folder = await device.call.run('make-folder', { folder: this.ownership.folder });
    if (folder.kind === 'fault') return device.faulted(folder.fault);
    const refusal = await this.#locks.take(number, path);
    if (refusal !== null) {
      device.faulted(faultOf(refusal));
      return refusal;
    }
    const identity = this.#newIdentity(number);
    const failure = await device.initialize(identity);
    if (failure === null) {
      await this.ownership.adopt(device, identity.deviceId);
      return null;
    }
    await this.#locks.release(number);
    if (failure.code === 'THEMIS_TASK_FAILED') return failure;
    if (device.isFull) {
      const message = `${path} was not made a device: its drive is full. Free some space.`;
      return new ThemisError('THEMIS_DEVICE_FULL', message);
    }
    const problem =
      device.condition.kind === 'failed' ? device.condition.why : 'it takes no writes';
    return new ThemisError('THEMIS_DEVICE_FAILED', `${path} was not made a device: ${problem}.`);
  }

  /** Checks first whether a device is in use, so that no error advises emptying its folder. */
  async #refuseUsed(path: string, { found }: ProbeResult): Promise<void> {
    const refusal = found.kind === 'device' ? await this.#locks.probe(path) : null;
    if (refusal !== null) throw refusal;
  }

  #takeNumber(): number {
    const number = this.#table.nextNumber;
    assert(!this.#devices.has(number), 'the number of a device is never reused');
    this.#table = { ...this.#table, nextNumber: number + 1 };
    return number;
  }

  #add(device: Device, replaced: Device | null): void {
    this.#devices.set(device.number, device);
    this.#listed =
      replaced !== null && this.has(replaced)
        ? this.#listed.map((one) => (one === replaced ? device : one))
        : [...this.#listed, device];
  }

  async #retire(device: Device): Promise<void> {
    this.#devices.delete(device.number);
    // Until it has closed, the device compacts volumes and writes their indexes from this index.
    await device.close();
    this.#index.removeDevice(device.number);
    await this.ownership.release(device);
    await this.#locks.release(device.number);
  }

  #newIdentity(number: number): DeviceIdentity {
    const { clusterId, nodeId, clock } = this.#deps;
    const deviceId = this.randomBytes(idBytes);
    const createdMs = Math.floor(clock.wallMs());
    return { clusterId, nodeId, deviceId, generation: this.#table.generation, createdMs, number };
  }

  /** Null for a folder that was never a device. */
  #rowOf({ number, role, identity, deviceId, path }: Device, isRebuilding: boolean) {
    if (deviceId === null) return null;
    const before = this.#table.rows.find((row) => row.number === number);
    const generation = identity?.generation ?? before?.generation ?? 0;
    const ownerSequence = this.ownership.sequenceOf(deviceId);
    return { number, role, isRebuilding, generation, ownerSequence, deviceId, path };
  }

  #nextTable(): DeviceTable {
    const rows = [...this.#devices.values()].flatMap((device) => {
      return this.#rowOf(device, device.state === 'rebuilding' || device.state === 'failed') ?? [];
    });
    // Drop the row of a replaced device that returned, or whose folder another device now uses.
    const kept = this.#replaced.filter((old) =>
      rows.every(({ path: at, deviceId }) => at !== old.path && !isSame(deviceId, old.deviceId)),
    );
    return { ...this.#table, rows: [...rows, ...kept] };
  }

  async #writeTableNow(): Promise<ThemisError | null> {
    const { threads, directory: path, clusterId, kernelName: kernel } = this.#deps;
    const setting = { path, clusterId, deviceId: new Uint8Array(idBytes), kernel };
    this.#table = this.#nextTable();
    try {
      await threads.run('write-table', {
        setting,
        table: this.#table,
        folder: this.ownership.folder,
      });
      return null;
    } catch (error) {
      const fault = faultOf(error);
      const { kind, why } = fault;
      if (kind === 'transient') return faultError(path, fault);
      const message = `The table of devices in ${path} cannot be written: ${why}`;
      return kind === 'full'
        ? new ThemisError('THEMIS_DISK_FULL', `${message}; free space, then try again.`, error)
        : new ThemisError('THEMIS_DEVICE_FAILED', `${message}; check the disk.`, error);
    }
  }

  #refuseTaken(path: string, replaced: Device | null): void {
    const taken = [...this.#devices.values()].find((other) => other.path === path);
    if (taken !== undefined && taken !== replaced) {
      throw new ThemisError(
        'THEMIS_DEVICE_DUPLICATE',
        `${path} is a device of this store already.`,
      );
    }
    if (replaced === null && this.#devices.size >= limits.devicesMax) {
      const message = `A store has at most ${limits.devicesMax} devices; remove one first.`;
      throw new ThemisError('THEMIS_CONFIG_INVALID', message);
    }
  }
}

function refuseUnlessEmpty(path: string, { found }: ProbeResult): void {
  if (found.kind === 'empty' || found.kind === 'missing') return;
  if (found.kind === 'device') {
    throw new ThemisError(
      'THEMIS_DEVICE_DUPLICATE',
      `${path} is a device already, and may hold the only copy of values. Give an empty folder.`,
    );
  }
  const message = `${path} cannot become a device: ${whyNotOwn(found)}. Give an empty folder.`;
  throw new ThemisError('THEMIS_FOLDER_INVALID', message);
}
