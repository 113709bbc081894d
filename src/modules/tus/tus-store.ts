/** Keeps the uploads of tus as the uploads of a bucket, under the same ids. */
import type { Readable } from 'node:stream';
import { DataStore, ERRORS, Upload } from '@tus/server';
import { codeOf, evictOldest, invalid } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { optionsAmong, wholeNumber } from '../common/index.ts';
import type { UploadInfo, Uploads } from '../files/index.ts';

/** The header `Upload-Metadata`. */
export type TusMetadata = Record<string, string | null>;

export interface TusStoreOptions {
  /** A client can resume an upload for this long after its creation. Default: a day. */
  readonly ttlMs?: number | undefined;
}

/** A POST that fails leaves its entry in `#created`. */
const createdMax = 10_000;

/** The server answers any other error with the status 500, which a client retries. */
const refusals: Readonly<Record<string, object>> = {
  THEMIS_KEY_NOT_FOUND: ERRORS.FILE_NOT_FOUND,
  THEMIS_VERSION_CONFLICT: ERRORS.INVALID_OFFSET,
  THEMIS_VALUE_TOO_LARGE: ERRORS.ERR_SIZE_EXCEEDED,
  THEMIS_RECORD_INVALID: ERRORS.INVALID_METADATA,
};

/**
 * A finished upload becomes a file by `files.put(name, { upload: upload.id })`, or else expires.
 *
 * @example
 * const datastore = new ThemisTusStore(files);
 * const tus = new Server({ path: '/uploads', datastore, locker: new ThemisLocker(db) });
 */
export class ThemisTusStore extends DataStore {
  override extensions = [
    'creation',
    'creation-with-upload',
    'creation-defer-length',
    'termination',
    'expiration',
  ];
  readonly #uploads: Uploads;
  readonly #ttlMs: number;
  /**
   * The server reads a new upload once more before it answers the POST. If that request has had all
   * bytes, `onUploadFinish` may have made it a file. The server keeps these objects up to date.
   */
  readonly #created = new Map<string, Upload>();

  constructor(files: { readonly uploads: Uploads }, options?: TusStoreOptions) {
    super();
    if (files?.uploads === undefined) throw invalid('Give the result of openFiles() to the store.');
    const { ttlMs = limits.uploadTtlMs } = optionsAmong(options, ['ttlMs']);
    this.#uploads = files.uploads;
    this.#ttlMs = wholeNumber('ttlMs', ttlMs, 1, limits.ttlMsMax);
  }

  /** Clients name the type of a file as `filetype`. */
  override async create(upload: Upload): Promise<Upload> {
    const { id, size: bytesTotal, metadata } = upload;
    const contentType = metadata?.['filetype']?.slice(0, limits.fileNameCharactersMax);
    const options = { id, bytesTotal, contentType, metadata, ttlMs: this.#ttlMs };
    await this.#uploads.create(options).catch(throwAsTus);
    evictOldest(this.#created.set(id, upload), createdMax);
    return upload;
  }

  override async write(stream: Readable, id: string, offset: number): Promise<number> {
    return (await this.#uploads.append(id, stream, { offset }).catch(throwAsTus)).bytes;
  }

  override async getUpload(id: string): Promise<Upload> {
    const created = this.#created.get(id);
    this.#created.delete(id);
    if (created !== undefined && created.offset === created.size) return created;
    const { bytes, bytesTotal, metadata, createdMs } = await this.#find(id);
    const creation_date = new Date(createdMs).toISOString();
    const fields = { id, offset: bytes, size: bytesTotal, metadata, creation_date };
    return new Upload(fields as ConstructorParameters<typeof Upload>[0]);
  }

  override async declareUploadLength(id: string, bytesTotal: number): Promise<void> {
    const { bytes: offset } = await this.#find(id);
    await this.#uploads.append(id, '', { offset, bytesTotal }).catch(throwAsTus);
  }

  override async remove(id: string): Promise<void> {
    if (!(await this.#uploads.abort(id))) throw ERRORS.FILE_NOT_FOUND;
  }

  override deleteExpired(): Promise<number> {
    return this.#uploads.deleteExpired();
  }

  override getExpiration(): number {
    return this.#ttlMs;
  }

  async #find(id: string): Promise<UploadInfo> {
    const upload = await this.#uploads.get(id);
    if (upload === undefined) throw ERRORS.FILE_NOT_FOUND;
    return upload;
  }
}

function throwAsTus(error: unknown): never {
  throw refusals[codeOf(error) ?? ''] ?? error;
}
