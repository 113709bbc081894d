/**
 * A backend that runs in one thread over injected files and states. Tests and the simulator use it
 * in memory, where a seed repeats the same steps in the same order. So does `openMemory`
 * (volatile-backend.ts), and read-only stores use parts of it (read-only-backend.ts).
 *
 * No timer drives the log: `tick` does the idle work of its thread (marks, spare segments, checks
 * for space on a full disk).
 */

import { BackgroundScheduler } from '../../../runtime/background/index.ts';
import { KiB, ThemisError } from '../../../runtime/base/index.ts';
import { limits, type MemoryPlan } from '../../../runtime/config/index.ts';
import { EventLog } from '../../../runtime/events/index.ts';
import {
  alignedBytes,
  DiskMeter,
  type FileSystem,
  isTransient,
  queueMicrotask,
  type Runtime,
} from '../../../runtime/io/index.ts';
import {
  type LoadedCodingKernel,
  type LoadedKernel,
  loadCodingKernel,
} from '../../../runtime/kernel/index.ts';
import { outcomeOf, outcomeValue } from '../../../runtime/pool/index.ts';
import { attachRegion } from '../../../runtime/telemetry/index.ts';
import { inlineCompute, TaskContext } from '../../../storage/blob/index.ts';
import {
  type DeviceTasks,
  deviceTaskDeps,
  runDeviceTaskOn,
} from '../../../storage/device/index.ts';
import { type KeyValueStores, withTimedReads } from '../../../storage/state/index.ts';
import type { CheckedState } from '../../../storage/tables/index.ts';
import { Log, LogInlineDriver, logControlWords } from '../../../storage/wal/index.ts';
import { StateInlineDriver } from '../apply/state-inline-driver.ts';
import { type ServeDeps, type StateServe, serveState } from '../apply/state-service.ts';
import { startLog } from '../log/log-service.ts';
import { logMeter } from '../log/log-terms.ts';
import type { Backend, RenewState } from './backend.ts';
import * as blobClasses from './blob-classes.ts';
import { type ComputeTaskDeps, type ComputeTasks, runTask } from './compute-tasks.ts';
import { EventLoopDelay, punctualLoop } from './event-loop-delay.ts';
import { startState } from './start-state.ts';

/** Stores whose files can be checked before they are opened. */
export type RepairableStores = KeyValueStores & {
  repair(statePath: string): CheckedState;
};

export interface MemoryBackendOptions extends Omit<Runtime, 'keepAlive'> {
  /** A MemoryFileSystem, or a FaultyFileSystem over one. */
  readonly fileSystem: FileSystem;
  readonly stores: RepairableStores;
  /** Schedules the steps of the log and the state. Default: the next microtask. */
  readonly defer?: (task: () => void) => void;
  /** Loaded once for many stores: its self-test costs more than opening a small one. */
  readonly kernel: LoadedKernel;
  /** Size of one file of fragments. Default limits.volumeBytes. */
  readonly volumeBytes?: number;
  /** The coding kernel. Default: the best, loaded when a large value needs it. */
  readonly coding?: LoadedCodingKernel;
}

export interface MemoryBackend extends Backend {
  /** Does the log's idle work: see LogInlineDriver.background. */
  tick(): void;
}

/** Small, so that tests exercise eviction. */
const memoryCacheBytes = 32 * KiB;
/** Small, so that the groups of a node always compete for memory. */
const memoryPlan: MemoryPlan = {
  cacheBytes: 2 * memoryCacheBytes,
  blockCacheBytes: 0,
  memtablesBytes: 128 * KiB,
  memtableBytes: 64 * KiB,
  ringsBytes: 64 * KiB,
  logRingBytes: 64 * KiB,
  entriesBytes: 1024 * KiB,
  scansBytes: 512 * KiB,
};

const keepAlive: Runtime['keepAlive'] = () => () => undefined;

/** The locked folders of each simulated disk. */
const locked = new WeakMap<RepairableStores, Set<string>>();

