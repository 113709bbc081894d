/**
 * Starts the log of one database in a thread. Stores on one disk share a thread; a store with a
 * large log has its own, and so has every node of a cluster.
 */
import { availableParallelism } from 'node:os';
import { MiB } from '../../../runtime/base/index.ts';
import { nodeClock, nodeFileSystem, nodeTimers } from '../../../runtime/io/index.ts';
import { loadKernel } from '../../../runtime/kernel/index.ts';
import { SharedThread, type ThreadUser, workerUrls } from '../../../runtime/pool/index.ts';
import { attachRegion } from '../../../runtime/telemetry/index.ts';
import {
  InlineCommit,
  Log,
  LogThreadDriver,
  logControlWords,
  logWords,
  type PreparationPool,
  TailLoan,
} from '../../../storage/wal/index.ts';
import type { LogReport, LogStart } from '../log/log-service.ts';
import { logMeter } from '../log/log-terms.ts';
import type { LogThreadArgument } from '../log/log-thread-start.ts';
import type { SharedDeps } from './backend.ts';
import { logBytesOf } from './light-folder.ts';

/** With fewer cores, spinning log threads take processor time from each other. */
const coresOfClusterMin = 4;
/**
 * A store with more log than this has a thread of its own: recovery takes long, and a busy store
 * makes others wait for its syncs.
 */
const sharedLogBytesMax = 16 * MiB;

/** By file system, so that a hanging sync blocks only the stores on that disk. */
const threads = new Map<string, SharedThread>();

export interface LogStarterOptions {
  /** The kernel tier to force, or undefined for the best. */
  readonly kernel: string | undefined;
  /** Whether this is a node of a cluster in this process. */
  readonly isNode: boolean;
  /** Prepares the log's next files. */
  readonly prepare: PreparationPool['prepare'];
}

/** Invariant: it uses one thread at a time. */
export class LogStarter {
  readonly #options: LogStarterOptions;
  #user: ThreadUser | null = null;
  #log: Log | null = null;

  constructor(options: LogStarterOptions) {
    this.#options = options;
  }

  /** Starts the thread early, so that it loads its code while the folder is examined. */
  warm(directory: string): void {
    if (!this.#options.isNode) this.#user ??= logThreadFor(directory).use();
  }

  /** `warm` for a node, which gets a thread of its own. */
  warmAlone(directory: string): void {
    this.#userFor(directory, false);
  }

  async start(
    start: LogStart,
    shared: Pick<SharedDeps, 'ring' | 'metrics'>,
  ): Promise<{ log: Log; report: LogReport }> {
    const control = new Int32Array(new SharedArrayBuffer(logControlWords * 4));
    const argument: LogThreadArgument = {
      start,
      kernel: this.#options.kernel,
      memory: shared.ring,
      control,
      metrics: shared.metrics.layout('themis_log_'),
      loan: start.inlineCommit === true ? new TailLoan().buffer : undefined,
    };
    const isLarge = logBytesOf(nodeFileSystem(), start.directory) > sharedLogBytesMax;
    const user = this.#userFor(start.directory, isLarge);
    // The thread may have served a store of the other kind before.
    const isCrowded = this.#options.isNode && availableParallelism() < coresOfClusterMin;
    user.words[logWords.crowded] = Number(isCrowded);
    user.isBusy = () => isLarge || (this.#log?.appendedBytes ?? 0) > sharedLogBytesMax;
    const part = user.part();
    const driver = new LogThreadDriver(part, control, this.#options.prepare, user.words);
    const report = await user.open(part, () => driver.request<LogReport>('open', argument));
    this.#log = new Log(shared.ring, control, driver, inlineCommitFor(argument));
    return { log: this.#log, report };
  }

  /** Idempotent. */
  leave(): void {
    this.#user?.leave();
    this.#user = null;
  }

  #userFor(directory: string, isLarge: boolean): ThreadUser {
    if (this.#user !== null && (!isLarge || this.#user.isAlone)) return this.#user;
    this.#user?.leave();
    this.#user = logThreadFor(directory).useAlone();
    return this.#user;
  }
}

function inlineCommitFor(argument: LogThreadArgument): InlineCommit | undefined {
  const { start, kernel, memory, control, metrics, loan } = argument;
  if (loan === undefined) return undefined;
  return new InlineCommit({
    loan: new TailLoan(loan),
    memory,
    control,
    fileSystem: nodeFileSystem(),
    directory: start.directory,
    kernel: loadKernel({ force: kernel }).kernel,
    clock: nodeClock(),
    meter: logMeter(attachRegion(metrics, 'log')),
  });
}

/** The thread for logs on the disk of this data folder. */
export function logThreadFor(directory: string): SharedThread {
  const files = nodeFileSystem();
  const path = [`${directory}/log`, directory].find((one) => files.stat(one) !== null);
  const disk = path === undefined ? '' : files.space(path).fileSystemId;
  return threads.getOrInsertComputed(disk, () => {
    const options = { name: 'log', url: workerUrls.log, wordsCount: logControlWords };
    return new SharedThread(options, nodeTimers());
  });
}
