/**
 * Prepares the log's future files in a separate thread: zeroing a 16 MiB spare segment would block
 * the log's writes. Such threads also compress the history, and rename and delete files.
 *
 * The log thread lends a file by number and does not touch it until the work has succeeded or
 * failed, so a file in use is never zeroed.
 */
import {
  type BackgroundScheduler,
  restsOf,
  type ThreadThrottle,
} from '../../runtime/background/index.ts';
import { isThemisError, KiB, ThemisError } from '../../runtime/base/index.ts';
import {
  type FileHandle,
  type FileSystem,
  hasDescriptors,
  nodeFileSystem,
  seededRandom,
  spaceOf,
  systemFailure,
  unlessRefused,
  withFile,
  writeWhole,
} from '../../runtime/io/index.ts';
import { loadKernel } from '../../runtime/kernel/index.ts';
import {
  createThreadPool,
  type Outcome,
  outcomeOf,
  PoolShare,
  type ThreadPool,
  type WarmablePool,
  workerUrls,
} from '../../runtime/pool/index.ts';
import { compressSegment } from './compressed-segment.ts';
import { applyChange, type FileChange } from './file-changes.ts';
import { logPhases, logWords } from './ring.ts';
import { copyPaths } from './segment-history.ts';
import { SegmentPreallocator, stepBytes } from './segment-preallocator.ts';

/** Plain data, sent between threads. */
export type Preparation =
  | SparePreparation
  | { readonly kind: 'ballast'; readonly path: string; readonly bytes: number }
  | { readonly kind: 'changes'; readonly changes: readonly FileChange[] }
  | HistoryPreparation;

interface SparePreparation {
  readonly kind: 'spare';
  /** The folder of the segments. */
  readonly directory: string;
  readonly segmentBytes: number;
  readonly number: number;
}

interface HistoryPreparation {
  readonly kind: 'history';
  /** The segment to compress. */
  readonly path: string;
  readonly kernel: string;
  /** A bulk load retires segments faster than the job's share compresses them. */
  readonly isOutrun: boolean;
}

export interface PreparationTask {
  readonly preparation: Preparation;
  /** The log's control block: the work stops when the log has ended. */
  readonly control: Int32Array;
  /** Writes a spare in small pieces. */
  readonly isPaced: boolean;
  /** Paces spares and compression, until the log sets `hurry`. */
  readonly throttle?: ThreadThrottle;
}

/** Prepares a file in another thread. */
export type PrepareFile = (task: Omit<PreparationTask, 'isPaced'>) => Promise<null>;

export interface PreparationPool {
  readonly prepare: PrepareFile;
  close(): Promise<void>;
}

/** Piece size; a sync of the log waits behind at most one piece. */
const pacedStepBytes = 256 * KiB;

/** Upper bound on the file descriptors that a thread opens at startup. */
const threadDescriptors = 16;

/**
 * Threads for the files of all logs, started when they are needed: a log must not wait behind a
 * snapshot. A disk that hangs takes one of the two. The pool is created on use, so that threads
 * which import this file do not load piscina.
 */
let threads: (ThreadPool & WarmablePool) | null = null;

export function preparationThreads(): ThreadPool & WarmablePool {
  threads ??= createThreadPool({
    name: 'preparation',
    url: workerUrls.preparation,
    threads: 2,
    queueMax: 1_024,
  });
  return threads;
}

/** False if a new thread would hold descriptors that a log needs. */
export function mayStartThread(): boolean {
  return hasDescriptors(nodeFileSystem(), threadDescriptors);
}

/** Number of files being prepared. A file is paced only when it is the only one. */
let underWay = 0;

/** One log's use of the threads: one file at a time, and beside it one list of changes. */
export function createPreparationPool(background: BackgroundScheduler): PreparationPool {
  const pool = new PoolShare(preparationThreads(), 2);
  const run = (task: PreparationTask): Promise<null> => {
    const { preparation, isPaced } = task;
    const { kind } = preparation;
    if (kind !== 'history' && kind !== 'spare') return pool.run('prepare', task);
    const mayRest = kind === 'history' ? !preparation.isOutrun : isPaced;
    const pass = background.begin(kind, {
      isBlocking: () => !mayRest || isHurried(task) || !isWanted(task),
    });
    return pass.inThread((throttle) => pool.run('prepare', { ...task, throttle }));
  };
  return {
    prepare: async (task) => {
      if (!mayStartThread()) throw noDescriptors();
      if (task.preparation.kind === 'changes') return run({ ...task, isPaced: false });
      const isPaced = underWay === 0;
      underWay++;
      try {
        return await run({ ...task, isPaced });
      } finally {
        underWay--;
      }
    },
    close: () => pool.close(),
  };
}

function noDescriptors(): ThemisError {
  const message = 'No file descriptors for a thread; raise their limit (ulimit -n).';
  return new ThemisError('THEMIS_RESOURCES_EXHAUSTED', message);
}

/** Runs in a thread: the one function that its entry file exports. */
export function runPreparation(message: {
  readonly argument: PreparationTask;
}): Promise<Outcome<null>> {
  return outcomeOf(() => {
    prepareFile(nodeFileSystem(), message.argument);
    return null;
  });
}

