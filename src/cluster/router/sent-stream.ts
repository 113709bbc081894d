/**
 * Sends the stream of a large value to a node, in parts. A part is kept here until its fragments
 * are durable, so that it can be repeated at the next leader.
 */

import { assert } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import { type BlobDraft, lengthOf } from '../../storage/blob/index.js';
import { orInline, type ValueStream, type WrittenValue } from '../../store/contract/index.js';
import { SentChunks } from './sent-chunks.js';

export interface SentStreamDeps {
  /** Writes a part at the leader, with retries. `begun`: the manifest of the earlier parts. */
  readonly stage: (chunks: SentChunks, begun: Uint8Array | undefined) => Promise<BlobDraft>;
  readonly abandon: (draft: BlobDraft) => void;
}

/** Invariant: one part is in flight, of `limits.valueBytesMax` at most. */
export class SentStream implements ValueStream {
  readonly #deps: SentStreamDeps;
  /** The staged parts, without the part in flight. */
  #begun: BlobDraft | null = null;
  #chunks = new SentChunks();
  #staged: Promise<BlobDraft>;

  constructor(deps: SentStreamDeps) {
    this.#deps = deps;
    this.#staged = this.#stage();
  }

  async write(chunk: Uint8Array): Promise<void> {
    for (let at = 0; at < chunk.length; ) {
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
    return orInline(this.#staged, () => (this.#begun === null ? chunks.bytesFrom(0) : null));
  }

  abort(): void {
    this.#chunks.end('aborted');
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
    this.#chunks = new SentChunks();
    this.#staged = this.#stage();
    await this.#send(part.bytesFrom(lengthOf(begun.manifest) - before));
  }

  #stage(): Promise<BlobDraft> {
    const staged = this.#deps.stage(this.#chunks, this.#begun?.manifest);
    staged.catch(() => undefined); // `write` and `finish` get the error.
    return staged;
  }

  async #send(bytes: Uint8Array): Promise<void> {
    await Promise.race([this.#chunks.add(bytes), this.#staged]);
  }
}
