/**
 * The tasks of compute threads, by name. Arguments and results are plain data; each task opens and
 * closes its own files. Dependencies are injected: real files in a thread, in-memory versions
 * inline (backend-memory.ts).
 */

import { alignedBytes, systemFailure, unchangedFiles } from '../../../runtime/io/index.js';
import { loadFileSystem } from '../../../runtime/kernel/index.js';
import { type Outcome, outcomeOf } from '../../../runtime/pool/index.js';
import { type BlobMessage, isBlobMessage, runBlobTask } from '../../../storage/blob/index.js';
import {
  type DigestQuery,
  type KeyOperation,
  type KeyValueStores,
  levelStores,
  type RangeDigest,
} from '../../../storage/state/index.js';
import {
  type CheckedState,
  type CompactionStep,
  checkState,
  nextCompactionStep,
  type ReopenSpace,
  removeUnusedTables,
  reopenSpace,
  type StepQuery,
  type TableDeps,
  type TableLosses,
  tableDeps,
} from '../../../storage/tables/index.js';
import { adoptSnapshot, type Identity } from '../../../storage/wal/index.js';
import { type PackedPage, packPage } from '../../watch/index.js';
import {
  type EntriesQuery,
  type JournalQuery,
  readJournalChanges,
  readJournalEntries,
  type StoredEntries,
} from '../log/journal-changes.js';
import type { JournalFound } from '../log/journal-recovery.js';
import { type ChangeQuery, readChanges } from '../log/log-changes.js';
import { examineLog, type LogStart } from '../log/log-service.js';
import { stagingBytes } from '../log/log-terms.js';
import { type AuditedStep, type AuditStep, auditStep } from '../state/audit-step.js';
import { findInLog, type LogQuery } from '../state/backlog-reader.js';
import {
  readCorruptionMarker,
  removeCorruptionMarker,
  writeCorruptionMarker,
} from '../state/corruption-marker.js';
import {
  checkStop,
  linkedSnapshots,
  pruneAll,
  type SnapshotOrder,
  type SnapshotPruning,
  type SnapshotSurvey,
  type StateRead,
  surveySnapshots,
  type TakenSnapshot,
  takeDigest,
  takeSnapshot,
} from '../state/snapshot-tasks.js';
import { adoptMovedState, copyState, type StateCopy, stateDirectory } from '../state/state-copy.js';
import { type PreparedState, prepareState, type StatePrepare } from '../state/state-prepare.js';
import { type RebuiltState, rebuildState, type StateRebuild } from '../state/state-rebuild.js';
import { asideSnapshotPaths } from '../state/state-sources.js';
import {
  copyPath,
  pruneIncoming,
  type TableCopyTasks,
  tableCopyTasks,
} from '../state/table-copy.js';

export interface ComputeTarget {
  /** The data folder. */
  readonly directory: string;
  readonly kernel: string | undefined;
  readonly identity: Identity;
  /** Whether a state that the task builds is compressed. Default true. */
  readonly compression?: boolean;
}

interface MarkCorruptArgument extends ComputeTarget {
  /** Null removes the marker. */
  readonly why: string | null;
  /** Also removes all snapshots, because they were taken of a wrong state. */
  readonly areSnapshotsWrong?: boolean;
}

/** Argument and result of every task. */
export interface ComputeTasks extends TableCopyTasks {
  'audit-state': { argument: ComputeTarget; result: CheckedState };
  'audit-step': { argument: ComputeTarget & AuditStep; result: AuditedStep };
  'survey-snapshots': { argument: ComputeTarget; result: SnapshotSurvey };
  'write-snapshot': { argument: ComputeTarget & SnapshotOrder; result: TakenSnapshot };
  'digest-range': { argument: ComputeTarget & StateRead & DigestQuery; result: RangeDigest };
  /** Verifies a received snapshot, which still has its partial name, and renames it. */
  'adopt-snapshot': { argument: ComputeTarget & { readonly index: number }; result: null };
  'prune-snapshots': { argument: ComputeTarget & SnapshotPruning; result: null };
  'plan-compaction': { argument: ComputeTarget & StepQuery; result: CompactionStep };
  'reopen-space': { argument: ComputeTarget & { readonly statePath: string }; result: ReopenSpace };
  'copy-state': { argument: ComputeTarget & StateCopy; result: boolean };
  'rebuild-state': { argument: ComputeTarget & StateRebuild; result: RebuiltState | null };
  /** No handle may have the folder open. */
  'remove-state': { argument: ComputeTarget & { readonly statePath: string }; result: null };
  'prepare-state': { argument: ComputeTarget & StatePrepare; result: PreparedState };
  'mark-corrupt': { argument: MarkCorruptArgument; result: null };
  /** Null for a state without files. */
  'verify-tables': { argument: ComputeTarget & StateRead; result: TableLosses | null };
  'find-in-log': { argument: ComputeTarget & LogQuery; result: KeyOperation[] };
  'read-changes': { argument: ComputeTarget & ChangeQuery; result: PackedPage };
  'read-journal-changes': { argument: ComputeTarget & JournalQuery; result: PackedPage };
  'read-journal-entries': { argument: ComputeTarget & EntriesQuery; result: StoredEntries };
  'read-journals': {
    argument: LogStart & Pick<ComputeTarget, 'kernel'>;
    result: readonly JournalFound[];
  };
}

export interface ComputeMessage {
  readonly task: keyof ComputeTasks;
  readonly argument: ComputeTasks[keyof ComputeTasks]['argument'];
}

export interface ComputeTaskDeps extends TableDeps {
  readonly stores: KeyValueStores;
  /** Checks the files of a state, and removes data that a power cut left after a gap. */
  readonly repair: (statePath: string) => CheckedState;
}

