/**
 * Frames on their way to a socket. All of one turn are written together: a system call for each
 * would cost more than everything else in a small call.
 */
import { limits } from '../../config/index.js';
import type { ByteSocket, Timers } from '../../io/index.js';
import { frameHeadBytes, frameTypes } from './frames.js';

const slabBytes = 64 * 1024;
/** Longer payloads are written from where they are. */
const copiedBytesMax = 4096;

interface OutputSlab {
  readonly bytes: Buffer;
  /** Bytes before this were used. */
  at: number;
}

/** Slabs with room that no connection uses now: thousands of idle ones must not have one each. */
const spares: OutputSlab[] = [];
const sparesMax = 64;
const full: OutputSlab = { bytes: Buffer.alloc(0), at: slabBytes };

export class FrameOutput {
  readonly #socket: ByteSocket;
  readonly #timers: Timers;
  #slab = full;
  /** Bytes of the slab before this one are not ours, or on their way. */
  #start = slabBytes;
  #chunks: Uint8Array[] = [];
  #chunkBytes = 0;
  #isScheduled = false;

  constructor(socket: ByteSocket, timers: Timers) {
    this.#socket = socket;
    this.#timers = timers;
  }

  /** Bytes that the peer has not taken yet. */
  get waitingBytes(): number {
    return this.#chunkBytes + this.#slab.at - this.#start + this.#socket.writableLength;
  }

  /** The peer does not read: data has to wait. */
  get isFull(): boolean {
    return this.waitingBytes >= limits.rpcWaitingBytesMax;
  }

  head(length: number, type: number, flags: number, stream: number): void {
    const at = this.#room(frameHeadBytes);
    const slab = this.#slab.bytes;
    slab[at] = length >>> 16;
    slab[at + 1] = length >>> 8;
    slab[at + 2] = length;
    slab[at + 3] = type;
    slab[at + 4] = flags;
    this.#putU32(at + 5, stream);
  }

  u32(value: number): void {
    this.#putU32(this.#room(4), value);
  }

  bytes(bytes: Uint8Array): void {
    if (bytes.length <= copiedBytesMax) {
      const at = this.#room(bytes.length); // May begin another slab.
      this.#slab.bytes.set(bytes, at);
      return;
    }
    this.#cut();
    this.#chunks.push(bytes);
    this.#chunkBytes += bytes.length;
  }

  /** The prefix of each gRPC message. */
  messagePrefix(length: number): void {
    const at = this.#room(5);
    this.#slab.bytes[at] = 0;
    this.#putU32(at + 1, length);
  }

  flush(): void {
    this.#isScheduled = false;
    this.#cut();
    this.#release();
    const chunks = this.#chunks;
    this.#chunks = [];
    this.#chunkBytes = 0;
    if (this.#socket.destroyed) return;
    this.#socket.cork();
    for (const chunk of chunks) this.#socket.write(chunk);
    this.#socket.uncork();
  }

  #putU32(at: number, value: number): void {
    const slab = this.#slab.bytes;
    slab[at] = value >>> 24;
    slab[at + 1] = value >>> 16;
    slab[at + 2] = value >>> 8;
    slab[at + 3] = value;
  }

  #room(bytes: number): number {
    if (!this.#isScheduled) {
      this.#isScheduled = true;
      this.#timers.defer(() => this.flush());
    }
    if (this.#slab.at + bytes > slabBytes) {
      this.#cut();
      this.#slab = spares.pop() ?? { bytes: Buffer.allocUnsafeSlow(slabBytes), at: 0 };
      this.#start = this.#slab.at;
    }
    const { at } = this.#slab;
    this.#slab.at += bytes;
    return at;
  }

  #cut(): void {
    const { bytes, at } = this.#slab;
    if (at === this.#start) return;
    this.#chunks.push(bytes.subarray(this.#start, at));
    this.#chunkBytes += at - this.#start;
    this.#start = at;
  }

  /** Returns the rest of the slab to the spares. */
  #release(): void {
    const hasRoom = this.#slab.at + copiedBytesMax <= slabBytes;
    if (hasRoom && spares.length < sparesMax) spares.push(this.#slab);
    this.#slab = full;
    this.#start = slabBytes;
  }
}

export function writeReset(output: FrameOutput, stream: number, code: number): void {
  output.head(4, frameTypes.reset, 0, stream);
  output.u32(code);
}

export function writeWindowUpdate(output: FrameOutput, stream: number, bytes: number): void {
  output.head(4, frameTypes.windowUpdate, 0, stream);
  output.u32(bytes);
}
