/**
 * A channel to one peer: one connection, opened on demand and reopened after a loss. The peer's
 * errors are thrown as ThemisError.
 */
import { ThemisError } from '../../base/index.js';
import type { FramePort, Timers } from '../../io/index.js';
import { type Certificates, type ClientTls, followRevocations } from '../credentials.js';
import { FrameMessages } from '../frame-messages.js';
import { HealthDefinition } from '../generated/grpc/health/v1/health.js';
import { ShardingServiceDefinition } from '../generated/themis/v1/sharding.js';
import { Http2ClientConnection } from '../http2/http2-client-connection.js';
import type { ClientStreamListener, Http2ClientStream } from '../http2/http2-client-stream.js';
import { unreadable } from '../http2/response-status.js';
import type { ServiceDefinition } from '../server/method.js';
import { Answers } from './answers.js';
import { ClientPort } from './client-port.js';
import type { Dial } from './dial.js';

export interface RpcChannelOptions {
  /** host:port. */
  readonly address: string;
  /** Null: plaintext. */
  readonly certificates: Certificates | null;
  /** Another object after certificates or revocations changed; null for plaintext. */
  readonly tls: () => ClientTls | null;
  readonly timers: Timers;
  readonly dial: Dial;
}

export interface CallOptions {
  /** The caller's remaining time. */
  readonly timeoutMs: number;
  /** Cancels the call. */
  readonly signal?: AbortSignal | undefined;
  readonly traceparent?: string | undefined;
}

interface MethodDefinition<Request, Response> {
  readonly name: string;
  readonly requestType: { encode(message: Request): { finish(): Uint8Array } };
  readonly responseType: { decode(bytes: Uint8Array): Response };
}

interface Current {
  readonly connection: Http2ClientConnection;
  readonly tls: ClientTls | null;
}

export class RpcChannel {
  readonly #options: RpcChannelOptions;
  #current: Current | null = null;

  constructor(options: RpcChannelOptions) {
    this.#options = options;
  }

  get address(): string {
    return this.#options.address;
  }

  /** One request, one answer. */
  async call<Request, Response>(
    service: ServiceDefinition,
    method: MethodDefinition<Request, Response>,
    request: Request,
    options: CallOptions,
  ): Promise<Response> {
    const answers = this.#ask(service, method, request, options);
    const end = cancelledBy(options.signal, answers);
    try {
      const answer = await answers.next();
      // The status follows the answer.
      if (answer === null || (await answers.next()) !== null) {
        throw unreadable(`${answer === null ? 'no message' : 'more than one message'} came`);
      }
      return decoded(method, answer);
    } finally {
      end();
    }
  }

  /** One request, any number of answers; leaving the loop cancels the call. */
  async *list<Request, Response>(
    service: ServiceDefinition,
    method: MethodDefinition<Request, Response>,
    request: Request,
    options: CallOptions,
  ): AsyncGenerator<Response> {
    const answers = this.#ask(service, method, request, options);
    const end = cancelledBy(options.signal, answers);
    try {
      for (let next = await answers.next(); next !== null; next = await answers.next()) {
        yield decoded(method, next);
      }
    } finally {
      end();
    }
  }

  /** A connection for frames. It ends with an error when the peer cannot be reached. */
  openSession(): FramePort {
    const { methods } = ShardingServiceDefinition;
    return new FrameMessages(this.openStream(ShardingServiceDefinition, methods.session));
  }

  /** A call that carries encoded messages both ways. `start`: of the node that calls. */
  openStream(
    service: ServiceDefinition,
    { name }: { readonly name: string },
    start?: string,
    onOpen = (): void => undefined,
  ): FramePort {
    const path = `/${service.fullName}/${name}`;
    return new ClientPort((listener) => this.#open(path, listener, { start }), onOpen);
  }

  /** Resolves when the peer answers. */
  async check(timeoutMs: number): Promise<void> {
    await this.call(
      HealthDefinition,
      HealthDefinition.methods.check,
      { service: '' },
      { timeoutMs },
    );
  }

  /** Closes the connection after the calls in flight. */
  close(): void {
    this.#current?.connection.retire();
  }

  #ask<Request>(
    service: ServiceDefinition,
    { name, requestType }: Pick<MethodDefinition<Request, unknown>, 'name' | 'requestType'>,
    request: Request,
    options: CallOptions,
  ): Answers {
    return new Answers((listener) => {
      const stream = this.#open(`/${service.fullName}/${name}`, listener, options);
      stream.send(requestType.encode(request).finish());
      stream.close();
      return stream;
    });
  }

  #open(
    path: string,
    listener: ClientStreamListener,
    options: Partial<CallOptions> & { readonly start?: string | undefined },
  ): Http2ClientStream {
    const { address: authority, timers } = this.#options;
    const { connection, tls } = this.#connect();
    const { traceparent, start } = options;
    const timeoutMs =
      options.timeoutMs === undefined ? null : Math.max(0, Math.ceil(options.timeoutMs));
    const request = { isEncrypted: tls !== null, authority, path, timeoutMs, traceparent, start };
    const stream = connection.open(request, listener);
    if (timeoutMs !== null) stream.expireAfter(timeoutMs, timers);
    return stream;
  }

  #connect(): Current {
    const { address, certificates, timers, dial } = this.#options;
    const tls = this.#options.tls();
    if (this.#current !== null && this.#current.tls !== tls) this.close();
    if (this.#current !== null) return this.#current;
    const socket = dial(address, tls);
    const connection = new Http2ClientConnection(socket, {
      address,
      timers,
      onRetired: () => {
        if (this.#current?.connection === connection) this.#current = null;
      },
    });
    if (certificates !== null) {
      const unfollow = followRevocations(certificates, [connection], () => {
        socket.destroy(new ThemisError('THEMIS_UNAUTHENTICATED', 'its certificate is revoked'));
      });
      socket.once('close', unfollow);
    }
    this.#current = { connection, tls };
    return this.#current;
  }
}

/** Cancels a call when the signal fires, or when the returned function is called. */
function cancelledBy(signal: AbortSignal | undefined, answers: Answers): () => void {
  const cancel = (): void => answers.cancel();
  signal?.addEventListener('abort', cancel);
  if (signal?.aborted) cancel();
  return () => {
    signal?.removeEventListener('abort', cancel);
    cancel();
  };
}

function decoded<Response>(
  { responseType }: Pick<MethodDefinition<never, Response>, 'responseType'>,
  answer: Buffer,
): Response {
  try {
    return responseType.decode(answer);
  } catch (error) {
    throw unreadable(error);
  }
}
