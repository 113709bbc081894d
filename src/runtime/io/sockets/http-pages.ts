/**
 * A small HTTP server for operators: a few pages that programs poll with GET, without
 * authentication, and an optional API that may use TLS on the same port. Connections, headers and
 * waiting are bounded; it keeps no process alive.
 */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { codeOf, messageOf, must, ThemisError } from '../../base/index.ts';
import { limits } from '../../config/index.ts';
import { connectionBounds } from './connection-bounds.ts';
import { listen } from './listen.ts';
import { SilentSockets } from './silent-sockets.ts';

export interface HttpReply {
  readonly status: number;
  readonly body: string;
  /** Default: plain text. */
  readonly type?: string;
  readonly headers?: Readonly<Record<string, string>>;
}

/** Pages by path. */
export type HttpPages = Readonly<Record<string, (query: URLSearchParams) => Promise<HttpReply>>>;

export interface HttpApi {
  answer(request: IncomingMessage): Promise<HttpReply>;
  /** Returns a function that ends TLS for a connection, and calls `secured`. Null: no TLS. */
  readonly secure: ((secured: (socket: Socket) => void) => (socket: Socket) => void) | null;
}

export interface HttpServer {
  readonly host: string;
  readonly port: number;
  /** From now on, the API answers the paths under /admin. */
  mount(api: HttpApi): void;
  /** Answers the pending requests, and resolves when the port is free again. */
  close(): Promise<void>;
}

/** The type of a TLS record that carries a handshake; no HTTP method begins with it. */
const tlsHandshake = 22;
const plainText = 'text/plain; charset=utf-8';

const notYet: HttpReply = {
  status: 503,
  type: 'application/json',
  body: '{"success":false,"error":{"code":"THEMIS_UNAVAILABLE","message":"The node is starting."}}\n',
};

/**
 * Port 0 lets the system choose. Throws THEMIS_PORT_UNAVAILABLE when the port is taken, not
 * permitted, or the host is not ours. `awaitsApi`: paths under /admin answer 503 until `mount`.
 */
export async function serveHttpPages(
  host: string,
  port: number,
  pages: HttpPages,
  { awaitsApi = false } = {},
): Promise<HttpServer> {
  const server = createServer({
    headersTimeout: limits.metricClientMs,
    requestTimeout: limits.metricClientMs,
    keepAliveTimeout: limits.metricClientMs,
    connectionsCheckingInterval: limits.metricClientMs,
  });
  server.setTimeout(limits.metricClientMs);
  // Otherwise Node.js drops the answer to a client that has ended its side, as `nc -N` does.
  Object.assign(server, { httpAllowHalfOpen: true });
  let api: HttpApi | null = null;
  const connections = new Connections(server);
  const mount = (mounted: HttpApi): void => {
    api = mounted;
    connections.secure = mounted.secure?.((socket) => connections.serve(socket)) ?? null;
  };
  server.on('request', (request, response) => {
    connections.silent.heard(request.socket);
    const isOfApi = /^\/admin(?:[/?]|$)/.test(request.url ?? '');
    void answer(
      () => (isOfApi && api ? api.answer(request) : reply(pages, request, isOfApi && awaitsApi)),
      request,
      response,
    );
  });
  await listen(server, { host, port }).catch((error: Error) => {
    throw unavailable(host, port, error);
  });
  server.unref();
  const address = must(server.address(), 'a listening server has an address');
  let closing: Promise<void> | null = null;
  const close = (): Promise<void> => {
    closing ??= closed(server, connections.silent);
    return closing;
  };
  return { host, port: typeof address === 'string' ? port : address.port, mount, close };
}

/** Hands each connection to HTTP, at once or after its TLS handshake. */
class Connections {
  /** Connections that have sent no request yet. */
  readonly silent = new SilentSockets(connectionBounds().http);
  secure: ((socket: Socket) => void) | null = null;
  readonly serve: (socket: Socket) => void;

  constructor(server: Server) {
    const listeners = server.listeners('connection');
    this.serve = (socket) => {
      for (const listener of listeners) listener.call(server, socket);
    };
    server.removeAllListeners('connection');
    server.on('connection', (socket) => this.#accept(socket));
  }

  #accept(socket: Socket): void {
    const { secure } = this;
    // Idle connections must not lock out a probe. If none is idle, the newest one is closed.
    this.silent.add(socket);
    if (socket.destroyed) return;
    if (secure === null) this.serve(socket);
    else this.#choose(socket, secure);
  }

  #choose(socket: Socket, secure: (socket: Socket) => void): void {
    const drop = (): void => void socket.destroy();
    socket.on('error', drop).setTimeout(limits.metricClientMs, drop);
    socket.once('readable', () => {
      const bytes: Buffer | null = socket.read();
      if (bytes === null) return drop();
      socket.setTimeout(0, drop).unshift(bytes);
      if (bytes[0] === tlsHandshake) secure(socket);
      else this.serve(socket);
    });
  }
}

function unavailable(host: string, port: number, error: Error): ThemisError {
  const isTaken = codeOf(error) === 'EADDRINUSE';
  const what = isTaken
    ? 'is in use by another process'
    : `cannot be listened on (${error.message})`;
  const message = `HTTP port ${host}:${port} ${what}; choose another port or host, or none.`;
  return new ThemisError('THEMIS_PORT_UNAVAILABLE', message, error);
}

/** Ends connections without a request at once; the others get their answer. */
function closed(server: Server, silent: SilentSockets): Promise<void> {
  return new Promise((resolve, reject) => {
    server.close((error) => (error === undefined ? resolve() : reject(error)));
    silent.destroyAll();
  });
}

async function answer(
  make: () => Promise<HttpReply>,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  // One answer a connection: polls are seconds apart, and closing has nothing to wait for.
  response.shouldKeepAlive = false;
  try {
    const { status, type = plainText, body, headers } = await make();
    response.writeHead(status, {
      ...headers,
      'Content-Type': type,
      'Content-Length': Buffer.byteLength(body),
    });
    response.end(request.method === 'HEAD' ? undefined : body);
  } catch (error) {
    const body = `This page could not be made: ${messageOf(error)}\n`;
    response.writeHead(500, { 'Content-Type': plainText }).end(body);
  }
}

async function reply(
  pages: HttpPages,
  { method, url = '' }: IncomingMessage,
  isEarly: boolean,
): Promise<HttpReply> {
  if (isEarly) return notYet;
  if (method !== 'GET' && method !== 'HEAD')
    return { status: 405, body: 'Use GET.\n', headers: { Allow: 'GET, HEAD' } };
  const [path = '', query = ''] = url.split('?', 2);
  if (Object.hasOwn(pages, path)) {
    return must(pages[path], 'an own page')(new URLSearchParams(query));
  }
  return { status: 404, body: `Not here. There are ${Object.keys(pages).join(', ')}.\n` };
}
