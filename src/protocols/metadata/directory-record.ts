/**
 * Records of the cluster's directory in the store of shard 0. Integers are little-endian.
 *
 *   key      03 01 + name, UTF-8
 *
 *   record   offset  size  field
 *                 0     1  format, 1
 *                 1     1  kind, 1
 *                 2     6  zero
 *                 8     8  version: 1 when it was created, one more with every write
 *                16     8  index of the command that created it
 *                24     8  index of the command that wrote it
 *                32        value
 *
 * Old stores may also have keys that begin with 00, 80 or 03 02; nothing reads them.
 */
import { bufferOf, readU64, ThemisError, viewOf, writeU64 } from '../../runtime/base/index.ts';

export interface DirectoryRecord {
  readonly version: number;
  readonly createdIndex: number;
  readonly value: Uint8Array;
}

const keyPrefix = [3, 1] as const;
const formatVersion = 1;
const valueKind = 1;
const headerBytes = 32;

export const directoryRange = {
  gte: Uint8Array.of(...keyPrefix),
  lt: Uint8Array.of(keyPrefix[0], keyPrefix[1] + 1),
} as const;

export function directoryKey(name: string): Uint8Array {
  return Uint8Array.of(...keyPrefix, ...Buffer.from(name));
}

export function nameOfKey(key: Uint8Array): string {
  return bufferOf(key.subarray(keyPrefix.length)).toString();
}

/** `index`: log index of the command that writes the record. */
export function encodeRecord(record: DirectoryRecord, index: number): Uint8Array {
  const bytes = new Uint8Array(headerBytes + record.value.length);
  const view = viewOf(bytes);
  bytes[0] = formatVersion;
  bytes[1] = valueKind;
  writeU64(view, 8, record.version);
  writeU64(view, 16, record.createdIndex);
  writeU64(view, 24, index);
  bytes.set(record.value, headerBytes);
  return bytes;
}

/** The value is a view of the bytes. Throws THEMIS_STATE_CORRUPT. */
export function decodeRecord(bytes: Uint8Array): DirectoryRecord {
  if (bytes.length < headerBytes || bytes[0] !== formatVersion || bytes[1] !== valueKind) {
    const head = bufferOf(bytes.subarray(0, 16)).toString('hex');
    const message = `A record of the cluster's directory is malformed (${bytes.length} bytes: ${head}...).`;
    throw new ThemisError('THEMIS_STATE_CORRUPT', message);
  }
  const view = viewOf(bytes);
  const value = bytes.subarray(headerBytes);
  return { version: readU64(view, 8), createdIndex: readU64(view, 16), value };
}
