/**
 * The admin API of a node. A call passes these steps; the first failure is its reply:
 *
 *   route -> host and origin -> role -> query and body -> the call, within a deadline
 *
 * Calls that need a role are audited with their outcome, refusals included.
 */
import type { IncomingMessage } from 'node:http';
import { isIP, type Socket } from 'node:net';
import { rolesFor } from '../../../network/rpc/index.ts';
import type { AuditEntry } from '../../../network/security/index.ts';
import {
  errorCodes,
  escapedCharacter,
  hostPortOf,
  invalid,
  isThemisError,
  messageOf,
  type StatusName,
  steeringCharacters,
  ThemisError,
} from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { type HttpReply, readJsonBody, type Timers, within } from '../../../runtime/io/index.ts';
import { AdminJobs } from './admin-jobs.ts';
import type { AdminNode } from './admin-node.ts';
import { openApiRoute } from './open-api.ts';
import { type AdminRoute, adminRoutes } from './routes.ts';
import { shaped } from './schemas.ts';

export interface AdminCaller {
  /** Null unless the caller is identified. */
  readonly name: string | null;
  /** Throws THEMIS_UNAUTHENTICATED or THEMIS_PERMISSION_DENIED. */
  authorize(call: string): void;
}

export interface AdminApiDeps {
  readonly node: AdminNode;
  readonly timers: Timers;
  readonly callerOf: (socket: Socket) => AdminCaller;
  readonly isOwnName: (host: string) => boolean;
  readonly audit: (entry: AuditEntry) => void;
}

const routes = [...adminRoutes, openApiRoute];

const httpStatuses: Readonly<Partial<Record<StatusName, number>>> = {
  INVALID_ARGUMENT: 400,
  UNAUTHENTICATED: 401,
  PERMISSION_DENIED: 403,
  NOT_FOUND: 404,
  UNIMPLEMENTED: 404,
  RESOURCE_EXHAUSTED: 429,
  UNAVAILABLE: 503,
  DEADLINE_EXCEEDED: 503,
};

/** Valid in JSON, but escaped so that a reply cannot control a terminal or inject HTML. */
const unsafe = new RegExp(`[<>&]|${steeringCharacters}`, 'gu');

export class AdminApi {
  readonly #deps: AdminApiDeps;
  readonly #jobs: AdminJobs;
  #strangers = { sinceMs: Number.NEGATIVE_INFINITY, count: 0 };

  constructor(deps: AdminApiDeps) {
    this.#deps = deps;
    this.#jobs = new AdminJobs(deps.node);
  }

