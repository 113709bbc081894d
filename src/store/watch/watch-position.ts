/**
 * Where a watch continues, as text: the version of each shard that it reads, and the store's tag.
 * Versions of different shards cannot be compared.
 *
 *   "1:52,2:17,999999999:4711"   shards 1 and 2 of the store with the tag 4711
 *   "1:52,2:17"                  the same without a tag
 *   "52"                         the only shard of the range, without a tag
 *
 * Further parts have the form of a shard:
 *
 *   999999998      the era (runs.ts), unless it is 0
 *   990000000 + n  the id of the run of the n-th version, unless it equals the era
 *   900000000 + n  the hash of a key whose next change is skipped: the starting snapshot had it
 */
import { createHash } from 'node:crypto';
import { ThemisError } from '../../runtime/base/index.ts';
import type { Runs } from '../../storage/state/index.ts';

/** By the number of the shard. */
export type Versions = ReadonlyMap<number, number>;

/** A placeholder for the only shard of a range, whatever its number. */
export const soleShard = 0;

const tagShard = 999_999_999;
const eraShard = 999_999_998;
const firstRunShard = 990_000_000;
const firstHashShard = 900_000_000;
const advice = 'Read the entries at a snapshot, and watch since that snapshot.';
const versionPattern = /^[0-9]{1,16}$/;
const partPattern = /^([0-9]{1,9}):([0-9]{1,16})$/;

/** `storeId` is hexadecimal, or null where it is unknown. */
export function positionOf(versions: Versions, storeId: string | null): string {
  const parts = Array.from(versions, ([shard, version]) => `${shard}:${version}`);
  if (storeId !== null) parts.push(`${tagShard}:${tagOf(storeId)}`);
  return parts.join(',');
}

/** Formats the runs of a position's versions as its suffix. */
export function runsText(ids: readonly number[], era: number): string {
  const parts = ids.map((id, at) => (id === era ? '' : `,${firstRunShard + at}:${id}`));
  return (era === 0 ? '' : `,${eraShard}:${era}`) + parts.join('');
}

/** A 48-bit hash of a key. */
export function keyHashOf(key: Uint8Array): number {
  return createHash('sha256').update(key).digest().readUIntBE(0, 6);
}

/** Formats hashes as the suffix of a position. */
export function hashesText(hashes: Iterable<number>): string {
  return Array.from(hashes, (hash, at) => `,${firstHashShard + at}:${hash}`).join('');
}

/** A caller's position. */
export interface GivenPosition {
  readonly text: string;
  readonly versions: Versions;
  /** The hashes of the keys whose next change is skipped. */
  readonly skippedKeys: readonly number[];
  /** The id of each version's run, in the order of `versions`. */
  readonly runs: readonly number[];
  /** `version`: a bare number, as commits and `getEntry` show it. `untagged`: it names no store. */
  readonly kind: 'own' | 'foreign' | 'untagged' | 'version';
}

/** Null for text that is no position. */
export function readPosition(position: string, storeId: string | null): GivenPosition | null {
  const whole = versionPattern.test(position) ? `${soleShard}:${position}` : position;
  const parts = new Map<number, number>();
  for (const part of whole.split(',')) {
    const [, shard, version] = partPattern.exec(part) ?? [];
    if (!Number.isSafeInteger(Number(version))) return null;
    parts.set(Number(shard), Number(version));
  }
  const tag = parts.get(tagShard);
  const versions = new Map([...parts].filter(([shard]) => shard < firstHashShard));
  if (versions.size === 0) return null;
  const era = parts.get(eraShard) ?? 0;
  const runs = [...versions].map((_, at) => parts.get(firstRunShard + at) ?? era);
  const hashed = [...parts].filter(([shard]) => shard >= firstHashShard && shard < firstRunShard);
  const given = { text: position, versions, runs, skippedKeys: hashed.map(([, hash]) => hash) };
  if (tag === undefined) return { ...given, kind: whole === position ? 'untagged' : 'version' };
  return { ...given, kind: storeId === null || tag === tagOf(storeId) ? 'own' : 'foreign' };
}

/**
 * The log indexes of a position. Throws THEMIS_POSITION_FOREIGN, and THEMIS_REVISION_COMPACTED for
 * a position that may not be in the store's past. Shards that the watch does not read have no runs.
 */
export function indexesOf(
  given: GivenPosition,
  runsOf: (shard: number) => Runs | undefined,
): Versions {
  const { text, versions, kind } = given;
  const indexOf = (shard: number, version: number, run: number): number | null => {
    const runs = runsOf(shard);
    if (runs === undefined) return version;
    if (kind === 'version') return runs.indexOf(version);
    const isRestored = runs.floorAt(0) > 0;
    if (kind === 'foreign' && !isRestored) {
      const what = `The position ${text} is of another store or cluster than this one.`;
      throw new ThemisError('THEMIS_POSITION_FOREIGN', `${what} ${advice}`);
    }
    return (kind === 'own' || !isRestored) && runs.has(run, version) ? version : null;
  };
  const indexes = new Map<number, number>();
  for (const [at, [shard, version]] of [...versions].entries()) {
    const index = indexOf(shard, version, given.runs[at] ?? 0);
    if (index === null) throw notInPast(`The position ${text}`);
    indexes.set(shard, index);
  }
  return indexes;
}

export function notInPast(position: string): ThemisError {
  const message =
    `${position} may name writes that the store does not have: the store was restored, ` +
    'recovered or replaced by a copy, or the position is of another open with readOnly and ' +
    `replicas. ${advice}`;
  return new ThemisError('THEMIS_REVISION_COMPACTED', message);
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

/** A bare version does not identify which log of a split shard it refers to. */
export function versionAmbiguous({ text }: GivenPosition): ThemisError {
  const message =
    `since is ${text}, and a version names no commit of a shard that was ever split. ${advice} ` +
    'Save positions from then on.';
  return new ThemisError('THEMIS_REVISION_COMPACTED', message);
}
