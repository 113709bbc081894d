/**
 * One end of a connection: parses frames, and sends the hello and heartbeats. Caller and Answerer
 * are built on it.
 */
import { assert, isThemisError, malformed, ThemisError } from '../../runtime/base/index.ts';
import { type BodyReader, bodyReader } from '../../runtime/codec/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { FramePort, TimerHandle, Timers } from '../../runtime/io/index.ts';
import {
  freeReceived,
  headBytes,
  kinds,
  mark,
  protocols,
  readError,
  writeError,
} from './message.ts';
import { FrameOutbox, messageFrame } from './outbox.ts';

export interface ConnectionDeps {
  readonly timers: Timers;
  /** Bounds the messages that are not whole yet. Default limits.messageInPartsBytesMax. */
  readonly partBytesMax?: number;
  /** Sent in the hello; the other end reads it with `greetingOf`, or ignores it. */
  readonly greeting?: Uint8Array;
}

export interface ConnectionListener {
  /** The first callback: the hello of the other end has arrived, with this greeting or none. */
  greeted?(greeting: BodyReader | null): void;
  /** A call, or the result of a call. `body` is valid until this returns. */
  received(kind: number, number: number, body: BodyReader): void;
  /** Whether to stop reading until the other end has read the pending output. */
  isBusy?(): boolean;
  /** Lowers the messages of the next turn of the event loop, while other connections wait. */
  isContended?(): boolean;
  /** See FrameListener. */
  fellSilent?(error: ThemisError): boolean;
  /** The last callback. Open calls fail with `error`. */
  ended(error: ThemisError): void;
}

/**
 * The idle timeout is counted in this many checks, so that time in a suspended process does not
 * count.
 */
const idleChecks = 4;

/** Messages per turn of the event loop, so that a burst of calls does not delay heartbeats. */
const messagesAtOnce = 1_024;

interface Parts {
  readonly chunks: Buffer[];
  bytes: number;
}

/**
 * Invariants: messages are handled in their order, after the hello, and never after the end. A
 * frame is checked whole before its first message; a malformed frame ends the connection.
 * `#partBytes` is the sum over `#parts`, and is bounded.
 */
export class Connection {
  readonly out: FrameOutbox;
  readonly #port: FramePort;
  readonly #listener: ConnectionListener;
  readonly #body = bodyReader();
  readonly #parts = new Map<number, Parts>();
  readonly #idleTimer: TimerHandle;
  readonly #timers: Timers;
  /** Frames, or remainders of frames, that wait for the next turn of the event loop. */
  readonly #waiting: Buffer[] = [];
  readonly #partBytesMax: number;
  #messagesLeft = messagesAtOnce;
  #partBytes = 0;
  #isPaused = false;
  #isGreeted = false;
  #silentChecks = 0;
  #error: ThemisError | null = null;

