/**
 * The tasks of compute threads, by name. Arguments and results are plain data; each task opens and
 * closes its own files. Dependencies are injected: real files in a thread, in-memory versions
 * inline (backend-memory.ts).
 */

import type { FileRepair, FileRepairListener } from '../../../runtime/base/index.ts';
import { alignedBytes, nodeClock, systemFailure } from '../../../runtime/io/index.ts';
import { loadFileSystem } from '../../../runtime/kernel/index.ts';
import { type Outcome, outcomeOf } from '../../../runtime/pool/index.ts';
import { type BlobMessage, isBlobMessage, runBlobTask } from '../../../storage/blob/index.ts';
import { asidePath, type KeyValueStores, levelStores } from '../../../storage/state/index.ts';
import {
  type CheckedState,
  checkState,
  nextCompactionStep,
  removeUnusedTables,
  reopenSpace,
  type StateDamage,
  type TableDeps,
  tableDeps,
} from '../../../storage/tables/index.ts';
import { adoptSnapshot } from '../../../storage/wal/index.ts';
import { packPage } from '../../watch/index.ts';
import { findInLog, type LogQuery } from '../apply/backlog-reader.ts';
import { adoptMovedState, stateDirectory } from '../folder/state-copy.ts';
import {
  type EntriesQuery,
  type JournalQuery,
  readJournalChanges,
  readJournalEntries,
} from '../log/journal-changes.ts';
import { type ChangeQuery, readChanges } from '../log/log-changes.ts';
import { stagingBytes } from '../log/log-terms.ts';
import {
  readCorruptionMarker,
  removeCorruptionMarker,
  writeCorruptionMarker,
} from '../recovery/corruption-marker.ts';
import { replicaRepairTasks } from '../recovery/replica-repair-tasks.ts';
import { prepareState, type StatePrepare } from '../recovery/state-prepare.ts';
import { rebuildState, reopenState } from '../recovery/state-rebuild.ts';
import { asideSnapshotPaths } from '../recovery/state-sources.ts';
import { auditStep } from '../state-files/audit-step.ts';
import { erasureTasks } from '../state-files/erasure-tasks.ts';
import {
  checkStop,
  linkedSnapshots,
  pruneAll,
  replacedTableBytes,
  type SnapshotOrder,
  type SnapshotOwner,
  type StateRead,
  surveySnapshots,
  takeDigest,
  takeSnapshot,
} from '../state-files/snapshot-tasks.ts';
import { copyPath, pruneIncoming, tableCopyTasks } from '../state-files/table-copy.ts';

export interface ComputeTarget extends SnapshotOwner {
  readonly kernel: string | undefined;
  /** Whether a state that the task builds is compressed. Default true. */
  readonly compression?: boolean;
}

interface MarkCorruptArgument extends ComputeTarget {
  /** Null removes the marker. */
  readonly damage: StateDamage | null;
  /** Also removes all snapshots, because they were taken of a wrong state. */
  readonly areSnapshotsWrong?: boolean;
}

type ComputeTaskTable = typeof tasks;

/** Argument and result of every task. */
export type ComputeTasks = {
  [T in keyof ComputeTaskTable]: {
    argument: Parameters<ComputeTaskTable[T]>[0] & Omit<ComputeTarget, 'identity'>;
    result: Awaited<ReturnType<ComputeTaskTable[T]>>;
  };
};

export interface ComputeMessage {
  readonly task: keyof ComputeTasks;
  readonly argument: ComputeTasks[keyof ComputeTasks]['argument'];
}

export interface ComputeTaskDeps extends TableDeps {
  readonly stores: KeyValueStores;
  /** Checks the files of a state, and removes data that a power cut left after a gap. */
  readonly repair: (statePath: string) => CheckedState;
}

