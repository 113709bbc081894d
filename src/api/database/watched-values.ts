/** Reads the large values of a watched commit: the log has only their manifests. */
import { isThemisError } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import type { ValueStat } from '../../store/contract/index.js';
import type { RawChange } from '../../store/watch/index.js';
import type { EntryOptions, ValueEntry } from './entry-methods.js';

export interface ValueReader {
  stat(key: Uint8Array): Promise<ValueStat | undefined>;
  getEntry(key: Uint8Array, options: EntryOptions): Promise<ValueEntry<unknown> | undefined>;
}

const asBytes = { keyEncoding: 'buffer', valueEncoding: 'buffer' };

export function lacksValue(change: RawChange): boolean {
  return change.type === 'put' && change.value === undefined;
}

/** Fills in the values that are short enough, and that no later write has replaced. */
export async function withLargeValues(
  db: ValueReader,
  { version, changes }: { readonly version: number; readonly changes: readonly RawChange[] },
  decode: (value: Buffer) => unknown,
): Promise<RawChange[]> {
  const filled = [...changes];
  const later = new Set<string>();
  let left: number = limits.watchCommitBytesMax;
  // Backwards, since a batch may write a key twice, and the store keeps the last value.
  for (const [at, change] of [...changes.entries()].reverse()) {
    const { key } = change;
    const name = Buffer.from(key).toString('latin1');
    const isWanted = lacksValue(change) && !later.has(name);
    later.add(name);
    if (!isWanted) continue;
    const value = await valueAt(db, key, version, Math.min(left, limits.watchValueBytesMax));
    left -= value?.length ?? 0;
    if (value !== undefined && decodes(value, decode)) filled[at] = { type: 'put', key, value };
  }
  return filled;
}

/** A stream stores any bytes, whatever the encoding of its level; they must not end a watch. */
function decodes(value: Buffer, decode: (value: Buffer) => unknown): boolean {
  try {
    decode(Buffer.from(value));
    return true;
  } catch {
    return false;
  }
}

async function valueAt(db: ValueReader, key: Uint8Array, version: number, bytesMax: number) {
  try {
    const stat = await db.stat(key);
    if (stat === undefined || stat.bytes > bytesMax) return undefined;
    const entry = await db.getEntry(key, asBytes);
    return entry?.version === version ? (entry.value as Buffer) : undefined;
  } catch (error) {
    // A watch outlasts lost values and outages; a get of the key reports them.
    if (isThemisError(error)) return undefined;
    throw error;
  }
}
