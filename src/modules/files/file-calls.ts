/** The calls that read and change names: alone, in the caller's transaction, or in a commit. */
import { Blob } from 'node:buffer';
import { randomUUID } from 'node:crypto';
import type { ModulePart, Transaction } from '../../api/database/index.ts';
import { type AnyLevel, shown, storedKey } from '../../api/level/index.ts';
import { harmless, invalid } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { Clock } from '../../runtime/io/index.ts';
import type { SourceOptions, StreamSource } from '../../store/writes/index.ts';
import { joinTransaction, optionsAmong, storedWrite } from '../common/index.ts';
import { append } from './append.ts';
import {
  attributeNames,
  checkedAttributes,
  checkedString,
  checkedText,
  expectedFile,
  readHead,
  shortBody,
  sourceOf,
} from './file-arguments.ts';
import { changeIn, type FileOrigin, type NameWrite, plannedChange } from './file-change.ts';
import { type FileStore, fileInfo, type NameRecord, newContentKey } from './file-store.ts';
import type {
  FileCalls,
  FileInfo,
  FileListOptions,
  FileOperation,
  FileSource,
  FileWriteOptions,
  Uploads,
} from './types.ts';

export interface Bucket {
  readonly store: FileStore;
  readonly clock: Clock;
  readonly uploads: Uploads;
}

type GivenWrite = FileWriteOptions & SourceOptions;
type NameReads = Pick<Transaction<string, NameRecord>, 'get' | 'iterator'>;
/** Runs a write with its unchecked options. */
type WriteCaller = (target: FileOperation, options?: GivenWrite) => Promise<FileInfo | undefined>;

const theName = 'The name of a file';
const conditionNames = ['ifAbsent', 'ifVersion'];
const callNames = ['signal', 'lease'];
const copyNames = { target: ['from', 'to'], options: [...conditionNames, ...attributeNames] };
const fieldNames = {
  put: { target: ['name', 'source'], options: [...copyNames.options, 'bytesMax'] },
  copy: copyNames,
  rename: copyNames,
  del: { target: ['name'], options: conditionNames },
};

export function ownCalls(bucket: Bucket): FileCalls {
  const { store } = bucket;
  return fileCalls(store.names, async (target, options) => {
    const body = target.type === 'put' && !isUpload(target.source) ? target.source : undefined;
    const source = body === undefined ? null : sourceOf(body, options ?? {});
    let origin: FileOrigin | null = null;
    try {
      const { terms, ...call } = checkedCall(target, options);
      origin =
        source === null ? await originOf(target, options ?? {}) : await staged(bucket, source);
      const change = { ...call, origin, nowMs: Math.floor(bucket.clock.wallMs()) };
      return await store.names.transaction((tx) => changeIn(tx, store, change), terms);
    } catch (error) {
      source?.cancel();
      if (source !== null && origin?.kind === 'upload') await abandon(bucket, origin.id);
      throw error;
    }
  });
}

/** Names share contents, so all calls of a bucket take their place at one key, which no file has. */
export function joinedCalls(
  { store, clock }: Bucket,
  tx: Transaction<unknown, unknown>,
): FileCalls {
  const names = tx.in(store.names);
  const reads: NameReads = {
    get: (name, options) =>
      joinTransaction(names, '', () => ({ run: () => names.get(name, options) })),
    iterator: (options) => names.iterator(options),
  };
  return fileCalls(reads, (target, options) =>
    joinTransaction(names, '', () => {
      const { terms, ...call } = checkedCall(target, options);
      const reading = originOf(target, options ?? {});
      reading.catch(harmless('`run` gets the error, unless the transaction has failed before'));
      const run = async () => {
        const change = { ...call, origin: await reading, nowMs: Math.floor(clock.wallMs()) };
        return changeIn(tx, store, change);
      };
      return { ...terms, run };
    }),
  );
}

