/**
 * files: the entry point `themis-engine/files`. Named files that commit with the caller's records.
 * Invariants: a name has all bytes of one finished body; every stored byte belongs to a name or to
 * an upload.
 */
export { listBuckets } from './file-store.ts';
export { type Files, openFiles } from './files.ts';
export type {
  AppendOptions,
  FileAttributes,
  FileBody,
  FileCalls,
  FileInfo,
  FileListOptions,
  FileOperation,
  FileSource,
  FileWriteOptions,
  NameConditions,
  ReadableFile,
  RespondOptions,
  UploadInfo,
  UploadOptions,
  Uploads,
} from './types.ts';
