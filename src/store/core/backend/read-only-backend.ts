/**
 * The backend of a read-only store. It writes nothing to the store's folder or devices.
 *
 *   files     changes are dropped, so an open repairs in memory only
 *   log       recovered over those files, in this thread; it accepts no record
 *   state     a copy in a temporary folder, to which the rest of the log is applied
 *   devices   refuse writes, as a read-only disk does
 */

import { EventLog } from '../../../runtime/events/index.js';
import {
  alignedBytes,
  nodeFileSystem,
  SystemError,
  setImmediate,
  unchangedFiles,
} from '../../../runtime/io/index.js';
import type { DeviceTasks, DeviceThreads } from '../../../storage/device/index.js';
import {
  Log,
  type LogDriver,
  logControlWords,
  requireSegments,
} from '../../../storage/wal/index.js';
import { acquireReadLock } from '../folder/folder-lock.js';
import { examineLog, type LogReport } from '../log/log-service.js';
import { stagingBytes } from '../log/log-terms.js';
import type { Backend } from './backend.js';
import { createMemoryBackend } from './backend-memory.js';
import { createNodeBackend, type NodeBackendOptions } from './backend-node.js';
import { readOnlyError } from './read-only-error.js';
import { ScratchState } from './scratch-state.js';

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
  const fileSystem = unchangedFiles(nodeFileSystem());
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
        if (directory === location) await state.open(directory);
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
