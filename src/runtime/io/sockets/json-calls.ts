/** Calls over HTTP that send one JSON value, and get one or several, a line each. */
import { type IncomingMessage, request as requestPlain } from 'node:http';
import { request as requestSecure } from 'node:https';
import type { SecureContext } from 'node:tls';
import { isThemisError, messageOf, ThemisError } from '../../base/index.ts';
import { limits } from '../../config/index.ts';

export interface JsonAccess {
  /** Sent as the header Authorization. */
  readonly token?: string | undefined;
  /** For https. Default: the CAs of the system, and no certificate. */
  readonly secureContext?: SecureContext | undefined;
}

export interface JsonCalls {
  /**
   * Yields the values of the response as they arrive. Throws THEMIS_CONFIG_INVALID if the server
   * refuses the caller, THEMIS_UNAVAILABLE for no response or another error status, and
   * THEMIS_MESSAGE_INVALID for a line that is too long or not JSON. The cause of a refusal has
   * the `code` of the response's body, as a string.
   */
  post(
    url: URL,
    body: object,
    signal: AbortSignal,
    access?: JsonAccess,
  ): AsyncGenerator<unknown, void, undefined>;
}

/** Statuses that a retry does not change. etcd answers a wrong password with 400. */
const refusals: ReadonlySet<number | undefined> = new Set([400, 401, 403, 412]);
const reasonCharactersMax = 200;

export function nodeJsonCalls(): JsonCalls {
  return { post };
}

async function* post(url: URL, body: object, signal: AbortSignal, access: JsonAccess = {}) {
  const answer = await answerOf(url, body, signal, access);
  try {
    if (answer.statusCode !== 200) throw await statusError(url, answer);
    for await (const line of linesOf(answer)) if (line !== '') yield parsed(url, line);
  } catch (error) {
    throw isThemisError(error) ? error : unanswered(url, error);
  } finally {
    answer.destroy();
  }
}

function answerOf(
  url: URL,
  body: object,
  signal: AbortSignal,
  { token, secureContext }: JsonAccess,
): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    const request = url.protocol === 'https:' ? requestSecure : requestPlain;
    const options = {
      method: 'POST',
      agent: false,
      signal,
      ...(secureContext && { secureContext }),
    };
    const call = request(url, options, resolve);
    call.on('error', (error) => reject(unanswered(url, error)));
    // A watch alone keeps no process alive.
    call.on('socket', (socket) => socket.unref());
    call.setHeader('content-type', 'application/json');
    if (token !== undefined) call.setHeader('authorization', token);
    call.end(JSON.stringify(body));
  });
}

async function statusError(url: URL, answer: IncomingMessage): Promise<ThemisError> {
  const status = `it answers with status ${answer.statusCode}`;
  const { value: line = '' } = await linesOf(answer).next();
  const reason = /"message":\s*"([^"]*)"/.exec(line)?.[1] ?? line;
  const quoted = JSON.stringify(reason.slice(0, reasonCharactersMax));
  if (!refusals.has(answer.statusCode)) {
    return unanswered(url, reason === '' ? status : `${status}, ${quoted}`);
  }
  const message = `${url.host}: ${status}, ${quoted}. Check the user, its rights and the certificate.`;
  const [, code] = /"code":\s*(\d+)/.exec(line) ?? [];
  return new ThemisError('THEMIS_CONFIG_INVALID', message, { code });
}

async function* linesOf(answer: IncomingMessage): AsyncGenerator<string, undefined> {
  answer.setEncoding('utf8');
  let line = '';
  for await (const chunk of answer as AsyncIterable<string>) {
    const [rest = '', ...further] = chunk.split('\n');
    line += rest;
    for (const next of further) {
      yield line;
      line = next;
    }
    if (line.length > limits.jsonLineMax) {
      const message = `A line of more than ${limits.jsonLineMax} characters came.`;
      throw new ThemisError('THEMIS_MESSAGE_INVALID', message);
    }
  }
  yield line;
}

function parsed(url: URL, line: string): unknown {
  try {
    return JSON.parse(line);
  } catch (error) {
    throw new ThemisError('THEMIS_MESSAGE_INVALID', `${url.host} answers no JSON.`, error);
  }
}

function unanswered(url: URL, cause: unknown): ThemisError {
  return new ThemisError('THEMIS_UNAVAILABLE', `${url.host}: ${messageOf(cause)}`, cause);
}
