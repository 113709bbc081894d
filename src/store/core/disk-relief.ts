/** Runs a plain store on a full disk: frees space, ends waits, and records events. */
import { limits } from '../../runtime/config/index.js';
import type { TimerHandle } from '../../runtime/io/index.js';
import { commandStream } from './backend/log-service.js';
import type { Checkpoint } from './checkpoint.js';
import type { Committer } from './committer.js';
import type { Recovered, StoreOpening } from './opening.js';
import { freeSpace, SpaceRelief } from './space-relief.js';

export function relieveDisk(
  opening: StoreOpening,
  recovered: Recovered,
  { checkpoint, committer }: { readonly checkpoint: Checkpoint; readonly committer: Committer },
): void {
  const { log, replicated, marker } = recovered;
  const relief = createRelief(opening, recovered, checkpoint);
  const filled = watchDisk(opening, recovered, committer);
  log.onBlocked = filled;
  log.onFull = () => {
    filled();
    relief.start();
    if (!log.isOverdrawn) return;
    // One record stays: an empty log would not show the next open that it lacks any.
    const index = replicated.committedIndex - 1;
    checkpoint.shed(index, async () => {
      if (marker.isMarked) return false;
      await log.truncate(commandStream, index);
      await log.dropHistory();
      return true;
    });
  };
  opening.undo.add(() => relief.close());
}

function createRelief(
  { backend, metrics }: StoreOpening,
  { log, replicated, state, readHandle, renewal, setting }: Recovered,
  checkpoint: Checkpoint,
): SpaceRelief {
  return new SpaceRelief({
    clock: backend.clock,
    timers: backend.timers,
    isFull: () => log.isFull,
    committedIndex: () => replicated.committedIndex,
    free: () =>
      freeSpace({
        applied: () => state.whenApplied(replicated.committedIndex),
        state: readHandle,
        stepAfter: (after) => {
          const paths = { statePath: renewal.path, statePaths: [renewal.path] };
          return backend.compute('plan-compaction', { ...setting, ...paths, after });
        },
        syncState: () => state.sync(),
        checkpoint,
      }),
    failed: metrics.countFailure,
  });
}

/** Returns the function to call when the disk is found full; it is then watched until it is not. */
function watchDisk(
  { backend: { timers, events }, undo }: StoreOpening,
  { log }: Recovered,
  committer: Committer,
): () => void {
  let checks: TimerHandle | null = null;
  let wasBlocked = false;
  let isClosed = false;
  const check = (): void => {
    if (wasBlocked && log.isBlocked) committer.logBlocked();
    wasBlocked = log.isBlocked;
    if (log.isFull) return;
    checks?.cancel();
    checks = null;
    events.record('info', 'disk has room', 'The disk has room again.');
  };
  undo.add(async () => {
    isClosed = true;
    checks?.cancel();
  });
  return () => {
    if (checks !== null || isClosed) return;
    checks = timers.every(limits.fullDiskCheckMs, check);
    events.record('error', 'disk full', 'The disk is full; delete entries or free space.');
  };
}
