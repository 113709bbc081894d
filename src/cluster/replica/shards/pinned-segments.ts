/**
 * Frees old segments of a node's log. A group whose journal pins one writes its base again, or
 * takes a snapshot. A start reads all segments that are not freed.
 */
import { isThemisError } from '../../../runtime/base/index.js';
import { limits } from '../../../runtime/config/index.js';
import type { TimerHandle } from '../../../runtime/io/index.js';
import { type LogWriterStatus, spaceLevels } from '../../../storage/wal/index.js';
import type { HostedReplica } from './hosted-replica.js';
import type { ReplicaNodeOptions } from './replica-node-options.js';

interface PinningGroups {
  /** Undefined once the node has stopped. */
  readonly hosted: (group: number) => HostedReplica | undefined;
  readonly rebase: (group: number, bytesMax?: number) => void;
}

/** With no more segments than these, the current one included, no journal is written again. */
const unaskedMax = 2;

export function watchPinnedSegments(
  { log, timers, logSegmentsMax = 0, linkedSegmentsMax }: ReplicaNodeOptions,
  groups: PinningGroups,
): TimerHandle {
  const unpin = ({ pinning, needing, segments, longSegments }: LogWriterStatus): void => {
    const isLinking = longSegments > (linkedSegmentsMax ?? Number.POSITIVE_INFINITY);
    if (!isLinking && segments <= unaskedMax) return;
    // Journals that are written again must not fill the next segment by themselves.
    const rebaseBytes = isLinking ? limits.linkingRebaseBytes / needing.length : undefined;
    for (const group of isLinking ? needing : pinning) {
      const hosted = groups.hosted(group);
      if (hosted === undefined) continue;
      const { appends, listener } = hosted;
      // The copy would come out of the reserve, and another program takes the space that it frees.
      const isScarce = log.spaceLevel >= spaceLevels.scarce;
      groups.rebase(group, isScarce ? limits.dryRebaseBytesMax : rebaseBytes);
      // No append: the journal is too long to be written again, and must be shortened first.
      if (hosted.appends !== appends) continue;
      if (isLinking) listener.linksWanted?.();
      if (longSegments > logSegmentsMax && pinning.includes(group)) listener.compactionWanted();
    }
  };
  let checkedBytes = 0;
  return timers.every(
    linkedSegmentsMax === undefined ? limits.pinnedPollMs : limits.linkingPollMs,
    () => {
      if (log.appendedBytes === checkedBytes) return;
      checkedBytes = log.appendedBytes;
      const checked = log.status<LogWriterStatus>().then(unpin);
      // The log reports its failure to its own listener.
      checked.catch((error: unknown) => {
        if (!isThemisError(error)) throw error;
      });
    },
  );
}
