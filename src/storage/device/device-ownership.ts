/**
 * An open store's ownership of its outside devices: checks it (owner-verdict.ts), and renews it so
 * that earlier copies of the data folder become outdated. A renewal follows the open, and each
 * probe interval with changes, and precedes the close. No write of a value waits for one.
 *
 * Invariants:
 * - A device is loaded, and so changed, only after `admit` has accepted it.
 * - A sequence is durable in the table before it is written to its device, so that no crash makes
 *   the owner outdated.
 * - The sequence of a device that is away or refused never rises.
 */
import { assert, bufferOf, must, type ThemisError } from '../../runtime/base/index.ts';
import { type FolderMark, markFolder } from '../../runtime/io/index.ts';
import type { Device } from './device.ts';
import { faultError } from './device-fault.ts';
import type { DeviceIdentity } from './device-identity.ts';
import type { DeviceSetDeps } from './device-set-deps.ts';
import type { DeviceTable } from './device-table.ts';
import { type OwnerRecord, ownerName } from './owner-record.ts';
import { type ExaminedOwner, notOwner, type OwnerVerdict } from './owner-verdict.ts';

export class DeviceOwnership {
  /** The data folder at the open. */
  readonly folder: FolderMark;
  readonly #deps: DeviceSetDeps;
  /** The sequences for the table, by device id. */
  readonly #sequences = new Map<string, number>();
  /** The admitted outside devices, each with the sequence of its last finished renewal. */
  readonly #records = new Map<Device, OwnerRecord>();
  readonly #renewals = new Map<Device, Promise<void>>();
  /** Devices whose damaged record the next renewal replaces. */
  readonly #damaged = new WeakSet<Device>();
  #keptUpTo = 0;
  /** A device has proved that this folder is no older copy. */
  #isProven = false;

  constructor(deps: DeviceSetDeps, { rows }: DeviceTable) {
    this.#deps = deps;
    this.folder = markFolder(deps.fileSystem, deps.directory);
    for (const row of rows) this.#sequences.set(hexOf(row.deviceId), row.ownerSequence ?? 0);
  }

  /** 0 for a device without a record. */
  sequenceOf(deviceId: Uint8Array): number {
    return this.#sequences.get(hexOf(deviceId)) ?? 0;
  }

  /** Whether another copy of the data folder may need the blob. */
  isKept(blob: number): boolean {
    return blob <= this.#keptUpTo;
  }

  /** Examines locked devices, and returns the error for each one that must not be changed. */
  async admit(found: ReadonlyMap<Device, DeviceIdentity>): Promise<Map<Device, ThemisError>> {
    const refusals = new Map<Device, ThemisError>();
    const admitted = new Map<Device, ExaminedOwner>();
    for (const [device, { deviceId }] of found) {
      this.#records.delete(device);
      const examined = await this.#examine(device, deviceId);
      if (examined.kind === 'fault') {
        refusals.set(device, faultError(device.path, examined.fault));
      } else if (examined.value !== null) {
        const refusal = this.#refusalOf(device, examined.value.verdict);
        if (refusal === null) admitted.set(device, examined.value);
        else refusals.set(device, refusal);
        this.#isProven ||= examined.value.verdict.kind === 'owner';
      }
    }
    for (const [device, examined] of admitted) {
      this.#keepUpTo(examined.record?.keptUpTo ?? 0);
      if (examined.isDamaged) this.#damaged.add(device);
      const identity = must(found.get(device), 'its identity');
      this.#keepForOthers(examined.verdict, identity);
      this.#own(device, identity.deviceId, examined);
    }
    return refusals;
  }

  /** Owns a device that this store has just made. After a fault the next open does so. */
  async adopt(device: Device, deviceId: Uint8Array): Promise<void> {
    const examined = await this.#examine(device, deviceId);
    if (examined.kind === 'done' && examined.value !== null)
      this.#own(device, deviceId, examined.value);
  }

