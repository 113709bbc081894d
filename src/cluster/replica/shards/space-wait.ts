/**
 * A state that is closed on a full disk may not open again. So one that has failed for lack of
 * space stays open until there has been some for a while, and leads if no quorum has room.
 */
import { limits } from '../../../runtime/config/index.js';
import { type Backend, type ComputeTarget, stateDirectory } from '../../../store/core/index.js';
import type { ShardReplica } from './shard-replica.js';
import type { StateFailure } from './state-failure.js';

/** Checks in a row that must have found scarce space before the one that ends the wait. */
const scarceChecksMin = 2;

export interface SpaceWait {
  readonly backend: Pick<Backend, 'compute'>;
  readonly setting: ComputeTarget;
  readonly replica: ShardReplica;
  readonly failure: StateFailure;
  /** Whether the host still runs that replica. */
  readonly isCurrent: () => boolean;
  readonly restore: () => void;
}

export function awaitSpace(wait: SpaceWait, scarceChecks = 0): void {
  const { backend, setting, replica, failure, restore } = wait;
  const { node, group, log } = replica;
  const isWaiting = () => wait.isCurrent() && node.isRunning && failure.damage === null;
  const check = async (): Promise<void> => {
    const query = { ...setting, statePath: stateDirectory(setting.directory) };
    // The restore reports a fault of the disk.
    const space = await backend.compute('reopen-space', query).catch(() => 'ample');
    if (!isWaiting()) return;
    if (space === 'none') awaitSpace(wait);
    else if (space === 'scarce' && scarceChecks < scarceChecksMin)
      awaitSpace(wait, scarceChecks + 1);
    else restore();
  };
  node.stateUsable(
    group,
    replica.isStalled && !log.isBusy && node.room?.needsFullDisks(group) === true,
  );
  failure.retryLater(() => {
    if (isWaiting()) void check();
  }, limits.fullDiskCheckMs);
}
