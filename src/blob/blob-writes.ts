/**
 * All values that are being written: they share a slab, wait for room in it, are watched for slow
 * devices, and settled when the log has answered. Nothing is allocated before the first. How many
 * values wait is bounded by who calls; streams wait here for their turn.
 */

import { assert, must, ThemisError } from '../base/index.js';
import { limits } from '../config/index.js';
import type { FragmentName } from '../device/index.js';
import type { RandomStream, TimerHandle, Timers } from '../io/index.js';
import type { Kernel } from '../kernel/index.js';
import type { WriteDevices } from './blob-ports.js';
import type { BlobNames } from './blob-session.js';
import type { BlobCompute } from './blob-tasks.js';
import { BlobWriteStream } from './blob-write-stream.js';
import {
  type BlobDraft,
  BlobWriter,
  type PartSource,
  type WriterDeps,
  type WriterListener,
} from './blob-writer.js';
import { DeviceChoice } from './device-choice.js';
import { checkBlobLength, type Manifest } from './manifest.js';
import type { DurableCode } from './redundancy.js';
import { SharedSlab } from './shared-slab.js';
import { StreamTurns } from './stream-turns.js';
import { StripeEncoder } from './stripe-encoder.js';
import { fullStripeBytes, layoutOf } from './stripe-layout.js';
import { tooFewDevices } from './stripe-write.js';
import { ValueSource } from './value-source.js';

export interface WritesDeps {
  readonly devices: WriteDevices;
  readonly compute: BlobCompute;
  readonly kernel: Kernel;
  readonly timers: Timers;
  readonly random: RandomStream;
  readonly clusterId: Uint8Array;
  /** Bytes of the slab. */
  readonly memoryBytes: number;
  /** Names for new blobs; asked for with the first. */
  readonly names: () => Promise<BlobNames>;
  /** Fragments that a committed value lacks. */
  readonly incomplete: (missing: readonly FragmentName[]) => void;
}

/** What the first write brings about. */
interface Setting {
  readonly names: BlobNames;
  readonly parts: WriterDeps;
}

interface Begun {
  readonly writer: BlobWriter;
  readonly draft: Promise<BlobDraft>;
}

interface DraftWaiter {
  readonly resolve: (draft: BlobDraft) => void;
  readonly reject: (error: ThemisError) => void;
}

const tickMs = limits.blobGraceMs / 2;
const writeTicksMax = Math.ceil(limits.blobWriteMs / tickMs);

export class BlobWrites implements WriterListener {
  readonly #deps: WritesDeps;
  readonly #choice: DeviceChoice;
  #setting: Setting | null = null;
  #starting: Promise<Setting> | null = null;
  /** Writers that still have something under way. */
  readonly #active = new Map<BlobWriter, DraftWaiter>();
  /** Durable values that wait for the log's answer. */
  readonly #unsettled = new Map<number, BlobWriter>();
  readonly #turns = new StreamTurns();
  #ticker: TimerHandle | null = null;
  #isClosed = false;
  #onIdle: (() => void) | null = null;

  constructor(deps: WritesDeps) {
    this.#deps = deps;
    this.#choice = new DeviceChoice(deps.devices);
  }

  /** Values that are not durable and have not failed. */
  get active(): number {
    return this.#active.size;
  }

