/** Values in chunks over a connection, a bounded number of them in flight. */
import { limits } from '../../runtime/config/index.js';
import type { StreamSource } from '../../store/contract/index.js';
import type { Caller } from '../frames/index.js';
import { closeResource, methods } from './calls.js';

/** Chunks of a value that was opened under a number. */
export async function* readChunks(
  caller: Caller,
  number: number,
  opened: Promise<void>,
): AsyncGenerator<Buffer, void, undefined> {
  const asked: Promise<Buffer | undefined>[] = [];
  try {
    for (;;) {
      while (asked.length < limits.streamWindowChunks) asked.push(askChunk(caller, number));
      const [, chunk] = await Promise.all([opened, asked.shift()]);
      if (chunk === undefined) return;
      yield chunk;
    }
  } finally {
    for (const rest of asked) rest.catch(() => undefined); // The reader is gone.
    closeResource(caller, number);
  }
}

function askChunk(caller: Caller, number: number): Promise<Buffer | undefined> {
  caller.begin(methods.nextChunk).varint(number);
  const chunk = caller.read((body) => body?.rest());
  chunk.catch(() => undefined); // The reader awaits it later.
  return chunk;
}

/**
 * Sends the chunks of a value that is written under a number; `written` settles with the value.
 * `isCut`: see ValueChunks.
 */
export async function sendChunks(
  caller: Caller,
  number: number,
  source: StreamSource,
  written: Promise<void>,
  isCut: () => boolean = () => false,
): Promise<void> {
  const taken: Promise<void>[] = [];
  let isOver = false;
  const over = written.finally(() => {
    isOver = true;
  });
  over.catch(() => undefined); // Awaited below.
  try {
    for (let chunk = await source.next(); chunk !== null && !isOver; chunk = await source.next()) {
      for (let at = 0; at < chunk.length && !isOver; at += limits.messagePartBytes) {
        taken.push(sendChunk(caller, number, chunk.subarray(at, at + limits.messagePartBytes)));
        if (taken.length >= limits.streamWindowChunks) await Promise.race([taken.shift(), over]);
      }
    }
    if (!isOver) await (isCut() ? cutValue(caller, number) : endValue(caller, number));
  } catch (error) {
    // An incomplete value replaces nothing.
    closeResource(caller, number);
    throw error;
  }
  await over;
}

function endValue(caller: Caller, number: number): Promise<void> {
  return sendChunk(caller, number, new Uint8Array(0));
}

function cutValue(caller: Caller, number: number): Promise<void> {
  caller.begin(methods.cutValue).varint(number);
  return caller.read(() => undefined);
}

function sendChunk(caller: Caller, number: number, chunk: Uint8Array): Promise<void> {
  const body = caller.begin(methods.addChunk);
  body.varint(number);
  body.rest(chunk);
  const taken = caller.read(() => undefined);
  taken.catch(() => undefined); // The value fails with it.
  return taken;
}
