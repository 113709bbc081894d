/**
 * The tasks of compute threads, by name. Arguments and results are plain data; each task opens and
 * closes its own files. Dependencies are injected: real files in a thread, in-memory versions
 * inline (backend-memory.ts).
 */

import {
  alignedBytes,
  type FileSystem,
  systemFailure,
  unchangedFiles,
} from '../../../runtime/io/index.js';
import { type Kernel, loadFileSystem, loadKernel } from '../../../runtime/kernel/index.js';
import { type Outcome, outcomeOf } from '../../../runtime/pool/index.js';
import { type BlobMessage, isBlobMessage, runBlobTask } from '../../../storage/blob/index.js';
import {
  type AuditResult,
  type CompactionStep,
  type KeyOperation,
  type KeyValueStores,
  levelStores,
  nextCompactionStep,
  type ReopenSpace,
  removeUnusedTables,
  reopenSpace,
  repairLevelDb,
  type StepQuery,
  type WrittenSnapshot,
  writeStateSnapshot,
} from '../../../storage/state/index.js';
import {
  adoptSnapshot,
  type Identity,
  listSnapshots,
  prepareSnapshots,
  pruneSnapshots,
  type SnapshotSetAside,
} from '../../../storage/wal/index.js';
import { type PackedPage, packPage } from '../../contract/index.js';
import {
  readCorruptionMarker,
  removeCorruptionMarker,
  writeCorruptionMarker,
} from './corruption-marker.js';
import { type JournalQuery, readJournalChanges } from './journal-changes.js';
import type { JournalFound } from './journal-recovery.js';
import { type ChangeQuery, readChanges } from './log-changes.js';
import { examineLog, type LogStart, stagingBytes } from './log-service.js';
import { adoptMovedState, copyState, type StateCopy } from './state-copy.js';
import { findInLog, type LogQuery } from './state-reader.js';
import { type RebuiltState, rebuildState, type StateRebuild } from './state-rebuild.js';
import {
  type PreparedState,
  prepareState,
  type StatePrepare,
  stateDirectory,
} from './state-service.js';

export interface ComputeTarget {
  /** The data folder. */
  readonly directory: string;
  readonly kernel: string | undefined;
  readonly identity: Identity;
  /** Of a state that the task builds. Default true. */
  readonly compression?: boolean;
}

export interface SnapshotSurvey {
  /** Newest first. Headers and footers are verified; contents are verified on use. */
  readonly snapshots: readonly { path: string; index: number; bytes: number }[];
  readonly setAside: readonly SnapshotSetAside[];
}

export interface SnapshotArgument extends ComputeTarget {
  readonly wallMs: number;
  /** Folder of the state, if it has moved. */
  readonly statePath?: string;
  /** The task sets its first word to 1 once later writes cannot change the snapshot. */
  readonly begun?: Int32Array;
}

export interface AdoptArgument extends ComputeTarget {
  /** Index of the received snapshot, which still has its partial name. */
  readonly index: number;
}

export interface PrepareArgument extends StatePrepare, ComputeTarget {}

export interface CopyArgument extends StateCopy, ComputeTarget {}

export interface StateRebuildArgument extends StateRebuild, ComputeTarget {}

export interface RemoveArgument extends ComputeTarget {
  /** A folder that no handle has open. */
  readonly statePath: string;
}

export interface PruneArgument extends ComputeTarget {
  /** Number of newest snapshots to keep. */
  readonly kept: number;
}

export interface MarkCorruptArgument extends ComputeTarget {
  readonly why: string;
  /** Also removes all snapshots, because they were taken of a wrong state. */
  readonly areSnapshotsWrong?: boolean;
}

export interface FindArgument extends ComputeTarget, LogQuery {}

export interface ChangesArgument extends ComputeTarget, ChangeQuery {}

export interface JournalArgument extends LogStart, Pick<ComputeTarget, 'kernel'> {}

/** Argument and result of every task. */
export interface ComputeTasks {
  'audit-state': { argument: ComputeTarget; result: AuditResult };
  'survey-snapshots': { argument: ComputeTarget; result: SnapshotSurvey };
  'write-snapshot': { argument: SnapshotArgument; result: WrittenSnapshot };
  'adopt-snapshot': { argument: AdoptArgument; result: null };
  'prune-snapshots': { argument: PruneArgument; result: null };
  'plan-compaction': { argument: ComputeTarget & StepQuery; result: CompactionStep };
  'reopen-space': { argument: ComputeTarget & { readonly statePath: string }; result: ReopenSpace };
  'copy-state': { argument: CopyArgument; result: boolean };
  'rebuild-state': { argument: StateRebuildArgument; result: RebuiltState | null };
  'remove-state': { argument: RemoveArgument; result: null };
  'prepare-state': { argument: PrepareArgument; result: PreparedState };
  'mark-corrupt': { argument: MarkCorruptArgument; result: null };
  'find-in-log': { argument: FindArgument; result: KeyOperation[] };
  'read-changes': { argument: ChangesArgument; result: PackedPage };
  'read-journal-changes': { argument: ComputeTarget & JournalQuery; result: PackedPage };
  'read-journals': { argument: JournalArgument; result: readonly JournalFound[] };
}

