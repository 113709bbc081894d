/**
 * Sends the stream of a large value to a node, in parts. A part is kept here until its fragments
 * are durable, so that it can be repeated at the next leader.
 */

import { assert, harmless, ThemisError, Waiters } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import {
  type BlobDraft,
  lengthOf,
  UploadBuffer,
  type UploadDeps,
} from '../../../storage/blob/index.ts';
import { orInline, type ValueStream, type WrittenValue } from '../../../store/values/index.ts';

export interface SentStreamDeps extends UploadDeps {
  /** Writes a part at the leader, with retries. `begun`: the manifest of the earlier parts. */
  readonly stage: (chunks: SentChunks, begun: Uint8Array | undefined) => Promise<BlobDraft>;
  readonly abandon: (draft: BlobDraft) => void;
}

/** Invariant: one part is in flight, of `limits.valueBytesMax` at most. */
export class SentStream implements ValueStream {
  readonly #deps: SentStreamDeps;
  /** The staged parts, without the part in flight. */
  #begun: BlobDraft | null = null;
  #chunks: SentChunks;
  #staged: Promise<BlobDraft>;

  constructor(deps: SentStreamDeps) {
    this.#deps = deps;
    this.#chunks = new SentChunks(deps);
    this.#staged = this.#stage();
  }

  async write(chunk: Uint8Array): Promise<void> {
    for (let at = 0; at < chunk.length;) {
      assert(this.#chunks.bytes <= limits.valueBytesMax, 'a part is bounded');
      if (this.#chunks.bytes === limits.valueBytesMax) await this.#cut();
      const end = at + limits.valueBytesMax - this.#chunks.bytes;
      await this.#send(chunk.subarray(at, end));
      at = end;
    }
  }

  finish(): Promise<WrittenValue> {
    const chunks = this.#chunks;
    chunks.end('whole');
    const inline = () => (this.#begun === null && chunks.isWhole ? chunks.held.read() : null);
    return orInline(this.#staged, inline).finally(() => chunks.held.close());
  }

  abort(): void {
    this.#chunks.end('aborted');
    this.#chunks.held.close();
    if (this.#begun !== null) this.#deps.abandon(this.#begun);
    this.#begun = null;
  }

  /** Ends the part. Nodes store only its whole stripes; the rest begins the next part. */
  async #cut(): Promise<void> {
    const part = this.#chunks;
    const before = this.#begun === null ? 0 : lengthOf(this.#begun.manifest);
    part.end('cut');
    const begun = await this.#staged;
    this.#begun = begun;
    this.#chunks = new SentChunks(this.#deps);
    this.#staged = this.#stage();
    await part.held
      .moveTo(this, lengthOf(begun.manifest) - before)
      .finally(() => part.held.close());
  }

  #stage(): Promise<BlobDraft> {
    const staged = this.#deps.stage(this.#chunks, this.#begun?.manifest);
    staged.catch(harmless('`write` and `finish` get the error'));
    return staged;
  }

  async #send(bytes: Uint8Array): Promise<void> {
    await Promise.race([this.#chunks.add(bytes), this.#staged]);
  }
}

/**
 * The chunks of a part of a value on their way to a node. They are kept, and may be read again from
 * the first one: by the next node, when one is lost.
 *
 * Invariants: chunks are only appended; only the newest reader advances.
 */
export class SentChunks implements AsyncIterable<Uint8Array> {
  readonly held: UploadBuffer;
  #end: 'open' | 'whole' | 'cut' | 'aborted' = 'open';
  /** The number of the newest reader. Earlier readers belong to lost nodes, and fail. */
  #reader = 0;
  /** Bytes that the newest reader has taken. */
  #taken = 0;
  readonly #changes = new Waiters();

  constructor(deps: UploadDeps) {
    this.held = new UploadBuffer(deps, limits.valueBytesMax);
  }

  get bytes(): number {
    return this.held.bytes;
  }

  /** False again after an abort, which drops the bytes. */
  get isWhole(): boolean {
    return this.#end === 'whole';
  }

  /** See ValueChunks. */
  get isCut(): boolean {
    return this.#end === 'cut';
  }

  /** Copies the bytes. The source may run ahead, so that a reader that waits gets long chunks. */
  async add(bytes: Uint8Array): Promise<void> {
    if (this.#end === 'aborted') return;
    const before = this.bytes - limits.streamChunkBytesMax;
    await this.held.append(bytes);
    this.#changes.wake();
    while (this.#taken < before && this.#end === 'open') await this.#changes.wait();
  }

  /** `cut`: more of the value follows in another part. */
  end(how: 'whole' | 'cut' | 'aborted'): void {
    this.#end = how;
    this.#changes.wake();
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Uint8Array, void, undefined> {
    const reader = ++this.#reader;
    this.#taken = 0;
    while (reader === this.#reader) {
      if (this.#end === 'aborted') {
        throw new ThemisError('THEMIS_ABORTED', 'The value was cut off; nothing was replaced.');
      }
      if (this.#taken < this.bytes) {
        const chunk = await this.held.read(this.#taken, limits.uploadPieceBytes);
        if (reader !== this.#reader) break;
        this.#taken += chunk.length;
        this.#changes.wake();
        yield chunk;
      } else if (this.#end !== 'open') return;
      else await this.#changes.wait();
    }
    throw new ThemisError('THEMIS_ABORTED', 'Another node takes the value.');
  }
}