export function filePart({ store, clock }: Bucket, given: FileOperation): Promise<ModulePart> {
  if (!Object.hasOwn(fieldNames, given.type)) {
    const wanted = 'give put, copy, rename or del';
    throw invalid(`The type of an operation on files is ${shown(given.type)}; ${wanted}.`);
  }
  const { target, options } = fieldNames[given.type];
  optionsAmong(given, ['type', 'files', ...target, ...options]);
  const call = checkedChange(given, given);
  return originOf(given, given as SourceOptions).then((origin) => {
    const change = { ...call, origin, nowMs: Math.floor(clock.wallMs()) };
    const key = storedKey(store.names as AnyLevel, change.name);
    const writes: ModulePart['writes'] = (get, expiryClock) =>
      plannedChange(get, store, change).map((write) => storedWrite(write, expiryClock));
    return { level: store.names, key, writes };
  });
}

function fileCalls(names: NameReads, write: WriteCaller): FileCalls {
  const made = write as (...call: Parameters<WriteCaller>) => Promise<FileInfo>;
  return {
    put: (name, source, options) => made({ type: 'put', name, source }, options),
    copy: (from, to, options) => made({ type: 'copy', from, to }, options),
    rename: (from, to, options) => made({ type: 'rename', from, to }, options),
    del: (name, options) => write({ type: 'del', name }, options),
    async stat(name, options) {
      const record = await names.get(
        checkedString(theName, name),
        optionsAmong(options, ['signal']),
      );
      return record && fileInfo(name, record);
    },
    list: (options) =>
      listFiles(names, optionsAmong(options, ['prefix', 'after', 'limit', 'signal'])),
  };
}

async function* listFiles(names: NameReads, { after, ...others }: FileListOptions) {
  for await (const [name, record] of names.iterator({ ...others, gt: after } as object)) {
    yield fileInfo(name, record);
  }
}

function checkedCall(target: FileOperation, options: GivenWrite | undefined) {
  const given = optionsAmong(options, [...fieldNames[target.type].options, ...callNames]);
  const { signal, lease } = given;
  return {
    ...checkedChange(target, given),
    terms: { signal, ...(lease !== undefined && { lease }) },
  };
}

function checkedChange(
  target: FileOperation,
  given: FileWriteOptions,
): Omit<NameWrite, 'origin' | 'nowMs'> {
  const source = target.type === 'put' ? target.source : null;
  const contentType = given.contentType ?? (source instanceof Blob ? source.type : undefined);
  return {
    name: checkedText(theName, 'name' in target ? target.name : target.to),
    ...checkedAttributes({ contentType, metadata: given.metadata }),
    expected: expectedFile(given),
    version: randomUUID(),
  };
}

function isUpload(source: FileSource): source is { readonly upload: string } {
  return Object(source) === source && Object.hasOwn(source as object, 'upload');
}

/** Reads a body into memory. */
async function originOf(target: FileOperation, options: SourceOptions): Promise<FileOrigin | null> {
  if (target.type === 'del') return null;
  if (target.type !== 'put')
    return { kind: target.type, from: checkedString(theName, target.from) };
  const { source } = target;
  if (!isUpload(source)) return inMemory(await shortBody(source, options));
  if (options.bytesMax !== undefined) throw invalid('bytesMax is for a body; give it to append.');
  return { kind: 'upload', id: checkedString('upload', source.upload) };
}

function inMemory(bytes: Buffer): FileOrigin {
  return { kind: 'bytes', bytes, content: newContentKey() };
}

/** A long body becomes an upload, which expires if this process ends. */
async function staged(bucket: Bucket, body: StreamSource): Promise<FileOrigin> {
  const { chunks, isWhole } = await readHead(body, limits.fileHeadBytes);
  if (isWhole) return inMemory(Buffer.concat(chunks));
  const { id } = await bucket.uploads.create({ ttlMs: limits.fileStagedMs });
  const source = { next: async () => chunks.shift() ?? body.next() };
  try {
    await append(bucket.store, bucket.clock, { id, offset: 0, source });
  } catch (error) {
    await abandon(bucket, id);
    throw error;
  }
  return { kind: 'upload', id };
}

function abandon({ uploads }: Bucket, id: string): Promise<unknown> {
  return uploads.abort(id).catch(harmless('the upload expires'));
}
