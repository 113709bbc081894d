/** Commands and rings for the tests of the state. */

import { viewOf, writeU64 } from '../../../src/runtime/base/index.ts';
import {
  blobOffset,
  commandHeaderBytes,
  operationBytes,
  operationKinds,
  writeCommandHeader,
  writeOperation,
} from '../../../src/storage/state/index.ts';
import { writeExpiringOperation } from '../../../src/storage/state/records/command.ts';
import { expiryBytes, manifestBytesMin } from '../../../src/storage/state/records/stored-value.ts';
import {
  recordHeaderBytes,
  recordKinds,
  writeRecordHeader,
} from '../../../src/storage/wal/index.ts';
import { recordBytes } from '../../../src/storage/wal/record.ts';

export interface Change {
  readonly key: Uint8Array;
  /** null deletes. */
  readonly value: Uint8Array | null;
  /** The value is the manifest of a blob. */
  readonly isBlob?: boolean;
  /** When the value expires. Without a value: an `expire` of that time. */
  readonly expiresMs?: number | undefined;
}

/** A put of a blob, with a manifest that says nothing but its number. */
export function blobPut(key: Uint8Array, blob: number): Change {
  const value = new Uint8Array(manifestBytesMin + 4);
  writeU64(viewOf(value), blobOffset, blob);
  return { key, value, isBlob: true };
}

export function commandLength(changes: readonly Change[]): number {
  let length = commandHeaderBytes;
  for (const { key, value, expiresMs } of changes) {
    const timeBytes = expiresMs === undefined ? 0 : expiryBytes;
    length += operationBytes(key.length, timeBytes + (value?.length ?? 0));
  }
  return length;
}

/** Writes a command; returns the offset of each operation. */
export function writeCommand(
  memory: Uint8Array,
  offset: number,
  changes: readonly Change[],
): number[] {
  let at = writeCommandHeader(memory, offset, changes.length);
  return changes.map(({ key, value, isBlob = false, expiresMs }) => {
    const start = at;
    const put = isBlob ? operationKinds.blob : operationKinds.put;
    if (expiresMs !== undefined) {
      const timed = value === null ? operationKinds.expire : put;
      at = writeExpiringOperation(memory, at, timed, key, value, expiresMs);
      return start;
    }
    const kind = value === null ? operationKinds.delete : put;
    at = writeOperation(memory, at, kind, key, value);
    return start;
  });
}

export function commandOf(changes: readonly Change[]): Uint8Array {
  const bytes = new Uint8Array(commandLength(changes));
  writeCommand(bytes, 0, changes);
  return bytes;
}

/** Writes a whole record at an offset; returns the offsets of its operations. */
export function writeCommandRecord(
  memory: Uint8Array,
  offset: number,
  record: { readonly index: number; readonly ballot: number; readonly stream: number },
  changes: readonly Change[],
): number[] {
  const length = commandLength(changes);
  const view = new DataView(memory.buffer, memory.byteOffset, memory.length);
  writeRecordHeader(view, offset, { ...record, length, kind: recordKinds.command });
  return writeCommand(memory, offset + recordHeaderBytes, changes);
}

export function recordLength(changes: readonly Change[]): number {
  return recordBytes(commandLength(changes));
}
