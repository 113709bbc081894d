/**
 * The records of the applied state, as they lie in the store. All integers are little-endian.
 *
 *   current record (under the stored user key)        history record (FF 'h' ...)
 *   offset  size  field                               offset  size  field
 *        0     4  crc                                      0     4  crc
 *        4     7  version                                  4     7  version
 *       11     1  kind                                    11     1  kind
 *       12        value                                   12     8  until
 *                                                         20        value
 *
 *   versions of a key in the history (FF 'i' ...)     meta record (FF 'm')
 *        0     4  crc                                      0     4  crc
 *        4        version (7), kind (1), until (8)         4     4  format
 *                 for each                                 8    16  cluster id
 *                                                         24     8  applied index
 *                                                         32     8  ballot of that record
 *
 *   registry record of a blob (FF 'b' ...)
 *   offset  size  field
 *        0     4  crc             seeded with the number of the blob, not with a key
 *        4     4  keyBytes
 *        8        user key, then manifest
 *
 * The kind of a value is 0 for the value itself and 1 for the manifest of a blob; 2 and 3 are the
 * same for values that expire, with the time in front (`expiryBytes`). A state has format 3 once it
 * has had one of those, and format 2 before.
 * The version of a value is the index of the log record that wrote it; `until` is the index of the
 * one that replaced it: a reader at R sees the history record with version <= R < until.
 * Each crc is the CRC32C of the user key (none for the meta record) continued over everything
 * after the crc, so that a record under a wrong key is caught like a damaged one. Every read checks
 * it; LevelDB verifies its own checksums with the addon alone.
 *
 * Example: the value of 100 bytes of a 16-byte key takes 112 bytes.
 */
import { readU64, ThemisError, viewOf, writeU64 } from '../../../runtime/base/index.ts';
import type { Kernel } from '../../../runtime/kernel/index.ts';
import {
  BlobReference,
  expiresMsMax,
  expiryBytes,
  manifestBytesMin,
  type StoredValue,
} from './stored-value.ts';

export const currentHeaderBytes = 12;
export const historyHeaderBytes = 20;
export const stateFormat = 2;
/** The format of a state that has ever held an expiring value. */
export const expiringStateFormat = 3;
/** The format of a replica's state while it has doubts: see state-doubts.ts. */
export const doubtedStateFormat = 4;
export const clusterIdBytes = 16;
export const crcBytes = 4;
const blobEntryHeaderBytes = 8;
const pairBytes = 16;
const kindOffset = 7;
/** Kinds of stored values; `expiring` is added to the others. */
export const valueKinds = { inline: 0, blob: 1, expiring: 2 } as const;
const metaBytes = 40;

/** Seals a record whose bytes after the crc are in place. */
export function sealRecord(kernel: Kernel, record: Uint8Array, keyCrc: number): void {
  writeU32(record, 0, kernel.crc32c(record, crcBytes, record.length - crcBytes, keyCrc));
}

/** Writes version and kind of a current or history record; the caller writes the value. */
export function writeVersion(
  record: Uint8Array,
  offset: number,
  version: number,
  kind: number,
): void {
  writeU32(record, offset + 4, version >>> 0);
  writeU32(record, offset + 8, Math.floor(version / 2 ** 32));
  record[offset + 11] = kind;
}

/** The version of a current or history record that was checked; exact below 2^53. */
export function recordVersion(bytes: Uint8Array, recordAt = 0): number {
  return versionIn(bytes, recordAt + crcBytes);
}

/** Throws THEMIS_STATE_CORRUPT unless the current record belongs to the key and is undamaged. */
export function checkCurrent(kernel: Kernel, key: Uint8Array, record: Uint8Array): void {
  check(kernel, key, record, currentHeaderBytes);
}

/** Whether `checkCurrent` would pass. */
export function isCurrent(kernel: Kernel, key: Uint8Array, record: Uint8Array): boolean {
  return isValid(kernel, key, record, currentHeaderBytes);
}

/** The value of a current record that was checked, without a copy. */
export function currentValue(record: Buffer): StoredValue {
  return storedValue(kindOfRecord(record), valueBytes(record));
}

/** Decoded value of a record of this kind. */
export function storedValue(kind: number, bytes: Buffer): StoredValue {
  if (kind === valueKinds.inline) return bytes;
  const value = kind < valueKinds.expiring ? bytes : bytes.subarray(expiryBytes);
  return (kind & valueKinds.blob) === 0 ? value : new BlobReference(value);
}

/** When the value of a current record expires, in milliseconds since 1970; 0 for never. */
export function currentExpiry(record: Uint8Array): number {
  return expiryAt(kindOfRecord(record), record, currentHeaderBytes);
}

