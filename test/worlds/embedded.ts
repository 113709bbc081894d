/** Clusters over memory twins in virtual time: no threads and no files, the same steps otherwise. */

import type { ClusterStore } from '../../src/cluster/member/embedded/cluster-store.js';
import { openClusterOn } from '../../src/cluster/member/embedded/open-cluster.js';
import { MiB } from '../../src/runtime/base/index.js';
import {
  type ThemisOptions,
  type ValidatedOptions,
  validateOptions,
} from '../../src/runtime/config/index.js';
import {
  type Clock,
  type FileSystem,
  keepProcessAlive,
  MemoryNetwork,
} from '../../src/runtime/io/index.js';
import { loadKernel } from '../../src/runtime/kernel/index.js';
import type { Backend } from '../../src/store/core/backend/backend.js';
import { createMemoryBackend } from '../../src/store/core/backend/backend-memory.js';
import { MemoryFileSystem, MemoryStores } from '../doubles/index.js';
import { nextRandom, virtualClock, virtualTimers } from '../fixtures/virtual-runtime.js';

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
  const create = () => backendOnDisk(disk, fileSystem, ticks, clockOf);
  const network = new MemoryNetwork({ defer: setImmediate });
  return openClusterOn({ own: create(), member: create, network }, options).finally(
    keepProcessAlive(),
  );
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
