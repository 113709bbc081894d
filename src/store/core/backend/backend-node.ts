/** The production backend: a log thread, a state thread, compute threads, real files. */

import { BackgroundScheduler } from '../../../runtime/background/index.ts';
import { limits, type MemoryPlan, planMemory } from '../../../runtime/config/index.ts';
import { EventLog } from '../../../runtime/events/index.ts';
import {
  alignedTimers,
  atEndOfTick,
  type BackgroundFiles,
  type Clock,
  DiskMeter,
  MemoryNetwork,
  type Network,
  nodeBackgroundFiles,
  nodeClock,
  nodeFileSystem,
  nodeHostMeter,
  nodeRuntime,
  nodeTimers,
  readSample,
  SpoolFile,
  setImmediate,
  systemRandom,
} from '../../../runtime/io/index.ts';
import {
  type LoadedCodingKernel,
  loadCacheCalls,
  loadCodingKernel,
  loadDiscard,
  loadFileSystem,
  loadFragmentReads,
  loadKernel,
} from '../../../runtime/kernel/index.ts';
import {
  createThreadPool,
  type Outcome,
  outcomeOf,
  outcomeValue,
  PoolShare,
  processThreadKeeper,
  type ThreadPool,
  type WarmablePool,
  workerUrls,
} from '../../../runtime/pool/index.ts';
import type { BlobReply, BlobTasks } from '../../../storage/blob/index.ts';
import {
  type DeviceThreads,
  SharedDeviceThreads,
  withLightOpen,
} from '../../../storage/device/index.ts';
import { classicLevel, openLevelStore, withTimedReads } from '../../../storage/state/index.ts';
import { tableFiles } from '../../../storage/tables/index.ts';
import {
  createPreparationPool,
  logDirectory,
  mayStartThread,
  preparationThreads,
} from '../../../storage/wal/index.ts';
import type { StateServe } from '../apply/state-service.ts';
import { lockForWriting } from '../folder/shared-files.ts';
import type { Backend } from './backend.ts';
import type { ComputeTasks, TaskReport } from './compute-tasks.ts';
import { EventLoopDelay, monitorEventLoop } from './event-loop-delay.ts';
import { isLightFolder } from './light-folder.ts';
import { LogStarter, logThreadFor } from './log-starter.ts';
import { startState } from './start-state.ts';
import { type Opening, StateStarter, stateThread } from './state-starter.ts';

export interface NodeBackendOptions {
  /** The kernel tier to force, or undefined for the best. */
  readonly kernel: string | undefined;
  /** The coding kernel to force, or undefined for the best. */
  readonly coder: string | undefined;
  readonly computeThreads: number;
  readonly deviceThreads: number;
  /** See Backend. */
  readonly cacheBytes?: number | undefined;
  /** Whether the state's tables are compressed. Default true. */
  readonly compression?: boolean;
  /** Default: a log of its own. */
  readonly events?: EventLog | undefined;
  /** Absent for a plain store. */
  readonly memory?: MemoryPlan;
  /** No value expires: none is read as absent, and none is deleted. Default false. */
  readonly keepsExpired?: boolean | undefined;
  /** Threads that the nodes of one cluster share; the caller closes them. */
  readonly shared?: SharedThreads;
}

/** Bound of the compute queue that all databases share. Each database also has its own bound. */
const sharedQueueMax = 64 * limits.computeQueueMax;

interface SharedThreads {
  readonly compute: ThreadPool;
  readonly opening: Opening;
  readonly background: BackgroundScheduler;
}

const stateWrites = 'writes of tables';

const beforeAllExpiries: Clock = { ...nodeClock(), wallMs: () => 0 };

const deviceThreads = new SharedDeviceThreads({
  start: () => {
    const queueMax = limits.computeQueueMax;
    return createThreadPool({ name: 'device', url: workerUrls.device, threads: 1, queueMax });
  },
  clock: nodeClock(),
  timers: nodeTimers(),
});
/** Compute pools by thread count, shared by all databases of the process. */
const computePools = new Map<number, ThreadPool & WarmablePool>();

/** The tasks of periodic jobs. */
const backgroundTasks: ReadonlySet<keyof ComputeTasks> = new Set([
  'audit-step',
  'expire-aside',
  'measure-replaced',
  'prune-snapshots',
  'write-snapshot',
] as const);

/** The tasks that a hung device can hold. */
const deviceReads: ReadonlySet<keyof BlobTasks> = new Set([
  'read-back',
  'read-pieces',
  'rebuild-stripes',
  'scrub-stripes',
  'verify-fragments',
] as const);