const tasks = {
  ...tableCopyTasks,
  ...replicaRepairTasks,
  ...erasureTasks,
  'audit-state': auditState,
  'audit-step': auditStep,
  'mark-corrupt': (argument: MarkCorruptArgument, deps) => {
    const { directory, damage } = argument;
    if (damage === null) removeCorruptionMarker(deps.fileSystem, directory);
    else writeCorruptionMarker(deps.fileSystem, directory, damage);
    if (argument.areSnapshotsWrong !== true) return;
    // Also those that were set aside, because a rebuild tries them again.
    for (const path of asideSnapshotPaths(deps, directory)) deps.fileSystem.removeTree(path);
    deps.stores.remove(asidePath(stateDirectory(directory)));
    deps.fileSystem.removeTree(copyPath(argument));
    pruneAll({ ...argument, kind: 'copy', kept: 0 }, deps);
  },
  /** Null for a state without files. */
  'verify-tables': (read: StateRead, deps) => {
    const snapshots = linkedSnapshots(read, deps);
    return (
      deps.stores.tables?.verify(read.statePath, snapshots, () => checkStop(read.stop)) ?? null
    );
  },
  'survey-snapshots': surveySnapshots,
  'write-snapshot': async (order: SnapshotOrder, deps) => {
    const taken = await takeSnapshot(order, deps);
    if (order.identity.group !== undefined) pruneIncoming(order, taken.index, deps);
    return taken;
  },
  'digest-range': takeDigest,
  /** Verifies a received snapshot, which still has its partial name, and renames it. */
  'adopt-snapshot': ({ directory, identity, index }: ComputeTarget & { index: number }, deps) => {
    adoptSnapshot(deps.fileSystem, directory, index, deps.kernel, identity);
  },
  'measure-replaced': replacedTableBytes,
  'prune-snapshots': pruneAll,
  'plan-compaction': nextCompactionStep,
  'reopen-space': reopenSpace,
  'reopen-state': reopenState,
  'rebuild-state': rebuildState,
  /** No handle may have the folder open. */
  'remove-state': ({ statePath }: { statePath: string }, { stores }) => stores.remove(statePath),
  'prepare-state': async (argument: StatePrepare, deps) => {
    const prepared = await prepareState(argument, deps);
    if (prepared.cost === undefined) removeCorruptionMarker(deps.fileSystem, argument.directory);
    // A kill during a salvage leaves its folder.
    for (const end of ['salvage', 'older']) deps.stores.remove(`${argument.statePath}.${end}`);
    return prepared;
  },
  'find-in-log': (query: LogQuery, { fileSystem, kernel }) =>
    findInLog(query, { fileSystem, kernel, staging: alignedBytes(stagingBytes) }),
  'read-changes': (query: ChangeQuery, { fileSystem, kernel }) =>
    packPage(readChanges(query, { fileSystem, kernel, staging: changesStaging() })),
  'read-journal-changes': (query: JournalQuery, { fileSystem, kernel }) =>
    packPage(readJournalChanges(query, { fileSystem, kernel, staging: changesStaging() })),
  'read-journal-entries': (query: EntriesQuery, { fileSystem, kernel }) =>
    readJournalEntries(query, { fileSystem, kernel, staging: changesStaging() }),
} satisfies Record<string, (argument: never, deps: ComputeTaskDeps) => unknown>;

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

/** A task that fails may have repaired files before. */
export interface TaskReport {
  readonly outcome: Outcome<unknown>;
  readonly repairs: readonly FileRepair[];
  readonly workedMs: number;
}

const clock = nodeClock();

/** Runs a task over real files. The state thread calls it, and so loads no code for large values. */
export async function runTaskOnDisk(message: ComputeMessage): Promise<Outcome<TaskReport>> {
  return outcomeOf(async () => {
    const repairs: FileRepair[] = [];
    const deps = nodeTaskDeps(message.argument, (repair) => repairs.push(repair));
    const beganMs = clock.monotonicMs();
    const outcome = await runTask(message, deps);
    return { outcome, repairs, workedMs: clock.monotonicMs() - beganMs };
  });
}

function nodeTaskDeps(
  target: Pick<ComputeTarget, 'kernel' | 'compression'>,
  repaired: FileRepairListener,
): ComputeTaskDeps {
  const { kernel: force, compression } = target;
  const fileSystem = loadFileSystem(force);
  const deps = { ...tableDeps(fileSystem, force), repaired };
  const stores = levelStores(fileSystem, force, { compression }, repaired);
  return { ...deps, stores, repair: (statePath) => checkState(statePath, deps) };
}

/** A corruption marker counts as damage found by the audit. */
function auditState(
  { directory }: ComputeTarget,
  { repair, fileSystem, kernel }: ComputeTaskDeps,
): CheckedState {
  adoptMovedState(fileSystem, directory);
  const damage = readCorruptionMarker(fileSystem, directory);
  if (damage === null) return repair(stateDirectory(directory));
  removeUnusedTables(fileSystem, stateDirectory(directory), kernel);
  return { kind: 'marked', damage };
}

let keptStaging: WeakRef<Uint8Array<SharedArrayBuffer>> | null = null;

/** Pages of changes are read one after another, and new memory costs more than the read. */
function changesStaging(): Uint8Array<SharedArrayBuffer> {
  const bytes = keptStaging?.deref() ?? alignedBytes(stagingBytes);
  keptStaging = new WeakRef(bytes);
  return bytes;
}
