/**
 * The environment of a store: threads and files in production, in-memory versions in one thread in
 * tests and in the simulator. open-store.ts runs the same steps on both.
 */

import type { BackgroundScheduler, ReportWork } from '../../../runtime/background/index.ts';
import type { ThemisError } from '../../../runtime/base/index.ts';
import type { MemoryPlan } from '../../../runtime/config/index.ts';
import type { EventLog } from '../../../runtime/events/index.ts';
import type {
  Clock,
  DiskMeter,
  FileSystem,
  HostMeter,
  Runtime,
  Timing,
} from '../../../runtime/io/index.ts';
import type {
  CacheCalls,
  FragmentReads,
  LoadedCodingKernel,
  LoadedKernel,
} from '../../../runtime/kernel/index.ts';
import type { MetricsArena } from '../../../runtime/telemetry/index.ts';
import type { BlobCompute, UploadDeps } from '../../../storage/blob/index.ts';
import type { DeviceThreads } from '../../../storage/device/index.ts';
import type { KeyValueStore, LiveSnapshots, StateControl } from '../../../storage/state/index.ts';
import type { Log } from '../../../storage/wal/index.ts';
import type { StateClient, StateListener } from '../apply/state-client.ts';
import type { StateServe } from '../apply/state-service.ts';
import type { LogReport, LogStart } from '../log/log-service.ts';
import type { ComputeTarget, ComputeTasks } from './compute-tasks.ts';
import type { EventLoopDelay } from './event-loop-delay.ts';

export type BlobClasses = typeof import('./blob-classes.ts');

export interface Backend extends Runtime, UploadDeps {
  readonly fileSystem: FileSystem;
  /** Times the calls of the store or node to its disks. */
  readonly disk: DiskMeter;
  /** Values expire by the wall time of this clock. */
  readonly expiryClock: Clock;
  /**
   * The time that callers can observe: expiries, leases, and the limits of transactions and
   * snapshots. Absent where it is that of `clock` and `timers`.
   */
  readonly callTiming?: Timing;
  /** The files are in memory and end with the process, by the caller's choice. */
  readonly isVolatile?: boolean;
  /** The event log of the store or node. */
  readonly events: EventLog;
  /** Paces all background work. The nodes of an embedded cluster share one. */
  readonly background: BackgroundScheduler;
  readonly kernel: LoadedKernel;
  /** Loaded at the first call: only large values need it. */
  coding(): LoadedCodingKernel;
  blobClasses(): Promise<BlobClasses>;
  /** Direct reads of fragments; null where the addon does not offer them. */
  fragmentReads(clusterId: Uint8Array): FragmentReads | null;
  /** Threads that write to devices; started when they are needed. */
  readonly deviceThreads: DeviceThreads;
  /** Large values that nobody uses are surveyed so long after an open. Default: at once. */
  readonly surveyDelayMs?: number;
  /** Size of one file of fragments on a device, in bytes. */
  readonly volumeBytes: number;
  /** Runs the tasks of large values in compute threads. */
  readonly blobCompute: BlobCompute;
  /**
   * Locks the folder of a store or device; the returned function unlocks it. Throws LEVEL_LOCKED
   * when another process, or another handle of this one, holds the lock.
   */
  lock(directory: string): Promise<() => Promise<void>>;
  /** Runs a task in a later tick. */
  defer(task: () => void): void;
  /** Runs a task at the end of this tick. */
  endOfTurn(task: () => void): void;
  /** Measures the delay of the event loop until it is stopped. */
  eventLoopDelay(): EventLoopDelay;
  /** Measures the machine, and keeps the history of objectives. Absent in simulations. */
  readonly host?: HostMeter;
  /** Starts the thread of a node's log, which loads its code while the states are examined. */
  warmNodeLog?(directory: string): void;
  /** Recovers the log and starts its loop. */
  startLog(
    start: LogStart,
    shared: Pick<SharedDeps, 'ring' | 'metrics'>,
  ): Promise<StartedLogClient>;
  /** Bytes of a plain store's read cache; undefined for a share of the process's budget. */
  readonly cacheBytes: number | undefined;
  /** Absent without the addon. */
  readonly cacheCalls?: CacheCalls | undefined;
  /** The memory budget of a node; a plain store uses only `scansBytes`. */
  readonly memory: MemoryPlan;
  /** Frees the pages of a view, if it can; its contents are undefined afterwards. */
  readonly discard: (bytes: Uint8Array) => void;
  /** Whether tables have parity and snapshots can link them. Needs real files and the addon. */
  readonly repairsTables: boolean;
  /** Opens the handle that the main loop reads through; before `startState`. */
  openReadHandle(statePath: string, use?: { readonly hasGroups: boolean }): Promise<KeyValueStore>;
  /** Starts the loop that applies committed records to a prepared state. */
  startState(
    start: StateServe,
    shared: StateMemory,
    listener: StateListener,
    renew?: RenewState,
  ): Promise<StateClient>;
  /** Runs a task off the main loop. `report` receives the time of a task that ran in a thread. */
  compute<T extends keyof ComputeTasks>(
    task: T,
    argument: ComputeTasks[T]['argument'],
    report?: ReportWork,
  ): Promise<ComputeTasks[T]['result']>;
  /** Tasks that wait for a compute thread. */
  computeQueued(): number;
  close(): Promise<void>;
}

/** Shared memory of the main loop, the log thread and the state thread. */
export interface SharedDeps {
  readonly ring: Uint8Array;
  readonly stateControl: StateControl;
  readonly liveSnapshots: LiveSnapshots;
  readonly metrics: MetricsArena;
}

/** The shared memory that the loop of a state uses. */
export type StateMemory = Omit<SharedDeps, 'metrics'>;

/** A state that has moved to another folder. */
export type RenewedState = Pick<StateServe, 'statePath' | 'meta'>;

/** Moves the state to another folder; see StateRenewal. */
export type RenewState = (
  why: ThemisError,
  isWanted: () => boolean,
  canStay: boolean,
) => Promise<RenewedState>;

export interface StartedLogClient {
  readonly log: Log;
  readonly report: LogReport;
}

/** The applied state of one log, as a plain store or a replica has opened it. */
export interface OpenState {
  readonly setting: ComputeTarget;
  /** The folder of its LevelDB. A plain store moves to another one when it is rebuilt. */
  readonly path: string;
  /** The loop that applies committed records. */
  readonly client: StateClient;
  /** The handle that the main loop reads through. */
  readonly store: KeyValueStore;
  readonly liveSnapshots: LiveSnapshots;
}
