/**
 * A small HTTP server for operators: a few pages that programs poll with GET, without
 * authentication. Connections, headers and waiting are bounded; it keeps no process alive.
 */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { codeOf, messageOf, must, ThemisError } from '../base/index.js';
import { limits } from '../config/index.js';

export interface HttpReply {
  readonly status: number;
  readonly body: string;
  /** Default: plain text. */
  readonly type?: string;
}

/** Pages by path. */
export type HttpPages = Readonly<Record<string, (query: URLSearchParams) => Promise<HttpReply>>>;

export interface HttpServer {
  readonly host: string;
  readonly port: number;
  /** Answers the pending requests, and resolves when the port is free again. */
  close(): Promise<void>;
}

const plainText = 'text/plain; charset=utf-8';

/**
 * Port 0 lets the system choose. Throws THEMIS_PORT_UNAVAILABLE when the port is taken, not
 * permitted, or the host is not ours.
 */
export async function serveHttpPages(
  host: string,
  port: number,
  pages: HttpPages,
): Promise<HttpServer> {
  const server = createServer({
    headersTimeout: limits.metricClientMs,
    requestTimeout: limits.metricClientMs,
    keepAliveTimeout: limits.metricClientMs,
    connectionsCheckingInterval: limits.metricClientMs,
  });
  server.maxConnections = limits.metricConnectionsMax;
  server.setTimeout(limits.metricClientMs);
  const silent = new Set<Socket>();
  server.on('connection', (socket) => {
    silent.add(socket);
    socket.once('close', () => silent.delete(socket));
  });
  server.on('request', (request, response) => {
    silent.delete(request.socket);
    void answer(pages, request, response);
  });
  await listen(server, host, port);
  server.unref();
  const address = must(server.address(), 'a listening server has an address');
  let closing: Promise<void> | null = null;
  const close = (): Promise<void> => {
    closing ??= closed(server, silent);
    return closing;
  };
  return { host, port: typeof address === 'string' ? port : address.port, close };
}

function listen(server: Server, host: string, port: number): Promise<void> {
  return new Promise((resolve, reject) => {
    // Never removed: a later error of accept(2) must not end the process.
    server.on('error', (error) => reject(unavailable(host, port, error)));
    server.listen(port, host, resolve);
  });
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
function closed(server: Server, silent: Iterable<Socket>): Promise<void> {
  return new Promise((resolve, reject) => {
    server.close((error) => (error === undefined ? resolve() : reject(error)));
    for (const socket of silent) socket.destroy();
  });
}

async function answer(
  pages: HttpPages,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  // One answer a connection: polls are seconds apart, and closing has nothing to wait for.
  response.shouldKeepAlive = false;
  try {
    const { status, type = plainText, body } = await reply(pages, request);
    if (status === 405) response.setHeader('Allow', 'GET, HEAD');
    response.writeHead(status, { 'Content-Type': type, 'Content-Length': Buffer.byteLength(body) });
    response.end(request.method === 'HEAD' ? undefined : body);
  } catch (error) {
    const body = `This page could not be made: ${messageOf(error)}\n`;
    response.writeHead(500, { 'Content-Type': plainText }).end(body);
  }
}

async function reply(pages: HttpPages, { method, url = '' }: IncomingMessage): Promise<HttpReply> {
  if (method !== 'GET' && method !== 'HEAD') return { status: 405, body: 'Use GET.\n' };
  const [path = '', query = ''] = url.split('?', 2);
  if (Object.hasOwn(pages, path)) {
    return must(pages[path], 'an own page')(new URLSearchParams(query));
  }
  return { status: 404, body: `Not here. There are ${Object.keys(pages).join(', ')}.\n` };
}
