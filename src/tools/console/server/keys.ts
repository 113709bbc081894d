/** The key browser. It sends and receives keys as the text of `printableText`. */
import type { Themis } from '../../../api/database/index.ts';
import { spanFrom } from '../../../api/level/index.ts';
import { recordJson } from '../../../modules/collection/index.ts';
import { printableText, ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { KeyDetail, KeyPage, KeyRow } from '../model.ts';
import { firstRows, previewOf, shownValue } from './value-text.ts';

const asBytes = { keyEncoding: 'buffer', valueEncoding: 'buffer' } as const;

export function keyOf(text: string): Buffer {
  const parts = text.split(/\\x([0-9a-f]{2})/i);
  return Buffer.concat(parts.map((part, i) => Buffer.from(part, i % 2 === 0 ? 'utf8' : 'hex')));
}

/** A page of the keys that begin with `prefix`, from the one after `after` on. */
export function listKeys(store: Themis, prefix: Buffer, after: string | null): Promise<KeyPage> {
  const [, lt] = spanFrom(prefix);
  const from = after === null ? { gte: prefix } : { gt: keyOf(after) };
  const range = { ...from, ...(lt && { lt }), limit: limits.consoleKeysListed + 1 };
  async function* rows(): AsyncGenerator<KeyRow> {
    const options = { ...range, ...asBytes, largeValues: false };
    for await (const [key, value] of store.iterator<Buffer, Buffer | undefined>(options)) {
      yield {
        key: printableText(key),
        bytes: value?.length ?? (await store.stat(key))?.bytes ?? 0,
        preview: value === undefined ? null : previewOf(recordJson(key, value) ?? value),
      };
    }
  }
  return firstRows(rows(), limits.consoleKeysListed);
}

/** Reads only the beginning of a large value. Throws THEMIS_KEY_NOT_FOUND. */
export async function showKey(store: Themis, key: Buffer): Promise<KeyDetail> {
  const absent = () => new ThemisError('THEMIS_KEY_NOT_FOUND', 'This key has no value.');
  const stat = await store.stat(key);
  if (stat === undefined) throw absent();
  if (stat.large !== null) {
    const end = Math.min(stat.bytes, limits.consoleValueBytes + 1);
    const value = Buffer.concat(await store.getStream(key, { start: 0, end }).toArray());
    return { ...stat, ...shownValue(value), version: null, expiresMs: null };
  }
  const entry = await (store as Themis<unknown, unknown>).getEntry(key, asBytes);
  if (entry === undefined) throw absent();
  const value = entry.value as Buffer;
  const { version, expiresMs = null } = entry;
  const shown = shownValue(recordJson(key, value) ?? value);
  return { bytes: value.length, large: null, ...shown, version, expiresMs };
}
