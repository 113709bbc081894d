/** Two ends of a connection in memory: frames arrive in a later tick, in order. */
import { limits } from '../config/index.js';
import { type FramePort, noListener } from './frame-port.js';

export interface MemoryFramePortOptions {
  /** Runs a task in a later tick, in order. */
  readonly defer: (task: () => void) => void;
  /** Bytes in flight after which `send` returns false. */
  readonly roomBytes?: number;
}

export function memoryFramePorts(options: MemoryFramePortOptions): [FramePort, FramePort] {
  const { defer, roomBytes = limits.frameBytesMax } = options;
  const [one, two] = [new MemoryFramePort(defer, roomBytes), new MemoryFramePort(defer, roomBytes)];
  one.peer = two;
  two.peer = one;
  return [one, two];
}

/** Null marks the end of the stream. */
type SentFrame = Uint8Array | null;

class MemoryFramePort implements FramePort {
  readonly #defer: MemoryFramePortOptions['defer'];
  readonly #roomBytes: number;
  listener = noListener;
  peer: MemoryFramePort | null = null;
  /** Frames that the other end sent and this one has not received. */
  #arriving: SentFrame[] = [];
  #arrivingBytes = 0;
  #isPaused = false;
  #isEnding = false;
  #isEnded = false;
  /** The other end waits for `drained`. */
  #isAwaited = false;

  constructor(defer: MemoryFramePortOptions['defer'], roomBytes: number) {
    this.#defer = defer;
    this.#roomBytes = roomBytes;
  }

  send(frame: Uint8Array): boolean {
    return !this.#isEnding && this.peer !== null && this.peer.#arrives(frame);
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    this.#defer(() => this.#receive());
  }

  end(): void {
    if (this.#isEnding) return;
    this.#isEnding = true;
    this.resume();
    if (this.peer !== null) this.peer.#arrives(null);
    this.#defer(() => this.#end());
  }

  #arrives(sent: SentFrame): boolean {
    this.#arriving.push(sent);
    this.#arrivingBytes += sent?.length ?? 0;
    this.#defer(() => this.#receive());
    this.#isAwaited ||= this.#arrivingBytes >= this.#roomBytes;
    return !this.#isAwaited;
  }

  #receive(): void {
    while (!this.#isPaused && !this.#isEnded) {
      const sent = this.#arriving.shift();
      if (sent === undefined) break;
      this.#arrivingBytes -= sent?.length ?? 0;
      if (sent === null) this.#end();
      else this.listener.received(sent);
    }
    if (!this.#isAwaited || this.#arrivingBytes >= this.#roomBytes) return;
    this.#isAwaited = false;
    const { peer } = this;
    if (peer !== null && !peer.#isEnded) peer.listener.drained();
  }

  #end(): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.#isEnding = true;
    this.listener.ended(null);
  }
}
