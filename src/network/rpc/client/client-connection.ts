/** The client's end of a `themis/1` connection. While idle, it does not keep the process alive. */
import { malformed, ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import {
  type ByteSocket,
  encryptedBytesRead,
  RunDeadline,
  type Timers,
} from '../../../runtime/io/index.ts';
import {
  checkLength,
  headersBody,
  RecordReader,
  type RecordTaker,
  RecordWriter,
  recordKinds,
  statusOfBody,
} from '../bare/records.ts';
import { errorOf } from '../error-status.ts';
import { statusCodes } from '../status-codes.ts';
import { type ClientCall, silentFor } from './client-call.ts';

export interface ConnectionOwner {
  /** The connection is established, or its call has ended. */
  free(connection: ClientConnection, isRefused?: boolean): void;
  /** The last callback for this connection. `cause` is null if the server closed it. */
  closed(connection: ClientConnection, cause: unknown): void;
}

/** Carries one call at a time. */
export class ClientConnection implements RecordTaker {
  readonly #socket: ByteSocket;
  readonly #address: string;
  readonly #timers: Timers;
  readonly #owner: ConnectionOwner;
  readonly #reader = new RecordReader(this);
  readonly #writer: RecordWriter;
  /** The current call. It stays set until its status arrives, even after it was cancelled. */
  #call: ClientCall | null = null;
  /** The timeout that runs from sending a heartbeat until any bytes arrive. */
  #silence: RunDeadline | null = null;
  /** Consecutive keepalive checks that sent no heartbeat because the connection was idle. */
  #restingLooks = 0;
  /** It has no call, or a session without calls. */
  #isIdle = true;
  #isPaused = false;
  #isClosed = false;

  /** The greetings must already have been exchanged. */
  constructor(socket: ByteSocket, address: string, timers: Timers, owner: ConnectionOwner) {
    this.#socket = socket;
    this.#address = address;
    this.#timers = timers;
    this.#owner = owner;
    this.#writer = new RecordWriter(socket, timers);
    const looks = timers.every(limits.rpcKeepaliveMs, () => {
      if (!this.#skipsLook()) this.#look();
    });
    socket.on('data', (chunk) => this.push(chunk));
    socket.on('drain', () => this.#call?.drained());
    socket.on('error', (error) => this.close(error));
    socket.on('close', () => {
      looks.cancel();
      this.close();
    });
    socket.unref();
  }

  push(chunk: Buffer): void {
    this.#endSilence();
    try {
      if (!this.#isClosed) this.#reader.push(chunk);
    } catch (error) {
      if (!(error instanceof ThemisError)) throw error;
      this.close(error);
    }
  }

  begin(call: ClientCall): void {
    this.#call = call;
    this.setIdle(false);
    this.#writer.write(recordKinds.open, headersBody(call.headers));
  }

  /** False when the caller should wait for `drained`. */
  send(message: Uint8Array): boolean {
    if (this.#call?.carriesFrames === true) this.#writer.writeFrame(message);
    else this.#writer.write(recordKinds.message, message);
    return this.#writer.hasRoom;
  }

  halfClose(): void {
    this.#writer.write(recordKinds.end);
  }

  cancel(): void {
    this.#writer.write(recordKinds.cancel);
    this.#rest();
  }

  pause(isPaused: boolean): void {
    if (isPaused === this.#isPaused) return;
    this.#isPaused = isPaused;
    this.#endSilence();
    if (isPaused) this.#socket.pause();
    else this.#socket.resume();
  }

  setIdle(isIdle: boolean): void {
    this.#isIdle = isIdle;
    if (isIdle) this.#socket.unref();
    else this.#socket.ref();
  }

  /** Fails an open call with the reason. */
  close(reason?: Error): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#endSilence();
    this.#socket.destroy();
    this.#owner.closed(this, reason ?? null);
    this.#call?.lose(this.#address, reason ?? null);
  }

  admit(kind: number, length: number): boolean {
    checkLength(kind, length, limits.rpcMessageBytesMax);
    return !this.#isClosed;
  }

  take(kind: number, body: Buffer): void {
    const call = this.#call;
    if (kind === recordKinds.beat) return;
    if (kind === recordKinds.farewell) this.#part(errorOf(statusOfBody(body)));
    else if (call === null) throw malformed('The server answered no call.');
    else if (kind === recordKinds.message) call.receive(body);
    else if (kind === recordKinds.accepted) call.accepted();
    else if (kind === recordKinds.status) {
      const status = statusOfBody(body);
      this.#call = null;
      this.#rest();
      call.finish(status.code === 0 ? null : errorOf(status));
      if (!this.#isClosed) this.#owner.free(this, status.code === statusCodes.UNAUTHENTICATED);
    } else throw malformed(`A server sends no record of kind ${kind}.`);
  }

  #part(reason: ThemisError): void {
    const call = this.#call;
    this.#call = null;
    this.close(reason);
    call?.finish(new ThemisError(reason.code, reason.message, undefined, { wasSent: false }));
  }

  #rest(): void {
    this.pause(false);
    this.setIdle(true);
  }

  #skipsLook(): boolean {
    const isResting = this.#isIdle && this.#silence === null;
    return isResting && ++this.#restingLooks < limits.rpcIdleBeatMs / limits.rpcKeepaliveMs;
  }

  #look(): void {
    if (this.#isClosed) return;
    this.#restingLooks = 0;
    if (this.#silence === null && !this.#isPaused) this.#awaitSign();
    if (this.#writer.hasRoom) this.#writer.write(recordKinds.beat);
  }

  /** Starts the heartbeat timeout. It ignores time in which this process is too busy to read. */
  #awaitSign(silentMs: number = limits.rpcKeepaliveMs): void {
    const bytes = encryptedBytesRead(this.#socket);
    const judge = (): void => {
      if (this.#silence !== silence) return;
      const error = silentFor(silentMs);
      if (encryptedBytesRead(this.#socket) > bytes) this.#awaitSign();
      else if (silentMs < limits.silentReadMs && this.#call?.outlasts(this.#address, error)) {
        this.#awaitSign(silentMs + limits.rpcKeepaliveMs);
      } else this.close(error);
    };
    // Deferred, so that a process that was suspended first reads the bytes that have arrived.
    const passed = (): void => this.#timers.defer(judge);
    const silence: RunDeadline = new RunDeadline(this.#timers, limits.rpcKeepaliveMs, passed);
    this.#silence = silence;
  }

  #endSilence(): void {
    this.#silence?.cancel();
    this.#silence = null;
  }
}
