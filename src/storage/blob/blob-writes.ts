/**
 * All running writes of values: they share a slab, which the first one allocates, and a timer that
 * detects slow devices. Callers bound the number of waiting values.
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
import { StripeEncoder } from './stripe-encoder.ts';
import { fullStripeBytes, layoutOf } from './stripe-layout.ts';
import { tooFewDevices } from './stripe-write.ts';
import type { UploadDeps } from './upload-buffer.ts';

export interface WritesDeps
  extends Pick<WriterDeps, 'devices' | 'kernel' | 'compresses' | 'incomplete'>,
    UploadDeps {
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
  #starting: Promise<void> | null = null;
  /** Writers with pending work. */
  readonly #active = new Set<BlobWriter>();
  /** Durable values that wait for the result of their commit. */
  readonly #unsettled = new Map<number, BlobWriter>();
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
    if (this.#resources === null) {
      const own = isStable ? value : new Uint8Array(value);
      await this.#start();
      return this.write(code, own, true);
    }
    const source = new ValueSource(value, fullStripeBytes(code));
    const writer = this.#begin(code, source);
    writer.pull();
    if (!isStable) source.keep();
    return writer.draft.promise;
  }

  /** `begun`: the manifest of whole stripes that the stream continues. */
  async openStream(code: DurableCode, begun?: Manifest): Promise<BlobWriteStream> {
    this.#checkOpen();
    if (begun !== undefined && begun.length % begun.stripeBytes !== 0) {
      throw malformed('A value that ends within a stripe is finished, and cannot be continued.');
    }
    if (begun?.frames !== undefined && this.#deps.kernel.snappy === undefined) {
      const message =
        'This node has no addon, and cannot continue a compressed value. Write it again.';
      throw new ThemisError('THEMIS_KERNEL_UNAVAILABLE', message);
    }
    if (this.#resources === null) await this.#start();
    const begin = (source: PartSource) => this.#begin(code, source, begun);
    return new BlobWriteStream(begin, limits.blobBytesMax - (begun?.length ?? 0), this.#deps);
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

  #begin(code: DurableCode, source: PartSource, begun?: Manifest): BlobWriter {
    this.#checkOpen();
    // Fails before encoding if too few devices are usable. Each stripe checks again.
    const least = code.data + code.spare;
    const usable = this.#choice.usable(least).length;
    if (usable < least) throw tooFewDevices(code, usable, this.#choice);
    const { names, writerDeps } = must(this.#resources, 'the first write has started them');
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

  #start(): Promise<void> {
    this.#starting ??= this.#deps.names().then(
      (names) => {
        this.#resources = { names, writerDeps: this.#allocate(names.nonce) };
      },
      (error: unknown) => {
        this.#starting = null;
        throw error;
      },
    );
    return this.#starting;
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
}

export function closedError(): ThemisError {
  return new ThemisError('THEMIS_CLOSED', 'The store of large values is closed.');
}

/**
 * The parts of a value in the caller's memory. Those that fit go to the slab during the call;
 * `keep` copies the rest, so that the caller may reuse its buffer.
 */
class ValueSource implements PartSource {
  readonly #partBytes: number;
  #rest: Uint8Array;

  constructor(value: Uint8Array, partBytes: number) {
    this.#rest = value;
    this.#partBytes = partBytes;
  }

  next(): number | 'end' {
    return this.#rest.length === 0 ? 'end' : Math.min(this.#partBytes, this.#rest.length);
  }

  copy(fill: (part: Uint8Array) => void): void {
    fill(this.#rest.subarray(0, this.#partBytes));
    this.#rest = this.#rest.subarray(this.#partBytes);
  }

  keep(): void {
    this.#rest = new Uint8Array(this.#rest);
  }
}
