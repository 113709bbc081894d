/** Calls that read and write the values of a whole store in chunks. */
import type { BodyReader } from '../../runtime/codec/index.js';
import { BlobReference } from '../../storage/state/index.js';
import { leasedChunks, type PublicStore, StreamSource } from '../../store/contract/index.js';
import type { Handlers } from '../frames/index.js';
import { methods } from './calls.js';
import type { ServedCalls } from './served-calls.js';
import { versionAt } from './served-shard.js';
import { ArrivingValue, ServedValue } from './served-streams.js';

export function valueHandlers(store: PublicStore, calls: ServedCalls): Handlers {
  const { resources } = calls;
  const writeValue = (body: BodyReader, isRestore: boolean): Promise<void> => {
    const number = body.varint();
    const expiresMs = body.varint();
    const owner = isRestore ? body.text() : undefined;
    const key = Buffer.from(body.rest());
    const source = new StreamSource(resources.add(number, new ArrivingValue()), {}, owner);
    return store
      .putStream(key, source, expiresMs === 0 ? undefined : expiresMs)
      .finally(() => resources.close(number));
  };
  return {
    [methods.openValue]: (body) => {
      const number = body.varint();
      return calls.readAt(body, async (at, held) => {
        const [start, end] = [body.varint(), body.varint()];
        const key = Buffer.from(body.rest());
        const range = { start, ...(end > 0 && { end: end - 1 }) };
        const chunks = store.getStream(key, range, versionAt(at));
        const holder = calls.holder('stream', held);
        resources.add(number, new ServedValue(leasedChunks(calls.leases, holder, chunks)));
      });
    },
    [methods.openBlob]: async (body) => {
      const number = body.varint();
      const reference = new BlobReference(Buffer.from(body.rest()));
      resources.add(number, new ServedValue(store.blobs.readStream(reference, {})));
    },
    [methods.writeValue]: (body) => writeValue(body, false),
    [methods.restoreValue]: (body) => writeValue(body, true),
    ...chunkHandlers(calls),
  };
}

/** Chunks of values that are open under a number. */
export function chunkHandlers({ resources }: ServedCalls): Handlers {
  return {
    [methods.nextChunk]: (body) => resources.get(body.varint(), ServedValue).next(),
    [methods.addChunk]: async (body) => {
      // Chunks of a failed value may still arrive.
      const value = resources.find(body.varint(), ArrivingValue);
      await value?.add(body.rest());
    },
  };
}
