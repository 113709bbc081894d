/**
 * Keeps replaced and deleted large values for watches: the log's history has only their manifests.
 *
 * Values leave in the order of their numbers, which is the order of their puts, as the history
 * loses its oldest changes first. No file lists them. After a restart, the unreferenced values on
 * the devices take their place. Repair ignores them.
 */
import { lowerBound } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { TimerHandle, Timers } from '../../runtime/io/index.ts';
import type { DeviceView } from '../device/index.ts';
import type { BlobExtent } from './blob-pins.ts';
import type { Manifest } from './manifest.ts';
import { deviceBytes, stripeCount } from './stripe-layout.ts';

export interface SizedValue {
  readonly blob: number;
  /** Bytes on the devices. */
  readonly bytes: number;
}

export type SizedExtent = BlobExtent & SizedValue;

export interface ReplacedValuesDeps<Value> {
  readonly timers: Timers;
  /** See replacedBytesMax. */
  readonly bytesMax: () => number;
  readonly remove: (values: readonly Value[]) => void;
}

/** Invariants: `#bytes` is the sum of the kept values; the timer runs while any value is kept. */
export class ReplacedValues<Value extends SizedValue> {
  readonly #deps: ReplacedValuesDeps<Value>;
  /** In ascending order of their numbers. */
  #kept: Value[] = [];
  #bytes = 0;
  /** Follows the free space while no value is added. */
  #timer: TimerHandle | null = null;
  #isClosed = false;

  constructor(deps: ReplacedValuesDeps<Value>) {
    this.#deps = deps;
  }

  add(values: readonly Value[]): void {
    if (this.#isClosed) return;
    const [kept, bytesMax] = [this.#kept, this.#deps.bytesMax()];
    for (const value of values.filter(({ bytes }) => bytes <= bytesMax)) {
      const at = lowerBound(0, kept.length, (i) => (kept[i] as Value).blob < value.blob);
      // A replay of the log reports a value again.
      if (kept[at]?.blob === value.blob) continue;
      kept.splice(at, 0, value);
      this.#bytes += value.bytes;
    }
    const tooLarge = values.filter(({ bytes }) => bytes > bytesMax);
    if (tooLarge.length > 0) this.#deps.remove(tooLarge);
    this.#trim(bytesMax);
  }

  /** Removes all values. */
  clear(): void {
    this.#trim(0);
  }

  /** Leaves the values on the devices, for the next open. */
  close(): void {
    this.#isClosed = true;
    this.#kept = [];
    this.#bytes = 0;
    this.#timer?.cancel();
  }

  #trim(bytesMax: number): void {
    const { timers, remove } = this.#deps;
    let count = 0;
    while (this.#bytes > bytesMax) this.#bytes -= (this.#kept[count++] as Value).bytes;
    if (count > 0) remove(this.#kept.splice(0, count));
    if (this.#kept.length > 0) {
      this.#timer ??= timers.every(limits.deviceWatchMs, () => this.#trim(this.#deps.bytesMax()));
    } else {
      this.#timer?.cancel();
      this.#timer = null;
    }
  }
}

/** A value that no watch would deliver counts as infinite, so that it is removed at once. */
export function sizedExtent(manifest: Manifest): SizedExtent {
  const { blob, data, parity, length } = manifest;
  const bytes = length > limits.watchCommitBytesMax ? Infinity : deviceBytes(manifest);
  return { blob, stripes: stripeCount(manifest), width: data + parity, bytes };
}

/**
 * The budget of replaced values: that of the history, but at most a quarter of the space that is
 * left for the log or on any device. So they are gone before a disk is full.
 */
export function replacedBytesMax(
  historyBytes: number,
  logSpaceLeft: number,
  devices: readonly DeviceView[],
): number {
  let left = logSpaceLeft;
  for (const { role, state, isFull, freeBytes } of devices) {
    if (role !== 'active' || state === 'failed') continue;
    if (isFull) return 0;
    // A new device reports 0 until its first probe.
    if (freeBytes > 0) left = Math.min(left, freeBytes);
  }
  return Math.min(historyBytes, left / 4);
}
