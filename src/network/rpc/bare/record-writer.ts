/** Writes the records of one tick together: a system call costs more than a small message. */
import { limits } from '../../../runtime/config/index.js';
import type { ByteSocket, Timers } from '../../../runtime/io/index.js';
import { headBytes } from './records.js';

/** Longer bodies are passed to the socket without a copy. */
const copiedBytesMax = 2048;
const empty = new Uint8Array(0);

export class RecordWriter {
  readonly #socket: ByteSocket;
  readonly #timers: Timers;
  #isCorked = false;

  constructor(socket: ByteSocket, timers: Timers) {
    this.#socket = socket;
    this.#timers = timers;
  }

  /** While false, senders should wait for the socket's `drain`. */
  get hasRoom(): boolean {
    return this.#socket.writableLength < limits.rpcWaitingBytesMax;
  }

  /** The caller must not modify `body` afterwards. */
  write(kind: number, body: Uint8Array = empty): void {
    const socket = this.#socket;
    if (!this.#isCorked) {
      this.#isCorked = true;
      socket.cork();
      this.#timers.defer(this.#flush);
    }
    const isCopied = body.length <= copiedBytesMax;
    const first = Buffer.allocUnsafe(headBytes + (isCopied ? body.length : 0));
    first[0] = kind;
    first.writeUInt32BE(body.length, 1);
    if (isCopied) first.set(body, headBytes);
    socket.write(first);
    if (!isCopied) socket.write(body);
  }

  readonly #flush = (): void => {
    this.#isCorked = false;
    this.#socket.uncork();
  };
}
