/** The key browser. Bytes travel as the text of `printableText`. */
import type { Themis } from '../../../api/database/index.js';
import { beginningOf, printableText, ThemisError } from '../../../runtime/base/index.js';
import { limits } from '../../../runtime/config/index.js';
import type { KeyDetail, KeyPage, KeyRow } from '../model.js';

const asBytes = { keyEncoding: 'buffer', valueEncoding: 'buffer' } as const;
const hiddenInValues = /(?![\n\t])[\p{C}\p{Zl}\p{Zp}]/gu;

function keyOf(text: string): Buffer {
  const parts = text.split(/\\x([0-9a-f]{2})/i);
  return Buffer.concat(parts.map((part, i) => Buffer.from(part, i % 2 === 0 ? 'utf8' : 'hex')));
}

function previewOf(value: Uint8Array, bytesMax: number): string {
  return printableText(beginningOf(value, bytesMax), hiddenInValues);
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
      key: printableText(key),
      bytes: value?.length ?? (await store.stat(key))?.bytes ?? 0,
      preview: value === undefined ? null : previewOf(value, limits.consolePreviewBytes),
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
    const shown = { text: previewOf(value, bytesMax), isCut: stat.bytes > bytesMax };
    return { ...stat, ...shown, version: null, expiresMs: null };
  }
  const entry = await (store as Themis<unknown, unknown>).getEntry(key, asBytes);
  if (entry === undefined) throw absent();
  const value = entry.value as Buffer;
  const shown = { text: previewOf(value, bytesMax), isCut: value.length > bytesMax };
  const { version, expiresMs = null } = entry;
  return { bytes: value.length, large: null, ...shown, version, expiresMs };
}
