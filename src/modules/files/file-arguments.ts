/** Checks and copies the arguments of the calls of files and uploads. */
import { Blob } from 'node:buffer';
import { types } from 'node:util';
import { shown } from '../../api/level/index.ts';
import { invalid, isBytes, ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { type SourceOptions, StreamSource } from '../../store/writes/index.ts';
import { cborEncoding } from '../common/index.ts';
import type { FileAttributes, FileBody, NameConditions } from './types.ts';

export const attributeNames = ['contentType', 'metadata'];

export interface CheckedAttributes {
  readonly contentType: string | undefined;
  readonly metadata: unknown;
}

/** For a read, which finds nothing under a name that a write would refuse. */
export function checkedString(what: string, text: unknown): string {
  if (typeof text === 'string') return text;
  throw invalid(`${what} is ${shown(text)}; give a string.`);
}

export function checkedText(what: string, text: unknown): string {
  const max = limits.fileNameCharactersMax;
  const isValid = typeof text === 'string' && text.length <= max && text.isWellFormed();
  if (isValid && text !== '') return text;
  throw invalid(`${what} is ${shown(text)}; give a string of 1 to ${max} characters.`);
}

/** A request without a type has null, and a Blob the empty string. */
export function checkedAttributes(given: FileAttributes<unknown>): CheckedAttributes {
  const type = given.contentType ?? '';
  const encoded = cborEncoding.encode(given.metadata);
  if (encoded.length > limits.fileMetadataBytesMax) {
    const message = `metadata has more than ${limits.fileMetadataBytesMax} bytes; store it in a record.`;
    throw new ThemisError('THEMIS_VALUE_TOO_LARGE', message);
  }
  const contentType = type === '' ? undefined : checkedText('contentType', type);
  return { contentType, metadata: cborEncoding.decode(encoded) };
}

/** The version that the name must have: null for no file, and undefined without a condition. */
export function expectedFile({ ifAbsent = false, ifVersion }: NameConditions) {
  if (ifAbsent === true && ifVersion === undefined) return null;
  if (ifAbsent === false && (ifVersion === undefined || typeof ifVersion === 'string')) {
    return ifVersion;
  }
  throw invalid('Give either ifAbsent: true, or as ifVersion the string that stat has returned.');
}

export function isInMemory(body: FileBody): body is string | Uint8Array | ArrayBuffer {
  return typeof body === 'string' || isBytes(body) || types.isArrayBuffer(body);
}

export function sourceOf(body: FileBody, { signal, bytesMax }: SourceOptions): StreamSource {
  const options = { signal, bytesMax };
  if (!isInMemory(body)) return new StreamSource(body, options);
  // The caller may reuse its bytes after the call.
  const own =
    typeof body === 'string' ? body : new Uint8Array(isBytes(body) ? body : body.slice(0));
  return new StreamSource([own], options);
}

/** Reads until the source ends, or has given more than `bytesMax`. */
export async function readHead(source: StreamSource, bytesMax: number) {
  const chunks: Uint8Array[] = [];
  for (let bytes = 0; bytes <= bytesMax;) {
    const chunk = await source.next();
    if (chunk === null) return { chunks, isWhole: true };
    chunks.push(new Uint8Array(chunk));
    bytes += chunk.length;
  }
  return { chunks, isWhole: false };
}

/** A stream gives its bytes once, and a transaction's callback may run again. */
const shortStreams = new WeakMap<object, Promise<Buffer>>();

/** The bytes of a body that joins a transaction or a commit. Throws THEMIS_VALUE_TOO_LARGE. */
export function shortBody(body: FileBody, options: SourceOptions): Promise<Buffer> {
  const read = () => readShort(sourceOf(body, options));
  const isStream = Object(body) === body && !isInMemory(body) && !(body instanceof Blob);
  return isStream ? shortStreams.getOrInsertComputed(body, read) : read();
}

async function readShort(source: StreamSource): Promise<Buffer> {
  try {
    const { chunks, isWhole } = await readHead(source, limits.fileJoinedBytesMax);
    if (isWhole) return Buffer.concat(chunks);
    const message =
      `A body in a transaction or commit may have ${limits.fileJoinedBytesMax} bytes. Append it ` +
      'to an upload first, and put { upload: id }.';
    throw new ThemisError('THEMIS_VALUE_TOO_LARGE', message);
  } catch (error) {
    source.cancel();
    throw error;
  }
}
