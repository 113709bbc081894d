/**
 * The server's end of a connection that speaks `themis/1`.
 *
 * Invariants:
 * - A client that violates the protocol, stays silent or does not read its answers gets an error
 *   and is disconnected.
 * - Records of a call that has ended are skipped unread.
 */
import { malformed, messageOf, ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { type ByteSocket, encryptedBytesRead } from '../../../runtime/io/index.ts';
import {
  checkLength,
  greeting,
  headersOfBody,
  RecordReader,
  type RecordTaker,
  RecordWriter,
  recordKinds,
  statusBody,
} from '../bare/records.ts';
import { statusOf } from '../error-status.ts';
import type { CallHeaders, ServerStream } from '../server-stream.ts';
import { overloaded } from './server-call.ts';
import {
  clientGone,
  cutOffSoon,
  type ServerConnection,
  type ServerConnectionDeps,
  unheard,
} from './server-connection.ts';

/** Silence is counted in calls of `look`, so that a pause of this process does not count. */
const silentLooksMax = (2 * limits.callerIdleMs) / limits.rpcKeepaliveMs;

export class BareServerConnection implements ServerConnection, RecordTaker {
  readonly #socket: ByteSocket;
  readonly #deps: ServerConnectionDeps;
  readonly #reader = new RecordReader(this);
  readonly #writer: RecordWriter;
  #stream: ServerStream | null = null;
  #phase: 'open' | 'draining' | 'ended' = 'open';
  #isHalfClosed = false;
  #isPaused = false;
  #silentLooks = 0;
  /** Encrypted bytes received up to the last keepalive check. */
  #encryptedBytes = 0;
  /** Whether anything was written since the last keepalive check. */
  #hasWritten = false;
  /** Frees the memory that is reserved for an incomplete record. */
  #freePartial: (() => void) | null = null;

  constructor(socket: ByteSocket, deps: ServerConnectionDeps) {
    this.#socket = socket;
    this.#deps = deps;
    this.#writer = new RecordWriter(socket, deps.timers);
    socket.on('data', (chunk) => this.push(chunk));
    socket.on('drain', () => this.#stream?.listener.drained());
    socket.on('close', () => {
      this.#phase = 'ended';
      this.#release();
      this.#stream?.listener.failed(clientGone());
    });
    socket.write(greeting);
  }

  push(chunk: Buffer): void {
    if (this.#phase === 'ended') return;
    this.#silentLooks = 0;
    try {
      this.#reader.push(chunk);
    } catch (error) {
      this.end(error instanceof Error ? error : malformed(messageOf(error)));
    }
  }

  drain(): void {
    if (this.#phase !== 'open') return;
    this.#phase = 'draining';
    if (this.#stream === null) this.#leave();
  }

  end(reason: Error): void {
    if (this.#phase === 'ended') return;
    this.#phase = 'open'; // A drained connection would leave with another reason.
    this.#stream?.listener.failed(reason);
    this.#write(recordKinds.farewell, statusBody(statusOf(reason)));
    this.#phase = 'ended';
    // Keep reading and dropping input: a TCP reset could make the client miss the reason.
    this.#socket.end();
    cutOffSoon(this.#socket, this.#deps.timers);
  }

  look(): void {
    const encryptedBytes = encryptedBytesRead(this.#socket);
    if (encryptedBytes > this.#encryptedBytes) this.#silentLooks = 0;
    this.#encryptedBytes = encryptedBytes;
    // Send a heartbeat unasked: the client's own may be stuck behind unread or slow data.
    if (!this.#hasWritten && (this.#isPaused || this.#silentLooks === 0)) this.#beat();
    this.#hasWritten = false;
    if (this.#isPaused || ++this.#silentLooks <= silentLooksMax) return;
    const message = `The client gave no sign of life for ${limits.callerIdleMs} ms.`;
    this.end(new ThemisError('THEMIS_UNAVAILABLE', message));
  }

  admit(kind: number, length: number, isWhole: boolean): boolean {
    const stream = this.#stream;
    if (this.#phase === 'ended' || (kind === recordKinds.message && stream === null)) return false;
    checkLength(kind, length, stream?.messageBytesMax ?? 0);
    if (isWhole) return true;
    try {
      this.#freePartial = this.#deps.partialMessages.add(length, this.#deps.peer.share);
    } catch (error) {
      if (kind !== recordKinds.message) throw error;
      stream?.listener.failed(error);
      return false;
    }
    return true;
  }

  take(kind: number, body: Buffer): void {
    this.#release();
    switch (kind) {
      case recordKinds.open:
        this.#begin(headersOfBody(body));
        break;
      case recordKinds.message:
      case recordKinds.end:
        if (this.#stream !== null) this.#pass(this.#stream, kind, body);
        break;
      case recordKinds.cancel:
        this.#stream?.listener.failed(clientGone());
        break;
      case recordKinds.beat:
        this.#beat();
        break;
      default:
        throw malformed(`A client sends no record of kind ${kind}.`);
    }
  }

  #pass({ listener }: ServerStream, kind: number, body: Buffer): void {
    if (this.#isHalfClosed) throw malformed('A call goes on after its end.');
    this.#isHalfClosed = kind === recordKinds.end;
    try {
      if (this.#isHalfClosed) listener.halfClosed();
      else listener.message(body);
    } catch (error) {
      listener.failed(error);
    }
  }

  #begin(headers: CallHeaders): void {
    if (this.#stream !== null) throw malformed('A call began before the previous one had ended.');
    if (!this.#writer.hasRoom) throw overloaded('Earlier answers were not read');
    const isOpen = (): boolean => this.#stream === stream;
    const stream: ServerStream = {
      headers,
      peer: this.#deps.peer,
      listener: unheard,
      messageBytesMax: limits.rpcMessageBytesMax,
      carriesFrames: false,
      accept: () => isOpen() && this.#write(recordKinds.accepted),
      send: (message, memory) => {
        // A connection has one call, and the writer bounds its bytes.
        memory?.release();
        if (!isOpen()) return false;
        if (stream.carriesFrames) return this.#writeFrame(message);
        return this.#write(recordKinds.message, message);
      },
      pause: () => isOpen() && this.#pause(true),
      resume: () => isOpen() && this.#pause(false),
      finish: (status) => {
        if (!isOpen()) return;
        this.#stream = null;
        this.#pause(false);
        this.#write(recordKinds.status, statusBody(status));
        if (this.#phase === 'draining') this.#leave();
      },
    };
    this.#stream = stream;
    this.#isHalfClosed = false;
    this.#deps.onCall(stream);
  }

  #leave(): void {
    const message = 'The server takes no more calls on this connection.';
    this.end(new ThemisError('THEMIS_UNAVAILABLE', message));
  }

  #write(kind: number, body?: Uint8Array): boolean {
    if (this.#phase === 'ended') return false;
    this.#hasWritten = true;
    this.#writer.write(kind, body);
    return this.#writer.hasRoom;
  }

  #writeFrame(frame: Uint8Array): boolean {
    if (this.#phase === 'ended') return false;
    this.#hasWritten = true;
    this.#writer.writeFrame(frame);
    return this.#writer.hasRoom;
  }

  /** Sends a heartbeat, unless queued output already serves as one. */
  #beat(): void {
    if (this.#socket.writableLength === 0) this.#write(recordKinds.beat);
  }

  #pause(isPaused: boolean): void {
    if (isPaused === this.#isPaused) return;
    this.#isPaused = isPaused;
    if (isPaused) this.#socket.pause();
    else this.#socket.resume();
  }

  #release(): void {
    this.#freePartial?.();
    this.#freePartial = null;
  }
}
