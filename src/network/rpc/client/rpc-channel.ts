/**
 * A channel to one peer. Each open call has a connection of its own; a few idle ones are kept for
 * the next calls. The peer's errors are thrown as ThemisError.
 */

import { Waiters } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { FramePort } from '../../../runtime/io/index.ts';
import type { ClientTls } from '../credentials.ts';
import { ShardingServiceDefinition } from '../generated/themis/v1/sharding.ts';
import { timeoutText } from '../server/grpc-timeout.ts';
import type { ServedMethodDefinition, ServiceDefinition } from '../server/method.ts';
import { relayedHeader, startHeader } from '../server-stream.ts';
import { ClientCall, unreadable } from './client-call.ts';
import type { ClientConnection } from './client-connection.ts';
import { Connector, type ConnectorOptions } from './connector.ts';
import type { Dial } from './dial.ts';

export interface RpcChannelOptions extends ConnectorOptions {
  /** Returns a new object after certificates or revocations have changed; null for plaintext. */
  readonly tls: () => ClientTls | null;
  readonly keepsRefused: boolean;
}

export interface CallOptions {
  /** The caller's remaining time. */
  readonly timeoutMs: number;
  /** Start the timeout only once connected, and extend it by the link's round-trip time. */
  readonly followsLink?: boolean;
  /** Keep connecting after this call has timed out, so that the next call finds a connection. */
  readonly keepsConnecting?: boolean;
  /** Cancels the call. */
  readonly signal?: AbortSignal | undefined;
  readonly traceparent?: string | undefined;
}

/** Connections that were made with the same certificates, since the channel was last closed. */
interface ConnectionSet {
  readonly tls: ClientTls | null;
  readonly idle: Set<ClientConnection>;
}

interface LongCallOptions {
  /** Identifies the calling node's process. */
  readonly start?: string | undefined;
  /** The port takes frames or packets, and sends each at once as the only part of a message. */
  readonly carriesFrames?: boolean;
  readonly onOpen?: () => void;
}

export class RpcChannel {
  readonly #options: RpcChannelOptions;
  #current: ConnectionSet | null = null;
  readonly #connecting = new Set<Connector>();
  /**
   * IP addresses that accepted a connection and then failed, oldest first. The kernel of a hung
   * process still accepts, so a name with several nodes would always lead to that process.
   */
  #avoided: readonly string[] = [];
  #roundTripMs = 0;

  constructor(options: RpcChannelOptions) {
    this.#options = options;
  }

  get address(): string {
    return this.#options.address;
  }

  /** Estimated from the longest step of the latest connect; 0 on a fast link. */
  get roundTripMs(): number {
    return this.#roundTripMs;
  }

  /** One request, one answer. */
  async call<Request, Response>(
    service: ServiceDefinition,
    method: ServedMethodDefinition<Request, Response>,
    request: Request,
    options: CallOptions,
  ): Promise<Response> {
    let only: Uint8Array | undefined;
    // The status follows the answer.
    for await (const answer of this.#ask(service, method, request, options)) {
      if (only !== undefined) throw unreadable('more than one message came');
      only = answer;
    }
    if (only === undefined) throw unreadable('no message came');
    return decoded(method, only);
  }

  /** One request, any number of answers; leaving the loop cancels the call. */
  async *list<Request, Response>(
    service: ServiceDefinition,
    method: ServedMethodDefinition<Request, Response>,
    request: Request,
    options: CallOptions,
  ): AsyncGenerator<Response> {
    for await (const answer of this.#ask(service, method, request, options)) {
      yield decoded(method, answer);
    }
  }

  /** Opens a session, which carries frames. It ends with an error if the peer is unreachable. */
  openSession(start?: string, relayed?: string): FramePort {
    const { fullName, methods } = ShardingServiceDefinition;
    const path = `/${fullName}/${methods.session.name}`;
    const call = new ClientCall(
      { ':path': path, [startHeader]: start, [relayedHeader]: relayed },
      true,
    );
    this.#begin(call);
    return call;
  }

  /** Opens a bidirectional stream of messages. */
  openStream(
    service: ServiceDefinition,
    { name }: { readonly name: string },
    { start, carriesFrames, onOpen }: LongCallOptions = {},
  ): FramePort {
    const headers = { ':path': `/${service.fullName}/${name}`, [startHeader]: start };
    const call = new ClientCall(headers, carriesFrames);
    if (onOpen !== undefined) call.accepted = onOpen;
    this.#begin(call);
    return call;
  }

