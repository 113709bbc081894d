/**
 * Frees old segments of a node's log. A group whose journal pins one writes its base again, or
 * takes a snapshot.
 */
import { isThemisError } from '../../../runtime/base/index.js';
import { limits } from '../../../runtime/config/index.js';
import type { TimerHandle } from '../../../runtime/io/index.js';
import type { LogWriterStatus } from '../../../storage/wal/index.js';
import type { HostedReplica } from './hosted-replica.js';
import type { ReplicaNodeOptions } from './replica-node-options.js';

interface PinningGroups {
  /** Undefined once the node has stopped. */
  readonly hosted: (group: number) => HostedReplica | undefined;
  readonly rebase: (group: number, bytesMax?: number) => void;
}

export function watchPinnedSegments(
  { log, timers, logSegmentsMax = 0 }: ReplicaNodeOptions,
  groups: PinningGroups,
): TimerHandle {
  const unpin = ({ pinning, longSegments }: LogWriterStatus): void => {
    for (const group of pinning) {
      const hosted = groups.hosted(group);
      if (hosted === undefined) continue;
      const { appends } = hosted;
      // The copy would be paid from the reserve, and another program takes the space that it frees.
      groups.rebase(group, log.isDry ? limits.dryRebaseBytesMax : undefined);
      // No append: the journal is too long to be written again, and must be shortened first.
      const isTooLong = hosted.appends === appends && longSegments > logSegmentsMax;
      if (isTooLong) hosted.listener.compactionWanted();
    }
  };
  let checkedBytes = 0;
  return timers.every(limits.pinnedPollMs, () => {
    if (log.appendedBytes === checkedBytes) return;
    checkedBytes = log.appendedBytes;
    const checked = log.status<LogWriterStatus>().then(unpin);
    // The log reports its failure to its own listener.
    checked.catch((error: unknown) => {
      if (!isThemisError(error)) throw error;
    });
  });
}
