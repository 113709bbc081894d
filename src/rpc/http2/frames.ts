/**
 * Frames of HTTP/2 (RFC 9113):
 *
 *   | length u24 | type u8 | flags u8 | stream u32 | payload |
 *
 * Integers are big-endian.
 */
import { ConnectionError } from './connection-error.js';

export const frameHeadBytes = 9;

export const frameTypes = {
  data: 0,
  headers: 1,
  priority: 2,
  reset: 3,
  settings: 4,
  push: 5,
  ping: 6,
  goAway: 7,
  windowUpdate: 8,
  continuation: 9,
} as const;

export const flags = { endStream: 1, ack: 1, endHeaders: 4, padded: 8, priority: 0x20 } as const;

export const errorCodes = {
  none: 0,
  protocol: 1,
  flowControl: 3,
  streamClosed: 5,
  frameSize: 6,
  refused: 7,
  cancel: 8,
  compression: 9,
  calm: 11,
} as const;

export const settings = {
  push: 2,
  maxStreams: 3,
  initialWindow: 4,
  maxFrame: 5,
  maxHeaders: 6,
} as const;

/** Defaults that apply until settings change them. */
export const defaultWindowBytes = 65_535;
export const defaultFrameBytes = 16_384;
export const windowBytesMax = 2 ** 31 - 1;

/** The first bytes that a client sends. */
export const preface = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n', 'latin1');

export function expectLength(payload: Buffer, length: number): void {
  if (payload.length === length) return;
  throw new ConnectionError(errorCodes.frameSize, `a frame has ${payload.length} bytes`);
}

export function unpadded(flag: number, payload: Buffer): Buffer {
  if ((flag & flags.padded) === 0) return payload;
  const end = payload.length - (payload[0] ?? 0);
  if (end < 1) throw new ConnectionError(errorCodes.protocol, 'a frame is nothing but padding');
  return payload.subarray(1, end);
}
