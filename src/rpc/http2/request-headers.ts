/** The headers that a client sends before the messages of a call. */
import { field } from './header-encoder.js';

export interface RequestHeaders {
  readonly isEncrypted: boolean;
  /** host:port. */
  readonly authority: string;
  readonly path: string;
  /** Null: no deadline. */
  readonly timeoutMs: number | null;
  readonly traceparent: string | undefined;
  /** Of a node that calls another one (node-start.ts). */
  readonly start: string | undefined;
}

/** `grpc-timeout` has eight digits at most. */
const timeoutMsMax = 99_999_999;
export const startHeader = 'themis-start';
const always = Buffer.concat([field('content-type', 'application/grpc'), field('te', 'trailers')]);

export function requestOf(request: RequestHeaders): Buffer {
  const { isEncrypted, authority, path, timeoutMs, traceparent, start } = request;
  const fields = [
    field(':method', 'POST'),
    field(':scheme', isEncrypted ? 'https' : 'http'),
    field(':path', path),
    field(':authority', authority),
    always,
  ];
  if (timeoutMs !== null) {
    fields.push(field('grpc-timeout', `${Math.min(Math.ceil(timeoutMs), timeoutMsMax)}m`));
  }
  if (traceparent !== undefined) fields.push(field('traceparent', traceparent));
  if (start !== undefined) fields.push(field(startHeader, start));
  return Buffer.concat(fields);
}