/** A state applies nothing until a task with `begun` has begun, so writers may wait for that task. */
function runInPool(pool: ThreadPool, task: keyof ComputeTasks, argument: object) {
  const isBackground = backgroundTasks.has(task) && !('begun' in argument);
  return pool.run<TaskReport>(task, argument, isBackground ? 'background' : 'prompt');
}

/** Under a steady load, the process keeps its threads, and starts those of `warmed` in advance. */
function createScheduler(warmed: readonly WarmablePool[] = []): BackgroundScheduler {
  const background = new BackgroundScheduler(nodeRuntime());
  const keeper = processThreadKeeper();
  const random = warmed.length > 0 ? systemRandom().stream('threads') : null;
  background.load.onSteady = () => {
    keeper.keep();
    const pool = random && keeper.poolToWarm(warmed, random);
    if (pool !== null && mayStartThread()) pool.startThread();
  };
  return background;
}

/** Node unloads an addon with the last thread that loaded it, while LevelDB's own thread runs on. */
export function keepLevelDbLoaded(kernel: string | undefined): void {
  if (tableFiles(kernel) === null) classicLevel();
}

export function createNodeBackend(options: NodeBackendOptions): Backend {
  const { kernel, shared: threads } = options;
  keepLevelDbLoaded(kernel);
  const compute = threads?.compute ?? shareOfCompute(options.computeThreads);
  const background = threads?.background ?? createScheduler();
  const preparation = createPreparationPool(background);
  const logs = new LogStarter({ kernel, isNode: !!threads, prepare: preparation.prepare });
  const devices = deviceThreads.use(options.deviceThreads);
  const states = new StateStarter(kernel, threads?.opening ?? { usesStateThread: true });
  /** Whether the state opens on the event loop. */
  let isLight: boolean | undefined;
  let dataFolder: string | undefined;
  const fileSystem = loadFileSystem(kernel);
  const files = { fileSystem, kernel: loadKernel({ force: kernel }).kernel };
  const isInside = (path: string) => isLight === true && path.startsWith(`${dataFolder}/`);
  const events = options.events ?? new EventLog(nodeClock());
  const runtime = nodeRuntime();
  const disk = new DiskMeter(runtime.timers, readSample);
  return {
    ...runtime,
    fileSystem,
    disk,
    expiryClock: options.keepsExpired === true ? beforeAllExpiries : nodeClock(),
    events,
    background,
    kernel: loadKernel({ force: kernel }),
    ...blobDepsOf(options, compute, withLightOpen(devices, files, isInside), files),
    spool: () => SpoolFile.create(dataFolder),
    blobClasses: () => import('./blob-classes.ts'),
    // A short program then starts no compute thread.
    surveyDelayMs: limits.auditDelayMs,
    defer: setImmediate,
    endOfTurn: atEndOfTick,
    host: nodeHostMeter(),
    eventLoopDelay: () => new EventLoopDelay(monitorEventLoop()),
    lock: (directory) =>
      lockThen(directory, kernel, () => {
        // The first lock is that of the data folder.
        dataFolder ??= directory;
        isLight ??= warmThreads(directory, options, { logs, states });
      }),
    warmNodeLog: (directory) => logs.warmAlone(directory),
    startLog: (start, shared) => logs.start(start, shared),
    ...memoryOf(options),
    repairsTables: tableFiles(kernel) !== null,
    openReadHandle: async (statePath, use) => {
      const store = await openLevelStore(statePath, fileSystem, kernel, { ...options, ...use });
      return withTimedReads(store, disk, statePath);
    },
    startState: (serve, shared, listener, renew) => {
      const start = (next: StateServe) => states.start(next, shared, listener, isLight === true);
      return startState(serve, shared.stateControl, start, listener, renew, disk.lane(stateWrites));
    },
    compute: async (task, argument, report) => {
      const ofOpen = states.run({ task, argument }, isLight === true);
      const done = await (ofOpen ?? runInPool(compute, task, argument));
      report?.(done.workedMs);
      return resultOf(task, done, events);
    },
    computeQueued: () => compute.queued,
    close: async () => {
      states.close();
      logs.leave();
      await preparation.close();
      if (threads === undefined) await compute.close();
      await devices.close();
    },
  };
}

async function lockThen(directory: string, kernel: string | undefined, locked: () => void) {
  const lock = await lockForWriting(directory, kernel);
  try {
    locked();
  } catch (error) {
    await lock.release();
    throw error;
  }
  return () => lock.release();
}

