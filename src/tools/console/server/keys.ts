/**
 * The key browser. Bytes travel as text in which `\xNN` stands for a backslash, and for each byte
 * of anything that is not printable UTF-8; so every key can be shown, typed and sent back.
 */
import { isUtf8 } from 'node:buffer';
import type { Themis } from '../../../api/database/index.js';
import { bufferOf, ThemisError } from '../../../runtime/base/index.js';
import { limits } from '../../../runtime/config/index.js';
import type { KeyDetail, KeyPage, KeyRow } from '../model.js';

const asBytes = { keyEncoding: 'buffer', valueEncoding: 'buffer' } as const;
/** Controls, and characters that are invisible or reorder their neighbours. */
const hiddenInKeys = /[\\\p{C}\p{Zl}\p{Zp}]/gu;
const hiddenInValues = /(?![\n\t])[\p{C}\p{Zl}\p{Zp}]/gu;

function escapes(bytes: Buffer): string {
  return bytes.toString('hex').replace(/../g, '\\x$&');
}

function textOf(bytes: Uint8Array, hidden: RegExp): string {
  const buffer = bufferOf(bytes);
  if (isUtf8(buffer)) return buffer.toString().replace(hidden, (one) => escapes(Buffer.from(one)));
  const escaped = (one: string): string => escapes(Buffer.from(one, 'latin1'));
  return buffer.toString('latin1').replace(/[^ -[\]-~]/g, escaped);
}

function keyOf(text: string): Buffer {
  const parts = text.split(/\\x([0-9a-f]{2})/i);
  return Buffer.concat(parts.map((part, i) => Buffer.from(part, i % 2 === 0 ? 'utf8' : 'hex')));
}

/** The first bytes of a value; text is not cut inside a character. */
function beginningOf(value: Uint8Array, bytesMax: number): string {
  let end = Math.min(value.length, bytesMax);
  while (end > bytesMax - 3 && ((value[end] ?? 0) & 0xc0) === 0x80) end--;
  return textOf(value.subarray(0, end), hiddenInValues);
}

/** A page of the keys that begin with `prefix`, from the one after `after` on. */
export async function listKeys(
  store: Themis,
  prefixText: string,
  after: string | null,
): Promise<KeyPage> {
  const prefix = keyOf(prefixText);
  const from = after === null ? { gte: prefix } : { gt: keyOf(after) };
  const options = { ...from, ...asBytes, largeValues: false, limit: limits.consoleKeysListed + 1 };
  const rows: KeyRow[] = [];
  for await (const [key, value] of store.iterator<Buffer, Buffer | undefined>(options)) {
    if (!key.subarray(0, prefix.length).equals(prefix)) break;
    if (rows.length === limits.consoleKeysListed) return { rows, hasMore: true };
    rows.push({
      key: textOf(key, hiddenInKeys),
      bytes: value?.length ?? (await store.stat(key))?.bytes ?? 0,
      preview: value === undefined ? null : beginningOf(value, limits.consolePreviewBytes),
    });
  }
  return { rows, hasMore: false };
}

/** Reads only the beginning of a large value. Throws THEMIS_KEY_NOT_FOUND. */
export async function showKey(store: Themis, text: string): Promise<KeyDetail> {
  const key = keyOf(text);
  const absent = () => new ThemisError('THEMIS_KEY_NOT_FOUND', 'This key has no value.');
  const stat = await store.stat(key);
  if (stat === undefined) throw absent();
  const bytesMax = limits.consoleValueBytes;
  if (stat.large !== null) {
    const end = Math.min(stat.bytes, bytesMax + 1);
    const value = Buffer.concat(await store.getStream(key, { start: 0, end }).toArray());
    const shown = { text: beginningOf(value, bytesMax), isCut: stat.bytes > bytesMax };
    return { ...stat, ...shown, version: null, expiresMs: null };
  }
  const entry = await (store as Themis<unknown, unknown>).getEntry(key, asBytes);
  if (entry === undefined) throw absent();
  const value = entry.value as Buffer;
  const shown = { text: beginningOf(value, bytesMax), isCut: value.length > bytesMax };
  const { version, expiresMs = null } = entry;
  return { bytes: value.length, large: null, ...shown, version, expiresMs };
}
