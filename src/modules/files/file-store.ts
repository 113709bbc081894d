/**
 * The keys of a bucket `b`, in the sublevel `$$files$b`. Records are CBOR.
 *
 *   sublevel  key               value
 *   names     name              NameRecord
 *   contents  {tag}random       ContentRecord
 *   uploads   {tag}id           UploadRecord
 *   parts     {tag}random/n     the bytes of part n, from 0
 *
 * The tag is a hash of the upload's id. Its braces keep an upload and its parts in one shard.
 *
 * Invariants: a part belongs to one content or upload, and is deleted in the commit that deletes
 * its owner. The parts that a record lists never change. An upload may have one part more, which an
 * append is writing.
 */
import { hash, randomUUID } from 'node:crypto';
import { reservedSublevel, type SublevelOf, type Themis } from '../../api/database/index.ts';
import { ThemisError } from '../../runtime/base/index.ts';
import { type AnyDatabase, cborEncoding, type LevelWrite, sublevelNames } from '../common/index.ts';
import type { FileInfo, UploadInfo } from './types.ts';

export type FileLevel<V> = SublevelOf<unknown, string, V>;

export interface NameRecord extends Omit<FileInfo, 'name'> {
  readonly content: string;
}

export interface ContentRecord {
  /** The number of names that have this content. */
  readonly names: number;
  /** The length of each part. */
  readonly parts: readonly number[];
}

export interface UploadRecord extends Omit<UploadInfo, 'bytes' | 'isComplete'> {
  readonly content: string;
  readonly parts: readonly number[];
  readonly ttlMs: number;
  /** The last append has read its body to the end. */
  readonly hasEnded: boolean;
}

export class FileStore {
  readonly names: FileLevel<NameRecord>;
  readonly contents: FileLevel<ContentRecord>;
  readonly uploads: FileLevel<UploadRecord>;
  readonly parts: FileLevel<Buffer>;

  constructor(db: AnyDatabase, bucket: string) {
    const level = <V>(name: string, valueEncoding: unknown) => {
      // The default TTL of an enclosing sublevel would delete a file part by part.
      const options = { keyEncoding: 'utf8', valueEncoding, ttlMs: Infinity };
      return reservedSublevel<string, V>(db, [`$$files$${bucket}`, name], options);
    };
    this.names = level('names', cborEncoding);
    this.contents = level('contents', cborEncoding);
    this.uploads = level('uploads', cborEncoding);
    this.parts = level('parts', 'buffer');
  }

  partDeletes(content: string, count: number): LevelWrite[] {
    return Array.from({ length: count }, (_, n) => ({
      level: this.parts,
      key: partKey(content, n),
    }));
  }

  uploadDeletes({ id, content, parts }: UploadRecord): LevelWrite[] {
    const record = { level: this.uploads, key: uploadKey(id) };
    return [record, ...this.partDeletes(content, parts.length + 1)];
  }
}

function tagOf(id: string): string {
  return `{${hash('sha256', id).slice(0, 8)}}`;
}

export function uploadKey(id: string): string {
  return tagOf(id) + id;
}

export function newContentKey(uploadId: string = randomUUID()): string {
  return tagOf(uploadId) + randomUUID();
}

export function partKey(content: string, n: number): string {
  return `${content}/${n}`;
}

export function fileInfo(name: string, { content: _, ...fields }: NameRecord): FileInfo {
  return { name, ...fields };
}

export function uploadInfo(record: UploadRecord): UploadInfo {
  const { content: _, ttlMs: __, parts, hasEnded, ...fields } = record;
  const bytes = parts.reduce((sum, one) => sum + one, 0);
  const isComplete = record.bytesTotal === undefined ? hasEnded : bytes === record.bytesTotal;
  return { ...fields, bytes, isComplete };
}

export function isLive(upload: UploadRecord | undefined, nowMs: number): upload is UploadRecord {
  return upload !== undefined && upload.expiresMs > nowMs;
}

export function noUpload(id: string): ThemisError {
  const why = 'it has expired, was aborted, or has become a file';
  return new ThemisError(
    'THEMIS_KEY_NOT_FOUND',
    `There is no upload ${JSON.stringify(id)}: ${why}.`,
  );
}

export function lostContent(name: string): ThemisError {
  const advice = 'a clear or a partial import has removed its keys. Restore the bucket';
  return new ThemisError(
    'THEMIS_BLOB_LOST',
    `The file ${JSON.stringify(name)} has no content: ${advice}.`,
  );
}

/** The names of the buckets that have a file or an upload. */
export function listBuckets<K, V>(db: Themis<K, V>): Promise<string[]> {
  return sublevelNames(db, '!$$files$', /^!\$\$files\$([#%-~]+)!/);
}
