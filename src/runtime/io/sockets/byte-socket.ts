/**
 * Carries bytes between processes, in order, until one of them ends it: the part of Node's sockets
 * that calls need. Simulations have sockets of their own.
 */
import { createServer, type ListenOptions } from 'node:net';

export interface ByteSocket {
  readonly destroyed: boolean;
  /** Bytes that were written and not sent. */
  readonly writableLength: number;
  readonly remoteAddress?: string | undefined;
  readonly remotePort?: number | undefined;
  on(event: 'data', listener: (chunk: Buffer) => void): unknown;
  on(event: 'connect' | 'drain' | 'close', listener: () => void): unknown;
  on(event: 'error', listener: (error: Error) => void): unknown;
  off(event: 'data', listener: (chunk: Buffer) => void): unknown;
  once(event: 'close', listener: () => void): unknown;
  pause(): unknown;
  resume(): unknown;
  cork(): void;
  uncork(): void;
  write(chunk: Uint8Array, written?: (error?: Error | null) => void): boolean;
  destroy(error?: Error): unknown;
  /** Sends the end after the written bytes; the other end then closes. */
  end(): unknown;
  setKeepAlive(isOn: boolean, idleMs: number): unknown;
  ref(): unknown;
  unref(): unknown;
}

/**
 * The encrypted bytes that have arrived; 0 without TLS. TLS passes data on in records of up to
 * 16 KiB, which take seconds on a narrow link, and Node has no public count below it.
 */
export function encryptedBytesRead(socket: ByteSocket): number {
  const { _handle } = socket as { _handle?: { _parent?: { bytesRead?: number } } | null };
  return _handle?._parent?.bytesRead ?? 0;
}

export interface ByteServer {
  address(): { readonly port: number } | string | null;
  listen(place: ListenOptions, done: () => void): unknown;
  on(event: 'error', listener: (error: Error) => void): unknown;
  close(done: () => void): unknown;
}

/** Takes connections without encryption. */
export type ServeBytes = (accept: (socket: ByteSocket) => void) => ByteServer;

export const serveSockets: ServeBytes = (accept) => createServer({ noDelay: true }, accept);
