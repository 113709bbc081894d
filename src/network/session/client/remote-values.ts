/** Large values behind a connection. They travel in chunks, a bounded number of them in flight. */

import { harmless } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { ValueService } from '../../../store/contract/index.ts';
import { StreamSource } from '../../../store/writes/index.ts';
import type { Caller } from '../../frames/index.ts';
import { type Answered, callOf, closeResource } from '../calls/binding.ts';
import { methods } from '../calls/table.ts';

/** The large values of a cluster at one node. */
export function remoteValues(answered: Answered): ValueService {
  return {
    stage: (chunks, begun) => {
      return answered(async (caller) => {
        const number = caller.newResource();
        const staged =
          begun === undefined
            ? caller.call(methods.stageValue, number)
            : caller.call(methods.continueValue, number, begun);
        const isCut = () => chunks.isCut === true;
        await sendChunks(caller, number, new StreamSource(chunks), staged, isCut);
        return Buffer.from(await staged);
      });
    },
    keep: callOf(answered, methods.keepValues),
    abandon: (manifest) => {
      const abandoned = answered((caller) => caller.call(methods.abandonValue, manifest));
      abandoned.catch(harmless('the node deletes the value later'));
    },
    async *read(manifest, range) {
      yield* await answered(async (caller) => {
        const number = caller.newResource();
        return readChunks(caller, number, caller.call(methods.readValue, number, range, manifest));
      });
    },
  };
}

/** The chunks of the value that the call `opened` opens under this number. */
export async function* readChunks(
  caller: Caller,
  number: number,
  opened: Promise<void>,
): AsyncGenerator<Buffer, void, undefined> {
  const asked: Promise<Buffer | undefined>[] = [];
  try {
    for (;;) {
      while (asked.length < limits.streamWindowChunks) {
        const ahead = caller.call(methods.nextChunk, number);
        ahead.catch(harmless('it is awaited below, unless the reader has stopped'));
        asked.push(ahead);
      }
      const [, chunk] = await Promise.all([opened, asked.shift()]);
      if (chunk === undefined) return;
      yield chunk;
    }
  } finally {
    closeResource(caller, number);
  }
}

/** Resolves with `readChunks` when the first chunk has arrived; until then a read can repeat. */
export async function begunChunks(...value: Parameters<typeof readChunks>) {
  const chunks = readChunks(...value);
  const first = await chunks.next();
  return (async function* () {
    try {
      if (first.done !== true) yield first.value;
      yield* chunks;
    } finally {
      await chunks.return();
    }
  })();
}

/**
 * Sends the chunks of the value that the call `written` writes under this number, and settles with
 * that call. `isCut`: see ValueChunks.
 */
export async function sendChunks(
  caller: Caller,
  number: number,
  source: StreamSource,
  written: Promise<unknown>,
  isCut: () => boolean = () => false,
): Promise<void> {
  const inFlight: Promise<void>[] = [];
  let isOver = false;
  const over = written.finally(() => {
    isOver = true;
  });
  over.catch(harmless('it is awaited below'));
  const send = (chunk: Uint8Array): Promise<void> => {
    const taken = caller.call(methods.addChunk, number, chunk);
    taken.catch(harmless('`written` fails, too'));
    return taken;
  };
  try {
    for (let chunk = await source.next(); chunk !== null && !isOver; chunk = await source.next()) {
      for (let at = 0; at < chunk.length && !isOver; at += limits.messagePartBytes) {
        const count = inFlight.push(send(chunk.subarray(at, at + limits.messagePartBytes)));
        if (count >= limits.streamWindowChunks) await Promise.race([inFlight.shift(), over]);
      }
    }
    if (!isOver) await (isCut() ? caller.call(methods.cutValue, number) : send(new Uint8Array(0)));
  } catch (error) {
    // The other end discards a value that is closed before its end.
    closeResource(caller, number);
    throw error;
  }
  await over;
}
