/** One call of a connection, seen from either end: its messages, windows and what waits to be sent. */
import { limits } from '../../config/index.js';
import { MessageReader, type MessageTaker } from './message-reader.js';

/** The connection, as a stream uses it. */
export interface StreamOwner {
  /** Sends as much of what waits as windows allow. */
  send(stream: Http2Stream): void;
  /** The stream has read so many bytes that the peer may send again. */
  release(stream: Http2Stream, bytes: number): void;
}

export abstract class Http2Stream implements MessageTaker {
  id: number;
  readonly #owner: StreamOwner;
  readonly #reader = new MessageReader(this);
  messageBytesMax = limits.rpcMessageBytesMax;
  /** The peer sends no more. */
  isHalfClosed = false;
  /** Messages that wait for room in the windows; the first one may have been sent in part. */
  readonly waiting: Uint8Array[] = [];
  /** Bytes of the first one that were sent, its prefix included. */
  sentBytes = 0;
  #waitingBytes = 0;
  #isAwaited = false;
  /** Bytes that this end may send. */
  sendWindow: number;
  /** Bytes that the peer may send. */
  receiveWindow = limits.rpcWindowBytes;
  /** Bytes read since the last window update. */
  releasedBytes = 0;
  /** Data that came during a pause. */
  #held: Buffer[] = [];
  #isPaused = false;

  constructor(id: number, sendWindow: number, owner: StreamOwner) {
    this.id = id;
    this.sendWindow = sendWindow;
    this.#owner = owner;
  }

  /** Nobody reads or sends messages any more. */
  abstract readonly hasEnded: boolean;
  /** This end of the stream is to be closed behind what waits. */
  abstract readonly isClosing: boolean;
  abstract expect(bytes: number): void;
  abstract message(bytes: Buffer): void;
  /** There is room again after `send` returned false. */
  protected abstract drained(): void;
  /** All messages of the peer were read. */
  protected abstract completed(): void;
  protected abstract failed(error: unknown): void;

  /** False when the caller should wait for `drained`. The bytes must not change any more. */
  send(message: Uint8Array): boolean {
    if (this.hasEnded) return false;
    this.waiting.push(message);
    this.#waitingBytes += message.length;
    this.#owner.send(this);
    this.#isAwaited ||= this.#waitingBytes >= limits.rpcWaitingBytesMax;
    return !this.#isAwaited;
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    const held = this.#held;
    this.#held = [];
    for (const data of held) this.received(data);
    if (held.length > 0 && this.isHalfClosed) this.halfClosed();
  }

  received(data: Buffer): void {
    if (this.#isPaused) {
      this.#held.push(data);
      return;
    }
    this.#owner.release(this, data.length);
    if (this.hasEnded) return;
    try {
      this.#reader.push(data);
    } catch (error) {
      this.failed(error);
    }
  }

  halfClosed(): void {
    this.isHalfClosed = true;
    if (this.#held.length > 0 || this.hasEnded) return;
    try {
      this.#reader.end();
      this.completed();
    } catch (error) {
      this.failed(error);
    }
  }

  /** Told when the first message that waited was sent. */
  sent(): void {
    this.#waitingBytes -= this.waiting.shift()?.length ?? 0;
    this.sentBytes = 0;
    if (!this.#isAwaited || this.#waitingBytes >= limits.rpcWaitingBytesMax / 2) return;
    this.#isAwaited = false;
    if (!this.hasEnded) this.drained();
  }

  /** Drops what nobody will read, whose room in the connection's window others need. */
  protected dropHeld(): void {
    this.#isPaused = false;
    const held = this.#held;
    this.#held = [];
    for (const { length } of held) this.#owner.release(this, length);
  }
}
