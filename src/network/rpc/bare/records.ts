/**
 * The protocol `themis/1`: calls on a bare socket, one at a time, under TCP's own flow control.
 * Both ends begin with `greeting`, the client first. Records follow:
 *
 *   | kind u8 | length u32, big-endian | body |
 *
 * The server answers each `open` with exactly one `status`; the client may then open the next call.
 */

import {
  freeBytes,
  freedBytesMin,
  freeHandedOver,
  malformed,
  messageOf,
  type ThemisError,
} from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { ByteSocket, Timers } from '../../../runtime/io/index.ts';
import { partHeadBytes, writePartHead } from '../bytes-message.ts';
import type { CallHeaders, CallStatus } from '../server-stream.ts';

/** The protocol's name in TLS negotiation (ALPN). */
export const bareProtocol = 'themis/1';
/** Ends with an empty line, so that an HTTP/1 server replies instead of waiting for more. */
export const greeting = Buffer.from(`${bareProtocol}\r\n\r\n`);
export const headBytes = 5;

export const recordKinds = {
  /** Client: begins a call. The body has its headers, as a JSON object of strings. */
  open: 1,
  /** Server: the call has begun. */
  accepted: 2,
  /** Both: a message of the call, as gRPC would carry it. */
  message: 3,
  /** Client: sends no more messages. */
  end: 4,
  /** Client: reads no more messages. */
  cancel: 5,
  /** Server: ends the call. The body is gRPC's code in a byte, and a google.rpc.Status. */
  status: 6,
  /** Both: a heartbeat. The server answers each heartbeat of the client. */
  beat: 7,
  /** Server: closes the connection, with a body like `status`. A pending call was not executed. */
  farewell: 8,
} as const;

export function headersBody(headers: CallHeaders): Buffer {
  return Buffer.from(JSON.stringify(headers));
}

export function headersOfBody(body: Buffer): CallHeaders {
  try {
    const headers = JSON.parse(body.toString());
    const isText = Object.values(headers).every((value) => typeof value === 'string');
    if (isText && typeof headers[':path'] === 'string') return headers;
    throw malformed('They need a path, and only strings.');
  } catch (error) {
    throw malformed(`The headers of a call cannot be read: ${messageOf(error)}`);
  }
}

export function statusBody({ code, details }: CallStatus): Buffer {
  return Buffer.concat([Buffer.of(code), details ?? Buffer.alloc(0)]);
}

export function statusOfBody(body: Buffer): CallStatus {
  const [code] = body;
  if (code === undefined) throw malformed('A status is empty.');
  return { code, message: 'The call failed', details: body.subarray(1) };
}

/** Throws THEMIS_MESSAGE_INVALID for a record that is too long for its kind. */
export function checkLength(kind: number, length: number, messageBytesMax: number): void {
  const bytesMax = kind === recordKinds.message ? messageBytesMax : limits.rpcHeaderBytesMax;
  if (length > bytesMax) throw tooLong(length, bytesMax);
}

export function tooLong(length: number, bytesMax: number): ThemisError {
  return malformed(`A message of ${length} bytes came; ${bytesMax} is the limit.`);
}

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

/** Splits the bytes of a socket into records. A record that arrives in one chunk is not copied. */
export class RecordReader {
  readonly #taker: RecordTaker;
  /** The bytes of an incomplete record header. */
  #head: Buffer | null = null;
  #partial: PartialRecord | null = null;

  constructor(taker: RecordTaker) {
    this.#taker = taker;
  }

  /** May free the chunk. Must not be called again after it has thrown. */
  push(chunk: Buffer): void {
    const bytes = this.#head === null ? chunk : Buffer.concat([this.#head, chunk]);
    this.#head = null;
    const isBulk = (this.#partial?.body?.length ?? 0) >= freedBytesMin;
    let isViewed = false;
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
      } else if (isAdmitted) {
        isViewed = true;
        this.#taker.take(kind, bytes.subarray(start, at));
      }
    }
    if (at < bytes.length) this.#head = Buffer.from(bytes.subarray(at));
    if (isBulk && !isViewed && chunk.length === chunk.buffer.byteLength) freeBytes(chunk);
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

/** Longer bodies are passed to the socket without a copy. */
const copiedBytesMax = 2048;
const empty = new Uint8Array(0);

/** Writes the records of one tick together: a system call costs more than a small message. */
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
    if (!this.#isCorked) {
      this.#isCorked = true;
      this.#socket.cork();
      this.#timers.defer(this.#flush);
    }
    this.#write(kind, 0, body);
  }

  /**
   * Writes a frame or a packet as a message, at once: it has gathered the calls or messages of a
   * tick. The caller must not modify `frame` afterwards.
   */
  writeFrame(frame: Uint8Array): void {
    const isTwoWrites = frame.length > copiedBytesMax;
    if (isTwoWrites) this.#socket.cork();
    this.#write(recordKinds.message, partHeadBytes(frame.length), frame);
    if (isTwoWrites) this.#socket.uncork();
  }

  /** With `partBytes`, the record is a message whose only part is `body`. */
  #write(kind: number, partBytes: number, body: Uint8Array): void {
    const isCopied = body.length <= copiedBytesMax;
    const bodyAt = headBytes + partBytes;
    const first = Buffer.allocUnsafe(bodyAt + (isCopied ? body.length : 0));
    first[0] = kind;
    first.writeUInt32BE(partBytes + body.length, 1);
    if (partBytes > 0) writePartHead(first, headBytes, body.length);
    if (isCopied) first.set(body, bodyAt);
    this.#socket.write(first);
    if (isCopied) return;
    const written = (error?: Error | null): void => {
      if (!error) freeHandedOver(body);
    };
    this.#socket.write(body, body.length < freedBytesMin ? undefined : written);
  }

  readonly #flush = (): void => {
    this.#isCorked = false;
    this.#socket.uncork();
  };
}
