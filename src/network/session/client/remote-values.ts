/** Large values behind a connection. They travel in chunks, a bounded number of them in flight. */

import { harmless } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { ValueService } from '../../../store/contract/index.ts';
import { StreamSource } from '../../../store/writes/index.ts';
import type { Caller } from '../../frames/index.ts';
import { type Answered, callOf, closeResource } from '../calls/binding.ts';
import { methods } from '../calls/table.ts';

/** By connection: the memory for chunks that readers have not asked for yet. */
const pools = new WeakMap<Caller, { freeBytes: number }>();

/** The large values of a cluster at one node. Their bytes take the connection of `inBulk`. */
export function remoteValues(answered: Answered, inBulk: Answered): ValueService {
  return {
    stage: (chunks, begun) => {
      return inBulk(async (caller) => {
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
      yield* await inBulk(async (caller) => {
        const number = caller.newResource();
        return readChunks(caller, number, caller.call(methods.readValue, number, range, manifest));
      });
    },
  };
}

/**
 * The chunks of the value that the call `opened` opens under this number. The window doubles
 * whenever the reader has to wait. Without memory in the pool, each chunk takes a round trip.
 */
export async function* readChunks(
  caller: Caller,
  number: number,
  opened: Promise<void>,
): AsyncGenerator<Buffer, void, undefined> {
  const asked: Promise<Buffer | undefined>[] = [];
  const pool = pools.getOrInsert(caller, { freeBytes: limits.streamPoolBytes });
  let windowBytes = 0;
  let wantedBytes = 4 * limits.messagePartBytes;
  let arrived = 0;
  try {
    for (;;) {
      if (arrived-- === 0) wantedBytes = Math.min(2 * wantedBytes, limits.streamAheadBytesMax);
      const growth = Math.min(wantedBytes - windowBytes, pool.freeBytes);
      pool.freeBytes -= growth;
      windowBytes += growth;
      while (asked.length === 0 || asked.length * limits.messagePartBytes < windowBytes) {
        const ahead = caller.call(methods.nextChunk, number);
        ahead.then(() => arrived++, harmless('it is awaited below, unless the reader has stopped'));
        asked.push(ahead);
      }
      const [, chunk] = await Promise.all([opened, asked.shift()]);
      if (chunk === undefined) return;
      yield chunk;
    }
  } finally {
    pool.freeBytes += windowBytes;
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
  /** Small at first: the other end holds a window for each value that waits for its turn. */
  let pieceBytes: number = limits.messagePartBytes;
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
      for (let at = 0; at < chunk.length && !isOver;) {
        const count = inFlight.push(send(chunk.subarray(at, at + pieceBytes)));
        at += pieceBytes;
        if (count < limits.streamWindowChunks) continue;
        await Promise.race([inFlight.shift(), over]);
        pieceBytes = limits.streamChunkBytesMax;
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
