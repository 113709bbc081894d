/** An accepted connection, over `themis/1` or HTTP/2. */
import { ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { ByteSocket, Timers } from '../../../runtime/io/index.ts';
import type { Peer, ServerStream, ServerStreamListener } from '../server-stream.ts';
import type { PartialMessages } from './server-call.ts';

export interface ServerConnection {
  /** Lets open calls end and takes no new ones; the connection closes after the last one. */
  drain(): void;
  /** Fails open calls with the reason, which the client receives, and takes no new ones. */
  end(reason: Error): void;
  /** The keepalive check, called twice per `limits.rpcKeepaliveMs`. */
  look(): void;
}

export interface ServerConnectionDeps {
  readonly peer: Peer;
  readonly timers: Timers;
  readonly partialMessages: PartialMessages;
  readonly onCall: (stream: ServerStream) => void;
}

/** The listener of a stream until one is set. */
export const unheard: ServerStreamListener = {
  message: () => undefined,
  halfClosed: () => undefined,
  drained: () => undefined,
  failed: () => undefined,
};

export function clientGone(): ThemisError {
  return new ThemisError('THEMIS_ABORTED', 'The client has gone.');
}

/** Destroys an ended socket after a grace period, in case the client neither reads nor closes. */
export function cutOffSoon(socket: ByteSocket, timers: Timers): void {
  const timer = timers.after(limits.rpcEndMs, () => socket.destroy());
  socket.once('close', () => timer.cancel());
}
