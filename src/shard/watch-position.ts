/**
 * Where a watch continues, as text: the version of each shard that it reads, and the store's tag.
 * Versions of different shards cannot be compared.
 *
 *   "1:52,2:17,999999999:4711"   shards 1 and 2 of the store with the tag 4711
 *   "1:52,2:17"                  the same without a tag
 *   "52"                         the only shard of the range, without a tag
 *
 * The tag has the form of a shard, so that releases without tags accept the position.
 */
import { ThemisError } from '../base/index.js';

/** By the number of the shard. */
export type Versions = ReadonlyMap<number, number>;

/** Stands for the only shard of a range, whichever number that has. */
export const soleShard = 0;

const tagShard = 999_999_999;
const versionPattern = /^[0-9]{1,16}$/;
const partPattern = /^([0-9]{1,9}):([0-9]{1,16})$/;

/** `storeId` is hexadecimal, or null where it is unknown. */
export function positionOf(versions: Versions, storeId: string | null): string {
  const parts = Array.from(versions, ([shard, version]) => `${shard}:${version}`);
  if (storeId !== null) parts.push(`${tagShard}:${tagOf(storeId)}`);
  return parts.join(',');
}

/** Null for text that is no position. Throws THEMIS_POSITION_FOREIGN. */
export function versionsOf(position: string, storeId: string | null): Versions | null {
  const whole = versionPattern.test(position) ? `${soleShard}:${position}` : position;
  const versions = new Map<number, number>();
  for (const part of whole.split(',')) {
    const [, shard, version] = partPattern.exec(part) ?? [];
    if (!Number.isSafeInteger(Number(version))) return null;
    versions.set(Number(shard), Number(version));
  }
  const tag = versions.get(tagShard);
  versions.delete(tagShard);
  if (versions.size === 0) return null;
  if (tag === undefined || storeId === null || tag === tagOf(storeId)) return versions;
  const message =
    `The position ${position} is of another store or cluster than this one (${storeId}). Read ` +
    'the entries at a snapshot, and watch since that snapshot.';
  throw new ThemisError('THEMIS_POSITION_FOREIGN', message);
}

/** The first 48 bits of the id, which is random. */
function tagOf(storeId: string): number {
  return Number.parseInt(storeId.slice(0, 12), 16);
}

export function positionInvalid(since: unknown): ThemisError {
  const message =
    `since is ${String(since)}; give a position that a watch of this range had, or an open ` +
    'snapshot.';
  return new ThemisError('THEMIS_CONFIG_INVALID', message);
}

export function shardSplit(cause?: unknown): ThemisError {
  const message =
    'A shard of the watched range was split since. Read the entries at a snapshot, and watch ' +
    'since that snapshot.';
  return new ThemisError('THEMIS_REVISION_COMPACTED', message, cause);
}
