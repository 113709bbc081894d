/**
 * Decides what a log does with the free space of its disk: which records it accepts (the level),
 * and which space it gives up. It is a table so that it can be proved complete.
 *
 * The state needs free space to write and compact the records that the log has accepted. The
 * table reads free space as a band, relative to that need:
 *
 *   ample     two segments or more beyond the need
 *   tight     less than two segments beyond the need
 *   low       below the need, or below a quarter more while the disk was full before (hysteresis)
 *   half      below half of the need
 *   quarter   below a quarter of the need
 *   scraps    too little for a copy of a journal
 *   none      too little for the shortest segment
 *
 * The log holds space in four pools, and releases the cheapest first:
 *
 *   history   retired segments, kept for watches (segment-history.ts)
 *   spares    zeroed files for the next segments (segment-preallocator.ts)
 *   ballast   space for work that frees space: compactions, snapshots, closing
 *   reserve   space for the next open (reserve.ts). No measurement releases it; a segment that the
 *             system has refused takes a part of it
 *
 * The last resort is to shed the log itself: to truncate it although no snapshot replaces it. Only
 * the owner of the state can do that, so the plan passes it on as a request.
 */
import { assert, KiB } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';

/**
 * Each level includes the restrictions and the bits of the one before. So levels compare as
 * numbers, and a bitwise OR raises a level in shared memory without ever lowering it.
 */
export const spaceLevels = {
  ok: 0b0000,
  /** Puts are refused. */
  deletesOnly: 0b0001,
  /** A node copies only short journals to free their segments. */
  scarce: 0b0011,
  /** A node refuses deletes too, and keeps the rest of its log for elections. */
  electionsOnly: 0b0111,
  /** A batch finds no space. The log thread sets this level; no measurement does. */
  blocked: 0b1111,
} as const;
export type SpaceLevel = (typeof spaceLevels)[keyof typeof spaceLevels];

export type SpacePool = 'history' | 'spares' | 'ballast';

/** Size of the first segment of a log, and of the shortest. */
export const shortestSegmentBytes = 256 * KiB;
/** Space that an open may need after a crash, to flush the memtables that it replays. */
export const openBytes = 2 * limits.stateWriteBufferBytes;

export interface SpaceMeasure {
  readonly freeBytes: number;
  /** Free space that the state needs. */
  readonly neededBytes: number;
  readonly segmentBytes: number;
  /** Under a quota, the space that an allocation has proved to exist. Otherwise infinite. */
  readonly provenBytes: number;
  /** The level of the current plan. */
  readonly level: SpaceLevel;
  /** Bytes of segments created, minus those retired, since the disk became full. */
  readonly borrowedBytes: number;
  /** Whether segments have taken more than a quarter of the reserve since then. */
  readonly isReserveSpent: boolean;
}

export interface SpacePlan {
  readonly level: SpaceLevel;
  /** Bytes that may be written before the level rises from `ok`; 0 at all other levels. */
  readonly leftBytes: number;
  /** Largest file that a pool may add: it must leave as much free space as it takes. */
  readonly growBytesMax: number;
  /** Release a part of the first of these pools that holds any space, then measure again. */
  readonly release: readonly SpacePool[];
  /** Whether to shed the log, because deletes have taken too much of the state's space. */
  readonly shedsLog: boolean;
}

/** Every value that each input can have. `borrowed` is `much` above a quarter of the need. */
export const spaceInputs = {
  free: ['ample', 'tight', 'low', 'half', 'quarter', 'scraps', 'none'],
  reserve: ['kept', 'spent'],
  borrowed: ['nothing', 'some', 'much'],
} as const;

export type SpaceInputs = { [K in keyof typeof spaceInputs]: (typeof spaceInputs)[K][number] };

type SpaceRow = readonly [
  free: SpaceInputs['free'],
  reserve: readonly SpaceInputs['reserve'][],
  level: SpaceLevel,
  release: readonly SpacePool[],
  shedsAt: readonly SpaceInputs['borrowed'][],
];

