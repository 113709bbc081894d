/**
 * The protocol `themis/1`: calls on a bare socket, one at a time, under TCP's own flow control.
 * Both ends begin with `greeting`, the client first. Records follow:
 *
 *   | kind u8 | length u32, big-endian | body |
 *
 * The server answers each `open` with exactly one `status`; the client may then open the next call.
 */
import { messageOf, ThemisError } from '../../../runtime/base/index.js';
import { limits } from '../../../runtime/config/index.js';
import type { CallHeaders, CallStatus } from '../server-stream.js';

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
    throw malformed('They need a path, and texts alone.');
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

export function malformed(message: string): ThemisError {
  return new ThemisError('THEMIS_MESSAGE_INVALID', message);
}
