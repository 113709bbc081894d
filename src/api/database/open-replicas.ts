/** Opens a cluster in this process. Loaded on demand: a plain store needs none of its code. */
import { openClusterOn, openScratchCluster, readCluster } from '../../cluster/member/index.ts';
import { planMemory, type ValidatedOptions } from '../../runtime/config/index.ts';
import { nodeFileSystem } from '../../runtime/io/index.ts';
import { loadKernel } from '../../runtime/kernel/index.ts';
import type { PublicStore, StoreUse } from '../../store/contract/index.ts';
import {
  adviseSharing,
  type ClusterBackends,
  createClusterBackends,
} from '../../store/core/index.ts';

export async function openReplicas(options: ValidatedOptions, use: StoreUse): Promise<PublicStore> {
  const createBackends = () => clusterBackendsFor(options, use);
  const opening = options.readOnly
    ? openScratchCluster(createBackends, options)
    : openClusterOn(createBackends(), options);
  const store = await opening.catch((error: unknown) => adviseSharing(error, options));
  // The next backup looks for foreign writes in the log. The first write waits behind the mark.
  if (use.writesCopy === true) void store.watches.history?.markWatched();
  return store;
}

/** The production backends of a cluster with these options. */
export function clusterBackendsFor(options: ValidatedOptions, use: StoreUse = {}): ClusterBackends {
  const { kernel, coder, compression, computeThreads, deviceThreads } = options;
  const threads = { computeThreads, deviceThreads };
  const memory = planMemory(options, nodesOf(options));
  return createClusterBackends({ kernel, coder, compression, ...threads, memory, ...use });
}

/** The number of nodes that share `memoryBytes`. */
function nodesOf({ location, kernel, replicas }: ValidatedOptions): number {
  if (replicas !== undefined) return replicas;
  const ports = { fileSystem: nodeFileSystem(), kernel: loadKernel({ force: kernel }).kernel };
  return readCluster(ports, location)?.nodes ?? 1;
}
