/**
 * Writes a value in chunks at constant memory. It holds one stripe, which goes to the slab when it
 * is full and there is room. `write` waits for that, which gives backpressure.
 */
import { Deferred, ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { BlobDraft, BlobWriter, PartSource } from './blob-writer.ts';
import { UploadBuffer, type UploadDeps } from './upload-buffer.ts';

export class BlobWriteStream implements PartSource {
  readonly #writer: BlobWriter;
  readonly #stripe: UploadBuffer;
  /** Bytes that the value may still grow by. */
  #room: number;
  /** Set once the stream has finished or failed. */
  #refusal: ThemisError | null = null;
  #next: ReturnType<PartSource['next']> = 'wait';
  #copied = new Deferred();

  /** `begin` creates the writer; a failure of its draft fails the stream. */
  constructor(begin: (source: PartSource) => BlobWriter, lengthMax: number, deps: UploadDeps) {
    this.#writer = begin(this);
    this.#room = lengthMax;
    this.#stripe = new UploadBuffer(deps, this.#writer.stripeBytes);
    this.#writer.draft.promise.catch((error: ThemisError) => this.#fail(error));
  }

  /**
   * One call at a time; the chunk may be changed once it resolves. Errors: the writer's
   * (THEMIS_DEVICES_TOO_FEW, ...), THEMIS_VALUE_TOO_LARGE, and THEMIS_CLOSED after `finish`.
   */
  async write(chunk: Uint8Array): Promise<void> {
    if (chunk.length > this.#room) {
      const message = `The value is longer than ${limits.blobBytesMax} bytes. Split it.`;
      this.#fail(new ThemisError('THEMIS_VALUE_TOO_LARGE', message));
    }
    this.#checkOpen();
    this.#room -= chunk.length;
    const { stripeBytes } = this.#writer;
    for (let at = 0; at < chunk.length;) {
      const piece = chunk.subarray(at, at + stripeBytes - this.#stripe.bytes);
      at += piece.length;
      await this.#stripe.append(piece).catch((error: ThemisError) => this.#fail(error));
      if (this.#refusal === null && this.#stripe.bytes === stripeBytes) await this.#flush();
      this.#checkOpen();
    }
  }

  /** Ends the value; resolves when it is durable. Errors: those of `write`. */
  async finish(): Promise<BlobDraft> {
    this.#checkOpen();
    this.#refusal = new ThemisError('THEMIS_CLOSED', 'The stream of a value was finished before.');
    if (this.#stripe.bytes > 0) await this.#flush();
    this.#stripe.close();
    this.#next = 'end';
    this.#writer.pull();
    return this.#writer.draft.promise;
  }

  /** Like `finish`, but drops an incomplete last stripe. */
  cut(): Promise<BlobDraft> {
    this.#stripe.clear();
    return this.finish();
  }

  /** Deletes the value, unless it is already durable. */
  abort(): void {
    this.#fail(abortedStream());
  }

  next(): number | 'wait' | 'end' {
    const next = this.#next;
    this.#next = 'wait';
    return next;
  }

  async copy(fill: (part: Uint8Array) => void): Promise<void> {
    fill(await this.#stripe.read());
    this.#stripe.clear();
    this.#copied.resolve();
  }

  /** Resolves when the stripe is in the slab, or the stream has failed. */
  #flush(): Promise<void> {
    this.#copied = new Deferred();
    this.#next = this.#stripe.bytes;
    this.#writer.pull();
    return this.#copied.promise;
  }

  #fail(error: ThemisError): void {
    this.#refusal ??= error;
    this.#stripe.close();
    this.#copied.resolve();
    this.#writer.fail(error);
  }

  #checkOpen(): void {
    if (this.#refusal !== null) throw this.#refusal;
  }
}

export function abortedStream(signal?: AbortSignal): ThemisError {
  const message = 'The stream of a value was aborted; nothing of it is kept.';
  return new ThemisError('THEMIS_ABORTED', message, signal?.reason);
}