type ComputeTaskTable = {
  readonly [T in keyof ComputeTasks]: (
    argument: ComputeTasks[T]['argument'],
    deps: ComputeTaskDeps,
  ) => ComputeTasks[T]['result'] | Promise<ComputeTasks[T]['result']>;
};

const tasks: ComputeTaskTable = {
  ...tableCopyTasks,
  'audit-state': auditState,
  'audit-step': auditStep,
  'mark-corrupt': (argument, deps) => {
    const { directory, why } = argument;
    if (why === null) removeCorruptionMarker(deps.fileSystem, directory);
    else writeCorruptionMarker(deps.fileSystem, directory, why);
    if (argument.areSnapshotsWrong !== true) return null;
    // Also those that were set aside, because a rebuild tries them again.
    for (const path of asideSnapshotPaths(deps, directory)) deps.fileSystem.removeTree(path);
    deps.fileSystem.removeTree(copyPath(argument));
    return pruneAll({ ...argument, kind: 'copy', kept: 0 }, deps);
  },
  'verify-tables': (read, deps) => {
    const snapshots = linkedSnapshots(read, deps);
    return (
      deps.stores.tables?.verify(read.statePath, snapshots, () => checkStop(read.stop)) ?? null
    );
  },
  'survey-snapshots': surveySnapshots,
  'write-snapshot': async (order, deps) => {
    const taken = await takeSnapshot(order, deps);
    if (order.identity.group !== undefined) pruneIncoming(order, taken.index, deps);
    return taken;
  },
  'digest-range': takeDigest,
  'adopt-snapshot': ({ directory, identity, index }, { fileSystem, kernel }) => {
    adoptSnapshot(fileSystem, directory, index, kernel, identity);
    return null;
  },
  'prune-snapshots': pruneAll,
  'plan-compaction': nextCompactionStep,
  'reopen-space': reopenSpace,
  'copy-state': copyState,
  'rebuild-state': rebuildState,
  'remove-state': ({ statePath }, { stores }) => {
    stores.remove(statePath);
    return null;
  },
  'prepare-state': async (argument, deps) => {
    const prepared = await prepareState(argument, deps);
    if (prepared.cost === undefined) removeCorruptionMarker(deps.fileSystem, argument.directory);
    // A kill during a salvage leaves its folder.
    for (const end of ['salvage', 'older']) deps.stores.remove(`${argument.statePath}.${end}`);
    return prepared;
  },
  'find-in-log': (query, { fileSystem, kernel }) =>
    findInLog(query, { fileSystem, kernel, staging: alignedBytes(stagingBytes) }),
  'read-changes': (query, { fileSystem, kernel }) =>
    packPage(readChanges(query, { fileSystem, kernel, staging: changesStaging() })),
  'read-journal-changes': (query, { fileSystem, kernel }) =>
    packPage(readJournalChanges(query, { fileSystem, kernel, staging: changesStaging() })),
  'read-journal-entries': (query, { fileSystem, kernel }) =>
    readJournalEntries(query, { fileSystem, kernel, staging: changesStaging() }),
  // Reads without repairing, because the log may be in use.
  'read-journals': (start, { fileSystem, kernel }) => {
    const staging = alignedBytes(stagingBytes);
    return examineLog(start, { fileSystem: unchangedFiles(fileSystem), kernel, staging }).journals;
  },
};

/** Never rejects. */
export function runTask(
  { task, argument }: ComputeMessage,
  deps: ComputeTaskDeps,
): Promise<Outcome<unknown>> {
  const implementation = tasks[task] as (argument: unknown, deps: ComputeTaskDeps) => unknown;
  return outcomeOf(async () => {
    try {
      return await implementation(argument, deps);
    } catch (error) {
      // Only typed errors keep their code between threads.
      throw systemFailure(`Task ${task}`, error);
    }
  });
}

/** The entry of a compute thread. */
export async function runComputeTask(
  message: ComputeMessage | BlobMessage,
): Promise<Outcome<unknown>> {
  return isBlobMessage(message) ? runBlobTask(message) : runTaskOnDisk(message);
}

/** Runs a task over real files. The state thread calls it, and so loads no code for large values. */
export async function runTaskOnDisk(message: ComputeMessage): Promise<Outcome<unknown>> {
  const deps = await outcomeOf(() => nodeTaskDeps(message.argument));
  return deps.kind === 'ok' ? runTask(message, deps.value) : deps;
}

function nodeTaskDeps(target: Pick<ComputeTarget, 'kernel' | 'compression'>): ComputeTaskDeps {
  const { kernel: force, compression } = target;
  const fileSystem = loadFileSystem(force);
  const deps = tableDeps(fileSystem, force);
  const stores = levelStores(fileSystem, force, { compression });
  return { ...deps, stores, repair: (statePath) => checkState(statePath, deps) };
}

/** A corruption marker counts as damage found by the audit. */
function auditState(
  { directory }: ComputeTarget,
  { repair, fileSystem, kernel }: ComputeTaskDeps,
): CheckedState {
  adoptMovedState(fileSystem, directory);
  const why = readCorruptionMarker(fileSystem, directory);
  if (why === null) return repair(stateDirectory(directory));
  removeUnusedTables(fileSystem, stateDirectory(directory), kernel);
  return { kind: 'damaged', file: 'state', offset: 0, why };
}

let keptStaging: WeakRef<Uint8Array<SharedArrayBuffer>> | null = null;

/** Pages of changes are read one after another, and new memory costs more than the read. */
function changesStaging(): Uint8Array<SharedArrayBuffer> {
  const bytes = keptStaging?.deref() ?? alignedBytes(stagingBytes);
  keptStaging = new WeakRef(bytes);
  return bytes;
}
