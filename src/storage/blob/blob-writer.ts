/**
 * Writes one value, a stripe at a time as the slab has room.
 *
 *   writing ---> finished ---> durable (draft) ---> committed | abandoned
 *      \------------\--------> failed (deleted)
 *
 * The value is durable when every stripe has all its fragments; or when every stripe has data +
 * spare and either all devices have answered or the grace period for slow ones is over. Fragments
 * of a failed or abandoned value are deleted, including those that a slow device writes later.
 */

import { assert, Deferred, ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { Kernel } from '../../runtime/kernel/index.ts';
import type { FragmentName } from '../device/index.ts';
import type { WriteDevices } from './blob-ports.ts';
import type { DeviceChoice } from './device-choice.ts';
import { checkBlobLength, encodeManifest, type Manifest } from './manifest.ts';
import type { DurableCode } from './redundancy.ts';
import type { SharedSlab } from './shared-slab.ts';
import type { Withdraw } from './slab-allocator.ts';
import type { StripeEncoder } from './stripe-encoder.ts';
import {
  fillSlot,
  framesOf,
  fullStripeBytes,
  rawFrames,
  slotBytes,
  stripeCount,
  sumOf,
} from './stripe-layout.ts';
import { type StripeListener, StripeWrite } from './stripe-write.ts';
import { asThemisError } from './task-error.ts';

/** A durable value that the log does not reference yet. */
export interface BlobDraft {
  readonly blob: number;
  /** Written to the log as the value of the key. */
  readonly manifest: Uint8Array;
}

/** Supplies a value one stripe at a time. */
export interface PartSource {
  /**
   * Length of the next part: a full stripe, or less for the last. After `wait`, the source calls
   * `pull` when it has a part.
   */
  next(): number | 'wait' | 'end';
  /** Passes the bytes of that part to `fill`, at once or before the promise resolves. */
  copy(fill: (part: Uint8Array) => void): Promise<void> | void;
}

export interface WriterDeps {
  readonly devices: WriteDevices;
  readonly choice: DeviceChoice;
  readonly kernel: Kernel;
  readonly slab: SharedSlab;
  readonly encoder: StripeEncoder;
  readonly blockBytes: number;
  readonly nonce: Uint8Array;
  /** Whether to compress a new value, if the kernel can. Default: never. */
  readonly compresses?: (() => boolean) | undefined;
  /** A committed value lacks these fragments. */
  readonly incomplete: (missing: readonly FragmentName[]) => void;
}

export interface WriterListener {
  durable(writer: BlobWriter): void;
  /** No append is pending any more. Follows `durable` or a failure. */
  ended(writer: BlobWriter): void;
}

type BlobWriterState = 'writing' | 'finished' | 'durable' | 'committed' | 'failed' | 'abandoned';

export class BlobWriter implements StripeListener {
  readonly blob: number;
  readonly code: DurableCode;
  readonly stripeBytes: number;
  /** Resolves when the value is durable. */
  readonly draft = new Deferred<BlobDraft>();
  readonly #deps: WriterDeps;
  readonly #source: PartSource;
  readonly #listener: WriterListener;
  readonly #digests: Uint32Array[] = [];
  /** By stripe. */
  readonly #frames: Uint32Array[] = [];
  readonly #compresses: boolean;
  readonly #nonce: Uint8Array;
  /** The value continues another writer's stripes, which must survive a failure of this one. */
  readonly #isContinued: boolean;
  /** Stripes that hold a slot. */
  readonly #inFlight = new Set<StripeWrite>();
  /** Those that are sufficient, and wait only for a slow device. Later stripes pass them. */
  readonly #passed = new Set<StripeWrite>();
  readonly #missing: FragmentName[] = [];
  #state: BlobWriterState = 'writing';
  #withdraw: Withdraw | null = null;
  #isPulling = false;
  #length = 0;
  #stripes = 0;
  #insufficient = 0;
  /** The tick at which all stripes became sufficient, while slow devices are awaited. */
  #sufficientSince: number | null = null;
  #tick = 0;
  #progress = 0;
  #hasEnded = false;

  /** `begun`: the blob number of a new value, or the manifest of full stripes to continue. */
  constructor(
    begun: number | Manifest,
    code: DurableCode,
    source: PartSource,
    deps: WriterDeps,
    listener: WriterListener,
  ) {
    this.#isContinued = typeof begun === 'object';
    this.blob = typeof begun === 'object' ? begun.blob : begun;
    this.#nonce = typeof begun === 'object' ? begun.nonce : deps.nonce;
    // A part may be written again at another node. Its fragments keep their names, so they must get
    // the same bytes there, whatever that node's options.
    this.#compresses =
      typeof begun === 'object'
        ? begun.frames !== undefined
        : deps.kernel.snappy !== undefined && deps.compresses?.() === true;
    if (typeof begun === 'object') {
      this.#length = begun.length;
      this.#stripes = stripeCount(begun);
      const width = code.data + code.parity;
      for (let stripe = 0; stripe < this.#stripes; stripe++) {
        this.#digests.push(begun.digests.subarray(stripe * width, (stripe + 1) * width));
        this.#frames.push(framesOf(begun, stripe));
      }
    }
    this.code = code;
    this.stripeBytes = fullStripeBytes(code);
    this.#source = source;
    this.#deps = deps;
    this.#listener = listener;
  }

  get isCommitted(): boolean {
    return this.#state === 'committed';
  }

  /** Takes parts from the source while there is room. */
  pull(): void {
    if (this.#isPulling) return;
    this.#isPulling = true;
    while (this.#state === 'writing' && this.#withdraw === null) {
      if (this.#inFlight.size - this.#passed.size >= limits.blobStreamStripes) break;
      const length = this.#source.next();
      if (length === 'wait') break;
      if (length === 'end') {
        this.#state = 'finished';
        this.#checkDurable();
      } else {
        this.#request(length);
      }
    }
    this.#isPulling = false;
  }

  /** Does nothing once the value is durable. */
  fail(error: ThemisError): void {
    if (this.#state !== 'writing' && this.#state !== 'finished') return;
    this.#state = 'failed';
    this.#withdraw?.();
    this.#withdraw = null;
    this.#deleteFragments();
    this.draft.reject(error);
    this.#checkEnded();
  }

  /** Reports missing fragments for repair, now or when a slow device fails. */
  commit(): void {
    assert(this.#state === 'durable', 'a draft is durable and settled once');
    this.#state = 'committed';
    for (const stripe of this.#inFlight) this.#missing.push(...stripe.missing());
    this.#reportMissing();
  }

  /** Deletes the fragments. */
  abandon(): void {
    assert(this.#state === 'durable', 'a draft is durable and settled once');
    this.#state = 'abandoned';
    this.#deleteFragments();
  }

  /**
   * A tick is half the grace period. After two ticks without progress, pending devices are marked
   * as slow, and sufficient stripes stop waiting for them.
   */
  tick(writeTicksMax: number): void {
    this.#tick += 1;
    if (this.#inFlight.size === 0) this.#progress = this.#tick;
    if (this.#tick - this.#progress < 2) return;
    const stalled = [...this.#inFlight];
    if (this.#state === 'failed') {
      for (const stripe of stalled) stripe.passSlow(true);
      return;
    }
    for (const stripe of stalled) {
      for (const device of stripe.pendingDevices()) this.#deps.choice.markSlow(device);
      if (stripe.isSufficient) this.#passed.add(stripe);
    }
    for (const stripe of stalled) stripe.passSlow(false);
    this.pull();
    if (this.#sufficientSince !== null && this.#tick - this.#sufficientSince >= 2) {
      this.#becomeDurable();
    }
    if (this.#tick - this.#progress >= writeTicksMax) this.#timeOut();
  }

  sufficient(): void {
    this.#insufficient -= 1;
    this.#checkDurable();
  }

  insufficient(_stripe: StripeWrite, error: ThemisError): void {
    this.fail(error);
  }

  answered(stripe: StripeWrite): void {
    this.#inFlight.delete(stripe);
    this.#passed.delete(stripe);
    this.#progress = this.#tick;
    this.#deps.slab.free(stripe.shape.offset);
    if (this.#state !== 'failed' && this.#state !== 'abandoned') {
      const before = this.#missing.length;
      this.#missing.push(...stripe.missing());
      if (this.#state === 'committed' && this.#missing.length > before) this.#reportMissing();
    }
    this.#checkDurable();
    this.#checkEnded();
    this.pull();
  }

  #request(length: number): void {
    const stripe = this.#stripes;
    this.#stripes += 1;
    this.#insufficient += 1;
    this.#length += length;
    let isGranted = false;
    const withdraw = this.#deps.slab.request(slotBytes(this.code, length), (offset) => {
      isGranted = true;
      this.#withdraw = null;
      void this.#encode(stripe, length, offset);
      this.pull();
    });
    if (!isGranted) this.#withdraw = withdraw;
  }

  async #encode(stripe: number, length: number, offset: number): Promise<void> {
    const { blob, code } = this;
    const { data, parity } = code;
    const write = new StripeWrite({ stripe, offset, code, blob }, this.#deps, this);
    this.#inFlight.add(write);
    try {
      await this.#source.copy((part) => fillSlot(this.#deps.slab.bytes, offset, code, part));
      const shape = { blob, stripe, length, offset, data, parity, compresses: this.#compresses };
      const words = await this.#deps.encoder.encode(shape);
      const frames =
        words.length > data + parity ? words.subarray(data + parity) : rawFrames(length);
      this.#digests[stripe] = words.subarray(0, data + parity);
      this.#frames[stripe] = frames;
      if (this.#state !== 'failed') return write.place(sumOf(frames));
    } catch (error) {
      this.fail(asThemisError(error, 'encoding a value'));
    }
    this.answered(write);
  }

  #checkDurable(): void {
    if (this.#state !== 'finished' || this.#insufficient > 0) return;
    if (this.#inFlight.size === 0) this.#becomeDurable();
    else this.#sufficientSince ??= this.#tick;
  }

  #becomeDurable(): void {
    const { data, parity } = this.code;
    const frames = joined(this.#frames);
    const manifest: Manifest = {
      blob: this.blob,
      nonce: this.#nonce,
      blockBytes: this.#deps.blockBytes,
      data,
      parity,
      length: this.#length,
      stripeBytes: this.stripeBytes,
      digests: joined(this.#digests),
      ...(sumOf(frames) < this.#length && { frames }),
    };
    try {
      checkBlobLength(manifest);
    } catch (error) {
      assert(error instanceof ThemisError, 'limits raise typed errors');
      this.fail(error);
      return;
    }
    this.#sufficientSince = null;
    this.#state = 'durable';
    const bytes = encodeManifest(this.#deps.kernel, manifest);
    this.#listener.durable(this);
    this.draft.resolve({ blob: this.blob, manifest: bytes });
    this.#checkEnded();
  }

  #timeOut(): void {
    const { devices } = this.#deps;
    const silent = new Set(this.#inFlight.values().flatMap((stripe) => stripe.pendingDevices()));
    const names = devices.devices.flatMap(({ number, path }) => (silent.has(number) ? path : []));
    const message =
      `A large value was not stored within ${limits.blobWriteMs / 1000} s: it waited for ` +
      `${names.join(', ') || 'a thread'}. Nothing was written; check the disk, and retry.`;
    this.fail(new ThemisError('THEMIS_DEADLINE_EXCEEDED', message));
  }

  #deleteFragments(): void {
    if (this.#isContinued) return;
    const { data, parity } = this.code;
    this.#deps.devices.forgetBlob(this.blob, this.#stripes, data + parity);
  }

  #reportMissing(): void {
    const missing = this.#missing.splice(0);
    const isAbsent = ({ blob, stripe, number }: FragmentName) =>
      this.#deps.devices.locate(blob, stripe, number) === null;
    const absent = missing.filter(isAbsent);
    if (absent.length > 0) this.#deps.incomplete(absent);
  }

  #checkEnded(): void {
    if (this.#inFlight.size > 0 || this.#hasEnded) return;
    if (this.#state === 'writing' || this.#state === 'finished') return;
    // A slow device may have written fragments after the first deletion.
    if (this.#state === 'failed' || this.#state === 'abandoned') this.#deleteFragments();
    this.#hasEnded = true;
    this.#listener.ended(this);
  }
}

function joined(parts: readonly Uint32Array[]): Uint32Array {
  const whole = new Uint32Array(parts.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const part of parts) {
    whole.set(part, at);
    at += part.length;
  }
  return whole;
}
