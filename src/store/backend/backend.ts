/**
 * What a store stands on: threads and files in production, memory twins in one thread in tests and
 * in the simulator. The sequence of opening (open-store.ts) is the same on both.
 */

import type { ThemisError } from '../../base/index.js';
import type { BlobCompute } from '../../blob/index.js';
import type { DeviceThreads } from '../../device/index.js';
import type { Clock, FileSystem, Random, Timers } from '../../io/index.js';
import type { FragmentReads, LoadedCodingKernel, LoadedKernel } from '../../kernel/index.js';
import type { KeyValueStore, LiveSnapshots, StateControl } from '../../state/index.js';
import type { MetricsArena } from '../../telemetry/index.js';
import type { Log } from '../../wal/index.js';
import type { ComputeTasks } from './compute-tasks.js';
import type { EventLoopDelay } from './event-loop-delay.js';
import type { LogReport, LogStart } from './log-service.js';
import type { StateClient } from './state-client.js';
import type { StateServe } from './state-service.js';

export interface Backend {
  readonly fileSystem: FileSystem;
  readonly clock: Clock;
  /** By its wall time values expire. */
  readonly expiryClock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly kernel: LoadedKernel;
  /** Loaded when it is asked for the first time: only large values need it. */
  coding(): LoadedCodingKernel;
  /** Reads fragments the short way; null where that cannot be. */
  fragmentReads(): FragmentReads | null;
  /** Threads that write to devices; started when they are needed. */
  readonly deviceThreads: DeviceThreads;
  /** Size of one file of fragments on a device, in bytes. */
  readonly volumeBytes: number;
  /** Runs the tasks of large values in compute threads. */
  readonly blobCompute: BlobCompute;
  /**
   * Takes a folder, of data or of a device, for this process; the returned function gives it back.
   * Throws LEVEL_LOCKED when another process, or another handle of this one, has it.
   */
  lock(directory: string): Promise<() => Promise<void>>;
  /** Runs a task in a later turn of the loop. */
  defer(task: () => void): void;
  /** Runs a task when this turn ends. */
  endOfTurn(task: () => void): void;
  /** Keeps the process alive until the returned function is called. */
  hold(): () => void;
  /** Begins to measure how late the main loop runs, until it is stopped. */
  eventLoopDelay(): EventLoopDelay;
  /** Recovers the log and starts its loop. */
  startLog(
    start: LogStart,
    shared: Pick<SharedDeps, 'ring' | 'metrics'>,
  ): Promise<StartedLogClient>;
  /** Memory for values of one state that were read. */
  readonly cacheBytes: number;
  /** Opens the handle that the main loop reads through; before `startState`. */
  openReadHandle(statePath: string): Promise<KeyValueStore>;
  /** Brings the state up to the log and starts its loop. */
  startState(start: StateServe, shared: StateMemory, renew?: RenewState): Promise<StateClient>;
  /** Runs one of the tasks away from the main loop. */
  compute<T extends keyof ComputeTasks>(
    task: T,
    argument: ComputeTasks[T]['argument'],
  ): Promise<ComputeTasks[T]['result']>;
  /** Tasks that wait for a compute thread. */
  readonly computeQueued: number;
  close(): Promise<void>;
}

/** Memory and words that the main loop, the log and the state share. */
export interface SharedDeps {
  readonly ring: Uint8Array;
  readonly stateControl: StateControl;
  readonly liveSnapshots: LiveSnapshots;
  readonly metrics: MetricsArena;
}

/** The part that a state's loop uses. */
export type StateMemory = Omit<SharedDeps, 'metrics'>;

/** A state that has another folder now. */
export type RenewedState = Pick<StateServe, 'statePath' | 'meta'>;

/** Gives the state another folder; see StateRenewal. */
export type RenewState = (
  why: ThemisError,
  isWanted: () => boolean,
  canStay: boolean,
) => Promise<RenewedState>;

export interface StartedLogClient {
  readonly log: Log;
  readonly report: LogReport;
}
