/** Checks a request to the admin API: where it comes from, its query and its body. */

import type { IncomingMessage } from 'node:http';
import { isIP } from 'node:net';
import { hostPortOf, invalid, ThemisError } from '../../../runtime/base/index.js';
import { limits } from '../../../runtime/config/index.js';
import { readJsonBody } from '../../../runtime/io/index.js';
import type { AdminRoute } from './routes.js';

/**
 * Refuses calls that a web page makes through an operator's browser: cross-origin, or under a
 * name that the page's owner points at this node (DNS rebinding). Throws THEMIS_PERMISSION_DENIED.
 */
export function checkSite(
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

/** Throws THEMIS_CONFIG_INVALID for a parameter that the call does not take. */
export function checkQuery(query: URLSearchParams, route: AdminRoute): void {
  checkNames([...query.keys()], Object.keys(route.query ?? {}), 'query');
}

/** An empty body counts as `{}`. Throws THEMIS_REQUEST_TOO_LARGE and THEMIS_CONFIG_INVALID. */
export async function readBody(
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

function checkNames(given: readonly string[], known: readonly string[], where: string): void {
  const unknown = given.find((name) => !known.includes(name));
  if (unknown === undefined) return;
  const message = `${JSON.stringify(unknown)} in the ${where} is unknown; this call takes ${known.join(', ') || 'nothing'} there.`;
  throw invalid(message);
}

function denied(message: string): ThemisError {
  return new ThemisError('THEMIS_PERMISSION_DENIED', message);
}