  constructor(port: FramePort, listener: ConnectionListener, deps: ConnectionDeps) {
    const { timers } = deps;
    this.#partBytesMax = deps.partBytesMax ?? limits.messageInPartsBytesMax;
    this.#port = port;
    this.#timers = timers;
    this.#listener = listener;
    this.out = new FrameOutbox(port, (task) => timers.defer(task));
    port.listener = {
      received: (frame) => this.#arrived(frame),
      drained: () => {
        this.out.drained();
        if (this.#isPaused) this.#adjustPause();
      },
      fellSilent: (error) => this.#error === null && listener.fellSilent?.(error) === true,
      ended: (error) => {
        this.#messagesLeft = Number.POSITIVE_INFINITY;
        this.#take();
        this.#end(this.#error ?? lost(error));
      },
    };
    this.#idleTimer = timers.every(limits.callerIdleMs / idleChecks, () => this.#checkIdle());
    const hello = this.out.begin(kinds.hello, mark);
    hello.u8(protocols.oldest);
    hello.u8(protocols.newest);
    if (deps.greeting !== undefined) hello.rest(deps.greeting);
    this.out.end();
  }

  /** Ends the connection after flushing its output. */
  close(error: ThemisError): void {
    if (this.#error !== null) return;
    this.#error = error;
    this.out.flush();
    this.#port.end();
    this.#end(error);
  }

  /** Ends the connection, and sends the error to the other end. */
  fail(error: ThemisError): void {
    if (this.#error !== null) return;
    writeError(this.out.begin(kinds.farewell, 0), error);
    this.out.end();
    this.close(error);
  }

  #arrived(bytes: Uint8Array): void {
    this.#silentChecks = 0;
    if (this.#error !== null) return;
    this.#take(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength));
    this.#adjustPause();
  }

  #adjustPause(): void {
    const isPaused = this.#waiting.length > 1 || this.#listener.isBusy?.() === true;
    if (isPaused === this.#isPaused) return;
    this.#isPaused = isPaused;
    if (isPaused) this.#port.pause();
    else this.#port.resume();
  }

  /** Handles the waiting frames and then `arrived`, up to `messagesAtOnce` in this turn. */
  #take(arrived?: Buffer): void {
    try {
      if (arrived !== undefined) {
        checkForm(arrived);
        this.#waiting.push(arrived);
      }
      while (this.#mayTake() && this.#waiting.length > 0) {
        this.#takeFrame(this.#waiting.shift() as Buffer);
      }
    } catch (error) {
      if (!isThemisError(error)) throw error;
      this.fail(error);
    }
  }

  #mayTake(): boolean {
    return this.#messagesLeft > 0 && this.#error === null;
  }

  #takeFrame(frame: Buffer): void {
    let at = 0;
    while (at < frame.length && this.#mayTake()) {
      if (--this.#messagesLeft === 0) this.#timers.defer(this.#nextTurn);
      const start = at + headBytes;
      const end = start + frame.readUInt32LE(at);
      this.#dispatch(frame[at + 4] as number, frame.readUInt32LE(at + 5), frame, start, end);
      at = end;
    }
    if (at < frame.length) this.#waiting.unshift(frame.subarray(at));
  }

  readonly #nextTurn = (): void => {
    this.#messagesLeft = this.#listener.isContended?.() ? limits.sliceCalls : messagesAtOnce;
    this.#take();
    if (this.#error === null) this.#adjustPause();
  };

  #dispatch(kind: number, number: number, frame: Buffer, start: number, end: number): void {
    if (!this.#isGreeted) {
      this.#greeted(kind, number, this.#body.reset(frame, start, end));
      return;
    }
    switch (kind) {
      case kinds.beat:
        return;
      case kinds.part:
        this.#addPart(number, frame.subarray(start, end));
        return;
      case kinds.farewell:
        this.close(readError(this.#body.reset(frame, start, end)));
        return;
      default: {
        const parts = this.#parts.size === 0 ? undefined : this.#parts.get(number);
        if (parts === undefined) this.#body.reset(frame, start, end);
        else this.#body.reset(this.#joined(number, parts, frame.subarray(start, end)));
        this.#listener.received(kind, number, this.#body);
      }
    }
  }

  #greeted(kind: number, number: number, body: BodyReader): void {
    if (kind !== kinds.hello || number !== mark) {
      throw new ThemisError(
        'THEMIS_FORMAT_NEWER',
        'The other end does not speak the protocol of this version; use the same version of ' +
          'Themis on both ends.',
      );
    }
    const [oldest, newest] = [body.u8(), body.u8()];
    this.#isGreeted = true;
    if (oldest <= protocols.newest && newest >= protocols.oldest) {
      this.#listener.greeted?.(body.left > 0 ? body : null);
      return;
    }
    throw new ThemisError(
      'THEMIS_FORMAT_NEWER',
      `One end speaks the protocols ${oldest} to ${newest}, the other one ${protocols.oldest} to ` +
        `${protocols.newest}; upgrade the older one.`,
    );
  }

  #addPart(number: number, part: Buffer): void {
    const parts = this.#parts.getOrInsert(number, { chunks: [], bytes: 0 });
    parts.chunks.push(part);
    parts.bytes += part.length;
    this.#partBytes += part.length;
    if (this.#partBytes <= this.#partBytesMax) return;
    throw malformed(`Messages of more than ${this.#partBytesMax} bytes came in parts.`);
  }

  #joined(number: number, { chunks, bytes }: Parts, last: Buffer): Buffer {
    this.#parts.delete(number);
    assert(bytes <= this.#partBytes, 'the parts of a message are counted');
    this.#partBytes -= bytes;
    const body = Buffer.concat([...chunks, last], bytes + last.length);
    for (const part of [...chunks, last]) freeReceived(part);
    return body;
  }

  #checkIdle(): void {
    if (!this.#isPaused) this.#silentChecks++;
    if (this.#silentChecks > idleChecks) {
      const message = `The other end gave no sign of life for ${limits.callerIdleMs} ms.`;
      this.fail(new ThemisError('THEMIS_CLOSED', message));
      return;
    }
    this.out.begin(kinds.beat, 0);
    this.out.end();
  }

  #end(error: ThemisError): void {
    this.#error = error;
    this.#idleTimer.cancel();
    this.#parts.clear();
    this.#listener.ended(error);
  }
}

/** The greeting in the first frame of a connection; null if its hello has none. */
export function greetingOf(frame: Buffer): BodyReader | null {
  const start = headBytes + 2;
  if (frame.length <= start || frame[4] !== kinds.hello) return null;
  const end = Math.min(frame.length, headBytes + frame.readUInt32LE(0));
  return end > start ? bodyReader().reset(frame, start, end) : null;
}

/** The first frame of a connection with another greeting. The frame must have passed `checkForm`. */
export function withGreeting(frame: Buffer, greeting: Uint8Array): Buffer {
  if (frame[4] !== kinds.hello || frame.readUInt32LE(0) < 2) return frame;
  const body = Buffer.concat([frame.subarray(headBytes, headBytes + 2), greeting]);
  const hello = messageFrame(kinds.hello, frame.readUInt32LE(5), body);
  return Buffer.concat([hello, frame.subarray(headBytes + frame.readUInt32LE(0))]);
}

/** Throws THEMIS_MESSAGE_INVALID unless the frame consists of whole messages. */
export function checkForm(frame: Buffer): void {
  let at = 0;
  while (at + headBytes <= frame.length) at += headBytes + frame.readUInt32LE(at);
  if (at === frame.length) return;
  throw malformed(`A frame of ${frame.length} bytes came that does not consist of messages.`);
}

function lost(cause: Error | null): ThemisError {
  if (isThemisError(cause)) return cause;
  const message = 'The other end closed the connection.';
  return new ThemisError('THEMIS_CLOSED', message, cause ?? undefined);
}
