/** Readers of a recovered store: of values, and of changes in the log. */

import { must } from '../../runtime/base/index.js';
import { alignedBytes } from '../../runtime/io/index.js';
import { type PendingIndex, ReadCache, VersionedReader } from '../../storage/state/index.js';
import type { LogWriterStatus } from '../../storage/wal/index.js';
import { unpackPage } from '../contract/index.js';
import { LogSearch } from './backend/log-search.js';
import { commandStream, stagingBytes } from './backend/log-service.js';
import { findInLog, StateReader } from './backend/state-reader.js';
import type { Recovered, StoreOpening } from './opening.js';
import type { ReadChanges } from './store-changes.js';

/** Reads pending writes, the backlog and the state; marks the state corrupt on a damaged record. */
export function createReader(opening: StoreOpening, recovered: Recovered, pending: PendingIndex) {
  const { backend, shared, metrics } = opening;
  const { readHandle: store, marker } = recovered;
  const versioned = new VersionedReader({
    store,
    kernel: backend.kernel.kernel,
    pending,
    memory: shared.ring,
    liveSnapshots: shared.liveSnapshots,
    cache: new ReadCache(backend.cacheBytes, metrics.cachedReads),
    failed: (error) => {
      metrics.countFailure(error);
      marker.readFailed(error);
    },
    wallMs: () => backend.expiryClock.wallMs(),
    endOfTurn: (task) => backend.endOfTurn(task),
    clock: backend.clock,
  });
  return createStateReader(opening, recovered, versioned, pending);
}

function createStateReader(
  { backend, metrics }: StoreOpening,
  { report, setting, state }: Recovered,
  reader: VersionedReader,
  pending: PendingIndex,
): StateReader {
  const { backlog, segmentBytes, tail } = report;
  const limit = tail.sequence * segmentBytes + tail.offset;
  const log = { directory: setting.directory, segmentBytes, limit };
  const { fileSystem } = backend;
  const { kernel } = backend.kernel;
  const query = (keys: readonly Uint8Array[]) => {
    return { log, backlog: must(backlog, 'there is a backlog to read'), keys };
  };
  const search = new LogSearch({
    find: (keys) => backend.compute('find-in-log', { ...setting, ...query(keys) }),
    isNeeded: () => state.appliedIndex < (backlog?.lastIndex ?? 0),
  });
  let staging: Uint8Array | null = null;
  return new StateReader({
    reader,
    pending,
    backlog,
    findSync: (key) => {
      staging ??= alignedBytes(stagingBytes);
      const [found] = findInLog(query([key]), { fileSystem, kernel, staging });
      return must(found, 'one answer for one key');
    },
    find: (key) => search.find(key),
    failed: metrics.countFailure,
  });
}

export function createChangeReader(
  { backend }: StoreOpening,
  { log, report, setting }: Recovered,
): ReadChanges {
  const { directory } = setting;
  const { segmentBytes } = report;
  return async (place, range, upTo) => {
    // `upTo` is committed, so the log's position is past it.
    const { position: limit } = await log.status<LogWriterStatus>();
    const query = { ...place, range, upTo, stream: commandStream };
    const page = await backend.compute('read-changes', {
      ...setting,
      ...query,
      log: { directory, segmentBytes, limit },
    });
    return unpackPage(page);
  };
}