/** Throws a transient failure, after which the same task can be tried again, and THEMIS_IO. */
export function prepareFile(fileSystem: FileSystem, task: PreparationTask): void {
  const { preparation } = task;
  if (preparation.kind === 'history') {
    // The history is whole without compression, so no failure of a file may end the log.
    unlessRefused(() => compressHistory(fileSystem, preparation, task));
    return;
  }
  try {
    if (preparation.kind === 'changes') {
      // A log that stops applies the rest itself.
      for (const change of preparation.changes) if (isWanted(task)) applyChange(fileSystem, change);
      return;
    }
    if (preparation.kind === 'ballast') {
      makeBallast(fileSystem, preparation.path, preparation.bytes);
      return;
    }
    makeSpare(fileSystem, preparation, task);
  } catch (error) {
    throw systemFailure('Preparing a file of the log', error);
  }
}

/**
 * A closing log deletes the complete spares, but not the file that it has lent. It sets `closing`
 * before it lists them, and this thread reads `closing` after its rename: one sees the other.
 */
function makeSpare(fileSystem: FileSystem, spare: SparePreparation, task: PreparationTask): void {
  const stepBytes = task.isPaced ? pacedStepBytes : undefined;
  const maker = new SegmentPreallocator({ fileSystem, ...spare, stepBytes });
  const rest = restsUnlessHurried(task);
  try {
    while (isWanted(task) && !maker.step(spare.number)) rest();
  } finally {
    maker.close();
  }
  if (isWanted(task) && Atomics.load(task.control, logWords.closing) === 0) return;
  for (const ending of ['raw', 'zero'] as const) {
    applyChange(fileSystem, { kind: 'unlink', path: maker.path(spare.number, ending) });
  }
}

function isWanted({ control }: PreparationTask): boolean {
  return Atomics.load(control, logWords.phase) === logPhases.running;
}

function isHurried({ control }: PreparationTask): boolean {
  return Atomics.load(control, logWords.hurry) === 1;
}

/** Returns the function to call after a piece. The scheduler sees `hurry` only at its next poll. */
function restsUnlessHurried(task: PreparationTask): () => void {
  const rest = restsOf(task.throttle);
  return () => (isHurried(task) ? undefined : rest());
}

function compressHistory(
  fileSystem: FileSystem,
  { path, kernel, isOutrun }: HistoryPreparation,
  task: PreparationTask,
): void {
  const { partial, ready } = copyPaths(path);
  const rest = restsUnlessHurried(task);
  let syncedBytes = 0;
  const write = (source: FileHandle, target: FileHandle): boolean => {
    const isWhole = compressSegment(source, target, loadKernel({ force: kernel }).kernel, (end) => {
      rest();
      // A sync of the log waits behind the bytes that this file writes back at once.
      if (!isOutrun && end - syncedBytes >= stepBytes) {
        target.sync();
        syncedBytes = end;
      }
      return isWanted(task);
    });
    if (isWhole) target.sync();
    return isWhole;
  };
  const isWhole = withFile(fileSystem, path, { access: 'read' }, (source) =>
    withFile(fileSystem, partial, { access: 'read-write', create: true }, (to) =>
      write(source, to),
    ),
  );
  if (isWhole && isWanted(task)) fileSystem.rename(partial, ready);
  else fileSystem.unlink(partial);
}

/** Allocates the reserved space; leaves no file when there is not enough. */
export function makeBallast(fileSystem: FileSystem, path: string, bytes: number): void {
  if (fillIfSpace(fileSystem, path, bytes)) return;
  // Another process took the space meanwhile; the ballast is tried again later.
  fileSystem.removeTree(path);
}

/** Allocates the reserved space, or all that is left when there is less. */
export function makeShortBallast(fileSystem: FileSystem, path: string, bytes: number): void {
  const isWhole = fillIfSpace(fileSystem, path, bytes);
  if (isWhole || spaceOf(fileSystem, path)?.copiesOnWrite !== true) return;
  // A copy-on-write file system needs some free space before an open can release the ballast.
  const taken = fileSystem.stat(path)?.bytes ?? 0;
  fileSystem.unlink(path);
  makeBallast(fileSystem, path, taken - Math.ceil(taken / 8));
}

let incompressibleBytes: Uint8Array | null = null;

/** Filler, since zeros take no space under compression. Cached: it takes milliseconds to make. */
function incompressible(): Uint8Array {
  if (incompressibleBytes === null) {
    incompressibleBytes = new Uint8Array(stepBytes);
    seededRandom(1).stream('ballast').fill(incompressibleBytes);
  }
  return incompressibleBytes;
}

/** Fills file[from, to), and creates the file if it is missing. `finish` runs before its close. */
export function writeFiller(
  fileSystem: FileSystem,
  path: string,
  from: number,
  to: number,
  finish?: (file: FileHandle) => void,
): void {
  const create = fileSystem.stat(path) === null;
  const filler = incompressible();
  withFile(fileSystem, path, { access: 'read-write', create }, (file) => {
    for (let at = from; at < to; at += filler.length) {
      writeWhole(file, filler, Math.min(filler.length, to - at), at);
    }
    finish?.(file);
  });
}

/** False when space runs out; the file then holds all that was free. */
function fillIfSpace(fileSystem: FileSystem, path: string, bytes: number): boolean {
  try {
    writeFiller(fileSystem, path, 0, bytes, (file) => {
      file.truncate(bytes);
      file.sync();
    });
    return true;
  } catch (error) {
    if (!isThemisError(systemFailure('Making the ballast', error), 'THEMIS_DISK_FULL')) throw error;
    return false;
  }
}
