/**
 * Starts the log of one database in a thread. Stores on one disk share a thread; a store with a
 * large log has its own, and so has every node of a cluster.
 */
import { availableParallelism } from 'node:os';
import { MiB, ThemisError } from '../../../runtime/base/index.js';
import {
  alignedBytes,
  hasDescriptors,
  hasMark,
  markFolder,
  nodeClock,
  nodeFileSystem,
  nodeTimers,
  reserveDescriptors,
  whyNoThreads,
} from '../../../runtime/io/index.js';
import { loadFileSystem, loadKernel } from '../../../runtime/kernel/index.js';
import {
  outcomeOf,
  SharedThread,
  type ThreadUser,
  workerUrls,
} from '../../../runtime/pool/index.js';
import { attachRegion } from '../../../runtime/telemetry/index.js';
import {
  InlineCommit,
  LateLogDriver,
  Log,
  type LogDriver,
  LogThreadDriver,
  logControlWords,
  logDirectory,
  logWords,
  type PreparationPool,
  TailLoan,
  withWholeReserve,
} from '../../../storage/wal/index.js';
import type { FoundLog, LogReport, LogStart } from '../log/log-service.js';
import { logMeter, stagingBytes } from '../log/log-terms.js';
import type { LogThreadArgument } from '../log/log-thread-start.js';
import type { SharedDeps } from './backend.js';
import { logBytesOf } from './light-folder.js';

/** With fewer cores, spinning log threads take processor time from each other. */
const coresOfClusterMin = 4;
/**
 * A store with more log than this has a thread of its own: recovery takes long, and a busy store
 * makes others wait for its syncs.
 */
const sharedLogBytesMax = 16 * MiB;

/** A thread's event loop, the files that it loads, and those of a log. */
const threadDescriptors = 12;

/** By file system, so that a hanging sync blocks only the stores on that disk. */
const threads = new Map<string, SharedThread>();

/** The logs without a thread. While there are any, descriptors are kept for the start of one. */
const waiting = new Set<LogStarter>();
let freeDescriptors: (() => void) | null = null;

export interface LogStarterOptions {
  /** The kernel tier to force, or undefined for the best. */
  readonly kernel: string | undefined;
  /** Whether this is a node of a cluster in this process. */
  readonly isNode: boolean;
  /** Prepares the log's next files. */
  readonly prepare: PreparationPool['prepare'];
}

interface OpenedLog {
  readonly driver: LogDriver;
  readonly report: LogReport;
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

  /** With `isLight`, a sound log is read here, and takes its thread with the first write. */
  async start(
    start: LogStart,
    shared: Pick<SharedDeps, 'ring' | 'metrics'>,
    isLight: boolean,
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
    const found = isLight && this.#user === null ? await findHere(argument) : null;
    const { driver, report } =
      found === null ? await this.#openInThread(argument) : this.#openLater(argument, found);
    this.#log = new Log(shared.ring, control, driver, inlineCommitFor(argument));
    return { log: this.#log, report };
  }

  async #openInThread(argument: LogThreadArgument): Promise<OpenedLog> {
    const { start, control } = argument;
    const isLarge = logBytesOf(nodeFileSystem(), start.directory) > sharedLogBytesMax;
    const user = this.#userFor(start.directory, isLarge);
    // The thread may have served a store of the other kind before.
    const isCrowded = this.#options.isNode && availableParallelism() < coresOfClusterMin;
    user.words[logWords.crowded] = Number(isCrowded);
    user.isBusy = () => isLarge || (this.#log?.appendedBytes ?? 0) > sharedLogBytesMax;
    const part = user.part();
    const driver = new LogThreadDriver(part, control, this.#options.prepare, user.words);
    const open = () => driver.request<LogReport>('open', argument);
    return { driver, report: await user.open(part, open) };
  }

  #openLater(argument: LogThreadArgument, found: FoundLog): OpenedLog {
    const [files, { directory }] = [nodeFileSystem(), argument.start];
    const folder = markFolder(files, logDirectory(directory));
    const report = { ...found.report };
    waiting.add(this);
    freeDescriptors ??= reserveDescriptors(files, threadDescriptors);
    const open = async (): Promise<LogDriver> => {
      useDescriptors();
      if (!hasMark(files, folder.path, folder)) {
        const message = `${directory} was removed, renamed or replaced while it was in use`;
        throw new ThemisError('THEMIS_FOLDER_INVALID', message);
      }
      requireThreadStart();
      const opened = await this.#openInThread({ ...argument, found });
      // Only a write shows whether the file system takes the sync mode.
      report.mode = opened.report.mode;
      return opened.driver;
    };
    const start = () =>
      withWholeReserve(files, directory, open).catch((error: unknown) => {
        // The next attempt takes another thread, if there can be one by then.
        this.leave();
        requireThreadStart();
        throw error;
      });
    const deps = { control: argument.control, status: found.status, timers: nodeTimers(), start };
    return { driver: new LateLogDriver(deps), report };
  }

  /** Idempotent. */
  leave(): void {
    this.#user?.leave();
    this.#user = null;
    if (waiting.delete(this) && waiting.size === 0) useDescriptors();
  }

  #userFor(directory: string, isLarge: boolean): ThreadUser {
    if (this.#user !== null && (!isLarge || this.#user.isAlone)) return this.#user;
    this.#user?.leave();
    this.#user = logThreadFor(directory).useAlone();
    return this.#user;
  }
}

/** Null after any error too: the thread's recovery repairs or reports it. */
async function findHere({ start, kernel: force }: LogThreadArgument): Promise<FoundLog | null> {
  if (start.acceptLoss) return null;
  const { findSoundLog } = await import('../log/log-service.js');
  const { kernel } = loadKernel({ force });
  const deps = { fileSystem: loadFileSystem(force), kernel, staging: alignedBytes(stagingBytes) };
  const found = await outcomeOf(() => findSoundLog(start, deps));
  return found.kind === 'ok' ? found.value : null;
}

function useDescriptors(): void {
  freeDescriptors?.();
  freeDescriptors = null;
}

/** Throws a transient failure while the process cannot start a thread. */
function requireThreadStart(): void {
  const noDescriptors = 'No file descriptors for the log; raise their limit (ulimit -n).';
  const why = hasDescriptors(nodeFileSystem(), threadDescriptors) ? whyNoThreads() : noDescriptors;
  if (why !== null) throw new ThemisError('THEMIS_RESOURCES_EXHAUSTED', why);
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
  let thread = threads.get(disk);
  if (thread === undefined) {
    const options = { name: 'log', url: workerUrls.log, wordsCount: logControlWords };
    thread = new SharedThread(options, nodeTimers());
    threads.set(disk, thread);
  }
  return thread;
}
