/**
 * A version is the floor of its store plus an index of a log. A new store has the floor 0. A copy
 * of a store counts in a new log, so it gets a floor above every version that the original has
 * handed out or ever will. Each shard has the same record under `versionFloorKey`:
 *
 *   offset  size  field
 *        0     8  floor
 *        8     8  reach: the store's versions stay below floor + reach
 *       16     8  when the floor was set, in milliseconds since 1970
 *
 * Integers are little-endian; readers ignore further bytes.
 */
import { readU64, ThemisError, viewOf, writeU64 } from '../base/index.js';
import { limits } from '../config/index.js';

/** More entries than the log of a shard ever has. */
export const logIndexesMax = 2 ** 40;
/** A split raises the versions of a shard by a multiple of `logIndexesMax`: see shownVersion. */
const splitReach = (limits.shardsOfClusterMax + 1) * logIndexesMax;
/** No log grows faster over time, so a later copy of one source starts above an earlier copy. */
const versionsPerMs = 1_000;
const recordBytes = 24;

interface VersionFloor {
  readonly floor: number;
  readonly reach: number;
  readonly setMs: number;
}

/** A store without a record may be a cluster, or a backup of one by an earlier release. */
const unrecorded: VersionFloor = { floor: 0, reach: splitReach, setMs: Date.UTC(2025, 0) };

export function floorOf(record: Uint8Array | undefined): number {
  return decode(record).floor;
}

export interface FloorTarget {
  /** The record that the store has already; its versions must not fall either. */
  readonly record: Uint8Array | undefined;
  /** Whether its shards can be split. */
  readonly splits: boolean;
}

/** The record of a store that continues `source`. Throws THEMIS_VERSIONS_EXHAUSTED. */
export function floorAbove(
  source: Uint8Array | undefined,
  target: FloorTarget,
  wallMs: number,
): Uint8Array {
  const from = decode(source);
  const setMs = Math.max(from.setMs, Math.floor(wallMs));
  const above = from.floor + from.reach + (setMs - from.setMs) * versionsPerMs;
  const floor = Math.max(above, floorOf(target.record));
  const reach = target.splits ? splitReach : logIndexesMax;
  if (floor + reach > Number.MAX_SAFE_INTEGER) {
    const message =
      'No versions are left above those of the source. Check the clock; if it is right, copy the ' +
      'entries with themis export and themis import, which count from the beginning.';
    throw new ThemisError('THEMIS_VERSIONS_EXHAUSTED', message);
  }
  const record = new Uint8Array(recordBytes);
  const view = viewOf(record);
  for (const [at, field] of [floor, reach, setMs].entries()) writeU64(view, 8 * at, field);
  return record;
}

function decode(record: Uint8Array | undefined): VersionFloor {
  if (record === undefined) return unrecorded;
  const view = viewOf(record);
  return { floor: readU64(view, 0), reach: readU64(view, 8), setMs: readU64(view, 16) };
}
