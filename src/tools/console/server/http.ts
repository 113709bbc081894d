/** The console's HTTP server on loopback: it refuses foreign requests, and bounds the others. */

import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import {
  type ErrorCode,
  errorCodes,
  isThemisError,
  messageOf,
  type StatusName,
  ThemisError,
  usageError,
} from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { listen, readJsonBody } from '../../../runtime/io/index.ts';
import { failureOf } from './failure.ts';

export interface ConsoleRequest {
  readonly method: string;
  readonly path: string;
  readonly query: URLSearchParams;
  /** Empty without an `Authorization` header. */
  readonly bearer: string;
  /** Reads the body. Throws THEMIS_VALUE_TOO_LARGE or THEMIS_USAGE. */
  json(): Promise<Readonly<Record<string, unknown>>>;
}

export interface ConsoleReply {
  readonly type: string;
  readonly body: string | Uint8Array;
}

type ConsoleHandler = (request: ConsoleRequest) => Promise<ConsoleReply>;

const host = '127.0.0.1';
/** Any port, so that an SSH tunnel works. DNS rebinding fails, since it sends its own host name. */
const loopbackHost = /^(?:127\.0\.0\.1|localhost|\[::1\])(?::\d{1,5})?$/i;

const policy = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "img-src 'self'",
  "connect-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
  "require-trusted-types-for 'script'",
  "trusted-types 'none'",
];

const commonHeaders = {
  'Content-Security-Policy': policy.join('; '),
  'Cross-Origin-Opener-Policy': 'same-origin',
  'Cross-Origin-Resource-Policy': 'same-origin',
  'X-Content-Type-Options': 'nosniff',
  'Referrer-Policy': 'no-referrer',
  'Cache-Control': 'no-store',
};

const httpStatuses: Partial<Record<StatusName | ErrorCode, number>> = {
  INVALID_ARGUMENT: 400,
  UNAUTHENTICATED: 401,
  PERMISSION_DENIED: 403,
  NOT_FOUND: 404,
  FAILED_PRECONDITION: 409,
  THEMIS_VALUE_TOO_LARGE: 413,
  UNAVAILABLE: 503,
  DEADLINE_EXCEEDED: 504,
};

export function jsonReply(value: unknown): ConsoleReply {
  return { type: 'application/json; charset=utf-8', body: JSON.stringify(value) };
}

/** Port 0 lets the system choose. Throws THEMIS_PORT_UNAVAILABLE. */
export async function listenOnLoopback(port: number, handle: ConsoleHandler) {
  const server = createServer({
    maxHeaderSize: limits.consoleHeadBytesMax,
    headersTimeout: limits.consoleClientMs,
    requestTimeout: limits.consoleClientMs,
    connectionsCheckingInterval: limits.consoleClientMs,
  });
  server.maxConnections = limits.consoleConnectionsMax;
  server.on('request', (request, response) => void respond(handle, request, response));
  await listen(server, { host, port }).catch((error: unknown) => {
    const message = `The console cannot listen on ${host}:${port} (${messageOf(error)}); choose another --port, or none.`;
    throw new ThemisError('THEMIS_PORT_UNAVAILABLE', message, error);
  });
  return {
    origin: `http://${host}:${(server.address() as AddressInfo).port}`,
    async close() {
      const closed = once(server.close(), 'close');
      server.closeAllConnections();
      await closed;
    },
  };
}

async function respond(
  handle: ConsoleHandler,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const send = (status: number, { type, body }: ConsoleReply): void => {
    const own = { 'Content-Type': type, 'Content-Length': Buffer.byteLength(body) };
    response.writeHead(status, { ...commonHeaders, ...own }).end(body);
  };
  try {
    send(200, await handle(checked(request)));
  } catch (error) {
    const code = isThemisError(error) ? error.code : null;
    const status = code && (httpStatuses[code] ?? httpStatuses[errorCodes[code].status]);
    // The rest of a refused body is not read.
    response.shouldKeepAlive &&= request.complete;
    send(status ?? 500, jsonReply({ error: failureOf(error) }));
  }
}

/** Throws THEMIS_PERMISSION_DENIED for another host name or origin. */
function checked(request: IncomingMessage): ConsoleRequest {
  const { method = '', url = '', headers } = request;
  if (!loopbackHost.test(headers.host ?? '')) {
    const message = 'The console answers only under the names 127.0.0.1 and localhost.';
    throw new ThemisError('THEMIS_PERMISSION_DENIED', message);
  }
  const [path = '', ...query] = url.split('?');
  const { origin = `http://${headers.host}`, 'sec-fetch-site': site = 'none' } = headers;
  // A link on another site, such as a terminal in a browser, may lead to the empty page.
  const isLink = path === '/' && headers['sec-fetch-dest'] === 'document';
  const isOwnSite = site === 'same-origin' || site === 'none' || isLink;
  if (origin !== `http://${headers.host}` || !isOwnSite) {
    const message = 'The console refuses requests from other origins.';
    throw new ThemisError('THEMIS_PERMISSION_DENIED', message);
  }
  return {
    method,
    path,
    query: new URLSearchParams(query.join('?')),
    bearer: /^Bearer (\S+)$/.exec(headers.authorization ?? '')?.[1] ?? '',
    json: () => jsonOf(request),
  };
}

async function jsonOf(request: IncomingMessage): Promise<Record<string, unknown>> {
  if (!/^application\/json\b/i.test(request.headers['content-type'] ?? '')) {
    throw usageError('The body must have the type application/json.');
  }
  const bytesMax = limits.consoleBodyBytesMax;
  return readJsonBody(request, {
    bytesMax,
    tooLarge: 'THEMIS_VALUE_TOO_LARGE',
    invalid: 'THEMIS_USAGE',
  });
}
