/**
 * A command: the payload of a `command` record, one atomic batch of puts and deletes.
 *
 *   offset  size  field
 *        0     4  operations      how many follow
 *        4     4  zero
 *   then for each operation, each padded with zeros to a multiple of 4:
 *        0     1  kind            1 put, 2 delete, 3 blob: a put whose value is a manifest;
 *                                 5 put and 7 blob that expire, 6 expire
 *        1     3  keyBytes        length of the key (at most 16 KiB)
 *        4     4  valueBytes      length of the value; 0 for a delete
 *        8        key, then value
 *
 * The value of a kind above 4 begins with a time: see `expiryBytes`. `expire` has nothing else: it
 * deletes the value of its key if that still expires at this time. So it may come late, twice, or
 * from a former leader. It stands in commands that have no other kind.
 *
 * All integers are little-endian. Example: put of a 16-byte key and a 100-byte value takes
 * 8 + 16 + 100 = 124 bytes; with the command's header 132.
 * The version of a command's writes is the index of its record.
 */
import { u32, writeU32 } from './state-record.ts';
import { expiresMsMax, expiryBytes, manifestBytesMin } from './stored-value.ts';

export const commandHeaderBytes = 8;
export const operationHeaderBytes = 8;
export const operationKinds = { put: 1, delete: 2, blob: 3, expire: 6 } as const;
/** Added to the kind of a put or a blob whose value expires. */
const expiryFlag = 4;

/** Bytes that one operation takes inside a command. */
export function operationBytes(keyBytes: number, valueBytes: number): number {
  return (operationHeaderBytes + keyBytes + valueBytes + 3) & ~3;
}

/** Writes a command's header; returns where its first operation goes. */
export function writeCommandHeader(memory: Uint8Array, offset: number, operations: number): number {
  writeU32(memory, offset, operations);
  writeU32(memory, offset + 4, 0);
  return offset + commandHeaderBytes;
}

/**
 * Writes one operation, padding included; returns where the next one goes. The caller writes the
 * `skippedBytes` that precede the value.
 */
export function writeOperation(
  memory: Uint8Array,
  offset: number,
  kind: number,
  key: Uint8Array,
  value: Uint8Array | null,
  skippedBytes = 0,
): number {
  const valueBytes = skippedBytes + (value === null ? 0 : value.length);
  const keyAt = offset + operationHeaderBytes;
  const valueAt = keyAt + key.length;
  const end = valueAt + valueBytes;
  const next = offset + operationBytes(key.length, valueBytes);
  writeU32(memory, offset, kind | (key.length << 8));
  writeU32(memory, offset + 4, valueBytes);
  copyInto(memory, keyAt, key);
  if (value !== null) copyInto(memory, valueAt + skippedBytes, value);
  for (let i = end; i < next; i++) memory[i] = 0;
  return next;
}

/** Like `writeOperation`, for an expiring put or blob, or for an `expire`, which has no value. */
export function writeExpiringOperation(
  memory: Uint8Array,
  offset: number,
  kind: number,
  key: Uint8Array,
  value: Uint8Array | null,
  expiresMs: number,
): number {
  const expiryAt = offset + operationHeaderBytes + key.length;
  writeU32(memory, expiryAt, expiresMs >>> 0);
  writeU32(memory, expiryAt + 4, Math.floor(expiresMs / 2 ** 32));
  return writeOperation(memory, offset, kind | expiryFlag, key, value, expiryBytes);
}

export function commandOperations(memory: Uint8Array, offset: number): number {
  return u32(memory, offset);
}

/** One of `operationKinds`, whether its value expires or not. */
export function operationKind(memory: Uint8Array, offset: number): number {
  const kind = memory[offset] as number;
  return kind <= operationKinds.blob || kind === operationKinds.expire ? kind : kind - expiryFlag;
}

/** True for a delete or an `expire`: the pending index holds only expiries that take effect. */
export function leavesNoValue(kind: number): boolean {
  return kind === operationKinds.delete || kind === operationKinds.expire;
}