/** Expiry time of the value of this kind that begins at `offset`; 0 for never. */
export function expiryAt(kind: number, bytes: Uint8Array, offset: number): number {
  return kind < valueKinds.expiring ? 0 : Math.min(readU64(viewOf(bytes), offset), expiresMsMax);
}

/** The raw bytes of a current record's value, without decoding its kind. */
export function valueBytes(record: Buffer): Buffer {
  const { buffer, byteOffset, length } = record;
  return Buffer.from(buffer, byteOffset + currentHeaderBytes, length - currentHeaderBytes);
}

/** The kind of the value of a current or history record. */
export function kindOfRecord(bytes: Uint8Array, recordAt = 0): number {
  return bytes[recordAt + crcBytes + kindOffset] as number;
}

/** Encodes a complete current record; not for hot paths. */
export function encodeCurrent(
  kernel: Kernel,
  key: Uint8Array,
  version: number,
  value: Uint8Array,
  kind: number,
): Uint8Array {
  const record = new Uint8Array(currentHeaderBytes + value.length);
  writeVersion(record, 0, version, kind);
  record.set(value, currentHeaderBytes);
  sealRecord(kernel, record, kernel.crc32c(key, 0, key.length, 0));
  return record;
}

/** The history record of a value that was written at `version` and replaced at `until`. */
export function encodeHistory(
  kernel: Kernel,
  key: Uint8Array,
  span: VersionSpan,
  value: Uint8Array,
  expiresMs = 0,
): Uint8Array {
  const valueAt = historyHeaderBytes + (expiresMs === 0 ? 0 : expiryBytes);
  const record = new Uint8Array(valueAt + value.length);
  const view = viewOf(record);
  writeVersion(record, 0, span.version, kindOf(span.isBlob, expiresMs));
  writeU64(view, 12, span.until);
  if (expiresMs !== 0) writeU64(view, historyHeaderBytes, expiresMs);
  record.set(value, valueAt);
  sealRecord(kernel, record, kernel.crc32c(key, 0, key.length, 0));
  return record;
}

/** The versions [version, until) during which a value was current. */
export interface VersionSpan {
  readonly version: number;
  readonly until: number;
  /** True when the value is the manifest of a blob. */
  readonly isBlob: boolean;
}

/** The span and value of a history record. Throws THEMIS_STATE_CORRUPT. */
export function decodeHistory(
  kernel: Kernel,
  key: Uint8Array,
  record: Buffer,
): VersionSpan & { readonly value: StoredValue; readonly expiresMs: number } {
  check(kernel, key, record, historyHeaderBytes);
  const kind = kindOfRecord(record);
  const value = storedValue(kind, record.subarray(historyHeaderBytes));
  return {
    version: recordVersion(record),
    until: readU64(viewOf(record), 12),
    isBlob: value instanceof BlobReference,
    value,
    expiresMs: expiryAt(kind, record, historyHeaderBytes),
  };
}

export function encodeVersions(
  kernel: Kernel,
  key: Uint8Array,
  spans: readonly VersionSpan[],
): Uint8Array {
  const record = new Uint8Array(crcBytes + spans.length * pairBytes);
  const view = viewOf(record);
  spans.forEach((span, i) => {
    writeVersion(record, i * pairBytes, span.version, kindOf(span.isBlob));
    writeU64(view, crcBytes + i * pairBytes + 8, span.until);
  });
  sealRecord(kernel, record, kernel.crc32c(key, 0, key.length, 0));
  return record;
}

/** The versions of a key in the history. Throws THEMIS_STATE_CORRUPT. */
export function decodeVersions(kernel: Kernel, key: Uint8Array, record: Uint8Array): VersionSpan[] {
  check(kernel, key, record, crcBytes);
  if ((record.length - crcBytes) % pairBytes !== 0) throw corrupt('a list of versions', key);
  const view = viewOf(record);
  const spans: VersionSpan[] = [];
  for (let at = crcBytes; at < record.length; at += pairBytes) {
    const isBlob = record[at + kindOffset] === valueKinds.blob;
    spans.push({ version: versionIn(record, at), until: readU64(view, at + 8), isBlob });
  }
  return spans;
}

export interface StateMeta {
  readonly format: number;
  readonly clusterId: Uint8Array;
  /** Index of the last record whose effects the state contains. */
  readonly appliedIndex: number;
  readonly appliedBallot: number;
}

export function encodeMeta(kernel: Kernel, meta: StateMeta): Uint8Array {
  const record = new Uint8Array(metaBytes);
  const view = viewOf(record);
  view.setUint32(4, meta.format, true);
  record.set(meta.clusterId, 8);
  writeU64(view, 24, meta.appliedIndex);
  writeU64(view, 32, meta.appliedBallot);
  sealRecord(kernel, record, 0);
  return record;
}

