/**
 * Probes the device folders while the store is open, to detect freed space and folders that
 * vanished, returned, or were swapped or emptied.
 *
 *   folder                its own device           anything else
 *   state was working     room is noted            vanished
 *   state was vanished    loaded, rebuilding       stays; also when another store has it
 *
 * A probe waits behind the device's running task. A device whose probe has no answer for
 * `blobWriteMs` is failed as hung, which refuses its queued writes, and returns with the answer.
 *
 * A folder whose drive was too full to make it a device is tried again at each probe.
 */
import { must } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { Device } from './device.ts';
import { faultOf } from './device-fault.ts';
import type { DeviceIdentity } from './device-identity.ts';
import type { DeviceRegister } from './device-register.ts';
import { isFull } from './device-state.ts';
import type { ProbeResult } from './device-tasks.ts';
import { whyNotOwn } from './recognition.ts';

export class DeviceWatch {
  readonly #register: DeviceRegister;
  readonly #probes = new Map<Device, Promise<void>>();
  /** The wait for each running probe, counted in ticks: a paused process blames no device. */
  readonly #waitedMs = new Map<Device, number>();
  #isClosed = false;

  constructor(register: DeviceRegister) {
    this.#register = register;
  }

  async probe(): Promise<void> {
    await Promise.all(this.#register.devices.map((device) => this.probeOne(device)));
  }

  /** Call it every `deviceWatchMs`. */
  tick(): void {
    for (const [device, waitedMs] of this.#waitedMs) {
      this.#waitedMs.set(device, waitedMs + limits.deviceWatchMs);
      if (waitedMs < limits.blobWriteMs) continue;
      device.apply({ kind: 'hung', why: `it has not answered for ${limits.blobWriteMs / 1000} s` });
    }
    void this.probe();
  }

  /** Resolves when no probe is running. */
  async idle(): Promise<void> {
    await Promise.all(this.#probes.values());
  }

  /** Running probes have no effect after this. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.idle();
  }

  /** One probe per device at a time, so that probes of a hung device do not pile up. */
  probeOne(device: Device): Promise<void> {
    const running = this.#probes.get(device);
    if (running !== undefined) return running;
    const probe = this.#probe(device).finally(() => this.#probes.delete(device));
    this.#probes.set(device, probe);
    return probe;
  }

  async #probe(device: Device): Promise<void> {
    if (device.deviceId === null && !isFull(device.condition)) return;
    this.#waitedMs.set(device, 0);
    const probe = await device.call.run('probe', {});
    this.#waitedMs.delete(device);
    if (this.#isClosed || !this.#register.has(device)) return;
    try {
      if (probe.kind === 'fault') device.faulted(probe.fault);
      else if (device.deviceId === null) await this.#register.initialize();
      else await this.#judge(device, probe.value);
    } catch (error) {
      // No caller awaits the timer's probes, so their errors become faults of the device.
      device.faulted(faultOf(error));
    }
  }

  async #judge(device: Device, { found, room, repairs }: ProbeResult): Promise<void> {
    for (const repair of repairs) device.repaired(repair);
    const id = must(device.deviceId, 'the id of a device that was one before');
    if (found.kind === 'device' && Buffer.compare(found.identity.deviceId, id) === 0) {
      const cause = device.condition.kind === 'failed' ? device.condition.cause : null;
      if (cause === 'vanished') await this.#takeBack(device, found.identity);
      // Its lock and its index have stayed valid.
      if (cause === 'hung') device.apply({ kind: 'returned', why: 'it hung, and answers again' });
      if (room !== null) device.noteRoom(room);
      return;
    }
    const isBroken = device.condition.kind === 'failed' && device.condition.cause === 'broken';
    if (!isBroken) device.apply({ kind: 'vanished', why: whyNotOwn(found) });
  }

  async #takeBack(device: Device, identity: DeviceIdentity): Promise<void> {
    const refusal = await this.#register.readmit(device, identity);
    if (refusal !== null) return device.keepAway(refusal);
    await device.reload(identity);
    await this.#register.renewOwnership();
  }
}
