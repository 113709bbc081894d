/** Opens one version of a file. A snapshot keeps its parts readable after they are deleted. */
import type { AbstractSnapshot } from 'abstract-level';
import { needsNoHistory } from '../../api/level/index.ts';
import { harmless, ThemisError } from '../../runtime/base/index.ts';
import { optionsAmong, wholeNumber } from '../common/index.ts';
import { type FileStore, fileInfo, lostContent, partKey } from './file-store.ts';
import type { ReadableFile } from './types.ts';

type FileChunks = AsyncGenerator<Uint8Array<ArrayBuffer>, void, undefined>;
type Release = () => Promise<void>;

/** A server may drop a Response without cancelling its body, which must not keep the snapshot. */
const dropped = new FinalizationRegistry<Release>((release) => {
  release().catch(harmless('no reader is left'));
});

export async function openFile(store: FileStore, name: string): Promise<ReadableFile | undefined> {
  await store.names.open({ passive: true });
  const snapshot = store.names.snapshot({ [needsNoHistory]: true });
  const hold = sharedSnapshot(snapshot);
  await using opening = new AsyncDisposableStack();
  const release = opening.adopt(hold(), (own) => own());
  const record = await store.names.get(name, { snapshot });
  if (record === undefined) return undefined;
  const content = await store.contents.get(record.content, { snapshot });
  if (content === undefined) throw lostContent(name);
  const lengths = content.parts;
  const key = record.content;

  async function* chunks(start: number, end: number): FileChunks {
    let at = 0;
    for (const [n, length] of lengths.entries()) {
      const range = { start: Math.max(start - at, 0), end: Math.min(end - at, length) };
      if (range.start < range.end)
        yield* store.parts.getStream(partKey(key, n), { ...range, snapshot });
      at += length;
    }
  }

  let isClosed = false;
  const close = (): Promise<void> => {
    isClosed = true;
    return release();
  };
  opening.move();
  return {
    ...fileInfo(name, record),
    stream(range) {
      if (isClosed) throw new ThemisError('THEMIS_CLOSED', 'The file is closed; open it again.');
      const { start = 0, end = record.bytes } = optionsAmong(range, ['start', 'end']);
      wholeNumber('start', start, 0, Number.MAX_SAFE_INTEGER);
      wholeNumber('end', end, 0, Number.MAX_SAFE_INTEGER);
      return webStream(chunks(start, end), hold());
    },
    close,
    [Symbol.asyncDispose]: close,
  };
}

/** Each call of the result adds a holder. The last holder's release closes the snapshot. */
function sharedSnapshot(snapshot: AbstractSnapshot): () => Release {
  const holders = new Set<Release>();
  return () => {
    const release = async (): Promise<void> => {
      if (holders.delete(release) && holders.size === 0) await snapshot.close();
    };
    holders.add(release);
    return release;
  };
}

/** Reads nothing ahead of its reader. */
function webStream(chunks: FileChunks, release: Release): ReadableStream<Uint8Array<ArrayBuffer>> {
  const end = (): Promise<void> => chunks.return().then(release, release);
  const read = ReadableStream.from<Uint8Array<ArrayBuffer>>({
    [Symbol.asyncIterator]: () => ({
      async next() {
        const result = await chunks
          .next()
          .catch((error) => end().then(() => Promise.reject(error)));
        if (result.done) await end();
        return result;
      },
      return: () => end().then(() => ({ done: true, value: undefined })),
    }),
  });
  dropped.register(read, end);
  return read;
}
