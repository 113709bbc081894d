/**
 * Holds the bytes of an upload that cannot be written yet, such as an incomplete stripe. All
 * buffers of the process share `uploadMemoryBytes`. A buffer that would exceed it moves to a
 * temporary file, so stalled uploads take bounded memory, and none waits for another.
 */
import { harmless } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { type SpoolFile, systemFailure } from '../../runtime/io/index.ts';

export interface UploadDeps {
  /** Creates a temporary file. Without it, buffers stay in memory and are not counted. */
  readonly spool?: (() => Promise<SpoolFile>) | undefined;
}

const noMemory = new Uint8Array(0);
let sharedBytes = 0;

/** Errors of the file: THEMIS_DISK_FULL, THEMIS_RESOURCES_EXHAUSTED and THEMIS_IO. */
export class UploadBuffer {
  readonly #spool: UploadDeps['spool'];
  readonly #bytesMax: number;
  #memory: Uint8Array = noMemory;
  #file: Promise<SpoolFile> | null = null;
  #bytes = 0;

  constructor({ spool }: UploadDeps, bytesMax: number) {
    this.#spool = spool;
    this.#bytesMax = bytesMax;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** One call at a time. The chunk may change once it resolves. */
  async append(chunk: Uint8Array): Promise<void> {
    const end = this.#bytes + chunk.length;
    if (this.#file === null && end > this.#memory.length) this.#grow(end);
    if (this.#file === null) this.#memory.set(chunk, this.#bytes);
    else await this.#file.then((file) => file.append(chunk)).catch(throwSpoolFailure);
    this.#bytes = end;
  }

  /** The bytes from `start` on, but at most `fileBytesMax` from a file. Valid until `clear`. */
  async read(start = 0, fileBytesMax = this.#bytesMax): Promise<Uint8Array> {
    if (this.#file === null) return this.#memory.subarray(start, this.#bytes);
    const length = Math.min(this.#bytes - start, fileBytesMax);
    return this.#file.then((file) => file.readAt(start, length)).catch(throwSpoolFailure);
  }

  /** Writes all bytes to the target, and closes the buffer. */
  async moveTo(target: { write(chunk: Uint8Array): Promise<void> }, start = 0): Promise<void> {
    for (let at = start; at < this.#bytes;) {
      const piece = await this.read(at, limits.uploadPieceBytes);
      at += piece.length;
      await target.write(piece);
    }
    this.close();
  }

  /** Keeps the memory for the next bytes. */
  clear(): void {
    this.#file?.then((file) => file.close()).catch(harmless('the file is no longer needed'));
    this.#file = null;
    this.#bytes = 0;
  }

  close(): void {
    this.clear();
    this.#use(noMemory);
  }

  #grow(end: number): void {
    const capacity = Math.max(end, Math.min(2 * this.#memory.length, this.#bytesMax));
    const held = this.#memory.subarray(0, this.#bytes);
    if (this.#spool && sharedBytes + capacity - this.#memory.length > limits.uploadMemoryBytes) {
      this.#file = this.#spill(this.#spool(), held);
      return;
    }
    this.#use(Buffer.allocUnsafeSlow(capacity));
    this.#memory.set(held);
  }

  async #spill(created: Promise<SpoolFile>, held: Uint8Array): Promise<SpoolFile> {
    const file = await created;
    await file.append(held).catch((error) => file.close().then(() => Promise.reject(error)));
    this.#use(noMemory);
    return file;
  }

  #use(memory: Uint8Array): void {
    if (this.#spool) sharedBytes += memory.length - this.#memory.length;
    this.#memory = memory;
  }
}

function throwSpoolFailure(error: unknown): never {
  throw systemFailure('Keeping an upload in a temporary file', error);
}
