/**
 * Opens what the options ask for, or what the folder holds: one log, or a cluster in this process.
 */

import { invalid, isThemisError, type ThemisError } from '../../runtime/base/index.ts';
import {
  archiveOptionNames,
  refuseInlineCommit,
  type ValidatedOptions,
} from '../../runtime/config/index.ts';
import {
  nodeBackgroundFiles,
  nodeClock,
  nodeFileSystem,
  nodeTimers,
  requireSyncs,
  systemFailure,
} from '../../runtime/io/index.ts';
import type { BackupPorts } from '../../store/backup/index.ts';
import { type OpenStore, requireErased, type StoreUse } from '../../store/contract/index.ts';
import {
  ArchiveNote,
  checkFolderAt,
  clusterName,
  lostKeys,
  openStore,
  pinnedOptions,
  refuseCopyInProgress,
  requireWritable,
  unchangingStore,
} from '../../store/core/index.ts';
import type { EmbeddedStore } from './open-archived.ts';
import { serveFolder } from './served-folder.ts';

/** Refuses options that contradict each other, without a look at the folder. */
export function checkOpen(options: ValidatedOptions): void {
  const { readOnly, archive, shared, replicas } = options;
  if (readOnly && archive !== undefined) {
    throw invalid('archive is given with readOnly; only a store that is written has an archive.');
  }
  if (shared && replicas !== undefined) throw sharedWithReplicas();
  if (shared) refuseClusterOptions(options);
}

function sharedWithReplicas(): ThemisError {
  const advice = 'Run it as nodes instead, to which each process connects.';
  return invalid(`shared is only for a store without replicas. ${advice}`);
}

export const openAnyStore: OpenStore = async (given, use = {}) => {
  if (!given.readOnly) requireSyncs();
  const options = pinnedOptions(given);
  checkOpen(options);
  if (use.writesCopy !== true) refuseCopyInProgress(options.location);
  const isArchived = archiveOptionNames.some((name) => options[name] !== undefined);
  if (!isArchived && options.restore === 'never') return openEmbedded(options, use);
  const { openArchived } = await import('./open-archived.ts');
  return openArchived(options, backupPorts(), (own) => openEmbedded(own, use));
};

/** The ports of a backup or restore on this machine. */
export function backupPorts(): BackupPorts {
  return {
    openStore: openAnyStore,
    fileSystem: nodeFileSystem(),
    files: nodeBackgroundFiles(),
    clock: nodeClock(),
    timers: nodeTimers(),
  };
}

async function openEmbedded(options: ValidatedOptions, use: StoreUse): Promise<EmbeddedStore> {
  const { location, readOnly, shared } = options;
  const served = (store: EmbeddedStore): EmbeddedStore => {
    if (store.archive !== undefined && options.archive === undefined) {
      store.archive.missing = new ArchiveNote(location).doubt();
    }
    // shared-owner.ts serves a shared store.
    if (!shared) serveFolder(location, store);
    return store;
  };
  if (checkLocation(options) === 'plain') {
    refuseClusterOptions(options);
    const store = await openStore(options, use).catch((error: unknown) => {
      if (readOnly || shared || !isThemisError(error, 'THEMIS_RANGE_DAMAGED')) throw error;
      return null;
    });
    // The sound keys stay readable, and no write or repair can make the damage worse.
    if (store === null) {
      const damaged = await openEmbedded({ ...options, readOnly: true }, use);
      return { ...damaged, erase: async () => requireErased([lostKeys]) };
    }
    // A read-only store is not served, because its socket would change the folder.
    return readOnly ? unchangingStore(store) : served(store);
  }
  refuseInlineCommit(options);
  if (shared) throw sharedWithReplicas();
  const { openReplicas } = await import('./open-replicas.ts');
  const store = await openReplicas(options, use);
  return readOnly ? store : served(store);
}

/** Returns the form that the options or the folder call for; throws if the folder is refused. */
function checkLocation({ location, replicas, readOnly }: ValidatedOptions): 'plain' | 'replicas' {
  const fileSystem = nodeFileSystem();
  try {
    const door = replicas === undefined ? 'open' : 'replicas';
    const { kind } = checkFolderAt(door, fileSystem, location);
    if (kind !== 'replicas') return replicas === undefined ? 'plain' : 'replicas';
    if (!readOnly && fileSystem.stat(`${location}/${clusterName}`) !== null) {
      requireWritable(fileSystem, location, clusterName);
    }
    return 'replicas';
  } catch (error) {
    throw systemFailure(`Opening ${location}`, error);
  }
}

const clusterOptionNames = ['shards', 'memoryBytes', 'electionTimeoutMs'] as const;

export function refuseClusterOptions(options: ValidatedOptions): void {
  const isForced = options.recovery === 'unsafe-recover';
  const name = clusterOptionNames.find((one) => options[one] !== undefined);
  if (name === undefined && !isForced) return;
  const what = isForced ? 'recovery is "unsafe-recover"' : `${name} is given`;
  throw invalid(`${what} without replicas; only a cluster has that.`);
}
