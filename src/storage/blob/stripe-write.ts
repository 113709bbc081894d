/**
 * Writes the fragments of one stripe from its slot to distinct devices. A refused or
 * withdrawn fragment is retried on a device that has none of this stripe.
 *
 *   encoded -> placed -> sufficient (data + spare durable) -> answered (no device reads the slot)
 *                    \-> insufficient: too many devices refused
 */

import { assert, must, ThemisError } from '../../runtime/base/index.ts';
import type { FragmentMemory, FragmentName } from '../device/index.ts';
import type { WriteDevices } from './blob-ports.ts';
import type { DeviceChoice } from './device-choice.ts';
import { leastCrowded, nowhere, placeFragments } from './fragment-placement.ts';
import type { DurableCode } from './redundancy.ts';
import { fragmentLength, strideOf } from './stripe-layout.ts';

export interface StripeDeps {
  readonly devices: Pick<WriteDevices, 'append' | 'canWithdraw' | 'isLagging'>;
  readonly choice: DeviceChoice;
  readonly slab: FragmentMemory;
}

export interface StripeListener {
  /** Enough fragments are durable. Called once, before `answered`. */
  sufficient(stripe: StripeWrite): void;
  /** It will never be sufficient. Called at most once; devices may still read the slot. */
  insufficient(stripe: StripeWrite, error: ThemisError): void;
  /** Every device has answered: the slot may be used again. Called once. */
  answered(stripe: StripeWrite): void;
}

export interface StripeShape {
  readonly code: DurableCode;
  readonly blob: number;
  readonly stripe: number;
  /** Offset of its slot in the slab. */
  readonly offset: number;
}

export class StripeWrite {
  readonly shape: StripeShape;
  readonly #deps: StripeDeps;
  readonly #listener: StripeListener;
  #stride = 0;
  /** The device of each fragment, or `nowhere`. */
  #devices: Int32Array = new Int32Array(0);
  readonly #isPending: boolean[] = [];
  /** Devices that were sent a fragment of this stripe, including those that refused it. */
  readonly #tried = new Set<number>();
  #pending = 0;
  #durable = 0;
  #verdict: 'open' | 'sufficient' | 'insufficient' = 'open';
  #lastError: ThemisError | null = null;

  constructor(shape: StripeShape, deps: StripeDeps, listener: StripeListener) {
    this.shape = shape;
    this.#deps = deps;
    this.#listener = listener;
  }

