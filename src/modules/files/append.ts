/**
 * Appends a body to an upload, as parts that `putStream` writes.
 *
 *   1  One batch writes the upload's record and an empty next part. Both get one version.
 *   2  `putStream` replaces the empty part, if it still has that version.
 *   3  Step 1 again, if the record still has that version. The record lists the part from then on.
 *
 * Another append, an abort, the expiry and the commit as a file each write both keys. So an append
 * that they overtake fails at its next step, and leaves no part that no record owns.
 */
import { invalid, isThemisError, ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { Clock } from '../../runtime/io/index.ts';
import type { StreamSource } from '../../store/writes/index.ts';
import {
  type FileStore,
  isLive,
  noUpload,
  partKey,
  type UploadRecord,
  uploadInfo,
  uploadKey,
} from './file-store.ts';
import type { UploadInfo } from './types.ts';

export interface AppendCall {
  readonly id: string;
  readonly offset: number;
  readonly bytesTotal?: number | undefined;
  readonly source: Pick<StreamSource, 'next'>;
}

export async function append(
  store: FileStore,
  clock: Clock,
  call: AppendCall,
): Promise<UploadInfo> {
  const { id, offset } = call;
  const entry = await store.uploads.getEntry(uploadKey(id));
  if (entry === undefined || !isLive(entry.value, clock.wallMs())) throw noUpload(id);
  let record = begun(entry.value, call);
  let { version } = entry;
  const nextPart = () => partKey(record.content, record.parts.length);
  const save = async (willContinue: boolean): Promise<void> => {
    record = { ...record, expiresMs: Math.ceil(clock.wallMs() + record.ttlMs) };
    const part = { sublevel: store.parts, key: nextPart() };
    version = await store.uploads.batchVersioned<string, unknown>([
      { type: 'put', key: uploadKey(id), value: record, ifVersion: version },
      willContinue ? { type: 'put', ...part, value: Buffer.alloc(0) } : { type: 'del', ...part },
    ]);
  };
  const body = new BodyParts(call.source, clock, (record.bytesTotal ?? Infinity) - offset);
  try {
    await save(true);
    await body.advance();
    while (body.hasMore) {
      if (record.parts.length === limits.uploadPartsMax) throw tooManyParts();
      await store.parts.putStream(nextPart(), body.part(), { ifVersion: version });
      record = { ...record, parts: [...record.parts, body.partBytes] };
      if (body.hasMore) await save(true);
    }
    record = { ...record, hasEnded: body.failure === null };
    await save(false);
  } catch (error) {
    throw isThemisError(error, 'THEMIS_VERSION_CONFLICT') ? overtaken(error) : error;
  }
  if (body.failure !== null) throw body.failure.error;
  return uploadInfo(record);
}

function begun(record: UploadRecord, { offset, bytesTotal = record.bytesTotal }: AppendCall) {
  const { bytes } = uploadInfo(record);
  if (offset !== bytes) {
    const message = `offset is ${offset}, but the upload has ${bytes} bytes; continue from there.`;
    throw new ThemisError('THEMIS_VERSION_CONFLICT', message);
  }
  if (bytesTotal !== (record.bytesTotal ?? bytesTotal) || (bytesTotal ?? bytes) < bytes) {
    const has =
      record.bytesTotal === undefined ? `${bytes} bytes` : `the total ${record.bytesTotal}`;
    throw invalid(`bytesTotal is ${bytesTotal}, but the upload already has ${has}.`);
  }
  return { ...record, bytesTotal, hasEnded: false } as UploadRecord;
}

/** Cuts a body into parts. It reads one chunk ahead, so no part is empty. */
class BodyParts {
  /** The length of the last part. */
  partBytes = 0;
  /** A body that breaks off ends its part, which keeps the bytes that have arrived. */
  failure: { readonly error: unknown } | null = null;
  readonly #source: AppendCall['source'];
  readonly #clock: Clock;
  #bytesLeft: number;
  #chunk: Uint8Array | null = null;

  constructor(source: AppendCall['source'], clock: Clock, bytesLeft: number) {
    this.#source = source;
    this.#clock = clock;
    this.#bytesLeft = bytesLeft;
  }

  get hasMore(): boolean {
    return this.#chunk !== null;
  }

  /** Throws for a body that is too long: its last part might otherwise complete the upload. */
  async advance(): Promise<void> {
    try {
      do this.#chunk = await this.#source.next();
      while (this.#chunk?.length === 0);
    } catch (error) {
      if (isThemisError(error, 'THEMIS_VALUE_TOO_LARGE')) throw error;
      this.#chunk = null;
      this.failure = { error };
    }
    this.#bytesLeft -= this.#chunk?.length ?? 0;
    if (this.#bytesLeft >= 0) return;
    throw new ThemisError('THEMIS_VALUE_TOO_LARGE', "The body exceeds the upload's bytesTotal.");
  }

  async *part(): AsyncGenerator<Uint8Array> {
    const dueMs = this.#clock.monotonicMs() + limits.uploadPartMs;
    const isFull = (): boolean =>
      this.partBytes >= limits.uploadPartBytes ||
      (this.partBytes >= limits.uploadSlowPartBytes && this.#clock.monotonicMs() >= dueMs);
    this.partBytes = 0;
    while (this.#chunk !== null && !isFull()) {
      this.partBytes += this.#chunk.length;
      yield this.#chunk;
      await this.advance();
    }
  }
}

function overtaken(cause: ThemisError): ThemisError {
  const message = 'Another call has changed the upload during this append; read its length again.';
  return new ThemisError('THEMIS_VERSION_CONFLICT', message, cause);
}

function tooManyParts(): ThemisError {
  const message = `An upload takes ${limits.uploadPartsMax} parts, and each append is one or more; send larger pieces.`;
  return new ThemisError('THEMIS_VALUE_TOO_LARGE', message);
}
