/**
 * Replaces failed devices. After a grace period a spare takes the place of the device, or a missing
 * folder that the store created itself is created again. Repair then restores the fragments.
 *
 * Invariants:
 * - A failed device stays registered and readable until a survey finds every value whole without
 *   it, so devices that were only unmounted return with their fragments.
 * - A replaced device is recorded as such, and an open does not expect it.
 * - A spare is used only while a device is needed, so one failure does not use one at every open.
 * - Device numbers are never reused, and only working devices are written to.
 */
import { assert, type ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { TimerHandle, Timers } from '../../runtime/io/index.ts';
import type { RepairDevices, RepairDeviceView } from './blob-ports.ts';
import { asThemisError } from './task-error.ts';

export interface HotSpareDeps {
  readonly devices: RepairDevices;
  readonly timers: Timers;
  /** True for folders that the store created itself and may create again. */
  readonly isOwnFolder: (path: string) => boolean;
  /** True while a value lacks fragments, or there are fewer devices than writes need. */
  readonly isNeeded: () => boolean;
  /** A failed device was replaced. */
  readonly replaced: (device: RepairDeviceView) => void;
  readonly failed: (error: ThemisError) => void;
}

export class HotSpares {
  readonly #deps: HotSpareDeps;
  /** Grace periods of devices that failed. */
  readonly #failing = new Map<number, TimerHandle>();
  /** Failed devices past their grace period and not yet replaced. */
  readonly #overdue = new Set<number>();
  /** Failed devices whose place a spare has taken, and whether their removal has been queued. */
  readonly #replaced = new Map<number, boolean>();
  #acting: Promise<void> = Promise.resolve();
  #isStopped = false;

  constructor(deps: HotSpareDeps) {
    this.#deps = deps;
  }

  /** A device changed; a failure starts its grace period, a recovery ends it. */
  deviceChanged({ number, role, state }: RepairDeviceView): void {
    // A replaced device that returns is active again.
    if (role === 'replaced' && state !== 'failed') this.#deps.devices.setRole(number, 'active');
    if (state !== 'failed' || role !== 'active') {
      this.#failing.get(number)?.cancel();
      this.#failing.delete(number);
      this.#overdue.delete(number);
      return;
    }
    if (this.#isStopped || this.#failing.has(number) || this.#overdue.has(number)) return;
    const timer: TimerHandle = this.#deps.timers.after(limits.spareGraceMs, () => {
      assert(this.#failing.get(number) === timer, 'a device has one grace period at a time');
      this.#failing.delete(number);
      this.#overdue.add(number);
      this.review();
    });
    this.#failing.set(number, timer);
  }

  /** Replaces overdue devices where that is needed and possible. */
  review(): void {
    if (this.#overdue.size > 0) this.#enqueue(() => this.#replaceOverdue());
  }

  /** Called when a survey finds nothing missing, so replaced devices can be removed. */
  allIsWhole(): void {
    for (const [number, isQueued] of this.#replaced) {
      if (isQueued) continue;
      this.#replaced.set(number, true);
      this.#enqueue(() => this.#retire(number));
    }
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    for (const timer of this.#failing.values()) timer.cancel();
    this.#failing.clear();
    await this.#acting;
  }

  /** One change at a time. */
  #enqueue(act: () => Promise<void>): void {
    this.#acting = this.#acting
      .then(() => (this.#isStopped ? undefined : act()))
      .catch((error: unknown) => this.#deps.failed(asThemisError(error, 'a change of devices')));
  }

  async #replaceOverdue(): Promise<void> {
    const { devices, isNeeded, isOwnFolder, replaced } = this.#deps;
    // Not a copy: a device may return and fail again while another device is remade.
    for (const number of this.#overdue) {
      const device = devices.devices.find((one) => one.number === number);
      if (device?.state !== 'failed' || this.#replaced.has(number)) {
        this.#overdue.delete(number);
        continue;
      }
      const spare = devices.devices.find((one) => one.role === 'spare' && one.isWritable);
      if (spare !== undefined && isNeeded()) {
        this.#overdue.delete(number);
        this.#takeOver(spare, device);
      } else if (isOwnFolder(device.path)) {
        this.#overdue.delete(number);
        const remade = await devices.remakeDevice(number);
        if (remade !== null) replaced(remade);
      }
    }
  }

  /** The spare becomes active before any fragment is written to it. */
  #takeOver(spare: RepairDeviceView, { number }: RepairDeviceView): void {
    const { devices, replaced } = this.#deps;
    assert(!this.#failing.has(number), 'a device is replaced only after its grace period');
    assert(!this.#replaced.has(number), 'one failed device uses one spare');
    this.#replaced.set(number, false);
    devices.setRole(spare.number, 'active');
    devices.setRole(number, 'replaced');
    devices.beginRebuild(spare.number, `it takes the place of device ${number}`);
    replaced(spare);
  }

  /** Keeps a device that has returned meanwhile. */
  async #retire(number: number): Promise<void> {
    const { devices } = this.#deps;
    assert(this.#replaced.get(number) === true, 'a device is removed only after a whole survey');
    const device = devices.devices.find((one) => one.number === number);
    if (device?.state === 'failed') await devices.removeDevice(number);
  }
}
