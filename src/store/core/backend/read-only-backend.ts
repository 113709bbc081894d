/**
 * The backend of a read-only store. It writes nothing to the store's folder or devices.
 *
 *   files     changes are dropped, so an open repairs and migrates in memory only
 *   log       recovered over those files, in this thread; it accepts no record
 *   state     a copy in a temporary folder, to which the rest of the log is applied
 *   devices   refuse writes, as a read-only disk does
 */

import { EventLog } from '../../../runtime/events/index.ts';
import {
  alignedBytes,
  type FileSystem,
  hardLinks,
  makeScratchFolder,
  nodeFileSystem,
  removeScratchFolder,
  SystemError,
  setImmediate,
  shadowFolder,
  symbolicLinks,
  unchangedFiles,
} from '../../../runtime/io/index.ts';
import type { Kernel } from '../../../runtime/kernel/index.ts';
import type { DeviceTasks, DeviceThreads } from '../../../storage/device/index.ts';
import { asidePath, levelStores } from '../../../storage/state/index.ts';
import {
  checkState,
  restoreLinked,
  salvageTables,
  tableDeps,
  verifyTables,
} from '../../../storage/tables/index.ts';
import {
  Log,
  type LogDriver,
  logControlWords,
  requireSegments,
} from '../../../storage/wal/index.ts';
import { acquireReadLock } from '../folder/folder-lock.ts';
import { migrateInMemory } from '../folder/migrations.ts';
import { findState, stateDirectory } from '../folder/state-copy.ts';
import { examineLog, type LogReport } from '../log/log-service.ts';
import { stagingBytes } from '../log/log-terms.ts';
import type { Backend } from './backend.ts';
import { createMemoryBackend, type RepairableStores } from './backend-memory.ts';
import { createNodeBackend, type NodeBackendOptions } from './backend-node.ts';
import { readOnlyError } from './read-only-error.ts';

const readingTasks: ReadonlySet<keyof DeviceTasks> = new Set([
  'probe',
  'examine-owner',
  'list-volumes',
  'load-volume',
  'verify',
  'close-files',
]);

/** Refuses tasks that write, as a read-only disk does. */
export function readingOnly(threads: DeviceThreads): DeviceThreads {
  return {
    run: async (task, argument) => {
      if (readingTasks.has(task)) return threads.run(task, argument);
      throw new SystemError('EROFS', task, argument.setting.path);
    },
  };
}

/** For a log without files: recovery would create a segment, which needs a write. */
const adviceWithoutFiles =
  '. Or copy the folder, and open the copy without readOnly and with ' +
  "recovery: 'accept-loss': a new log must be written";

export function createReadOnlyBackend(location: string, options: NodeBackendOptions): Backend {
  const node = createNodeBackend(options);
  const { clock, timers, random, kernel } = node;
  const migrated = new Map<string, Uint8Array | null>();
  const fileSystem = unchangedFiles(nodeFileSystem(), migrated);
  const state = new ScratchState(kernel.kernel);
  const { stores } = state;
  const defer = setImmediate;
  const inline = createMemoryBackend({ fileSystem, stores, clock, timers, random, kernel, defer });
  return {
    ...node,
    events: new EventLog(clock, { isReadOnly: true }),
    fileSystem,
    deviceThreads: readingOnly(inline.deviceThreads),
    lock: async (directory) => {
      const lock = acquireReadLock(directory, options.kernel);
      try {
        if (directory === location) {
          migrateInMemory(fileSystem, directory, migrated);
          await state.open(directory);
        }
      } catch (error) {
        await lock.release();
        throw error;
      }
      return async () => {
        if (directory === location) await state.close();
        await lock.release();
      };
    },
    startLog: async (start, { ring }) => {
      requireSegments(fileSystem, start.directory, adviceWithoutFiles);
      const staging = alignedBytes(Math.max(stagingBytes, start.segmentBytes ?? 0));
      const report = examineLog(start, { fileSystem, kernel: kernel.kernel, staging });
      return { log: new ReadOnlyLog(ring, report), report };
    },
    openReadHandle: inline.openReadHandle,
    startState: inline.startState,
    compute: inline.compute,
  };
}

