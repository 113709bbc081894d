/** Connects the chunks of an input to a parser that is a stream. */
import type { Transform } from 'node:stream';
import { finished } from 'node:stream/promises';

/**
 * Yields after each chunk that the parser has taken, and after its end, so that the caller can pass
 * on what the parser's callbacks have collected. Reading the stream instead would lose the results
 * that precede an error.
 */
export async function* parsedChunks(
  chunks: AsyncIterable<Uint8Array>,
  parser: Transform,
  convert: (chunk: Uint8Array) => Buffer | string,
): AsyncGenerator<void> {
  const ended = Promise.allSettled([finished(parser.resume())]);
  for await (const chunk of chunks) {
    if (await new Promise((resolve) => parser.write(convert(chunk), resolve))) break;
    yield;
  }
  parser.end();
  const [outcome] = await ended;
  yield;
  if (outcome.status === 'rejected') throw outcome.reason;
}
