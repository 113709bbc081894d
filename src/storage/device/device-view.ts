/** A read-only view of a device, for placement, reads, repair and status. */
import { bufferOf } from '../../runtime/base/index.js';
import type { Device } from './device.js';
import { type DeviceState, isFull, whyOf } from './device-state.js';
import type { DeviceRole } from './device-table.js';

export class DeviceView {
  readonly #device: Device;

  constructor(device: Device) {
    this.#device = device;
  }

  /** Unique within this store, and never reused. */
  get number(): number {
    return this.#device.number;
  }

  /** 32 hexadecimal digits; empty while the folder is not a device yet. */
  get id(): string {
    const { identity } = this.#device;
    return identity === null ? '' : bufferOf(identity.deviceId).toString('hex');
  }

  get path(): string {
    return this.#device.path;
  }

  get role(): DeviceRole {
    return this.#device.role;
  }

  get state(): DeviceState['kind'] {
    return this.#device.state.kind;
  }

  /** Why it is not healthy; empty when it is. */
  get why(): string {
    return whyOf(this.#device.state);
  }

  /** True when fragments may be appended: not when it failed, is full, or takes no writes. */
  get isWritable(): boolean {
    return this.#device.isWritable;
  }

  /** True when it accepts no fragments until there is room again. */
  get isFull(): boolean {
    return isFull(this.#device.state);
  }

  /** Number of indexed fragments on this device. */
  get fragments(): number {
    return this.#device.book.fragments;
  }

  /** Bytes that its fragments occupy. */
  get liveBytes(): number {
    return this.#device.book.liveBytes;
  }

  /** Bytes that compaction can free. */
  get deadBytes(): number {
    return this.#device.book.deadBytes;
  }

  /** Free bytes on its file system at the last probe. */
  get freeBytes(): number {
    return this.#device.freeBytes;
  }

  /** Copied by compaction since the store was opened. */
  get compactedBytes(): number {
    return this.#device.compactedBytes;
  }
}