  isWriting(blob: number): boolean {
    return [...this.#active.keys()].some((writer) => writer.blob === blob);
  }

  /** See BlobStore.write. */
  async write(code: DurableCode, value: Uint8Array, isStable: boolean): Promise<BlobDraft> {
    this.#checkOpen();
    checkBlobLength(layoutOf(code, value.length));
    const source = new ValueSource(value, fullStripeBytes(code));
    if (this.#setting === null && !isStable) source.keep();
    const setting = this.#setting ?? (await this.#startOpen());
    this.#checkDevices(code);
    const { writer, draft } = this.#begin(code, source, setting);
    writer.pull();
    if (!isStable) source.keep();
    return draft;
  }

  /** `begun`: a value of whole stripes, which the stream goes on with. */
  async openStream(
    code: DurableCode,
    signal?: AbortSignal,
    begun?: Manifest,
  ): Promise<BlobWriteStream> {
    this.#checkOpen();
    await this.#turns.enter(signal);
    const release = (): void => this.#turns.leave();
    try {
      const setting = this.#setting ?? (await this.#startOpen());
      this.#checkOpen();
      this.#checkDevices(code);
      const begin = (source: PartSource): Begun => {
        const opened = this.#begin(code, source, setting, begun);
        opened.draft.then(release, release);
        return opened;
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

  /** Fails what is not durable, and waits until no device uses the memory any more. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#starting?.catch(() => undefined); // Whoever asked for it is told.
    const closed = new ThemisError(
      'THEMIS_CLOSED',
      'The store was closed before the value was kept.',
    );
    this.#turns.close(closed);
    for (const writer of [...this.#active.keys()]) writer.fail(closed);
    if (this.#active.size > 0) {
      await new Promise<void>((resolve) => {
        this.#onIdle = resolve;
        // A device that never answers does not keep the store open.
        this.#deps.timers.after(limits.blobWriteMs, resolve);
      });
    }
    this.#ticker?.cancel();
    this.#setting?.parts.slab.close();
  }

  durable(writer: BlobWriter, draft: BlobDraft): void {
    this.#unsettled.set(writer.blob, writer);
    this.#active.get(writer)?.resolve(draft);
  }

  failed(writer: BlobWriter, error: ThemisError): void {
    this.#active.get(writer)?.reject(error);
  }

  ended(writer: BlobWriter): void {
    assert(this.#active.delete(writer), 'a writer ends once');
    if (this.#active.size === 0) this.#onIdle?.();
  }

  incomplete(missing: readonly FragmentName[]): void {
    this.#deps.incomplete(missing);
  }

  #begin(code: DurableCode, source: PartSource, setting: Setting, begun?: Manifest): Begun {
    const { names, parts } = setting;
    const writer = new BlobWriter(begun ?? names.next(), code, source, parts, this);
    const draft = new Promise<BlobDraft>((resolve, reject) => {
      this.#active.set(writer, { resolve, reject });
    });
    this.#ticker ??= this.#deps.timers.every(tickMs, () => this.#tick());
    return { writer, draft };
  }

  #tick(): void {
    if (this.#active.size === 0) {
      this.#ticker?.cancel();
      this.#ticker = null;
    }
    for (const writer of [...this.#active.keys()]) writer.tick(writeTicksMax);
  }

  /** Takes the slab. */
  #start(): Promise<Setting> {
    this.#starting ??= this.#deps.names().then(
      (names) => {
        this.#setting = { names, parts: this.#takeMemory(names.nonce) };
        return this.#setting;
      },
      (error: unknown) => {
        this.#starting = null;
        throw error;
      },
    );
    return this.#starting;
  }

  #takeMemory(nonce: Uint8Array): WriterDeps {
    const { devices, compute, kernel, clusterId, memoryBytes, random } = this.#deps;
    const slab = new SharedSlab(random, memoryBytes);
    const blockBytes = limits.fragmentBlockBytes;
    const encoder = new StripeEncoder(compute, { slab: slab.posted, clusterId, nonce, blockBytes });
    const choice = this.#choice;
    return { devices, choice, kernel, slab, encoder, blockBytes, nonce };
  }

  #checkOpen(): void {
    if (!this.#isClosed) return;
    throw new ThemisError('THEMIS_CLOSED', 'The store of large values is closed.');
  }

  /** Refuses a value early, before anything is encoded; checked again stripe by stripe. */
  #checkDevices(code: DurableCode): void {
    const least = code.data + code.spare;
    const usable = this.#choice.usable(least).length;
    if (usable < least) throw tooFewDevices(code, usable, this.#choice);
  }

  async #startOpen(): Promise<Setting> {
    const setting = await this.#start();
    this.#checkOpen();
    return setting;
  }
}