  /** `length`: the bytes that the encoded stripe stores. */
  place(length: number): void {
    const { code, blob, stripe } = this.shape;
    this.#stride = strideOf(fragmentLength(code, length));
    const usable = this.#deps.choice.usable(code.data + code.spare);
    const devices = placeFragments(code, usable, blob, stripe, this.#deps.choice.zones());
    if (devices === null) {
      this.#decide(tooFewDevices(code, usable.length, this.#deps.choice));
      this.#listener.answered(this);
      return;
    }
    this.#devices = devices;
    // Count them before sending any, because a device may refuse synchronously.
    const placed = [...devices.keys()].filter((number) => devices[number] !== nowhere);
    this.#pending = placed.length;
    for (const number of placed) this.#tried.add(must(devices[number], 'a device each'));
    assert(this.#tried.size === placed.length, 'each fragment of a stripe has its own device');
    for (const number of placed) this.#append(number, must(devices[number], 'a device each'));
  }

  *pendingDevices(): Iterable<number> {
    for (const [number, device] of this.#devices.entries()) {
      if (this.#isPending[number] === true) yield device;
    }
  }

  get isSufficient(): boolean {
    return this.#verdict === 'sufficient';
  }

  /**
   * Withdraws the pending fragments that the stripe can do without, or can send to a device that is
   * not slow. With `isUnwanted`, it withdraws all.
   */
  passSlow(isUnwanted: boolean): void {
    const { blob, stripe } = this.shape;
    for (const [number, device] of this.#devices.entries()) {
      if (this.#isPending[number] !== true) continue;
      if (!this.#deps.devices.canWithdraw(device, { blob, stripe, number })) continue;
      const isNeeded = this.#verdict === 'open' && !isUnwanted;
      const other = isNeeded ? this.#untried(0) : undefined;
      if (!isNeeded || other !== undefined) this.#moveOn(number, other);
    }
  }

  /** Fragments that are not durable yet. */
  *missing(): Iterable<FragmentName> {
    const { blob, stripe } = this.shape;
    for (const [number, device] of this.#devices.entries()) {
      const isDurable = device !== nowhere && this.#isPending[number] !== true;
      if (!isDurable) yield { blob, stripe, number };
    }
  }

  #append(number: number, device: number): void {
    const { blob, stripe, offset } = this.shape;
    this.#isPending[number] = true;
    this.#tried.add(device);
    const start = offset + number * this.#stride;
    const name = { blob, stripe, number };
    const { devices, slab } = this.#deps;
    // A device gets at most one fragment of a stripe, so it identifies the append.
    const isWanted = (): boolean => this.#devices[number] === device;
    const done = (error: ThemisError | null): void => {
      this.#deps.choice.answered(device);
      if (isWanted()) this.#answer(number, error);
    };
    devices.append(device, name, slab, start, this.#stride, done, isWanted);
  }

  #answer(number: number, error: ThemisError | null): void {
    assert(this.#isPending[number] === true, 'a device answers once');
    if (error === null) {
      this.#durable += 1;
      this.#end(number);
      return;
    }
    this.#lastError = error;
    this.#devices[number] = nowhere;
    const { data, spare } = this.shape.code;
    // Falls back to slow devices.
    const other = () => this.#untried(data + spare) ?? this.#untried(Number.POSITIVE_INFINITY);
    this.#moveOn(number, this.#verdict === 'insufficient' ? undefined : other());
  }

  /** Sends a fragment to another device, or leaves it out. */
  #moveOn(number: number, device: number | undefined): void {
    this.#devices[number] = device ?? nowhere;
    if (device === undefined) this.#end(number);
    else this.#append(number, device);
  }

  #end(number: number): void {
    this.#isPending[number] = false;
    this.#pending -= 1;
    this.#decide(null);
    assert(this.#pending > 0 || this.#verdict !== 'open', 'the last answer decides a stripe');
    const { isLagging } = this.#deps.devices;
    if (this.#pending === 0) this.#listener.answered(this);
    else if (isLagging && this.isSufficient && [...this.pendingDevices()].every(isLagging)) {
      this.passSlow(false);
    }
  }

  /** A device that was not sent a fragment of this stripe, in the emptiest zone. See `usable`. */
  #untried(least: number): number | undefined {
    const { choice } = this.#deps;
    const held = this.#devices.filter((device) => device !== nowhere);
    const free = choice.usable(least).filter((device) => !this.#tried.has(device));
    return leastCrowded(free, held, choice.zones());
  }

  #decide(refusal: ThemisError | null): void {
    if (this.#verdict !== 'open') return;
    const { code } = this.shape;
    const least = code.data + code.spare;
    if (this.#durable >= least) {
      this.#verdict = 'sufficient';
      this.#listener.sufficient(this);
    } else if (this.#durable + this.#pending < least) {
      this.#verdict = 'insufficient';
      this.#listener.insufficient(this, refusal ?? this.#tooFewDurable());
    }
  }

  #tooFewDurable(): ThemisError {
    const cause = this.#lastError;
    if (cause?.code === 'THEMIS_TASK_FAILED') return cause;
    if (cause?.code === 'THEMIS_DEVICE_FULL') {
      return new ThemisError('THEMIS_DISK_FULL', cause.message, cause);
    }
    const { code, blob, stripe } = this.shape;
    const message =
      `Only ${this.#durable} of the ${code.data + code.spare} fragments that stripe ${stripe} of ` +
      `blob ${blob} needs became durable: ${cause?.message ?? 'devices refused'}`;
    return new ThemisError('THEMIS_DEVICES_TOO_FEW', message, cause);
  }
}

export function tooFewDevices(
  code: DurableCode,
  usable: number,
  choice: DeviceChoice,
): ThemisError {
  const why = choice.describe();
  if (usable + choice.full >= code.data + code.spare) {
    const advice = 'Delete values, or add a device.';
    return new ThemisError('THEMIS_DISK_FULL', `There is no room for the value: ${why}. ${advice}`);
  }
  const message =
    `A write with redundancy ${code.data}+${code.parity} needs ${code.data + code.spare} usable ` +
    `devices; there are ${usable}${why === '' ? '' : ` (${why})`}. Repair or replace devices.`;
  return new ThemisError('THEMIS_DEVICES_TOO_FEW', message);
}
