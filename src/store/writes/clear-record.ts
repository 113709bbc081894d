/**
 * The record of a clear that has begun in a shard: see core/shard/unfinished-clears.ts.
 *
 *   key     `clearKeys.gte`, then the SHA-256 of the scope
 *   value   format (1), when the clear began (milliseconds since 1970), the scope
 *   scope   `upTo`, then the bounds gt, gte, lt and lte, each a blob or null
 *
 * Numbers are varints. The key depends only on the scope, so a repeated call finds its record, and
 * a caller reaches no record of a range that it may not clear.
 */

import { createHash } from 'node:crypto';
import { type KeyRange, ThemisError } from '../../runtime/base/index.ts';
import { bodyOf, bodyReader, bytes, orNull } from '../../runtime/codec/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { clearKeys } from '../../storage/state/index.ts';

/** The keys of `range` that were not written after version `upTo`. */
export interface ClearScope {
  readonly range: KeyRange;
  readonly upTo: number;
}

export interface ClearRecord extends ClearScope {
  readonly beganMs: number;
}

const format = 1;
const boundNames = ['gt', 'gte', 'lt', 'lte'] as const;
const bound = orNull(bytes);

export function clearRecordKey(scope: ClearScope): Uint8Array {
  return Buffer.concat([clearKeys.gte, createHash('sha256').update(encodeScope(scope)).digest()]);
}

export function putClearRecord(record: ClearRecord) {
  const head = bodyOf((body) => {
    body.varint(format);
    body.varint(Math.max(0, Math.floor(record.beganMs)));
  });
  const value = Buffer.concat([head, encodeScope(record)]);
  return { type: 'put', key: clearRecordKey(record), value } as const;
}

/** Throws THEMIS_FORMAT_NEWER. */
export function decodeClearRecord(value: Buffer): ClearRecord {
  const body = bodyReader(value);
  const written = body.varint();
  if (written !== format) {
    const message = `The record of a clear has format ${written}; upgrade Themis to read it.`;
    throw new ThemisError('THEMIS_FORMAT_NEWER', message);
  }
  const [beganMs, upTo] = [body.varint(), body.varint()];
  const bounds = boundNames.map((name) => [name, bound.read(body)] as const);
  return { beganMs, upTo, range: Object.fromEntries(bounds.filter(([, key]) => key !== null)) };
}

/** A bound that is longer than any key selects the same keys after the cut. */
function encodeScope({ range, upTo }: ClearScope): Uint8Array {
  return bodyOf((body) => {
    body.varint(upTo);
    for (const name of boundNames) {
      bound.write(body, range[name]?.subarray(0, limits.keyBytesMax + 1) ?? null);
    }
  });
}
