/** A bucket of files: the object that `openFiles` returns. */
import { type CommitTarget, commitPart, type Transactional } from '../../api/database/index.ts';
import { globalTiming } from '../../runtime/io/index.ts';
import { type AnyDatabase, checkName } from '../common/index.ts';
import { checkedString } from './file-arguments.ts';
import { filePart, joinedCalls, ownCalls } from './file-calls.ts';
import { FileStore } from './file-store.ts';
import { openFile } from './readable-file.ts';
import { respond } from './respond.ts';
import type { FileCalls, FileOperation, ReadableFile, RespondOptions, Uploads } from './types.ts';
import { uploadCalls } from './uploads.ts';

export interface Files<Metadata = unknown>
  extends FileCalls<Metadata>,
    Transactional<FileCalls<Metadata>>,
    CommitTarget<FileOperation<Metadata>> {
  /** Bodies that arrive in pieces, and resume. `put(name, { upload: id })` makes one a file. */
  readonly uploads: Uploads<Metadata>;
  /** Undefined if there is no such file. Close it, as with `await using`. */
  open(name: string): Promise<ReadableFile<Metadata> | undefined>;
  /** Answers GET and HEAD with the file, a range of it, or the status 304, 404, 405, 412 or 416. */
  respond(
    request: Pick<Request, 'method' | 'headers'>,
    name: string,
    options?: RespondOptions,
  ): Promise<Response>;
}

/**
 * Opens a bucket of files in a database or sublevel of any form. Throws THEMIS_CONFIG_INVALID.
 *
 * @example
 * const files = openFiles(db, 'documents');
 * await files.put('ada/report.pdf', request.body, { contentType: 'application/pdf' });
 * return files.respond(request, 'ada/report.pdf');
 */
export function openFiles<Metadata = unknown>(db: AnyDatabase, name: string): Files<Metadata> {
  checkName(name, 'a bucket of files');
  const store = new FileStore(db, name);
  const timing = globalTiming();
  const uploads = uploadCalls(store, timing);
  const bucket = { store, clock: timing.clock, uploads };
  const open = async (file: string) => openFile(store, checkedString('The name of a file', file));
  const files: Files = {
    ...ownCalls(bucket),
    uploads,
    open,
    respond: (request, file, options) => respond(request, () => open(file), options),
    inTransaction: (tx) => joinedCalls(bucket, tx),
    [commitPart]: (operation) => filePart(bucket, operation),
  };
  return files as Files<Metadata>;
}
