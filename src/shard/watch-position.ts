/**
 * Where a watch continues after a restart: the version of the last commit of each shard that it
 * reads, as text. Versions of different shards cannot be compared.
 *
 *   "52"             the only shard
 *   "1:52,2:17"      shards 1 and 2
 *
 * A shard that came from a split has a log of its own, or only a part of its keys in the log: its
 * number is always included.
 */
import { ThemisError } from '../base/index.js';
import { generationOf } from '../metadata/index.js';

export type Versions = ReadonlyMap<number, number>;

const versionPattern = /^[0-9]{1,16}$/;
const partPattern = /^([0-9]{1,9}):([0-9]{1,16})$/;

export function positionOf(versions: Versions): string {
  const [first] = versions;
  if (versions.size === 1 && first !== undefined && !isSplit(first[0])) return `${first[1]}`;
  return Array.from(versions, ([shard, version]) => `${shard}:${version}`).join(',');
}

/**
 * The versions of these shards; null when the text does not have all of them. Throws
 * THEMIS_REVISION_COMPACTED when that is because they were split.
 */
export function versionsOf(position: string, shards: readonly number[]): Versions | null {
  const [only = 0] = shards;
  const isVersion = versionPattern.test(position);
  if (isVersion && isSplit(only)) throw shardSplit();
  const whole = isVersion ? `${only}:${position}` : position;
  const found = new Map<number, number>();
  for (const part of whole.split(',')) {
    const [, shard, version] = partPattern.exec(part) ?? [];
    if (!Number.isSafeInteger(Number(version))) return null;
    found.set(Number(shard), Number(version));
  }
  const versions = new Map<number, number>();
  for (const shard of shards) {
    const version = found.get(shard);
    if (version === undefined && isSplit(shard)) throw shardSplit();
    if (version === undefined) return null;
    versions.set(shard, version);
  }
  return versions;
}

/** Whether the shard's keys have changed through a split. */
export function isSplit(shard: number): boolean {
  return generationOf(shard) > 0;
}

export function shardSplit(cause?: unknown): ThemisError {
  const message =
    'A shard of the watched range was split since. Read the entries at a snapshot, and watch ' +
    'since that snapshot.';
  return new ThemisError('THEMIS_REVISION_COMPACTED', message, cause);
}
