/** Detects the protocol of a connection from its first bytes. */
import type { ByteSocket } from '../../../runtime/io/index.ts';
import { greeting } from './records.ts';

/** The first bytes of every HTTP/2 client (RFC 9113, 3.4). */
const http2Preface = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');

export type Spoken = 'bare' | 'http2' | 'other';

/** Calls `decided` once, with the bytes read so far. For `bare`, the greeting is removed. */
export function readFirstBytes(
  socket: ByteSocket,
  decided: (spoken: Spoken, bytes: Buffer) => void,
): void {
  let bytes: Buffer = Buffer.alloc(0);
  const take = (chunk: Buffer): void => {
    bytes = Buffer.concat([bytes, chunk]);
    const expected = [greeting, http2Preface].find((one) => {
      const length = Math.min(one.length, bytes.length);
      return one.compare(bytes, 0, length, 0, length) === 0;
    });
    if (expected !== undefined && bytes.length < expected.length) return;
    socket.off('data', take);
    if (expected === greeting) decided('bare', bytes.subarray(greeting.length));
    else decided(expected === undefined ? 'other' : 'http2', bytes);
  };
  socket.on('data', take);
}
