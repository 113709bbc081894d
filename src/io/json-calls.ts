/** Calls over HTTP that send one JSON value, and get one or several, a line each. */
import { type IncomingMessage, request as requestPlain } from 'node:http';
import { request as requestSecure } from 'node:https';
import { isThemisError, messageOf, ThemisError } from '../base/index.js';
import { limits } from '../config/index.js';

export interface JsonCalls {
  /**
   * Yields the values of the response as they arrive. Throws THEMIS_UNAVAILABLE for no response or
   * an error status, and THEMIS_MESSAGE_INVALID for a line that is too long or not JSON.
   */
  post(url: URL, body: object, signal: AbortSignal): AsyncGenerator<unknown, void, undefined>;
}

export function nodeJsonCalls(): JsonCalls {
  return { post };
}

async function* post(url: URL, body: object, signal: AbortSignal) {
  const answer = await answerOf(url, body, signal);
  try {
    for await (const line of linesOf(answer)) if (line !== '') yield parsed(url, line);
  } catch (error) {
    throw isThemisError(error) ? error : unanswered(url, error);
  } finally {
    answer.destroy();
  }
}

function answerOf(url: URL, body: object, signal: AbortSignal): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    const request = url.protocol === 'https:' ? requestSecure : requestPlain;
    const options = { method: 'POST', agent: false, signal };
    const call = request(url, options, (answer) => {
      if (answer.statusCode === 200) {
        resolve(answer);
        return;
      }
      answer.destroy();
      reject(unanswered(url, `it answers with status ${answer.statusCode}`));
    });
    call.on('error', (error) => reject(unanswered(url, error)));
    // A watch alone keeps no process alive.
    call.on('socket', (socket) => socket.unref());
    call.setHeader('content-type', 'application/json');
    call.end(JSON.stringify(body));
  });
}

async function* linesOf(answer: IncomingMessage) {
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
