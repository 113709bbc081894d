/** The uploads of a bucket, and the deletion of those that have expired. */
import { randomUUID } from 'node:crypto';
import { rootOf } from '../../api/level/index.ts';
import { harmless, ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { Timing } from '../../runtime/io/index.ts';
import { optionsAmong, wholeNumber, writeIn } from '../common/index.ts';
import { append } from './append.ts';
import {
  attributeNames,
  checkedAttributes,
  checkedString,
  checkedText,
  sourceOf,
} from './file-arguments.ts';
import {
  type FileStore,
  isLive,
  newContentKey,
  type UploadRecord,
  uploadInfo,
  uploadKey,
} from './file-store.ts';
import type { UploadOptions, Uploads } from './types.ts';

const theId = 'The id of an upload';

/** By database, the prefixes of the buckets whose sweep has a timer. */
const sweeps = new WeakMap<object, Set<string>>();

export function uploadCalls(store: FileStore, timing: Timing): Uploads {
  const { clock } = timing;
  sweepLater(store, timing);
  return {
    async create(options) {
      const record = newRecord(options, clock.wallMs());
      const key = uploadKey(record.id);
      sweepLater(store, timing);
      await store.uploads.transaction(async (tx) => {
        const old = await tx.get(key);
        if (old !== undefined && old.expiresMs > clock.wallMs()) {
          const message = `An upload has the id ${JSON.stringify(record.id)}; give another.`;
          throw new ThemisError('THEMIS_VERSION_CONFLICT', message);
        }
        if (old !== undefined) await writeIn(tx, store.uploadDeletes(old));
        await tx.put(key, record);
      });
      return uploadInfo(record);
    },

    async append(id, body, options) {
      const source = sourceOf(body, options ?? {});
      try {
        const given = optionsAmong(options, ['offset', 'bytesTotal', 'bytesMax', 'signal']);
        const offset = wholeNumber('offset', given.offset, 0, Number.MAX_SAFE_INTEGER);
        const bytesTotal = checkedTotal(given.bytesTotal);
        return await append(store, clock, {
          id: checkedString(theId, id),
          offset,
          bytesTotal,
          source,
        });
      } catch (error) {
        source.cancel();
        throw error;
      }
    },

    async get(id) {
      const record = await store.uploads.get(uploadKey(checkedString(theId, id)));
      return isLive(record, clock.wallMs()) ? uploadInfo(record) : undefined;
    },

    async *list() {
      for await (const record of store.uploads.values()) {
        if (isLive(record, clock.wallMs())) yield uploadInfo(record);
      }
    },

    abort: async (id) =>
      isLive(await deleteUpload(store, checkedString(theId, id), Infinity), clock.wallMs()),
    deleteExpired: async () => (await sweep(store, clock.wallMs())).deleted,
  };
}

function newRecord(options: UploadOptions | undefined, nowMs: number): UploadRecord {
  const given = optionsAmong(options, ['id', 'bytesTotal', 'ttlMs', ...attributeNames]);
  const id = checkedText(theId, given.id ?? randomUUID());
  const ttlMs = wholeNumber('ttlMs', given.ttlMs ?? limits.uploadTtlMs, 1, limits.ttlMsMax);
  return {
    id,
    bytesTotal: checkedTotal(given.bytesTotal),
    ...checkedAttributes(given),
    createdMs: Math.floor(nowMs),
    expiresMs: Math.ceil(nowMs + ttlMs),
    content: newContentKey(id),
    parts: [],
    ttlMs,
    hasEnded: false,
  };
}

function checkedTotal(bytes: number | undefined): number | undefined {
  return bytes === undefined ? bytes : wholeNumber('bytesTotal', bytes, 0, Number.MAX_SAFE_INTEGER);
}

/** Deletes an upload that expires by the given time, and resolves with it. */
function deleteUpload(store: FileStore, id: string, byMs: number) {
  return store.uploads.transaction(async (tx) => {
    const record = await tx.get(uploadKey(id));
    if (record === undefined || record.expiresMs > byMs) return undefined;
    await writeIn(tx, store.uploadDeletes(record));
    return record;
  });
}

/** A TTL cannot do this, because taking it off a finished file would rewrite the bytes. */
async function sweep(store: FileStore, nowMs: number) {
  let [deleted, left] = [0, 0];
  for await (const { id, expiresMs } of store.uploads.values()) {
    if (expiresMs <= nowMs && (await deleteUpload(store, id, nowMs))) deleted++;
    else left++;
  }
  return { deleted, left };
}

/** Sweeps a bucket at intervals, until it has no upload or its database is closed. */
function sweepLater(store: FileStore, timing: Timing): void {
  const { uploads } = store;
  const waiting = sweeps.getOrInsertComputed(rootOf(uploads) as object, () => new Set());
  if (waiting.has(uploads.prefix)) return;
  waiting.add(uploads.prefix);
  const run = async (): Promise<void> => {
    waiting.delete(uploads.prefix);
    const swept = await sweep(store, timing.clock.wallMs()).catch(harmless('it runs again'));
    if (swept?.left !== 0 && uploads.status === 'open') sweepLater(store, timing);
  };
  timing.timers.after(limits.uploadSweepMs, () => void uploads.outside(run));
}
