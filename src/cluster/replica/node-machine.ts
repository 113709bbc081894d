/** The files, the clock and the threads that a node uses in a process of its own. */
import {
  planMemory,
  type ThemisOptions,
  type ValidatedOptions,
} from '../../runtime/config/index.ts';
import {
  type BackgroundFiles,
  type FileSystem,
  type HostMeter,
  nodeBackgroundFiles,
  nodeClock,
  nodeHostMeter,
  type Runtime,
  systemRandom,
} from '../../runtime/io/index.ts';
import { type LoadedKernel, loadFileSystem, loadKernel } from '../../runtime/kernel/index.ts';
import {
  type ClusterBackends,
  createClusterBackends,
  databaseOptions,
  lockForWriting,
} from '../../store/core/index.ts';

export interface NodeMachine extends Pick<Runtime, 'clock' | 'random'> {
  readonly fileSystem: FileSystem;
  readonly files: BackgroundFiles;
  readonly kernel: LoadedKernel;
  /** Absent in a simulation. */
  readonly host?: HostMeter;
  /** Throws LEVEL_LOCKED. The returned function releases the lock. */
  lock(directory: string): Promise<() => Promise<void>>;
  /** Throws THEMIS_CONFIG_INVALID. */
  engine(directory: string, options: ThemisOptions): EngineMachine;
}

export interface EngineMachine extends Omit<ClusterBackends, 'network'> {
  readonly options: ValidatedOptions;
}

/** The real machine. `kernelName`: the kernel to force, or undefined for the best. */
export function nodeMachine(kernelName: string | undefined): NodeMachine {
  return {
    fileSystem: loadFileSystem(kernelName),
    files: nodeBackgroundFiles(),
    kernel: loadKernel({ force: kernelName }),
    clock: nodeClock(),
    random: systemRandom(),
    host: nodeHostMeter(),
    lock: async (directory) => {
      const lock = await lockForWriting(directory, kernelName);
      return () => lock.release();
    },
    engine: (directory, given) => {
      const options = databaseOptions(directory, given);
      const { kernel, coder, compression, computeThreads, deviceThreads } = options;
      const chosen = { kernel, coder, compression, computeThreads, deviceThreads };
      const memory = planMemory(options);
      return { ...createClusterBackends({ ...chosen, memory, isServer: true }), options };
    },
  };
}