  /** Never rejects. */
  async answer(request: IncomingMessage): Promise<HttpReply> {
    const [path = '', query = ''] = (request.url ?? '').split(/\?(.*)/s);
    const route =
      routes.find((one) => one.path === path) ?? routes.find((one) => idIn(path, one) !== null);
    if (route === undefined) {
      const message = `There is no ${path}; see ${openApiRoute.path}.`;
      return errorReply(new ThemisError('THEMIS_CALL_UNKNOWN', message));
    }
    if (request.method !== route.method && !(request.method === 'HEAD' && route.method === 'GET')) {
      const reply = errorReply(
        new ThemisError('THEMIS_CALL_UNKNOWN', `${path} takes ${route.method}.`),
      );
      return { ...reply, status: 405, headers: { ...reply.headers, Allow: route.method } };
    }
    const { socket } = request;
    const from = `${socket.remoteAddress}:${socket.remotePort}`;
    const call = `${route.method} ${route.path}`;
    const caller = rolesFor(call).length === 0 ? null : this.#deps.callerOf(socket);
    let [what, outcome] = [`${route.method} ${path}`, 'OK'];
    try {
      checkSite(request, 'encrypted' in socket ? 'https' : 'http', this.#deps.isOwnName);
      caller?.authorize(call);
      const parameters = new URLSearchParams(query);
      checkNames([...parameters.keys()], Object.keys(route.query ?? {}), 'query');
      const body = await this.#inTime(readBody(request, route));
      if (Object.keys(body).length > 0) what += ` ${JSON.stringify(body)}`;
      const given = { id: idIn(path, route) ?? '', query: parameters, body };
      const context = { caller: caller?.name ?? '', node: this.#deps.node, jobs: this.#jobs };
      const answer = await this.#inTime(route.run({ ...given, ...context }));
      return jsonReply(route.method === 'POST' ? 202 : 200, shaped(route.answer, answer));
    } catch (error) {
      outcome = isThemisError(error) ? errorCodes[error.code].status : 'INTERNAL';
      return errorReply(error);
    } finally {
      if (caller !== null && (caller.name !== null || this.#hasRoomForStranger())) {
        this.#deps.audit({ who: caller.name ?? 'unknown', from, what, outcome });
      }
    }
  }

  #inTime<T>(work: Promise<T>): Promise<T> {
    return within(this.#deps.timers, limits.adminCallMs, work, () => {
      const message = `No answer within ${limits.adminCallMs} ms; see /admin/health for the cause.`;
      throw new ThemisError('THEMIS_DEADLINE_EXCEEDED', message);
    });
  }

  /** Limits the audit entries of unidentified callers per minute, so they cannot fill the disk. */
  #hasRoomForStranger(): boolean {
    const nowMs = this.#deps.node.clock.monotonicMs();
    if (nowMs - this.#strangers.sinceMs >= 60_000) this.#strangers = { sinceMs: nowMs, count: 0 };
    this.#strangers.count += 1;
    return this.#strangers.count <= limits.adminStrangersAuditedMax;
  }
}

function idIn(path: string, route: AdminRoute): string | null {
  const [start = '', end] = route.path.split('{id}');
  const id = end !== undefined && path.startsWith(start) ? path.slice(start.length) : '';
  return id === '' || id.includes('/') ? null : id;
}

/**
 * Refuses calls that a web page makes through an operator's browser: cross-origin, or under a
 * name that the page's owner points at this node (DNS rebinding). Throws THEMIS_PERMISSION_DENIED.
 */
function checkSite(
  { headers }: IncomingMessage,
  scheme: string,
  isOwnName: (host: string) => boolean,
): void {
  const { host = '', origin, 'sec-fetch-site': site = 'none' } = headers;
  const name = (hostPortOf(host) ?? hostPortOf(`${host}:0`))?.host.toLowerCase() ?? '';
  if (isIP(name) === 0 && name !== 'localhost' && !isOwnName(name)) {
    const advice = 'use its address, or a name in its certificate';
    throw denied(`The host ${JSON.stringify(host)} is no name of this node; ${advice}.`);
  }
  const isForeign = origin !== undefined && origin !== `${scheme}://${host}`;
  if (isForeign || (site !== 'none' && site !== 'same-origin')) {
    throw denied('The admin API refuses calls from the pages of other origins.');
  }
}

/** An empty body counts as `{}`. Throws THEMIS_REQUEST_TOO_LARGE and THEMIS_CONFIG_INVALID. */
async function readBody(
  request: IncomingMessage,
  route: AdminRoute,
): Promise<Record<string, unknown>> {
  const body = await readJsonBody(request, {
    bytesMax: limits.adminBodyBytesMax,
    tooLarge: 'THEMIS_REQUEST_TOO_LARGE',
    invalid: 'THEMIS_CONFIG_INVALID',
  });
  checkNames(Object.keys(body), Object.keys(route.body?.properties ?? {}), 'body');
  return body;
}

/** Throws THEMIS_CONFIG_INVALID for a name that the call does not take. */
function checkNames(given: readonly string[], known: readonly string[], where: string): void {
  const unknown = given.find((name) => !known.includes(name));
  if (unknown === undefined) return;
  const message = `${JSON.stringify(unknown)} in the ${where} is unknown; this call takes ${known.join(', ') || 'nothing'} there.`;
  throw invalid(message);
}

function denied(message: string): ThemisError {
  return new ThemisError('THEMIS_PERMISSION_DENIED', message);
}

function errorReply(error: unknown): HttpReply {
  const code = isThemisError(error) ? error.code : 'THEMIS_ASSERTION';
  const status = code === 'THEMIS_REQUEST_TOO_LARGE' ? 413 : httpStatuses[errorCodes[code].status];
  return jsonReply(status ?? 500, { success: false, error: { code, message: messageOf(error) } });
}

function jsonReply(status: number, value: unknown): HttpReply {
  const body = JSON.stringify(value).replace(unsafe, escapedCharacter);
  const headers = { 'Cache-Control': 'no-store', 'X-Content-Type-Options': 'nosniff' };
  return { status, type: 'application/json', body: `${body}\n`, headers };
}
