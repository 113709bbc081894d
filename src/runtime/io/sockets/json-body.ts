/** The body of a request to the console or the admin API. */
import type { IncomingMessage } from 'node:http';
import { type ErrorCode, ThemisError } from '../../base/index.ts';

export interface BodyRules {
  readonly bytesMax: number;
  readonly tooLarge: ErrorCode;
  readonly invalid: ErrorCode;
}

/** An empty body counts as `{}`. Throws the codes of the rules, and THEMIS_ABORTED. */
export async function readJsonBody(
  request: IncomingMessage,
  rules: BodyRules,
): Promise<Record<string, unknown>> {
  const text = await readText(request, rules);
  let body: unknown;
  try {
    body = text.trim() === '' ? {} : JSON.parse(text);
  } catch (error) {
    throw new ThemisError(rules.invalid, 'The body is no JSON.', error);
  }
  if (typeof body === 'object' && body !== null && !Array.isArray(body)) return { ...body };
  throw new ThemisError(rules.invalid, 'The body must be a JSON object.');
}

/** Discards the rest of a body that is too long: a client may read nothing before it has sent all. */
function readText(request: IncomingMessage, { bytesMax, tooLarge }: BodyRules): Promise<string> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    let bytes = 0;
    request.on('data', (chunk: Buffer) => {
      bytes += chunk.length;
      if (bytes <= bytesMax) return void chunks.push(chunk);
      const message = `The body is longer than ${bytesMax} bytes.`;
      reject(new ThemisError(tooLarge, message));
    });
    request.on('end', () => resolve(Buffer.concat(chunks).toString()));
    request.on('error', (error) =>
      reject(new ThemisError('THEMIS_ABORTED', 'The caller left.', error)),
    );
  });
}
