/** Splits the bytes of a socket into records. A record that arrives in one chunk is not copied. */
import { headBytes } from './records.js';

export interface RecordTaker {
  /**
   * Called before a body is allocated. Returning false skips the record; throwing aborts `push`.
   * `isWhole`: the body has arrived completely, and needs no allocation.
   */
  admit(kind: number, length: number, isWhole: boolean): boolean;
  take(kind: number, body: Buffer): void;
}

interface PartialRecord {
  readonly kind: number;
  /** Allocated at full size, so that small chunks are not retained. Null for a skipped record. */
  readonly body: Buffer | null;
  missingBytes: number;
}

export class RecordReader {
  readonly #taker: RecordTaker;
  /** The bytes of an incomplete record header. */
  #head: Buffer | null = null;
  #partial: PartialRecord | null = null;

  constructor(taker: RecordTaker) {
    this.#taker = taker;
  }

  /** Must not be called again after it has thrown. */
  push(chunk: Buffer): void {
    const bytes = this.#head === null ? chunk : Buffer.concat([this.#head, chunk]);
    this.#head = null;
    let at = this.#partial === null ? 0 : this.#fill(this.#partial, bytes);
    while (bytes.length - at >= headBytes) {
      const kind = bytes[at] as number;
      const length = bytes.readUInt32BE(at + 1);
      const start = at + headBytes;
      at = start + length;
      const isWhole = at <= bytes.length;
      const isAdmitted = this.#taker.admit(kind, length, isWhole);
      if (!isWhole) {
        const body = isAdmitted ? Buffer.allocUnsafe(length) : null;
        this.#partial = { kind, body, missingBytes: length };
        this.#fill(this.#partial, bytes.subarray(start));
      } else if (isAdmitted) this.#taker.take(kind, bytes.subarray(start, at));
    }
    if (at < bytes.length) this.#head = Buffer.from(bytes.subarray(at));
  }

  /** Adds bytes to an incomplete record; returns how many it used. */
  #fill(partial: PartialRecord, bytes: Buffer): number {
    const { kind, body, missingBytes } = partial;
    const used = Math.min(missingBytes, bytes.length);
    if (body !== null) bytes.copy(body, body.length - missingBytes, 0, used);
    partial.missingBytes -= used;
    if (used < missingBytes) return used;
    this.#partial = null;
    if (body !== null) this.#taker.take(kind, body);
    return used;
  }
}
