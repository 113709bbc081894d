/**
 * The key layout of the store that holds the applied state.
 *
 *   user key               stored key
 *   (anything else)        itself, without a copy
 *   FE ...                 FE FE ...
 *   FF ...                 FE FF ...
 *
 *   reserved               stored key
 *   meta record            FF 'm'
 *   group of a replica     FF 'g'
 *   doubts of a replica    FF 'd'
 *   versions of a key      FF 'i' + escaped user key
 *   history record         FF 'h' + escaped user key + version (u64, big-endian)
 *   registry of a blob     FF 'b' + number of the blob (u64, big-endian)
 *   list of expiries       FF 't' + time (u64, big-endian) + user key
 *
 * The order of user keys is kept: keys that start below FE come first and stay as they are, those
 * that start with FE come next and those with FF last, as they did before. Everything reserved is
 * above every stored user key.
 *
 * Escaping makes a key self-delimiting and keeps its order: 00 becomes 00 FF, and 00 00 ends it.
 * Example: the key 61 00 is escaped as 61 00 FF 00 00.
 */
import { assert } from '../../../runtime/base/index.ts';

const escapeByte = 0xfe;
const reservedByte = 0xff;
const versionBytes = 8;

export const metaKey: Uint8Array = Uint8Array.of(reservedByte, 0x6d);
/** Stores the replica's group number in decimal. */
export const groupKey: Uint8Array = Uint8Array.of(reservedByte, 0x67);
export const doubtsKey: Uint8Array = Uint8Array.of(reservedByte, 0x64);
const historyTag = 0x68;
const versionsTag = 0x69;
const blobTag = 0x62;
const expiryTag = 0x74;
const expiryHeaderBytes = 2 + 8;

/** Every stored user key is below this one. */
export const userKeysEnd: Uint8Array = Uint8Array.of(reservedByte);
export const historyRange = rangeOf(historyTag);
export const versionsRange = rangeOf(versionsTag);
export const blobRange = rangeOf(blobTag);
export const expiryRange = rangeOf(expiryTag);

function rangeOf(tag: number) {
  return {
    gte: Uint8Array.of(reservedByte, tag),
    lt: Uint8Array.of(reservedByte, tag + 1),
  } as const;
}

/** The key in the list of expiries, which is in the order of time. */
export function expiryKey(expiresMs: number, key: Uint8Array): Uint8Array {
  const stored = numberedKey(expiryTag, expiresMs, key.length);
  stored.set(key, expiryHeaderBytes);
  return stored;
}

export interface Expiry {
  readonly key: Uint8Array;
  /** Milliseconds since 1970. */
  readonly expiresMs: number;
}

/** Decodes a key of the expiry list; null when it is malformed. */
export function expiryOfKey(stored: Buffer): Expiry | null {
  if (stored.length < expiryHeaderBytes) return null;
  const expiresMs = stored.readUInt32BE(2) * 2 ** 32 + stored.readUInt32BE(6);
  return { key: stored.subarray(expiryHeaderBytes), expiresMs };
}

/** The key of a blob's registry record. */
export function blobKey(blob: number): Uint8Array {
  return numberedKey(blobTag, blob, 0);
}

/** The number of the blob in a key of the registry; null when it is malformed. */
export function blobOfKey(stored: Buffer): number | null {
  if (stored.length !== 2 + 8) return null;
  return stored.readUInt32BE(2) * 2 ** 32 + stored.readUInt32BE(6);
}

/** The stored key of a user key: itself unless it starts with FE or FF. */
export function toStoredKey(key: Uint8Array): Uint8Array {
  if (key.length === 0 || (key[0] as number) < escapeByte) return key;
  const stored = new Uint8Array(key.length + 1);
  stored[0] = escapeByte;
  stored.set(key, 1);
  return stored;
}

/** The user key of a stored key, without a copy. */
export function toUserKey(stored: Buffer): Buffer {
  return stored.length === 0 || escapeBytesAt(stored, 0) === 0 ? stored : stored.subarray(1);
}

/** Number of escape bytes before the user key, in the non-empty stored key at `offset`. */
export function escapeBytesAt(bytes: Uint8Array, offset: number): number {
  return (bytes[offset] as number) < escapeByte ? 0 : 1;
}

/** The key of the list of versions that the history holds of a user key. */
export function versionsKey(key: Uint8Array): Uint8Array {
  return escapedKey(versionsTag, key, 0);
}

/** The key of the history record with this version of a user key. */
export function historyKey(key: Uint8Array, version: number): Uint8Array {
  const stored = escapedKey(historyTag, key, versionBytes);
  writeU64BE(stored, stored.length - versionBytes, version);
  return stored;
}

/** Translates a bound on user keys into the equivalent bound on history keys. */
export function historyBound(key: Uint8Array): Uint8Array {
  return escapedKey(historyTag, key, 0);
}

/** The user key of a reserved key that has one, or null when it is malformed. */
export function userKeyOfReserved(stored: Uint8Array): Buffer | null {
  let escapes = 0;
  for (let i = 2; i + 1 < stored.length; i++) {
    if (stored[i] !== 0) continue;
    const next = stored[i + 1] as number;
    if (next === 0) return unescaped(stored, i, escapes);
    if (next !== 0xff) return null;
    escapes++;
    i++;
  }
  return null;
}

function numberedKey(tag: number, number: number, suffixBytes: number): Uint8Array {
  const stored = new Uint8Array(2 + 8 + suffixBytes);
  stored[0] = reservedByte;
  stored[1] = tag;
  writeU64BE(stored, 2, number);
  return stored;
}

function writeU64BE(stored: Uint8Array, offset: number, value: number): void {
  const view = new DataView(stored.buffer, offset);
  view.setUint32(0, Math.floor(value / 2 ** 32));
  view.setUint32(4, value >>> 0);
}

function unescaped(stored: Uint8Array, end: number, escapes: number): Buffer {
  const key = Buffer.alloc(end - 2 - escapes);
  let at = 0;
  for (let i = 2; i < end; i++) {
    const byte = stored[i] as number;
    key[at++] = byte;
    if (byte === 0) i++;
  }
  assert(at === key.length, 'an escaped key has the length that was counted');
  return key;
}

function escapedKey(tag: number, key: Uint8Array, suffixBytes: number): Uint8Array {
  let zeros = 0;
  for (let i = 0; i < key.length; i++) if (key[i] === 0) zeros++;
  const stored = new Uint8Array(2 + key.length + zeros + 2 + suffixBytes);
  stored[0] = reservedByte;
  stored[1] = tag;
  let at = 2;
  for (let i = 0; i < key.length; i++) {
    const byte = key[i] as number;
    stored[at++] = byte;
    if (byte === 0) stored[at++] = 0xff;
  }
  return stored;
}
