/**
 * All running writes of values: they share a slab, which the first one allocates, and a timer that
 * detects slow devices. Callers bound the number of waiting values; streams queue here.
 */

import { assert, harmless, malformed, must, ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { RandomStream, TimerHandle, Timers } from '../../runtime/io/index.ts';
import type { BlobNames } from './blob-generation.ts';
import type { BlobCompute } from './blob-tasks.ts';
import { BlobWriteStream } from './blob-write-stream.ts';
import {
  type BlobDraft,
  BlobWriter,
  type PartSource,
  type WriterDeps,
  type WriterListener,
} from './blob-writer.ts';
import { DeviceChoice } from './device-choice.ts';
import { checkBlobLength, type Manifest } from './manifest.ts';
import type { DurableCode } from './redundancy.ts';
import { SharedSlab } from './shared-slab.ts';
import { StreamLimiter } from './stream-limiter.ts';
import { StripeEncoder } from './stripe-encoder.ts';
import { fullStripeBytes, layoutOf } from './stripe-layout.ts';
import { tooFewDevices } from './stripe-write.ts';

export interface WritesDeps
  extends Pick<WriterDeps, 'devices' | 'kernel' | 'compresses' | 'incomplete'> {
  readonly compute: BlobCompute;
  readonly timers: Timers;
  readonly random: RandomStream;
  readonly clusterId: Uint8Array;
  /** Size of the slab. */
  readonly memoryBytes: number;
  /** Called before the first write, and again by the next one if it fails. */
  readonly names: () => Promise<BlobNames>;
}

/** Created by the first write. */
interface WriteResources {
  readonly names: BlobNames;
  readonly writerDeps: WriterDeps;
}

const tickMs = limits.blobGraceMs / 2;
const writeTicksMax = Math.ceil(limits.blobWriteMs / tickMs);

export class BlobWrites implements WriterListener {
  readonly #deps: WritesDeps;
  readonly #choice: DeviceChoice;
  #resources: WriteResources | null = null;
  #starting: Promise<WriteResources> | null = null;
  /** Writers with pending work. */
  readonly #active = new Set<BlobWriter>();
  /** Durable values that wait for the result of their commit. */
  readonly #unsettled = new Map<number, BlobWriter>();
  readonly #streams = new StreamLimiter();
  #ticker: TimerHandle | null = null;
  #isClosed = false;
  #onIdle: (() => void) | null = null;

  constructor(deps: WritesDeps) {
    this.#deps = deps;
    this.#choice = new DeviceChoice(deps.devices);
  }

  get active(): number {
    return this.#active.size;
  }

  /** The blobs that are being written, and whose commit has no result yet. */
  get uncommitted(): number[] {
    return [...this.#active].filter(({ isCommitted }) => !isCommitted).map(({ blob }) => blob);
  }

  isWriting(blob: number): boolean {
    return [...this.#active].some((writer) => writer.blob === blob);
  }

  /** See BlobStore.write. */
  async write(code: DurableCode, value: Uint8Array, isStable: boolean): Promise<BlobDraft> {
    this.#checkOpen();
    checkBlobLength(layoutOf(code, value.length));
    const source = new ValueSource(value, fullStripeBytes(code));
    if (this.#resources === null && !isStable) source.keep();
    const resources = this.#resources ?? (await this.#start());
    this.#checkDevices(code);
    const writer = this.#begin(code, source, resources);
    writer.pull();
    if (!isStable) source.keep();
    return writer.draft.promise;
  }

  /** `begun`: the manifest of whole stripes that the stream continues. */
  async openStream(
    code: DurableCode,
    signal?: AbortSignal,
    begun?: Manifest,
  ): Promise<BlobWriteStream> {
    this.#checkOpen();
    if (begun !== undefined && begun.length % begun.stripeBytes !== 0) {
      throw malformed('A value that ends within a stripe is finished, and cannot be continued.');
    }
    if (begun?.frames !== undefined && this.#deps.kernel.snappy === undefined) {
      const message =
        'This node has no addon, and cannot continue a compressed value. Write it again.';
      throw new ThemisError('THEMIS_KERNEL_UNAVAILABLE', message);
    }
    await this.#streams.enter(signal);
    const release = (): void => this.#streams.leave();
    try {
      const resources = this.#resources ?? (await this.#start());
      this.#checkOpen();
      this.#checkDevices(code);
      const begin = (source: PartSource): BlobWriter => {
        const writer = this.#begin(code, source, resources, begun);
        writer.draft.promise.then(release, release);
        return writer;
      };
      return new BlobWriteStream(begin, limits.blobBytesMax - (begun?.length ?? 0));
    } catch (error) {
      release();
      throw error;
    }
  }

  settle(blob: number, outcome: 'committed' | 'abandoned'): void {
    const writer = must(this.#unsettled.get(blob), 'a draft is settled once');
    this.#unsettled.delete(blob);
    if (outcome === 'committed') writer.commit();
    else writer.abandon();
  }

  /** Fails unfinished writes, and waits until no device uses the slab. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#starting?.catch(harmless('the write that started it gets the error'));
    const closed = new ThemisError(
      'THEMIS_CLOSED',
      'The store was closed before the value was kept.',
    );
    this.#streams.close(closed);
    for (const writer of [...this.#active]) writer.fail(closed);
    if (this.#active.size > 0) {
      await new Promise<void>((resolve) => {
        this.#onIdle = resolve;
        // A hung device must not keep the store open.
        this.#deps.timers.after(limits.blobWriteMs, resolve);
      });
    }
    this.#ticker?.cancel();
    this.#resources?.writerDeps.encoder.close();
    this.#resources?.writerDeps.slab.close();
  }

  durable(writer: BlobWriter): void {
    this.#unsettled.set(writer.blob, writer);
  }

  ended(writer: BlobWriter): void {
    assert(this.#active.delete(writer), 'a writer ends once');
    if (this.#active.size === 0) this.#onIdle?.();
  }

  #begin(code: DurableCode, source: PartSource, resources: WriteResources, begun?: Manifest) {
    const { names, writerDeps } = resources;
    const writer = new BlobWriter(begun ?? names.next(), code, source, writerDeps, this);
    this.#active.add(writer);
    this.#ticker ??= this.#deps.timers.every(tickMs, () => this.#tick());
    return writer;
  }

  #tick(): void {
    if (this.#active.size === 0) {
      this.#ticker?.cancel();
      this.#ticker = null;
    }
    for (const writer of [...this.#active]) writer.tick(writeTicksMax);
  }

  async #start(): Promise<WriteResources> {
    this.#starting ??= this.#deps.names().then(
      (names) => {
        this.#resources = { names, writerDeps: this.#allocate(names.nonce) };
        return this.#resources;
      },
      (error: unknown) => {
        this.#starting = null;
        throw error;
      },
    );
    const resources = await this.#starting;
    this.#checkOpen();
    return resources;
  }

  #allocate(nonce: Uint8Array): WriterDeps {
    const { compute, clusterId, memoryBytes, random } = this.#deps;
    const slab = new SharedSlab(random, memoryBytes);
    const blockBytes = limits.fragmentBlockBytes;
    const encoder = new StripeEncoder(compute, { slab: slab.posted, clusterId, nonce, blockBytes });
    return { ...this.#deps, choice: this.#choice, slab, encoder, blockBytes, nonce };
  }

  #checkOpen(): void {
    if (this.#isClosed) throw closedError();
  }

  /** Fails early, before encoding, if too few devices are usable. Each stripe checks again. */
  #checkDevices(code: DurableCode): void {
    const least = code.data + code.spare;
    const usable = this.#choice.usable(least).length;
    if (usable < least) throw tooFewDevices(code, usable, this.#choice);
  }
}

export function closedError(): ThemisError {
  return new ThemisError('THEMIS_CLOSED', 'The store of large values is closed.');
}

/**
 * The parts of a value in the caller's memory. Those that fit go to the slab during the call;
 * `keep` copies the rest, so that the caller may reuse its buffer.
 */
class ValueSource implements PartSource {
  readonly #length: number;
  readonly #partBytes: number;
  /** Null after `keep`. */
  #value: Uint8Array | null;
  /** Copies of the parts from `#at` on; each is released when taken. */
  #kept: Uint8Array[] = [];
  #at = 0;

  constructor(value: Uint8Array, partBytes: number) {
    this.#value = value;
    this.#length = value.length;
    this.#partBytes = partBytes;
  }

  next(): number | 'end' {
    if (this.#at >= this.#length) return 'end';
    return Math.min(this.#partBytes, this.#length - this.#at);
  }

  copy(fill: (part: Uint8Array) => void): void {
    const from = this.#at;
    this.#at = Math.min(from + this.#partBytes, this.#length);
    fill(this.#value?.subarray(from, this.#at) ?? must(this.#kept.shift(), 'a part is kept'));
  }

  /** Copies the parts that were not taken yet. */
  keep(): void {
    const value = this.#value;
    if (value === null) return;
    for (let from = this.#at; from < value.length; from += this.#partBytes) {
      this.#kept.push(new Uint8Array(value.subarray(from, from + this.#partBytes)));
    }
    this.#value = null;
  }
}
