/**
 * What compute threads do for the engine: a table of tasks by name. Arguments and results are
 * plain data; each task opens what it needs and closes it again. What a task stands on is given to
 * it: node's files in a thread, memory twins inline (backend-memory.ts).
 */

import { type BlobMessage, isBlobMessage, runBlobTask } from '../../blob/index.js';
import { alignedBytes, type FileSystem, systemFailure, unchangedFiles } from '../../io/index.js';
import { type Kernel, loadFileSystem, loadKernel } from '../../kernel/index.js';
import { type Outcome, outcomeOf } from '../../pool/index.js';
import type { ChangePage } from '../../shard/index.js';
import {
  type AuditResult,
  type KeyOperation,
  type KeyValueStores,
  levelStores,
  repairLevelDb,
  type WrittenSnapshot,
  writeStateSnapshot,
} from '../../state/index.js';
import {
  adoptSnapshot,
  type Identity,
  listSnapshots,
  prepareSnapshots,
  pruneSnapshots,
  type SnapshotSetAside,
} from '../../wal/index.js';
import { clearDoubt, noteDoubt, readDoubt } from './corruption-marker.js';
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
}

export interface SnapshotSurvey {
  /** Newest first; headers and footers were checked, contents are when they are used. */
  readonly snapshots: readonly { path: string; index: number; bytes: number }[];
  readonly setAside: readonly SnapshotSetAside[];
}

export interface SnapshotArgument extends ComputeTarget {
  readonly membershipEpoch: number;
  readonly wallMs: number;
  /** Folder of the state, where it has left the usual one. */
  readonly statePath?: string;
  /** Its first word is set to 1 when the records are fixed, whatever is applied from then on. */
  readonly begun?: Int32Array;
}

export interface AdoptArgument extends ComputeTarget {
  /** Of the snapshot that lies there under its partial name. */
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
  /** Snapshots that stay, the newest. */
  readonly kept: number;
}

export interface DoubtArgument extends ComputeTarget {
  readonly why: string;
  /** Snapshots were taken of a wrong state: they are removed. */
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
  'copy-state': { argument: CopyArgument; result: boolean };
  'rebuild-state': { argument: StateRebuildArgument; result: RebuiltState | null };
  'remove-state': { argument: RemoveArgument; result: null };
  'prepare-state': { argument: PrepareArgument; result: PreparedState };
  'doubt-state': { argument: DoubtArgument; result: null };
  'find-in-log': { argument: FindArgument; result: KeyOperation[] };
  'read-changes': { argument: ChangesArgument; result: ChangePage };
  'read-journals': { argument: JournalArgument; result: readonly JournalFound[] };
}

/** What travels to a thread. */
export interface ComputeMessage {
  readonly task: keyof ComputeTasks;
  readonly argument: ComputeTasks[keyof ComputeTasks]['argument'];
}

/** What a task stands on. */
export interface ComputeTaskDeps {
  readonly fileSystem: FileSystem;
  readonly stores: KeyValueStores;
  readonly kernel: Kernel;
  /** Checks the files of a state's folder, and removes what a power cut left behind a gap. */
  readonly repair: (statePath: string) => AuditResult;
}

type ComputeTaskTable = {
  readonly [T in keyof ComputeTasks]: (
    argument: ComputeTasks[T]['argument'],
    around: ComputeTaskDeps,
  ) => ComputeTasks[T]['result'] | Promise<ComputeTasks[T]['result']>;
};

const tasks: ComputeTaskTable = {
  'audit-state': auditState,
  'doubt-state': ({ directory, identity, why, areSnapshotsWrong }, { fileSystem, kernel }) => {
    noteDoubt(fileSystem, directory, why);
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
  'copy-state': copyState,
  'rebuild-state': rebuildState,
  'remove-state': ({ statePath }, { stores }) => {
    stores.remove(statePath);
    return null;
  },
  'prepare-state': async (argument, around) => {
    const prepared = await prepareState(argument, around);
    clearDoubt(around.fileSystem, argument.directory);
    return prepared;
  },
  'find-in-log': (query, { fileSystem, kernel }) =>
    findInLog(query, { fileSystem, kernel, staging: alignedBytes(stagingBytes) }),
  'read-changes': (query, { fileSystem, kernel }) =>
    readChanges(query, { fileSystem, kernel, staging: alignedBytes(stagingBytes) }),
  // The log may be in use.
  'read-journals': (start, { fileSystem, kernel }) => {
    const staging = alignedBytes(stagingBytes);
    return examineLog(start, { fileSystem: unchangedFiles(fileSystem), kernel, staging }).journals;
  },
};

/** Runs a task on whatever is given; never rejects. */
export function runTask(
  { task, argument }: ComputeMessage,
  around: ComputeTaskDeps,
): Promise<Outcome<unknown>> {
  const implementation = tasks[task] as (argument: unknown, around: ComputeTaskDeps) => unknown;
  return outcomeOf(async () => {
    try {
      return await implementation(argument, around);
    } catch (error) {
      // Only typed errors keep their meaning on the way to another thread.
      throw systemFailure(`Task ${task}`, error);
    }
  });
}

/** Runs in a compute thread: the one function that its entry file exports. */
export async function runComputeTask(
  message: ComputeMessage | BlobMessage,
): Promise<Outcome<unknown>> {
  if (isBlobMessage(message)) return runBlobTask(message);
  const around = await outcomeOf(() => nodeAround(message.argument.kernel));
  return around.kind === 'ok' ? runTask(message, around.value) : around;
}

function nodeAround(force: string | undefined): ComputeTaskDeps {
  const fileSystem = loadFileSystem(force);
  const { kernel } = loadKernel({ force });
  return {
    fileSystem,
    stores: levelStores(fileSystem, force),
    kernel,
    repair: (statePath) => repairLevelDb(fileSystem, statePath, kernel),
  };
}

/** Damage that a read met counts like damage that the audit finds. */
function auditState(
  { directory }: ComputeTarget,
  { repair, fileSystem }: ComputeTaskDeps,
): AuditResult {
  adoptMovedState(fileSystem, directory);
  const why = readDoubt(fileSystem, directory);
  if (why !== null) return { kind: 'damaged', file: 'state', offset: 0, why };
  return repair(stateDirectory(directory));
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
      ...argument.identity,
      membershipEpoch: argument.membershipEpoch,
      wallMs: argument.wallMs,
      begun: () => {
        if (argument.begun !== undefined) Atomics.store(argument.begun, 0, 1);
      },
    });
  } finally {
    await store.close();
  }
}
