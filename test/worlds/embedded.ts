/**
 * The world of embedded clusters: `replicas` over memory twins in virtual time. It has no threads
 * and no files, and the same steps otherwise. served-cluster.ts lets clients connect to one.
 */

import type { ClusterStore } from '../../src/cluster/member/embedded/cluster-store.ts';
import { openClusterOn } from '../../src/cluster/member/embedded/open-cluster.ts';
import { MiB } from '../../src/runtime/base/index.ts';
import {
  type ThemisOptions,
  type ValidatedOptions,
  validateOptions,
} from '../../src/runtime/config/index.ts';
import {
  type Clock,
  type FileSystem,
  keepProcessAlive,
  MemoryNetwork,
} from '../../src/runtime/io/index.ts';
import { loadKernel } from '../../src/runtime/kernel/index.ts';
import type { Backend } from '../../src/store/core/backend/backend.ts';
import { createMemoryBackend } from '../../src/store/core/backend/backend-memory.ts';
import { FaultyFileSystem, MemoryFileSystem, MemoryStores } from '../doubles/index.ts';
import { nextRandom, virtualClock, virtualTimers } from '../fixtures/virtual-runtime.ts';

/** What outlives a process. */
export interface ClusterDisk {
  readonly fileSystem: MemoryFileSystem;
  readonly stores: MemoryStores;
}

const kernel = loadKernel();
const tickMs = 20;

export function newDisk(): ClusterDisk {
  return { fileSystem: new MemoryFileSystem(), stores: new MemoryStores() };
}

export function clusterOptions(options: ThemisOptions = {}): ValidatedOptions {
  return validateOptions('/cluster', { replicas: 3, segmentBytes: 2 * MiB, ...options });
}

/**
 * `fileSystem`: the disk's, or a faulty one over it. `ticks`: logs do what their threads do while
 * nothing comes, such as looking for space. `clockOf` gets the folder of a node's log.
 */
export function openOnDisk(
  disk: ClusterDisk,
  options: ValidatedOptions,
  fileSystem: FileSystem = disk.fileSystem,
  ticks = false,
  clockOf?: (folder: () => string) => Clock,
): Promise<ClusterStore> {
  return openOnBackends(() => backendOnDisk(disk, fileSystem, ticks, clockOf), options);
}

export function openOnBackends(
  member: () => Backend,
  options: ValidatedOptions,
  network = new MemoryNetwork({ defer: setImmediate }),
): Promise<ClusterStore> {
  return openClusterOn({ own: member(), member, network }, options).finally(keepProcessAlive());
}

/** For tests in which a node sets its folder aside: the states in `stores` move with it. */
export function openWithMovingStates(
  disk: ClusterDisk,
  options: ValidatedOptions,
): Promise<ClusterStore> {
  const fileSystem = new FaultyFileSystem(disk.fileSystem, {
    onCall: ({ operation, path, target }, phase) => {
      if (phase === 'after' && operation === 'rename' && target)
        disk.stores.moveBelow(path, target);
    },
  });
  return openOnDisk(disk, options, fileSystem);
}

/** The backend of one node, with the parameters of `openOnDisk`. */
export function backendOnDisk(
  { stores }: ClusterDisk,
  fileSystem: FileSystem,
  ticks: boolean,
  clockOf: (folder: () => string) => Clock = () => virtualClock,
): Backend {
  let folder = '';
  const inner = createMemoryBackend({
    fileSystem,
    stores,
    clock: clockOf(() => folder),
    timers: virtualTimers,
    random: nextRandom(),
    kernel,
    defer: setImmediate,
  });
  const startLog: Backend['startLog'] = (start, shared) => {
    folder = start.directory;
    return inner.startLog(start, shared);
  };
  const backend = { ...inner, startLog };
  if (!ticks) return backend;
  const ticking = virtualTimers.every(tickMs, () => backend.tick());
  const close = async (): Promise<void> => {
    ticking.cancel();
    await backend.close();
  };
  return { ...backend, close };
}

export const bytes = (text: string): Buffer => Buffer.from(text);