export interface ComputeMessage {
  readonly task: keyof ComputeTasks;
  readonly argument: ComputeTasks[keyof ComputeTasks]['argument'];
}

export interface ComputeTaskDeps {
  readonly fileSystem: FileSystem;
  readonly stores: KeyValueStores;
  readonly kernel: Kernel;
  /** Audits the files of a state, and removes data that a power cut left after a gap. */
  readonly repair: (statePath: string) => AuditResult;
}

type ComputeTaskTable = {
  readonly [T in keyof ComputeTasks]: (
    argument: ComputeTasks[T]['argument'],
    deps: ComputeTaskDeps,
  ) => ComputeTasks[T]['result'] | Promise<ComputeTasks[T]['result']>;
};

const tasks: ComputeTaskTable = {
  'audit-state': auditState,
  'mark-corrupt': ({ directory, identity, why, areSnapshotsWrong }, { fileSystem, kernel }) => {
    writeCorruptionMarker(fileSystem, directory, why);
    if (areSnapshotsWrong === true) {
      const list = listSnapshots(fileSystem, directory, kernel, { verify: 'ends', identity });
      pruneSnapshots(fileSystem, directory, list.valid, 0);
    }
    return null;
  },
  'survey-snapshots': survey,
  'write-snapshot': writeSnapshot,
  'adopt-snapshot': ({ directory, identity, index }, { fileSystem, kernel }) => {
    adoptSnapshot(fileSystem, directory, index, kernel, identity);
    return null;
  },
  'prune-snapshots': ({ directory, identity, kept }, { fileSystem, kernel }) => {
    const list = listSnapshots(fileSystem, directory, kernel, { verify: 'ends', identity });
    pruneSnapshots(fileSystem, directory, list.valid, kept);
    return null;
  },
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
    removeCorruptionMarker(deps.fileSystem, argument.directory);
    return prepared;
  },
  'find-in-log': (query, { fileSystem, kernel }) =>
    findInLog(query, { fileSystem, kernel, staging: alignedBytes(stagingBytes) }),
  'read-changes': (query, { fileSystem, kernel }) =>
    packPage(readChanges(query, { fileSystem, kernel, staging: changesStaging() })),
  'read-journal-changes': (query, { fileSystem, kernel }) =>
    packPage(readJournalChanges(query, { fileSystem, kernel, staging: changesStaging() })),
  // The log may be in use.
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
  if (isBlobMessage(message)) return runBlobTask(message);
  const deps = await outcomeOf(() => nodeTaskDeps(message.argument));
  return deps.kind === 'ok' ? runTask(message, deps.value) : deps;
}

function nodeTaskDeps(target: Pick<ComputeTarget, 'kernel' | 'compression'>): ComputeTaskDeps {
  const { kernel: force, compression } = target;
  const fileSystem = loadFileSystem(force);
  const { kernel } = loadKernel({ force });
  return {
    fileSystem,
    stores: levelStores(fileSystem, force, { compression }),
    kernel,
    repair: (statePath) => repairLevelDb(fileSystem, statePath, kernel),
  };
}

/** A corruption marker counts as damage found by the audit. */
function auditState(
  { directory }: ComputeTarget,
  { repair, fileSystem, kernel }: ComputeTaskDeps,
): AuditResult {
  adoptMovedState(fileSystem, directory);
  removeUnusedTables(fileSystem, stateDirectory(directory), kernel);
  const why = readCorruptionMarker(fileSystem, directory);
  if (why !== null) return { kind: 'damaged', file: 'state', offset: 0, why };
  return repair(stateDirectory(directory));
}

let keptStaging: WeakRef<Uint8Array<SharedArrayBuffer>> | null = null;

/** Pages of changes are read one after another, and new memory costs more than the read. */
function changesStaging(): Uint8Array<SharedArrayBuffer> {
  const bytes = keptStaging?.deref() ?? alignedBytes(stagingBytes);
  keptStaging = new WeakRef(bytes);
  return bytes;
}

function survey(
  { directory, identity }: ComputeTarget,
  { fileSystem, kernel }: ComputeTaskDeps,
): SnapshotSurvey {
  prepareSnapshots(fileSystem, directory);
  const list = listSnapshots(fileSystem, directory, kernel, { verify: 'ends', identity });
  const snapshots = list.valid.map(({ path, manifest }) => ({
    path,
    index: manifest.index,
    bytes: manifest.fileBytes,
  }));
  return { snapshots, setAside: list.setAside };
}

async function writeSnapshot(
  argument: SnapshotArgument,
  { fileSystem, stores, kernel }: ComputeTaskDeps,
): Promise<WrittenSnapshot> {
  const store = await stores.open(argument.statePath ?? stateDirectory(argument.directory));
  try {
    return await writeStateSnapshot({
      store,
      fileSystem,
      kernel,
      directory: argument.directory,
      identity: argument.identity,
      wallMs: argument.wallMs,
      begun: () => {
        if (argument.begun !== undefined) Atomics.store(argument.begun, 0, 1);
      },
    });
  } finally {
    await store.close();
  }
}
