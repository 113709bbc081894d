/**
 * A version is the floor of its store plus an index of a log. A new store has the floor 0. A copy
 * of a store counts in a new log, so it gets a floor above the versions of the original. Floors
 * follow the wall clock, faster than a log grows, and a copy as such adds nothing: so a restore is
 * also above earlier restores of other copies, of which its source has no record.
 *
 * Each shard has the same record under `versionFloorKey`:
 *
 *   offset  size  field
 *        0     8  floor
 *        8     8  reach: how far splits, or an older log, put the versions ahead of the clock
 *       16     8  when the floor was set, in milliseconds since 1970
 *       24     8  era: the floor that was set when the store last gave up writes; 0 if it never did
 *
 * Each open raises the floor of the entries that it logs: see runs.ts.
 * Integers are little-endian; readers ignore further bytes, and a record may end before the era.
 */
import { readU64, ThemisError, viewOf, writeU64 } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';

/** Upper bound on the number of entries in a shard's log. */
export const logIndexesMax = 2 ** 40;
/** A split raises the versions of a shard by a multiple of `logIndexesMax`: see shownVersion. */
const splitReach = (limits.splitShardsMax + 1) * logIndexesMax;
/** No log sustains a higher rate. At this rate safe integers last for 280 years. */
const versionsPerMs = 1_000;
const eraOffset = 24;
const recordBytes = 32;

interface VersionFloor {
  readonly floor: number;
  readonly reach: number;
  readonly setMs: number;
}

/** A store without a floor record may be a cluster, or a backup of one. */
const unrecorded: VersionFloor = { floor: 0, reach: splitReach, setMs: Date.UTC(2025, 0) };

export function floorOf(record: Uint8Array | undefined): number {
  return decode(record).floor;
}

export function floorSetMs(record: Uint8Array | undefined): number {
  return decode(record).setMs;
}

export function eraOf(record: Uint8Array | undefined): number {
  const hasEra = record !== undefined && record.length >= recordBytes;
  return hasEra ? readU64(viewOf(record), eraOffset) : 0;
}

/** Whether the bytes are a record that leaves room for the versions of a log. */
export function isFloorRecord(record: Uint8Array): boolean {
  if (record.length < eraOffset) return false;
  const { floor, reach, setMs } = decode(record);
  return [floor + Math.max(reach, logIndexesMax), setMs, eraOf(record)].every(Number.isSafeInteger);
}

export interface FloorTarget {
  /** The target store's existing record; its versions must not decrease either. */
  readonly record: Uint8Array | undefined;
  /** Whether its shards can be split. */
  readonly splits: boolean;
  /** The last log index, if the store continues an existing log. */
  readonly logIndex?: number;
  /** Whether the loss of the end of its log was accepted. */
  readonly isAfterLoss?: boolean;
}

/** The record of a store that continues `source`. Throws THEMIS_VERSIONS_EXHAUSTED. */
export function floorAbove(
  source: Uint8Array | undefined,
  target: FloorTarget,
  wallMs: number,
): Uint8Array {
  const from = decode(source);
  const own = target.record === undefined ? null : decode(target.record);
  const setMs = Math.max(from.setMs, Math.floor(wallMs));
  // If the clock has not advanced, it gives no bound on the growth of the source's log.
  const lead = Math.max(from.reach, setMs > from.setMs ? 0 : logIndexesMax);
  const floor = Math.max(floorAt(from, setMs) + lead, own === null ? 0 : floorAt(own, setMs));
  const reach = target.splits ? splitReach : (target.logIndex ?? 0);
  if (floor + Math.max(reach, logIndexesMax) > Number.MAX_SAFE_INTEGER) {
    const message =
      'No versions are left above those of the source. Check the clock; if it is right, copy the ' +
      'entries with themis export and themis import, which count from the beginning.';
    throw new ThemisError('THEMIS_VERSIONS_EXHAUSTED', message);
  }
  const record = new Uint8Array(recordBytes);
  const view = viewOf(record);
  const era = target.isAfterLoss === true ? floor : eraOf(target.record);
  for (const [at, field] of [floor, reach, setMs, era].entries()) writeU64(view, 8 * at, field);
  return record;
}

/** The version that a store with this record has reached by the clock. */
export function clockVersion(record: Uint8Array | undefined, wallMs: number): number {
  const version = floorAt(decode(record), Math.floor(wallMs));
  return Math.min(version, Number.MAX_SAFE_INTEGER - logIndexesMax);
}

function floorAt({ floor, setMs }: VersionFloor, wallMs: number): number {
  return floor + Math.max(0, wallMs - setMs) * versionsPerMs;
}

function decode(record: Uint8Array | undefined): VersionFloor {
  if (record === undefined) return unrecorded;
  const view = viewOf(record);
  return { floor: readU64(view, 0), reach: readU64(view, 8), setMs: readU64(view, 16) };
}
