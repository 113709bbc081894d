/**
 * Frees old segments of a node's log. A group whose journal pins a segment rewrites the journal at
 * the log's end (a rebase), or takes a snapshot. A start reads all segments that are not freed.
 *
 * The logs of a group's replicas fill together. A linked snapshot flushes a memtable, which starts
 * LevelDB's compactions, so the replicas take turns: then a quorum is free of that work.
 */
import { harmless } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { TimerHandle, Timing } from '../../../runtime/io/index.ts';
import { type Log, type LogWriterStatus, spaceLevels } from '../../../storage/wal/index.ts';
import type { DrivenGroup } from './driven-group.ts';

export interface SegmentLimits {
  /** With more segments in the log, groups that pin old ones take a snapshot. Default 0. */
  readonly logSegmentsMax?: number;
  /** `logSegmentsMax` for linked snapshots, which are cheap. Absent where the node takes none. */
  readonly linkedSegmentsMax?: number | undefined;
}

interface WatchedLog extends SegmentLimits, Timing {
  readonly self: { readonly node: number };
  readonly log: Log;
}

interface PinningGroups {
  /** Returns undefined once the node has stopped. */
  readonly driven: (group: number) => DrivenGroup | undefined;
  readonly rebase: (group: number, bytesMax?: number) => boolean;
}

/** A log with at most this many segments, the current one included, is left alone. */
const idleSegmentsMax = 2;
/**
 * A start needs the processor to elect leaders and to end open transactions. Links wait for that,
 * for these polls, or until it has logged these bytes.
 */
const startPolls = 5_000 / limits.linkingPollMs;
const startBytesMax = 1.5 * limits.segmentFileBytes;
/** Links wait for their turn until the log has grown by this much, or has stopped growing. */
const turnBytesMax = limits.segmentFileBytes / 2;

/**
 * The members' turns follow the wall clock, in the order of their numbers. Links begin in the first
 * two polls of a turn. Clocks that disagree only let the turns overlap.
 */
function isTurnOf(node: number, { replica }: DrivenGroup, wallMs: number): boolean {
  const { members } = replica.membership;
  const rank = members.filter((member) => member.node < node).length;
  const intoTurnMs =
    (wallMs % (members.length * limits.linkingTurnMs)) - rank * limits.linkingTurnMs;
  return members.length <= 1 || (intoTurnMs >= 0 && intoTurnMs < 2 * limits.linkingPollMs);
}

export function watchPinnedSegments(watched: WatchedLog, groups: PinningGroups): TimerHandle {
  const { self, log, clock, timers, logSegmentsMax = 0, linkedSegmentsMax } = watched;
  let polls = 0;
  /** The log's appended bytes when links began to wait for their turn. */
  let waitsFromBytes: number | null = null;
  const unpin = (status: LogWriterStatus, grownBytes: number): void => {
    const { pinning, pinnedBytes, segments, longSegments } = status;
    const fromBytes = waitsFromBytes ?? log.appendedBytes - grownBytes;
    const mayWait = grownBytes > 0 && log.appendedBytes - fromBytes < turnBytesMax;
    waitsFromBytes = null;
    const isLinking = longSegments > (linkedSegmentsMax ?? Number.POSITIVE_INFINITY);
    if (!isLinking && segments <= idleSegmentsMax) return;
    // The rewritten journals must not fill the next segment by themselves.
    const rebaseBytes = isLinking ? limits.linkingRebaseBytes / pinnedBytes.size : undefined;
    for (const group of isLinking ? pinnedBytes.keys() : pinning) {
      const driven = groups.driven(group);
      if (driven === undefined) continue;
      const { listener } = driven;
      // A long rewrite would use up the reserve, and other programs take the space that it frees.
      const isScarce = log.spaceLevel >= spaceLevels.scarce;
      if (groups.rebase(group, isScarce ? limits.dryRebaseBytesMax : rebaseBytes)) continue;
      if ((pinnedBytes.get(group) ?? 0) < (listener.pinnableBytes ?? 0)) continue;
      const isStarting = polls < startPolls && log.appendedBytes < startBytesMax;
      if (isLinking && !isStarting) {
        if (mayWait && !isTurnOf(self.node, driven, clock.wallMs())) waitsFromBytes = fromBytes;
        else listener.linksWanted?.();
      }
      if (longSegments > logSegmentsMax && pinning.includes(group)) listener.compactionWanted();
    }
  };
  let checkedBytes = 0;
  return timers.every(
    linkedSegmentsMax === undefined ? limits.pinnedPollMs : limits.linkingPollMs,
    () => {
      const hasStarted = ++polls === startPolls && linkedSegmentsMax !== undefined;
      const grownBytes = log.appendedBytes - checkedBytes;
      if (grownBytes === 0 && !hasStarted && waitsFromBytes === null) return;
      checkedBytes = log.appendedBytes;
      const checked = log.status().then((status) => unpin(status, grownBytes));
      checked.catch(harmless('the log reports its failure to its listener'));
    },
  );
}
