/** One call as the connection carries it: messages each way, and a status at the end. */
import type { ClientShare, ShareHolding } from '../resilience/index.ts';
import type { Confinement, Right } from '../security/index.ts';

/** The other end of a connection. */
export interface Peer {
  /** host:port, for messages. */
  readonly address: string;
  /** The identity in the peer's certificate, for messages; null in plaintext. */
  readonly name: string | null;
  /** Its share of the node's resources. */
  readonly share: ClientShare;
  /** The fingerprints of its accepted certificate and of the CAs above it. */
  readonly fingerprints?: string;
  /** Present for a client that is confined to sublevels. */
  readonly confinement?: Confinement | null;
  /** Throws THEMIS_UNAUTHENTICATED, or THEMIS_PERMISSION_DENIED for a method beyond its roles. */
  authorize(method: string, right?: Right | null): void;
}

/** The class of a caller, which decides the connection limit that applies to it. */
export type CallerStanding = 'node' | 'operator' | 'client';

/** Describes a peer, for messages. */
export function peerText({ name, address }: Pick<Peer, 'name' | 'address'>): string {
  return name === null ? address : `${name} (${address})`;
}

/** The headers of a request, by their names in lower case. */
export type CallHeaders = { readonly ':path': string } & Readonly<
  Record<string, string | undefined>
>;

/** The header in which a calling node sends its number, incarnation and boot count. */
export const startHeader = 'themis-start';

/** The header in which a relaying node sends the URIs of a confined client, with spaces between. */
export const relayedHeader = 'themis-relayed-client';

export interface ServerStream {
  readonly headers: CallHeaders;
  readonly peer: Peer;
  listener: ServerStreamListener;
  /** Longer messages end the call. */
  messageBytesMax: number;
  /** The call is a session: `send` takes a frame, and the carrier makes a message of it. */
  carriesFrames: boolean;
  /** Notifies the client that its call was accepted, before the first message. */
  accept(): void;
  /**
   * False when the caller should wait for `drained`. The bytes must not change any more. The stream
   * releases `memory`, which was reserved for the message.
   */
  send(message: Uint8Array, memory?: ShareHolding): boolean;
  /** Ends the call after the messages already sent. */
  finish(status: CallStatus): void;
  /** Applies backpressure until `resume`; messages in flight may still arrive. */
  pause(): void;
  resume(): void;
}

export interface ServerStreamListener {
  /** Views of received memory: copy a small part of a message to retain it. */
  message(bytes: Buffer): void;
  /** The client sends no more messages. */
  halfClosed(): void;
  /** There is room again after `send` returned false. */
  drained(): void;
  /** The client cancelled, disconnected or sent a malformed call. Not called after `finish`. */
  failed(error: unknown): void;
}

/** How a call ended, as the client gets it. */
export interface CallStatus {
  /** The gRPC status code; 0 is success. */
  readonly code: number;
  readonly message: string;
  /** An encoded google.rpc.Status, or null. */
  readonly details: Uint8Array | null;
}

export const succeeded: CallStatus = { code: 0, message: '', details: null };
