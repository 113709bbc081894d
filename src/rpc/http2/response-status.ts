/** How a call ended, as the server or something on the way to it says it. */
import { messageOf, type StatusName, ThemisError } from '../../base/index.js';
import { errorOf } from '../error-status.js';
import type { CallStatus } from '../server-stream.js';
import { statusCodes } from '../status-codes.js';
import { errorCodes } from './frames.js';
import { type Header, headerOf } from './header-table.js';

export function statusOfTrailers(trailers: readonly Header[]): CallStatus {
  const code = headerOf(trailers, 'grpc-status');
  if (code === undefined || !/^[0-9]{1,3}$/.test(code)) {
    const http = headerOf(trailers, ':status') ?? '200';
    return {
      code: codeOfHttp(http),
      message: `The answer has no status of gRPC (HTTP ${http})`,
      details: null,
    };
  }
  const details = headerOf(trailers, 'grpc-status-details-bin');
  return {
    code: Number(code),
    message: percentDecoded(headerOf(trailers, 'grpc-message') ?? ''),
    details: details === undefined ? null : Buffer.from(details, 'base64'),
  };
}

/** From something that does not speak gRPC, such as a proxy. */
export function httpError(status: string): ThemisError {
  const message = `HTTP status ${status} came in place of an answer`;
  return errorOf({ code: codeOfHttp(status), message, details: null });
}

/** As gRPC maps them. */
const namesOfHttp: Readonly<Record<string, StatusName>> = {
  400: 'INTERNAL',
  401: 'UNAUTHENTICATED',
  403: 'PERMISSION_DENIED',
  404: 'UNIMPLEMENTED',
  429: 'UNAVAILABLE',
  502: 'UNAVAILABLE',
  503: 'UNAVAILABLE',
  504: 'UNAVAILABLE',
};

function codeOfHttp(status: string): number {
  return statusCodes[namesOfHttp[status] ?? 'UNKNOWN'];
}

/**
 * The call ended without a status. A server runs a request once it has arrived whole. On a
 * streaming call, senders track the effects of their own messages.
 */
export function lostError(message: string, isSentWhole: boolean, cause?: unknown): ThemisError {
  const code = isSentWhole ? 'THEMIS_OUTCOME_UNKNOWN' : 'THEMIS_UNAVAILABLE';
  return new ThemisError(code, message, cause);
}

/** The server ended the stream without a status. */
export function resetError(code: number, isSentWhole: boolean): ThemisError {
  if (code === errorCodes.refused) return lostError('The server refused the call.', false);
  return lostError(`The server ended the call with code ${code} of HTTP/2.`, isSentWhole);
}

/** The server has not begun the call, and will not. */
export function goAwayError(code: number): ThemisError {
  const message = 'The server takes no more calls on this connection.';
  const isOverloaded = code === errorCodes.calm;
  return new ThemisError(
    isOverloaded ? 'THEMIS_OVERLOADED' : 'THEMIS_UNAVAILABLE',
    message,
    undefined,
    { wasSent: false },
  );
}

/** The call may have done what it was to do. */
export function unreadable(error: unknown): ThemisError {
  const message = `The server's answer cannot be read: ${messageOf(error)}`;
  return new ThemisError('THEMIS_OUTCOME_UNKNOWN', message, error);
}

function percentDecoded(text: string): string {
  const bytes = text.replace(/%([0-9A-Fa-f]{2})/g, (_, digits: string) => {
    return String.fromCharCode(Number.parseInt(digits, 16));
  });
  return Buffer.from(bytes, 'latin1').toString();
}
