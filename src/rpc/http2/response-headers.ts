/** The headers and trailers that a server sends around the messages of a call. */
import { field } from './header-encoder.js';
import type { Http2ServerStream } from './http2-server-stream.js';

/** `:status: 200` by its number. */
const status200 = 0x88;

export const responseHeaders = Buffer.concat([
  Buffer.from([status200]),
  field('content-type', 'application/grpc'),
]);

const success = field('grpc-status', '0');

/** How the call ended. Without an answer before it, the headers of the response are in it, too. */
export function trailersOf({ status, isAccepted }: Http2ServerStream): Buffer {
  if (status === null || (status.code === 0 && isAccepted)) return success;
  const fields = [field('grpc-status', String(status.code))];
  if (!isAccepted) fields.unshift(responseHeaders);
  if (status.message !== '') fields.push(field('grpc-message', percentEncoded(status.message)));
  if (status.details !== null) {
    const details = Buffer.from(status.details).toString('base64');
    fields.push(field('grpc-status-details-bin', details));
  }
  return Buffer.concat(fields);
}

/** As gRPC has it: all but printable ASCII, and the percent sign. */
function percentEncoded(text: string): string {
  return Buffer.from(text)
    .toString('latin1')
    .replace(/[^ -$&-~]/g, (byte) => {
      return `%${byte.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0')}`;
    });
}
