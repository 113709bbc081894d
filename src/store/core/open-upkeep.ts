/** The background work of a plain store: snapshots, the audit, and freeing a full disk. */
import { limits, type ValidatedOptions } from '../../runtime/config/index.js';
import type { Log, LogWriterStatus } from '../../storage/wal/index.js';
import { commandStream } from './backend/log-service.js';
import { readOnlyError } from './backend/read-only-log.js';
import { Checkpoint } from './checkpoint.js';
import type { Committer } from './committer.js';
import { DiskWatch } from './disk-watch.js';
import type { Recovered, StoreOpening } from './opening.js';
import { freeSpace } from './space-relief.js';
import { AuditPace, StateAudit } from './state-audit.js';

export function createCheckpoint(opening: StoreOpening, recovered: Recovered): Checkpoint {
  const { backend, options, metrics } = opening;
  const { state, log, replicated, survey, report, setting, renewal, marker } = recovered;
  const checkpoint: Checkpoint = new Checkpoint({
    snapshotLogBytes: options.snapshotLogBytes,
    snapshots: survey.snapshots,
    loggedBytes: report.grownBytes,
    logStart: report.firstIndex - 1,
    whenApplied: () => state.whenApplied(replicated.committedIndex),
    write: async (order) => {
      if (options.readOnly) throw readOnlyError();
      const wallMs = backend.clock.wallMs();
      const snapshot = { ...setting, ...order, statePath: renewal.path, wallMs };
      return backend.compute('write-snapshot', snapshot).catch((error: unknown) => {
        if (snapshot.statePath === renewal.path) marker.readFailed(error);
        throw error;
      });
    },
    prune: async (kept, kind) => {
      // A rebuild may be reading the snapshot before.
      await state.whenRestarted();
      await backend.compute('prune-snapshots', { ...setting, kept, kind });
    },
    // A state that is ahead of the log after a power cut is refused at the next open.
    syncState: async () => {
      if (options.durability === 'buffered') await log.sync();
      return state.sync();
    },
    truncateLog: async (index) => {
      const isKept = checkpoint.newest?.kind === 'links' && (await isWholeLogKept(log, options));
      if (!isKept) await log.truncate(commandStream, index);
    },
    logBytes: () => log.appendedBytes,
    taken: () => metrics.snapshotsTaken.inc(),
    spaceLeft: () => log.spaceLeft,
  });
  return checkpoint;
}

/**
 * A log that still begins with the first record rebuilds the state whatever has happened to it. It
 * stays while watches would keep its files anyway.
 */
async function isWholeLogKept(log: Log, { snapshotLogBytes }: ValidatedOptions): Promise<boolean> {
  const { sequence, segments, bytesInUse } = await log.status<LogWriterStatus>();
  return segments === sequence && bytesInUse < Math.min(snapshotLogBytes, log.spaceLeft);
}

/** After a requested snapshot: cuts the log up to it, and the history of watches. */
export async function cutLog({ log }: Recovered, { newest }: Checkpoint): Promise<void> {
  if (newest?.kind === 'links') await log.truncate(commandStream, newest.index);
  await log.dropHistory();
}

export function createAudit(
  { backend, options, undo }: StoreOpening,
  { setting, renewal, report, prepared, readHandle, marker }: Recovered,
  checkpoint: Checkpoint,
): StateAudit {
  const { segmentBytes } = report;
  const { repairs = 0, unreadBytes = 0 } = prepared.checked ?? {};
  const isAudited = backend.repairsTables && !options.readOnly;
  const audit = new StateAudit({
    timers: backend.timers,
    pace: isAudited ? new AuditPace(backend.clock, options.scrubBytesPerSecond) : null,
    checkpoint,
    step: (below) =>
      backend.compute('audit-step', { ...setting, statePath: renewal.path, segmentBytes, below }),
    opened: { repairs, unreadBytes: unreadBytes + report.unreadBytes },
    readRepairs: () => readHandle.tables?.repairs ?? 0,
    stateDamaged: (error) => marker.readFailed(error),
  });
  undo.add(async () => audit.close());
  return audit;
}

export function watchDisk(
  { backend, metrics, undo }: StoreOpening,
  { log, replicated, state, readHandle, renewal, setting, marker }: Recovered,
  checkpoint: Checkpoint,
  committer: Committer,
): void {
  const { clock, timers, events } = backend;
  const watch = new DiskWatch({
    log,
    clock,
    timers,
    events,
    checkMs: limits.fullDiskCheckMs,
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
    shed: () => {
      // One record stays: an empty log would not show the next open that it lacks any.
      const index = replicated.committedIndex - 1;
      checkpoint.shed(index, async () => {
        if (marker.isMarked) return false;
        await log.truncate(commandStream, index);
        await log.dropHistory();
        return true;
      });
    },
    blocked: () => {
      if (log.inFlight > 0) committer.logBlocked();
    },
  });
  undo.add(() => watch.close());
}