  /** Resolves when no record is being written to the device, nor will be. */
  async release(device: Device): Promise<void> {
    this.#records.delete(device);
    await this.#renewals.get(device);
  }

  /** Whether a renewal would write a record. */
  get isRenewable(): boolean {
    return [...this.#records.keys()].some((device) => this.#isReady(device));
  }

  /**
   * Writes the table and then the records; null, or the table's error. It skips a device whose last
   * renewal still runs. A record that cannot be written stays valid, so a full drive stops nothing.
   */
  async renew(
    listed: readonly Device[],
    writeTable: () => Promise<ThemisError | null>,
  ): Promise<ThemisError | null> {
    const due = [...this.#records].filter(
      ([device]) => listed.includes(device) && this.#isReady(device),
    );
    // A write that failed may have reached the device, so its sequence is used again.
    for (const [device, { sequence }] of due) this.#sequences.set(device.id, sequence + 1);
    const table = writeTable();
    const renewals = due.map(([device, record]) => {
      const renewal = this.#writeAfter(table, device, record);
      this.#renewals.set(device, renewal);
      return renewal.finally(() => this.#renewals.delete(device));
    });
    await Promise.all(renewals);
    return table;
  }

  async #writeAfter(
    table: Promise<ThemisError | null>,
    device: Device,
    before: OwnerRecord,
  ): Promise<void> {
    if ((await table) !== null) return;
    const isOwned = () => this.#records.get(device) === before && device.state !== 'failed';
    if (!isOwned()) return;
    const record = { ...before, sequence: before.sequence + 1, keptUpTo: this.#keptUpTo };
    const inTable = this.#sequences.get(device.id) ?? 0;
    assert(record.sequence <= inTable, 'a sequence is in the table before it is on its device');
    const written = await device.call.run('write-owner', { record });
    if (written.kind === 'fault' || !isOwned()) return;
    this.#records.set(device, record);
    if (!this.#damaged.delete(device)) return;
    const path = `${device.path}/${ownerName}`;
    device.repaired({ kind: 'device', path, what: 'it was damaged, and was written again' });
  }

  #isReady(device: Device): boolean {
    return device.state !== 'failed' && !this.#renewals.has(device);
  }

  #examine(device: Device, deviceId: Uint8Array) {
    const asker = { directory: this.#deps.directory, sequence: this.sequenceOf(deviceId) };
    return device.call.run('examine-owner', { asker });
  }

  #own(device: Device, deviceId: Uint8Array, { record, owned }: ExaminedOwner): void {
    // The table never falls: a record that is old or unreadable now may return as it was.
    const sequence = Math.max(record?.sequence ?? 0, this.sequenceOf(deviceId) - 1);
    this.#records.set(device, { owner: this.folder, owned, sequence, keptUpTo: this.#keptUpTo });
  }

  #refusalOf({ path }: Device, verdict: OwnerVerdict): ThemisError | null {
    const { directory, acceptLoss } = this.#deps;
    if (verdict.kind === 'copy') {
      return notOwner(
        directory,
        `The device ${path} belongs to ${verdict.owner}, another copy of ${directory}.`,
      );
    }
    if (verdict.kind !== 'outdated' || acceptLoss === true) return null;
    return notOwner(
      directory,
      `A newer copy of ${directory}, then at ${verdict.owner}, has used the device ${path}.`,
    );
  }

  #keepForOthers({ kind }: OwnerVerdict, { generation }: DeviceIdentity): void {
    const isOwner = kind === 'owner' || (kind === 'unproven' && this.#isProven);
    if (this.#deps.user === 'node' || isOwner) return;
    this.#keepUpTo((generation + 1) * 2 ** 32 - 1);
  }

  #keepUpTo(blob: number): void {
    this.#keptUpTo = Math.max(this.#keptUpTo, blob);
  }
}

function hexOf(deviceId: Uint8Array): string {
  return bufferOf(deviceId).toString('hex');
}