/** Throws THEMIS_STATE_CORRUPT; any format's meta record begins with crc and format. */
export function decodeMeta(kernel: Kernel, record: Uint8Array): StateMeta {
  if (record.length < 8 || !hasValidCrc(kernel, record, 0)) throw wrongRecord('its meta record');
  const view = viewOf(record);
  const format = view.getUint32(4, true);
  const isKnown = format >= stateFormat && format <= doubtedStateFormat;
  if (isKnown && record.length !== metaBytes) throw wrongRecord('its meta record');
  if (!isKnown) {
    return { format, clusterId: new Uint8Array(clusterIdBytes), appliedIndex: 0, appliedBallot: 0 };
  }
  return {
    format,
    clusterId: Uint8Array.from(record.subarray(8, 8 + clusterIdBytes)),
    appliedIndex: readU64(view, 24),
    appliedBallot: readU64(view, 32),
  };
}

/** A blob's registry record: its manifest, and the key that holds or held it. */
export interface BlobEntry {
  readonly blob: number;
  readonly key: Buffer;
  readonly manifest: Buffer;
}

export function encodeBlobEntry(
  kernel: Kernel,
  blob: number,
  key: Uint8Array,
  manifest: Uint8Array,
): Uint8Array {
  const record = new Uint8Array(blobEntryHeaderBytes + key.length + manifest.length);
  viewOf(record).setUint32(crcBytes, key.length, true);
  record.set(key, blobEntryHeaderBytes);
  record.set(manifest, blobEntryHeaderBytes + key.length);
  sealRecord(kernel, record, blobSeed(kernel, blob));
  return record;
}

/** Throws THEMIS_STATE_CORRUPT. */
export function decodeBlobEntry(kernel: Kernel, blob: number, record: Buffer): BlobEntry {
  const damaged =
    record.length < blobEntryHeaderBytes || !hasValidCrc(kernel, record, blobSeed(kernel, blob));
  const keyEnd = damaged ? 0 : blobEntryHeaderBytes + u32(record, crcBytes);
  if (damaged || record.length < keyEnd + manifestBytesMin) {
    throw wrongRecord(`the record of blob ${blob}`);
  }
  const key = record.subarray(blobEntryHeaderBytes, keyEnd);
  return { blob, key, manifest: record.subarray(keyEnd) };
}

function blobSeed(kernel: Kernel, blob: number): number {
  const bytes = new Uint8Array(8);
  writeU64(viewOf(bytes), 0, blob);
  return kernel.crc32c(bytes, 0, bytes.length, 0);
}

/** The kind of a value with this expiry time; 0 means never. */
export function kindOf(isBlob: boolean, expiresMs = 0): number {
  const kind = isBlob ? valueKinds.blob : valueKinds.inline;
  return expiresMs === 0 ? kind : kind + valueKinds.expiring;
}

/** Reads a seven-byte version; the eighth byte holds the kind. */
function versionIn(bytes: Uint8Array, offset: number): number {
  return u32(bytes, offset) + (u32(bytes, offset + 4) & 0xff_ffff) * 2 ** 32;
}

function check(kernel: Kernel, key: Uint8Array, record: Uint8Array, headerBytes: number): void {
  if (!isValid(kernel, key, record, headerBytes)) throw corrupt('a record', key);
}

function isValid(kernel: Kernel, key: Uint8Array, record: Uint8Array, least: number): boolean {
  return (
    record.length >= least && hasValidCrc(kernel, record, kernel.crc32c(key, 0, key.length, 0))
  );
}

export function hasValidCrc(kernel: Kernel, record: Uint8Array, seed: number): boolean {
  return kernel.crc32c(record, crcBytes, record.length - crcBytes, seed) === u32(record, 0);
}

/** The error for a damaged record of a key. */
export function corrupt(what: string, key: Uint8Array): ThemisError {
  const name = Buffer.from(key.subarray(0, 32)).toString('hex');
  return wrongRecord(`${what} of key 0x${name}`);
}

function wrongRecord(what: string): ThemisError {
  const message = `The state is damaged: ${what} failed its check; reopen to rebuild it.`;
  return new ThemisError('THEMIS_STATE_CORRUPT', message, undefined, { isWrongRecord: true });
}

export function u32(bytes: Uint8Array, offset: number): number {
  return (
    ((bytes[offset] as number) |
      ((bytes[offset + 1] as number) << 8) |
      ((bytes[offset + 2] as number) << 16) |
      ((bytes[offset + 3] as number) << 24)) >>>
    0
  );
}

export function writeU32(bytes: Uint8Array, offset: number, value: number): void {
  bytes[offset] = value;
  bytes[offset + 1] = value >>> 8;
  bytes[offset + 2] = value >>> 16;
  bytes[offset + 3] = value >>> 24;
}