/** A driver without a loop: no record becomes durable, and every request gets the log's end. */
function idleDriver({ tail, segmentBytes }: LogReport): LogDriver {
  const status = { position: tail.sequence * segmentBytes + tail.offset };
  return {
    wake: () => undefined,
    watch: () => undefined,
    request: async <T>() => status as T,
    failure: async () => null,
    close: async () => undefined,
  };
}

/** The log of a read-only store: it accepts no record. */
class ReadOnlyLog extends Log {
  constructor(memory: Uint8Array, report: LogReport) {
    super(memory, new Int32Array(new SharedArrayBuffer(logControlWords * 4)), idleDriver(report));
  }

  override reserve(): never {
    throw readOnlyError();
  }
}

/**
 * The state of a read-only store. LevelDB writes when it opens, so it gets a temporary folder. That
 * folder has links to the tables, which LevelDB never changes, and copies of the other files. A
 * rebuilt state goes there too.
 */
class ScratchState {
  readonly #files: FileSystem = nodeFileSystem();
  readonly #kernel: Kernel;
  #path = '';
  #statePath = '';

  constructor(kernel: Kernel) {
    this.#kernel = kernel;
  }

  /** Makes the copy; no process may write to the folder until it is closed. */
  async open(directory: string): Promise<void> {
    this.#path = await makeScratchFolder(directory);
    this.#statePath = stateDirectory(directory);
    const source = findState(this.#files, directory);
    if (this.#files.stat(source) === null) return;
    const copy = this.#copyOf(this.#statePath);
    this.#files.makeDirectory(copy);
    await shadowFolder(source, copy, (name) => (/\.(?:ldb|sst)$/.test(name) ? 'link' : 'copy'));
  }

  async close(): Promise<void> {
    await removeScratchFolder(this.#path);
  }

  /** Maps each folder of a state to one of the same name in the temporary folder. */
  get stores(): RepairableStores {
    const stores = levelStores(this.#files, this.#kernel.name);
    const link = (from: string, to: string): boolean => {
      // A symbolic link to a file of the temporary folder would break when its state is replaced.
      const isOwn = from.startsWith(this.#path) && this.#files.stat(from)?.isLink !== true;
      return (isOwn ? hardLinks : symbolicLinks).link(from, to);
    };
    const deps = { ...tableDeps(this.#files, this.#kernel.name), links: { ...hardLinks, link } };
    return {
      open: (path) => stores.open(this.#copyOf(path)),
      exists: (path) => stores.exists(this.#copyOf(path)) || stores.exists(this.#sourceOf(path)),
      rename: (from, to) => stores.rename(this.#copyOf(from), this.#copyOf(to)),
      remove: (path) => stores.remove(this.#copyOf(path)),
      tables: {
        restore: (snapshot, path, suspects) =>
          restoreLinked(snapshot, this.#copyOf(path), suspects, deps),
        salvage: (from, to, snapshots) =>
          salvageTables(this.#sourceOf(from), this.#copyOf(to), snapshots, deps),
        // Without the snapshots, because a repair by their parity writes to their files.
        verify: (path, _, check) => verifyTables(this.#copyOf(path), [], check, deps),
      },
      repair: (path) => checkState(this.#copyOf(path), deps),
    };
  }

  /** Snapshots, and a state that was set aside, have no copy. */
  #sourceOf(path: string): string {
    const isOfState = path.startsWith(this.#statePath) && path !== asidePath(this.#statePath);
    return isOfState ? this.#copyOf(path) : path;
  }

  #copyOf(path: string): string {
    return this.#path + path.slice(path.lastIndexOf('/'));
  }
}