/** Starts the threads that the open of a folder needs, and returns whether the folder is light. */
function warmThreads(
  directory: string,
  { kernel, shared }: NodeBackendOptions,
  { logs, states }: { logs: LogStarter; states: StateStarter },
): boolean {
  const files = loadFileSystem(kernel);
  // Without the addon an open verifies the whole state.
  const isLight = !shared && tableFiles(kernel) !== null && isLightFolder(files, directory);
  if (!isLight) states.use();
  logs.warm(directory);
  return isLight;
}

function resultOf<T extends keyof ComputeTasks>(task: T, report: TaskReport, events: EventLog) {
  report.repairs.forEach(events.repaired);
  return outcomeValue(report.outcome as Outcome<ComputeTasks[T]['result']>, task);
}

/**
 * Starts the threads of a node that has run before, so that they load their code while the main
 * thread loads its own. Never throws: the start of the node reports what is wrong with its folder.
 */
export function warmNodeThreads(directory: string): void {
  void outcomeOf(() => {
    if (nodeFileSystem().stat(logDirectory(directory)) === null) return;
    stateThread.warm();
    logThreadFor(directory).warm();
  });
}

/**
 * The backends of a cluster in one process: its own, and one for each node. `isServer` starts
 * threads before their first task; an embedded store leaves that memory to its application.
 */
export function createClusterBackends(
  options: Omit<NodeBackendOptions, 'shared' | 'cacheBytes'> & {
    readonly memory: MemoryPlan;
    readonly isServer?: boolean;
  },
): ClusterBackends {
  const compute = shareOfCompute(options.computeThreads);
  // Without the addon an open verifies whole states, which needs all threads.
  const opening = { usesStateThread: tableFiles(options.kernel) !== null };
  const background = createScheduler(
    options.isServer === true ? [preparationThreads(), computePool(options.computeThreads)] : [],
  );
  const member = (events?: EventLog): Backend => {
    const backend = createNodeBackend({
      ...options,
      events,
      shared: { compute, opening, background },
    });
    return Object.assign(backend, { timers: alignedTimers(backend.timers, backend.clock) });
  };
  const own = member();
  const close = async (): Promise<void> => {
    await own.close();
    await compute.close();
  };
  const network = new MemoryNetwork({ defer: own.defer });
  return { own: { ...own, close }, member, network, files: nodeBackgroundFiles() };
}

export interface ClusterBackends {
  readonly own: Backend;
  readonly network: Network;
  /** Default: the file system of `own`, on the calling thread. */
  readonly files?: BackgroundFiles;
  member(events?: EventLog): Backend;
}

function shareOfCompute(threads: number): ThreadPool {
  return new PoolShare(computePool(threads), threads + 1 + limits.computeQueueMax);
}

function computePool(threads: number): ThreadPool & WarmablePool {
  return computePools.getOrInsertComputed(threads, () =>
    createThreadPool({
      name: 'compute',
      url: workerUrls.compute,
      // One spare thread, so that other reads proceed while some hang on a slow device.
      threads: threads + 1,
      queueMax: sharedQueueMax,
    }),
  );
}

function blobDepsOf(
  { kernel, coder, computeThreads }: NodeBackendOptions,
  compute: ThreadPool,
  deviceThreads: DeviceThreads,
  files: Parameters<typeof withLightOpen>[1],
): Pick<Backend, 'coding' | 'fragmentReads' | 'deviceThreads' | 'volumeBytes' | 'blobCompute'> {
  // A thread that starts while the addon's file is away must fail its task, not choose another.
  const names = { kernel: loadKernel({ force: kernel }).kernel.name, coder };
  let loaded: LoadedCodingKernel | null = null;
  const coding = (): LoadedCodingKernel => {
    loaded ??= loadCodingKernel({ force: coder });
    return loaded;
  };
  return {
    coding,
    fragmentReads: (clusterId) => loadFragmentReads(names.kernel, coding().kernel.name, clusterId),
    deviceThreads,
    volumeBytes: limits.volumeBytes,
    blobCompute: {
      threads: computeThreads,
      loopDeps: () =>
        coding().kernel.name.startsWith('addon/') ? { ...files, coding: coding().kernel } : null,
      run: async (task, argument, report) => {
        const urgency = deviceReads.has(task) ? 'device' : 'prompt';
        const reply = await compute.run<BlobReply<never>>(task, { names, argument }, urgency);
        report?.(reply.workedMs);
        return reply.result;
      },
    },
  };
}

function memoryOf(options: NodeBackendOptions) {
  const { kernel } = options;
  return {
    cacheBytes: options.cacheBytes,
    memory: options.memory ?? planMemory({ ...options, ringBytes: limits.ringBytes }),
    discard: loadDiscard(kernel),
    cacheCalls: loadCacheCalls(kernel),
  };
}