/** When the value expires, in milliseconds since 1970; 0 for never. */
export function operationExpiry(memory: Uint8Array, offset: number): number {
  if ((memory[offset] as number) < expiryFlag) return 0;
  const at = offset + operationHeaderBytes + operationKeyBytes(memory, offset);
  return Math.min(u32(memory, at) + u32(memory, at + 4) * 2 ** 32, expiresMsMax);
}

/** The key of an operation, without a copy. */
export function operationKey(memory: Uint8Array, offset: number): Uint8Array {
  const start = offset + operationHeaderBytes;
  return memory.subarray(start, start + operationKeyBytes(memory, offset));
}

/** The value that a put has, or the manifest of a blob, without a copy. */
export function operationValue(memory: Uint8Array, offset: number): Uint8Array {
  const start = offset + operationHeaderBytes + operationKeyBytes(memory, offset);
  const skipped = (memory[offset] as number) < expiryFlag ? 0 : expiryBytes;
  return memory.subarray(start + skipped, start + operationValueBytes(memory, offset));
}

export function operationKeyBytes(memory: Uint8Array, offset: number): number {
  return u32(memory, offset) >>> 8;
}

/** Length of all that follows the key; includes the expiry time. */
export function operationValueBytes(memory: Uint8Array, offset: number): number {
  return u32(memory, offset + 4);
}

/** Where the operation after this one starts, if there is one. */
export function nextOperation(memory: Uint8Array, offset: number): number {
  return (
    offset + operationBytes(operationKeyBytes(memory, offset), operationValueBytes(memory, offset))
  );
}

/**
 * Checks that the command in [offset, offset + length) is well formed, so that a walk over its
 * operations stays inside it. Returns the number of operations, or -1 when it is not.
 */
export function checkCommand(memory: Uint8Array, offset: number, length: number): number {
  if (length < commandHeaderBytes || offset + length > memory.length) return -1;
  const count = commandOperations(memory, offset);
  const end = offset + length;
  let at = offset + commandHeaderBytes;
  const isExpiry = isExpiryCommand(memory, offset);
  for (let i = 0; i < count; i++) {
    if (at + operationHeaderBytes > end) return -1;
    const kind = memory[at] as number;
    if ((kind === operationKinds.expire) !== isExpiry) return -1;
    if (kind !== operationKinds.put && !isWellFormed(kind, operationValueBytes(memory, at)))
      return -1;
    // The padded size of a valid operation is below 2^31; a wild length must not overflow it.
    if (operationValueBytes(memory, at) > length) return -1;
    at = nextOperation(memory, at);
  }
  return at === end ? count : -1;
}

/** True for a command of `expire` operations. */
export function isExpiryCommand(memory: Uint8Array, offset: number): boolean {
  const isEmpty = commandOperations(memory, offset) === 0;
  return !isEmpty && memory[offset + commandHeaderBytes] === operationKinds.expire;
}

function isWellFormed(kind: number, valueBytes: number): boolean {
  switch (kind) {
    case operationKinds.delete:
      return valueBytes === 0;
    case operationKinds.expire:
      return valueBytes === expiryBytes;
    case operationKinds.blob:
      return valueBytes >= manifestBytesMin;
    case operationKinds.put | expiryFlag:
      return valueBytes >= expiryBytes;
    case operationKinds.blob | expiryFlag:
      return valueBytes >= expiryBytes + manifestBytesMin;
    default:
      return false;
  }
}

/** Below this, a plain loop beats the set-up cost of TypedArray.prototype.set. */
const loopBytesMax = 48;

function copyInto(memory: Uint8Array, offset: number, bytes: Uint8Array): void {
  const length = bytes.length;
  if (length > loopBytesMax) {
    memory.set(bytes, offset);
    return;
  }
  for (let i = 0; i < length; i++) memory[offset + i] = bytes[i] as number;
}