const { ok, deletesOnly, scarce, electionsOnly } = spaceLevels;
const either = spaceInputs.reserve;
const allPools = ['history', 'spares', 'ballast'] as const;

// biome-ignore format: a table
export const spaceTable: readonly SpaceRow[] = [
  // free     reserve    level          release                sheds the log if it has borrowed
  ['ample',   either,    ok,            [],                    []],
  ['tight',   either,    ok,            ['history'],           []],
  ['low',     either,    deletesOnly,   ['history', 'spares'], ['much']],
  ['half',    either,    deletesOnly,   allPools,              ['much']],
  ['quarter', either,    deletesOnly,   allPools,              ['some', 'much']],
  ['scraps',  either,    scarce,        allPools,              ['some', 'much']],
  ['none',    ['kept'],  scarce,        allPools,              ['some', 'much']],
  ['none',    ['spent'], electionsOnly, allPools,              ['some', 'much']],
];

/** The plan before the first measurement, and where the system does not report free space. */
export const unmeasured: SpacePlan = {
  level: ok,
  leftBytes: Number.POSITIVE_INFINITY,
  growBytesMax: Number.POSITIVE_INFINITY,
  release: [],
  shedsLog: false,
};

export function planSpace(measure: SpaceMeasure): SpacePlan {
  const inputs = classify(measure);
  const row = spaceTable.find(([free, reserve]) => {
    return free === inputs.free && reserve.includes(inputs.reserve);
  });
  assert(row !== undefined, 'the space table has a row for every input');
  const [, , level, release, shedsAt] = row;
  const leftBytes = Math.min(surplusBytes(measure), measure.provenBytes);
  const shedsLog = shedsAt.includes(inputs.borrowed);
  return { level, leftBytes, growBytesMax: leftBytes / 2, release, shedsLog };
}

/** A state that the system has refused space raises the level, whatever the log has measured. */
export function levelWithState(measured: SpaceLevel, isStateFull: boolean): SpaceLevel {
  return (measured | (isStateFull ? deletesOnly : ok)) as SpaceLevel;
}

/**
 * Whether to release a log's pools before it opens, when no plan exists yet: true if the disk is
 * full, and also lacks the space that `opens` concurrent opens may need.
 */
export function releasesForOpens(
  { freeBytes, neededBytes }: Pick<SpaceMeasure, 'freeBytes' | 'neededBytes'>,
  opens: number,
): boolean {
  return freeBytes < Math.min(neededBytes, opens * openBytes);
}

export function classify(measure: SpaceMeasure): SpaceInputs {
  const { neededBytes, borrowedBytes, isReserveSpent } = measure;
  const inputs = { free: bandOf(measure), reserve: isReserveSpent ? 'spent' : 'kept' } as const;
  if (borrowedBytes === 0) return { ...inputs, borrowed: 'nothing' };
  return { ...inputs, borrowed: borrowedBytes > neededBytes / 4 ? 'much' : 'some' };
}

function bandOf(measure: SpaceMeasure): SpaceInputs['free'] {
  const { freeBytes, neededBytes, segmentBytes } = measure;
  const surplus = surplusBytes(measure);
  if (surplus > 0) return surplus >= 2 * segmentBytes ? 'ample' : 'tight';
  if (freeBytes >= neededBytes / 2) return 'low';
  if (freeBytes >= neededBytes / 4) return 'half';
  if (freeBytes < shortestSegmentBytes) return 'none';
  return freeBytes < 2 * Math.min(limits.acceptBytesMax, segmentBytes) ? 'scraps' : 'quarter';
}

/** Free space beyond the need of the state. */
function surplusBytes({ freeBytes, neededBytes, provenBytes, level }: SpaceMeasure): number {
  if (provenBytes === 0) return 0;
  return Math.max(0, freeBytes - (level === ok ? neededBytes : 1.25 * neededBytes));
}
