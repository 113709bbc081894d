/** Limits of a group's log: its entries in memory, the size of a command, and its segments. */
import { limits, type MemoryPlan, type ValidatedOptions } from '../../runtime/config/index.ts';
import type { LogReport } from '../../store/core/index.ts';
import type { SegmentLimits } from './driver/pinned-segments.ts';

/** Bytes of entries that a group keeps, so that a member two snapshots behind can catch up. */
export function keptBytesMaxOf({ snapshotLogBytes, segmentBytes }: ValidatedOptions): number {
  const most = Math.min(limits.groupEntriesBytesMax, 2 * snapshotLogBytes);
  return Math.max(most, segmentBytes ?? limits.segmentBytes);
}

/** Bytes of applied entries that each of `groups` groups keeps in memory when the node starts. */
export function recoveredBytesMaxOf({ entriesBytes }: MemoryPlan, groups: number): number {
  return entriesBytes / 4 / Math.max(1, groups);
}

/** Upper bound on the bytes of a journal record besides its commands. */
const blockOverheadBytes = 1024;

/** Bytes of commands that one record of the journal can carry. */
function recordBytesMaxOf({ batchBytesMax }: LogReport): number {
  return batchBytesMax - blockOverheadBytes;
}

export function commandBytesMaxOf(report: LogReport): number {
  return Math.min(limits.commandBytesMax, recordBytesMaxOf(report));
}

export function blockBytesMaxOf(report: LogReport): number {
  return Math.min(limits.acceptBytesMax, recordBytesMaxOf(report));
}

/** Maximum log bytes between two snapshots of a group, on a node with `groups` groups. */
export function groupSnapshotLogBytesMax(groups: number): number {
  return Math.max(limits.groupEntriesBytesMax / 2, limits.groupsSnapshotLogBytes / groups);
}

/** `groups` is null where snapshots cannot be links. */
export function segmentLimitsOf({ segmentBytes }: LogReport, groups: number | null): SegmentLimits {
  const segmentsOf = (bytes: number): number =>
    Math.ceil(bytes / Math.min(segmentBytes, limits.segmentFileBytes));
  const logSegmentsMax = segmentsOf(limits.groupsSnapshotLogBytes);
  if (groups === null) return { logSegmentsMax };
  const files = 1 + Math.floor(groups / limits.groupsPerSegment);
  const linkedSegmentsMax = Math.min(logSegmentsMax, segmentsOf(files * limits.segmentFileBytes));
  return { logSegmentsMax, linkedSegmentsMax };
}
