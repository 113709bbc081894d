/** Opens what the options ask for, or what the folder holds: one log, or a cluster in this process. */
import type { Socket } from 'node:net';
import { dirname } from 'node:path';
import {
  clusterName,
  holdsCluster,
  memberName,
  openClusterOn,
  openScratchCluster,
  readCluster,
} from '../../cluster/member/index.js';
import { serveStore } from '../../network/session/index.js';
import { codeOf, ThemisError } from '../../runtime/base/index.js';
import {
  planMemory,
  refuseInlineCommit,
  type ValidatedOptions,
} from '../../runtime/config/index.js';
import {
  answerCalls,
  nodeClock,
  nodeFileSystem,
  nodeTimers,
  socketFramePort,
  systemRandom,
} from '../../runtime/io/index.js';
import { loadKernel } from '../../runtime/kernel/index.js';
import { Archiver, refuseUnfinishedCopy } from '../../store/backup/index.js';
import type { ArchiveSlot, OpenStore, PublicStore, StoreUse } from '../../store/contract/index.js';
import {
  type ClusterBackends,
  createClusterBackends,
  lockFileIn,
  nodeFileName,
  openStore,
  pinnedOptions,
  refuseNamesakes,
  rejoinAdvice,
  requireWritable,
  unchangingStore,
  useWhileLocked,
} from '../../store/core/index.js';

export const openAnyStore: OpenStore = async (given, use = {}) => {
  const options = pinnedOptions(given);
  const { location, readOnly, archive } = options;
  if (readOnly && archive !== undefined) {
    const message = 'archive is given with readOnly; only a store that is written has an archive.';
    throw new ThemisError('THEMIS_CONFIG_INVALID', message);
  }
  const deps = { clock: nodeClock(), timers: nodeTimers(), random: systemRandom() };
  const archiver = await Archiver.of(location, options, deps);
  let store: EmbeddedStore | null = null;
  try {
    const opened = await openEmbedded(options, use);
    store = opened;
    if (archiver === null || opened.archive === undefined) return opened;
    opened.archive.running = archiver;
    archiver.start({ events: opened.archive.events, store: () => opened, term: () => 0 });
    await archiver.whenBegun();
    return opened;
  } catch (error) {
    await archiver?.abort();
    await store?.close();
    throw error;
  }
};

/** A store that is only read has no archive. */
type EmbeddedStore = PublicStore & { readonly archive?: ArchiveSlot };

async function openEmbedded(options: ValidatedOptions, use: StoreUse): Promise<EmbeddedStore> {
  refuseNode(options.location);
  if (!isCluster(options.location)) refuseUnfinishedCopy(options.location);
  if (options.replicas === undefined && !isCluster(options.location)) {
    refuseClusterOptions(options);
    const store = await openStore(options, use);
    // A socket in the folder would be a change.
    return options.readOnly ? unchangingStore(store) : shared(options, store);
  }
  refuseInlineCommit(options);
  const createBackends = () => clusterBackendsFor(options, use);
  if (options.readOnly) return openScratchCluster(createBackends, options);
  if (existsIn(options.location, clusterName)) {
    requireWritable(nodeFileSystem(), options.location, clusterName);
  }
  return shared(options, await openClusterOn(createBackends(), options));
}

/** Lets other processes use the store through this one, until it is closed. */
function shared({ location }: ValidatedOptions, store: EmbeddedStore): EmbeddedStore {
  let isOpen = true;
  const answer = (connection: Socket): void => {
    serveStore(store, socketFramePort(connection), () => isOpen);
  };
  const stopAnswering = answerCalls(location, lockFileIn(location), answer);
  useWhileLocked(location, () => {
    isOpen = false;
    stopAnswering();
  });
  return store;
}

/** The production backends of a cluster with these options. */
export function clusterBackendsFor(options: ValidatedOptions, use: StoreUse = {}): ClusterBackends {
  const { kernel, coder, compression, computeThreads, deviceThreads } = options;
  const threads = { computeThreads, deviceThreads };
  const memory = planMemory(options, nodesOf(options));
  return createClusterBackends({ kernel, coder, compression, ...threads, memory, ...use });
}

/** A write to one node that the others do not get would break its replicas. */
function refuseNode(location: string): void {
  const isFile = (name: string) => nodeFileSystem().stat(`${location}/${name}`)?.kind === 'file';
  if (!look(() => [nodeFileName, memberName].some(isFile))) {
    if (!look(() => hasShards(location))) return;
    const what = `is one node of a cluster, and has lost its file ${nodeFileName}: put that back`;
    throw new ThemisError('THEMIS_FOLDER_INVALID', `${location} ${what}. ${rejoinAdvice}`);
  }
  refuseNamesakes(nodeFileSystem(), location);
  const isEmbedded = existsIn(location, memberName) || isCluster(dirname(location));
  const advice = isEmbedded
    ? 'Open the store that contains it, or links to it.'
    : 'Use its cluster through connect or --endpoints, while "themis node" runs on it. ' +
      'To get the data of a stopped node, run "themis backup --dir" on it.';
  throw new ThemisError('THEMIS_FOLDER_INVALID', `${location} is one node of a cluster. ${advice}`);
}

function hasShards(location: string): boolean {
  const [fileSystem, path] = [nodeFileSystem(), `${location}/shards`];
  if (fileSystem.stat(path)?.kind !== 'directory') return false;
  return fileSystem.list(path).some((name) => /^group-\d+$/.test(name));
}

function isCluster(location: string): boolean {
  return look(() => holdsCluster(nodeFileSystem(), location));
}

export function existsIn(location: string, name: string): boolean {
  return look(() => nodeFileSystem().stat(`${location}/${name}`) !== null);
}

/** A folder that cannot be read is told of by whoever opens it. */
export function look(at: () => boolean): boolean {
  try {
    return at();
  } catch (error) {
    if (codeOf(error) === undefined) throw error;
    return false;
  }
}

export function refuseClusterOptions({ shards, memoryBytes, recovery }: ValidatedOptions): void {
  const isForced = recovery === 'unsafe-recover';
  if (shards === undefined && memoryBytes === undefined && !isForced) return;
  const name = shards === undefined ? 'memoryBytes' : 'shards';
  const what = isForced ? 'recovery is "unsafe-recover"' : `${name} is given`;
  const message = `${what} without replicas; only a cluster has that.`;
  throw new ThemisError('THEMIS_CONFIG_INVALID', message);
}

/** The nodes that share the memory. */
function nodesOf({ location, kernel, replicas }: ValidatedOptions): number {
  if (replicas !== undefined) return replicas;
  const ports = { fileSystem: nodeFileSystem(), kernel: loadKernel({ force: kernel }).kernel };
  return (isCluster(location) ? readCluster(ports, location)?.nodes : undefined) ?? 1;
}
