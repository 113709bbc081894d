/**
 * Opens what the options ask for, or what the folder holds: one log, or a cluster in this process.
 */
import { openClusterOn, openScratchCluster, readCluster } from '../../cluster/member/index.js';
import { isThemisError, ThemisError } from '../../runtime/base/index.js';
import {
  planMemory,
  refuseInlineCommit,
  type ValidatedOptions,
} from '../../runtime/config/index.js';
import { type EventRecorder, isAtLeast } from '../../runtime/events/index.js';
import { nodeFileSystem, nodeRuntime, systemFailure } from '../../runtime/io/index.js';
import { loadKernel } from '../../runtime/kernel/index.js';
import { Archiver, recordRestore } from '../../store/backup/index.js';
import type {
  ArchiveBinding,
  OpenStore,
  PublicStore,
  StoreUse,
} from '../../store/contract/index.js';
import {
  type ClusterBackends,
  checkFolderAt,
  clusterName,
  createClusterBackends,
  openStore,
  pinnedOptions,
  requireWritable,
  unchangingStore,
} from '../../store/core/index.js';
import { restoreIfMissing } from './restore-missing.js';
import { serveFolder } from './served-folder.js';

export const openAnyStore: OpenStore = async (given, use = {}) => {
  const options = pinnedOptions(given);
  const { location, readOnly, archive } = options;
  if (readOnly && archive !== undefined) {
    const message = 'archive is given with readOnly; only a store that is written has an archive.';
    throw new ThemisError('THEMIS_CONFIG_INVALID', message);
  }
  const deps = nodeRuntime();
  const archiver = await Archiver.of(location, options, deps);
  let store: EmbeddedStore | null = null;
  try {
    const ports = { ...deps, openStore: openAnyStore, fileSystem: nodeFileSystem() };
    const restored = archiver && (await restoreIfMissing(ports, options, archiver));
    const flags = restored === null ? {} : { errorIfExists: false };
    const opened = await openEmbedded({ ...options, ...flags }, use);
    store = opened;
    if (opened.archive === undefined) await archiver?.abort();
    if (archiver === null || opened.archive === undefined) return opened;
    opened.archive.running = archiver;
    const { events } = opened.archive;
    const recorder = options.onEvent === undefined ? warning(events) : events;
    if (restored !== null) recordRestore(recorder, restored);
    await archiver.startFor(opened, recorder);
    return opened;
  } catch (error) {
    await archiver?.abort();
    await store?.close();
    throw error;
  }
};

/** A program that listens to no events must still learn that its writes are not archived. */
function warning(events: EventRecorder): EventRecorder {
  return {
    record(level, event, message, details) {
      events.record(level, event, message, details);
      if (isAtLeast(level, 'warn')) process.emitWarning(message, { type: 'ThemisWarning' });
    },
  };
}

/** A read-only store has no archive. */
type EmbeddedStore = PublicStore & { readonly archive?: ArchiveBinding };

async function openEmbedded(options: ValidatedOptions, use: StoreUse): Promise<EmbeddedStore> {
  const { location, readOnly, shared } = options;
  const served = (store: EmbeddedStore): EmbeddedStore => {
    // shared-folder.ts serves a shared store.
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
    if (store === null) return openEmbedded({ ...options, readOnly: true }, use);
    // A read-only store is not served, because its socket would change the folder.
    return readOnly ? unchangingStore(store) : served(store);
  }
  refuseInlineCommit(options);
  if (shared) {
    const advice = 'Run it as nodes instead, to which each process connects.';
    const message = `shared is only for a store without replicas. ${advice}`;
    throw new ThemisError('THEMIS_CONFIG_INVALID', message);
  }
  const createBackends = () => clusterBackendsFor(options, use);
  if (readOnly) return openScratchCluster(createBackends, options);
  return served(await openClusterOn(createBackends(), options));
}

/** The production backends of a cluster with these options. */
export function clusterBackendsFor(options: ValidatedOptions, use: StoreUse = {}): ClusterBackends {
  const { kernel, coder, compression, computeThreads, deviceThreads } = options;
  const threads = { computeThreads, deviceThreads };
  const memory = planMemory(options, nodesOf(options));
  return createClusterBackends({ kernel, coder, compression, ...threads, memory, ...use });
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
  const message = `${what} without replicas; only a cluster has that.`;
  throw new ThemisError('THEMIS_CONFIG_INVALID', message);
}

/** The number of nodes that share `memoryBytes`. */
function nodesOf({ location, kernel, replicas }: ValidatedOptions): number {
  if (replicas !== undefined) return replicas;
  const ports = { fileSystem: nodeFileSystem(), kernel: loadKernel({ force: kernel }).kernel };
  return readCluster(ports, location)?.nodes ?? 1;
}
