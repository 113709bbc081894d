/** Two ends of a connection in memory: frames arrive in a later tick, in order. */
import { limits } from '../../config/index.ts';
import { type FramePort, noListener } from './frame-port.ts';

/** Runs a task in a later tick, in order. */
export type Defer = (task: () => void) => void;

export function memoryFramePorts({ defer }: { readonly defer: Defer }): [FramePort, FramePort] {
  const [one, two] = [new MemoryFramePort(defer), new MemoryFramePort(defer)];
  one.peer = two;
  two.peer = one;
  return [one, two];
}

/** Null marks the end of the stream. */
type SentFrame = Uint8Array | null;

class MemoryFramePort implements FramePort {
  readonly #defer: Defer;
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

  constructor(defer: Defer) {
    this.#defer = defer;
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
    this.#isAwaited ||= this.#arrivingBytes >= limits.frameBytesMax;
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
    if (!this.#isAwaited || this.#arrivingBytes >= limits.frameBytesMax) return;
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
