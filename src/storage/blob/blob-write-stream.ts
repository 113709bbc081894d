/**
 * Writes a value in chunks at constant memory: a full stripe is copied to the slab as soon as there
 * is room. `write` resolves when its chunk is buffered, which gives backpressure.
 */
import { ThemisError, Waiters } from '../../runtime/base/index.ts';
import type { BlobDraft, BlobWriter, PartSource } from './blob-writer.ts';
import { abortedStream } from './stream-limiter.ts';

type WriteStreamState =
  | { readonly kind: 'open' }
  | { readonly kind: 'finished' }
  | { readonly kind: 'failed'; readonly error: ThemisError };

export class BlobWriteStream implements PartSource {
  readonly #writer: BlobWriter;
  readonly #lengthMax: number;
  readonly #gathered: Uint8Array;
  #filled = 0;
  #length = 0;
  #state: WriteStreamState = { kind: 'open' };
  /** True from `next` until `copy`. */
  #isTaken = false;
  /** A `write` that waits for room in the buffer. */
  readonly #room = new Waiters();

  /** `begin` creates the writer; a failure of its draft fails the stream. */
  constructor(begin: (source: PartSource) => BlobWriter, lengthMax: number) {
    this.#writer = begin(this);
    this.#lengthMax = lengthMax;
    this.#gathered = new Uint8Array(this.#writer.stripeBytes);
    this.#writer.draft.promise.catch((error: ThemisError) => {
      this.#state = { kind: 'failed', error };
      this.#room.wake();
    });
  }

  /**
   * One call at a time; the chunk may be changed once it resolves. Errors: the writer's
   * (THEMIS_DEVICES_TOO_FEW, ...), THEMIS_VALUE_TOO_LARGE, and THEMIS_CLOSED after `finish`.
   */
  async write(chunk: Uint8Array): Promise<void> {
    this.#checkOpen();
    if (this.#length + chunk.length > this.#lengthMax) {
      const message = `The value is longer than ${this.#lengthMax} bytes. Split it.`;
      const error = new ThemisError('THEMIS_VALUE_TOO_LARGE', message);
      this.#end(error);
      throw error;
    }
    this.#length += chunk.length;
    for (let at = 0; at < chunk.length;) {
      if (this.#filled === this.#gathered.length) {
        await this.#room.wait();
        this.#checkOpen();
      }
      const count = Math.min(this.#gathered.length - this.#filled, chunk.length - at);
      this.#gathered.set(chunk.subarray(at, at + count), this.#filled);
      this.#filled += count;
      at += count;
      if (this.#filled === this.#gathered.length) this.#writer.pull();
    }
  }

  /** Ends the value; resolves when it is durable. Errors: those of `write`. */
  async finish(): Promise<BlobDraft> {
    this.#checkOpen();
    this.#state = { kind: 'finished' };
    this.#writer.pull();
    return this.#writer.draft.promise;
  }

  /** Like `finish`, but drops an incomplete last stripe. */
  cut(): Promise<BlobDraft> {
    if (this.#filled < this.#gathered.length) this.#filled = 0;
    return this.finish();
  }

  /** Deletes the value, unless it is already durable. */
  abort(): void {
    this.#end(abortedStream());
  }

  next(): number | 'wait' | 'end' {
    if (this.#isTaken) return 'wait';
    const isLast = this.#state.kind === 'finished';
    if (this.#filled === 0) return isLast ? 'end' : 'wait';
    if (this.#filled < this.#gathered.length && !isLast) return 'wait';
    this.#isTaken = true;
    return this.#filled;
  }

  copy(fill: (part: Uint8Array) => void): void {
    fill(this.#gathered.subarray(0, this.#filled));
    this.#isTaken = false;
    this.#filled = 0;
    this.#room.wake();
  }

  /** Fails the stream synchronously; the draft rejects only in a later microtask. */
  #end(error: ThemisError): void {
    if (this.#state.kind === 'open') this.#state = { kind: 'failed', error };
    this.#writer.fail(error);
  }

  #checkOpen(): void {
    if (this.#state.kind === 'failed') throw this.#state.error;
    if (this.#state.kind === 'finished') {
      throw new ThemisError('THEMIS_CLOSED', 'The stream of a value was finished before.');
    }
  }
}