export function createMemoryBackend(options: MemoryBackendOptions): MemoryBackend {
  const { fileSystem, stores, clock, timers, random } = options;
  const defer = options.defer ?? queueMicrotask;
  const { kernel } = options.kernel;
  const deps: ComputeTaskDeps = {
    fileSystem,
    stores,
    kernel,
    tableFiles: null,
    repair: (statePath) => stores.repair(statePath),
  };
  let logDriver: LogInlineDriver | null = null;
  const disk = new DiskMeter(timers);
  return {
    fileSystem,
    clock,
    disk,
    expiryClock: clock,
    events: new EventLog(clock),
    background: new BackgroundScheduler({ clock, timers, keepAlive }, 'inline'),
    timers,
    random,
    kernel: options.kernel,
    ...blobDepsOf(options),
    // Without `import()`, whose duration a seed does not decide.
    blobClasses: async () => blobClasses,
    repairsTables: false,
    computeQueued: () => 0,
    defer,
    endOfTurn: queueMicrotask,
    keepAlive,
    eventLoopDelay: () => new EventLoopDelay(punctualLoop),
    lock: async (directory) => lock(stores, directory),
    startLog: async (start, shared) => {
      const control = new Int32Array(new SharedArrayBuffer(logControlWords * 4));
      const logDeps = {
        fileSystem,
        kernel,
        clock,
        staging: stagingFor(start.segmentBytes ?? start.newSegmentBytes ?? limits.segmentBytes),
        memory: shared.ring,
        control,
        meter: logMeter(attachRegion(shared.metrics.layout(), 'log')),
      };
      // Converts errors in the same way as a real log thread would.
      const { loop, writer, report } = outcomeValue(
        await outcomeOf(() => startLog(start, logDeps)),
        'log',
      );
      logDriver = new LogInlineDriver(loop, writer, defer);
      return { log: new Log(shared.ring, control, logDriver), report };
    },
    cacheBytes: memoryCacheBytes,
    memory: memoryPlan,
    // Poisons the start, where the records are. Filling a whole ring would stall the event loop.
    discard: (bytes) => void bytes.fill(0xdd, 0, 256 * KiB),
    openReadHandle: async (statePath) =>
      withTimedReads(await stores.open(statePath), disk, statePath),
    startState: (serve, { ring, stateControl: control, liveSnapshots }, listener, renew) => {
      const unreferenced: ServeDeps['unreferenced'] = (blobs) =>
        defer(() => listener.unreferenced(blobs));
      const serving = { ...deps, ring, control, liveSnapshots, staging: stagingFor, unreferenced };
      const start = (started: StateServe) => startStateInline(started, serving, defer);
      return startState(serve, control, start, listener, renew && rebuildOnly(renew));
    },
    compute: async <T extends keyof ComputeTasks>(task: T, argument: ComputeTasks[T]['argument']) =>
      outcomeValue(await runTask({ task, argument }, deps), task) as ComputeTasks[T]['result'],
    tick: () => logDriver?.background(),
  };
}

/** Tasks of large values run in this thread, one after the other. `close` frees their memory. */
function blobDepsOf(
  options: MemoryBackendOptions,
): Pick<
  Backend,
  'coding' | 'fragmentReads' | 'deviceThreads' | 'volumeBytes' | 'blobCompute' | 'close'
> {
  const { fileSystem, volumeBytes = limits.volumeBytes } = options;
  const { kernel } = options.kernel;
  const deps = deviceTaskDeps(fileSystem, kernel);
  let loaded = options.coding ?? null;
  let context: TaskContext | null = null;
  const coding = (): LoadedCodingKernel => {
    loaded ??= loadCodingKernel();
    return loaded;
  };
  return {
    coding,
    fragmentReads: () => null,
    volumeBytes,
    deviceThreads: {
      run: async (task, argument) => {
        const outcome = await runDeviceTaskOn({ task, argument }, deps);
        return outcomeValue(outcome, task) as DeviceTasks[typeof task]['result'];
      },
    },
    blobCompute: {
      threads: 1,
      run: (task, argument) => {
        context ??= new TaskContext({ fileSystem, kernel, coding: coding().kernel });
        return inlineCompute(context).run(task, argument);
      },
    },
    close: async () => context?.close(),
  };
}

/** Copying a state needs hard links, which only a real disk has. */
function rebuildOnly(renew: RenewState): RenewState {
  return async (why, ...wanted) => {
    if (isTransient(why)) throw why;
    return renew(why, ...wanted);
  };
}

async function startStateInline(
  serve: StateServe,
  deps: ServeDeps,
  defer: (task: () => void) => void,
): Promise<StateInlineDriver> {
  const { loop, store } = outcomeValue(await outcomeOf(() => serveState(serve, deps)), 'state');
  const driver = new StateInlineDriver({ loop, store, control: deps.control, defer });
  driver.wake();
  return driver;
}

/** A batch never exceeds its segment. */
function stagingFor(segmentBytes: number): Uint8Array {
  return alignedBytes(segmentBytes);
}

function lock(stores: RepairableStores, directory: string): () => Promise<void> {
  const folders = locked.getOrInsertComputed(stores, () => new Set());
  if (folders.has(directory)) {
    const message = `${directory} is open already; close it there first, or use that handle.`;
    throw new ThemisError('LEVEL_LOCKED', message);
  }
  folders.add(directory);
  return async () => {
    folders.delete(directory);
  };
}
