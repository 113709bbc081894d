/**
 * Selects the devices for writes. A slow device is avoided until it answers, as long as enough
 * others are usable.
 */
import type { BlobDevices, BlobDeviceView } from './blob-ports.ts';
import type { ZoneOf } from './fragment-placement.ts';

export class DeviceChoice {
  readonly #devices: Pick<BlobDevices, 'devices'>;
  readonly #slow = new Set<number>();

  constructor(devices: Pick<BlobDevices, 'devices'>) {
    this.#devices = devices;
  }

  /**
   * Devices that accept fragments; slow ones are included only if the others are fewer than
   * `least`.
   */
  usable(least: number): number[] {
    const usable: number[] = [];
    const slow = new Set<number>();
    for (const device of this.#devices.devices) {
      if (!isUsable(device)) continue;
      usable.push(device.number);
      if (this.#isSlow(device)) slow.add(device.number);
    }
    if (slow.size === 0 || usable.length - slow.size < least) return usable;
    return usable.filter((number) => !slow.has(number));
  }

  #isSlow({ number, isDoubtful }: BlobDeviceView): boolean {
    return isDoubtful === true || this.#slow.has(number);
  }

  /** The zones of the devices as they are now. */
  zones(): ZoneOf {
    const zones = new Map(this.#devices.devices.map(({ number, zone }) => [number, zone]));
    return (device) => zones.get(device);
  }

  /** Number of active devices that are full. */
  get full(): number {
    return this.#devices.devices.filter(({ role, isFull }) => role === 'active' && isFull).length;
  }

  /** Marks the device as slow. */
  markSlow(device: number): void {
    this.#slow.add(device);
  }

  answered(device: number): void {
    this.#slow.delete(device);
  }

  /** For messages: `device 2 (/mnt/c) is failed; ...`, or empty if all are usable. */
  describe(): string {
    return this.#devices.devices
      .filter((device) => device.role === 'active' && !isUsable(device))
      .map(({ number, path, state, isFull }) => {
        return `device ${number} (${path}) is ${isFull ? 'full' : state}`;
      })
      .join('; ');
  }
}

function isUsable({ role, isWritable }: BlobDeviceView): boolean {
  return role === 'active' && isWritable;
}
