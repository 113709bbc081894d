/** The public types of files. */
import type { CommitOptions } from '../../api/database/index.ts';
import type { SignalOptions } from '../../api/level/index.ts';
import type { ByteRange } from '../../storage/blob/index.ts';
import type { ByteSource, SourceOptions } from '../../store/writes/index.ts';

export type FileBody = string | Uint8Array | ArrayBuffer | ByteSource;
/** The bytes of a new file: a body, or the id of a complete upload. */
export type FileSource = FileBody | { readonly upload: string };

export interface FileInfo<Metadata = unknown> {
  readonly name: string;
  readonly bytes: number;
  readonly contentType: string;
  readonly metadata: Metadata | undefined;
  /** New with each write of the name. In quotes, it is the ETag. */
  readonly version: string;
  readonly modifiedMs: number;
}

export interface FileAttributes<Metadata> {
  /** Default: that of the Blob, upload or original file, or else `application/octet-stream`. */
  readonly contentType?: string | null | undefined;
  /** Data of your own, up to 32 KiB. Default: that of the upload or original file. */
  readonly metadata?: Metadata | undefined;
}

export interface NameConditions {
  /** Writes only if no file has the name. */
  readonly ifAbsent?: boolean | undefined;
  /** Writes only if the file with the name has this version. `undefined` is refused. */
  readonly ifVersion?: string;
}

export interface FileWriteOptions<Metadata = unknown>
  extends FileAttributes<Metadata>,
    NameConditions,
    CommitOptions {}

export interface FileListOptions extends SignalOptions {
  readonly prefix?: string | undefined;
  /** For the next page: the last name of the page before. */
  readonly after?: string | undefined;
  readonly limit?: number | undefined;
}

/** The calls that `tx.in(files)` has, too. A failed condition is THEMIS_VERSION_CONFLICT. */
export interface FileCalls<Metadata = unknown> {
  /** Creates or replaces a file. In a transaction a body may have 4 MiB, and an upload any length. */
  put(
    name: string,
    source: FileSource,
    options?: FileWriteOptions<Metadata> & SourceOptions,
  ): Promise<FileInfo<Metadata>>;
  /** Rewrites no bytes. The options apply to `to`. Rejects with THEMIS_KEY_NOT_FOUND. */
  copy(from: string, to: string, options?: FileWriteOptions<Metadata>): Promise<FileInfo<Metadata>>;
  /** Like `copy`, and deletes `from`. */
  rename(
    from: string,
    to: string,
    options?: FileWriteOptions<Metadata>,
  ): Promise<FileInfo<Metadata>>;
  /** Resolves with the file that it has deleted. */
  del(
    name: string,
    options?: NameConditions & CommitOptions,
  ): Promise<FileInfo<Metadata> | undefined>;
  stat(name: string, options?: SignalOptions): Promise<FileInfo<Metadata> | undefined>;
  /** The files in the order of their names. It reads no content. */
  list(options?: FileListOptions): AsyncIterable<FileInfo<Metadata>>;
}

/** An operation of `db.commit`, beside the field `files`. */
export type FileOperation<Metadata = unknown> = NameConditions &
  (
    | ({
        readonly type: 'put';
        readonly name: string;
        readonly source: FileSource;
        readonly bytesMax?: number | undefined;
      } & FileAttributes<Metadata>)
    | ({
        readonly type: 'copy' | 'rename';
        readonly from: string;
        readonly to: string;
      } & FileAttributes<Metadata>)
    | { readonly type: 'del'; readonly name: string }
  );

/** One version of a file, whatever replaces or deletes it meanwhile. It holds a snapshot. */
export interface ReadableFile<Metadata = unknown> extends FileInfo<Metadata>, AsyncDisposable {
  /** The bytes [start, end), by default all. */
  stream(range?: ByteRange): ReadableStream<Uint8Array<ArrayBuffer>>;
  /** Streams that were made before can still be read. */
  close(): Promise<void>;
}

export interface RespondOptions {
  /** Default: `inline` for images, sound, video, PDF and plain text, and else `attachment`. */
  readonly disposition?: 'inline' | 'attachment' | undefined;
  /** The name under which a browser saves the file. Default: the name after its last slash. */
  readonly filename?: string | undefined;
}

export interface UploadInfo<Metadata = unknown> {
  readonly id: string;
  /** The durable length: the `offset` of the next append. */
  readonly bytes: number;
  readonly bytesTotal: number | undefined;
  /** It has `bytesTotal` bytes. Without that length, its last append has succeeded. */
  readonly isComplete: boolean;
  readonly contentType: string | undefined;
  readonly metadata: Metadata | undefined;
  readonly createdMs: number;
  readonly expiresMs: number;
}

export interface UploadOptions<Metadata = unknown> extends FileAttributes<Metadata> {
  /** Default: a random UUID. */
  readonly id?: string | undefined;
  /** The length of the whole file, if it is known. */
  readonly bytesTotal?: number | undefined;
  /** The upload expires this long after its last bytes. Default: a day. */
  readonly ttlMs?: number | undefined;
}

export interface AppendOptions extends SourceOptions {
  /** The position of the body's first byte. It must be the upload's `bytes`. */
  readonly offset: number;
  /** Declares the length of an upload that was created without it. */
  readonly bytesTotal?: number | undefined;
}

export interface Uploads<Metadata = unknown> {
  /** Rejects with THEMIS_VERSION_CONFLICT if an upload has the `id`. */
  create(options?: UploadOptions<Metadata>): Promise<UploadInfo<Metadata>>;
  /**
   * Resolves when the body is durable. If the body fails, the upload keeps the bytes that have
   * arrived. Rejects with THEMIS_KEY_NOT_FOUND; and with THEMIS_VERSION_CONFLICT for a wrong
   * `offset`, or when a later append has taken over.
   */
  append(id: string, body: FileBody, options: AppendOptions): Promise<UploadInfo<Metadata>>;
  get(id: string): Promise<UploadInfo<Metadata> | undefined>;
  /** In no order. */
  list(): AsyncIterable<UploadInfo<Metadata>>;
  /** Deletes the upload with its bytes. False if there is none. */
  abort(id: string): Promise<boolean>;
  /** Frees the space of expired uploads, and counts them. It also runs once a minute by itself. */
  deleteExpired(): Promise<number>;
}