  /** Closes the connections after the calls in flight. */
  close(): void {
    const idle = [...(this.#current?.idle ?? [])];
    this.#current = null;
    for (const connection of idle) connection.close();
  }

  /** Like `close`, and also fails calls that are still connecting, which would delay the exit. */
  end(): void {
    this.close();
    for (const connector of [...this.#connecting]) connector.giveUp('the client was closed');
  }

  #ask<Request>(
    service: ServiceDefinition,
    { name, requestType }: ServedMethodDefinition<Request, unknown>,
    request: Request,
    options: CallOptions,
  ): AsyncGenerator<Uint8Array> {
    const timeoutMs = Math.max(0, Math.ceil(options.timeoutMs));
    const call = new ClientCall({
      ':path': `/${service.fullName}/${name}`,
      'grpc-timeout': timeoutText(timeoutMs),
      traceparent: options.traceparent,
    });
    call.send(requestType.encode(request).finish());
    call.end();
    const [{ timers }, { followsLink = false }] = [this.#options, options];
    if (followsLink) call.began = () => call.expireAfter(timeoutMs + this.#roundTripMs, timers);
    this.#begin(call);
    if (options.keepsConnecting === true) call.abandoned = () => undefined;
    if (!followsLink) call.expireAfter(timeoutMs, timers);
    return answersOf(call, options.signal);
  }

  #begin(call: ClientCall): void {
    const tls = this.#options.tls();
    if (this.#current?.tls !== tls) this.close();
    this.#current ??= { tls, idle: new Set() };
    const current = this.#current;
    const { idle } = current;
    for (const connection of idle) {
      idle.delete(connection);
      call.beginOn(connection);
      return;
    }
    const dial: Dial = (address, one) => this.#options.dial(address, one, this.#avoided);
    let measuredMs: number | null = null;
    const connector = new Connector({ ...this.#options, dial }, tls, {
      // Only raise the estimate until connected: a port forwarder answers the first step itself.
      measured: (stepMs) => {
        measuredMs = Math.min(stepMs, limits.rpcKeepaliveMs);
        this.#roundTripMs = Math.max(this.#roundTripMs, measuredMs);
      },
      free: (connection, isRefused) => {
        this.#roundTripMs = measuredMs ?? this.#roundTripMs;
        measuredMs = null;
        this.#connecting.delete(connector);
        if (isRefused && !this.#options.keepsRefused) return connection.close();
        if (call.beginOn(connection)) return;
        if (this.#current === current && idle.size < limits.rpcIdleMax) idle.add(connection);
        else connection.close();
      },
      closed: (connection, cause) => {
        idle.delete(connection);
        // Close the idle connections too: they rarely send heartbeats, and have probably failed.
        if (cause !== null) for (const other of [...idle]) other.close();
      },
      failed: (error, reached) => {
        if (reached !== undefined) this.#avoid(reached);
        this.#connecting.delete(connector);
        call.finish(error);
      },
    });
    this.#connecting.add(connector);
    call.abandoned = () => connector.giveUp(null);
  }

  #avoid(ip: string): void {
    this.#avoided = [...this.#avoided.filter((one) => one !== ip), ip].slice(-limits.endpointsMax);
  }
}

/**
 * The responses of a call, in order. The connection is paused until the caller reads them.
 *
 * Begin the loop in the tick that made the call. It throws the call's error. Leaving the loop
 * cancels the call, and so does the signal.
 */
async function* answersOf(
  call: ClientCall,
  signal: AbortSignal | undefined,
): AsyncGenerator<Uint8Array> {
  const waiting: Uint8Array[] = [];
  const changes = new Waiters();
  /** Undefined while the call is open, and null once it has succeeded. */
  let failure: Error | null | undefined;
  call.listener = {
    received: (answer) => {
      waiting.push(answer);
      call.pause();
      changes.wake();
    },
    drained: () => undefined,
    ended: (error) => {
      failure = error;
      changes.wake();
    },
  };
  const cancel = (): void => call.cancel();
  signal?.addEventListener('abort', cancel);
  if (signal?.aborted) cancel();
  try {
    for (;;) {
      const answer = waiting.shift();
      if (answer !== undefined) yield answer;
      else if (failure === null) return;
      else if (failure !== undefined) throw failure;
      else {
        const changed = changes.wait();
        call.resume();
        await changed;
      }
    }
  } finally {
    signal?.removeEventListener('abort', cancel);
    cancel();
  }
}

function decoded<Response>(
  { responseType }: ServedMethodDefinition<unknown, Response>,
  answer: Uint8Array,
): Response {
  try {
    return responseType.decode(answer);
  } catch (error) {
    throw unreadable(error);
  }
}
