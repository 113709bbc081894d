/**
 * Opens or rebuilds the state, and builds its loop. Runs in the state thread in production
 * (workers/state.ts), and inline over in-memory files in tests.
 *
 * Two phases, because the handle that the main loop reads through must be the first to open the
 * LevelDB folder (it owns the cache that all handles share):
 *   prepare   open or rebuild by the audit's verdict, report the applied index, close. The
 *             main loop's handle is open meanwhile, unless the state is set aside (StateOpener).
 *   serve     open as a second handle; the loop applies the rest of the log, then the ring
 */
import { defect, isThemisError, ThemisError } from '../../../runtime/base/index.js';
import type { FileSystem } from '../../../runtime/io/index.js';
import type { Kernel } from '../../../runtime/kernel/index.js';
import { type ArenaLayout, attachLane } from '../../../runtime/telemetry/index.js';
import {
  Applier,
  applyBatchBytesOf,
  type BlobReference,
  type KeyValueStore,
  type KeyValueStores,
  type LiveSnapshots,
  LogReplay,
  type OpenedState,
  openState,
  type RebuildSource,
  readLinked,
  type StateControl,
  StateLoop,
  type StateMeta,
} from '../../../storage/state/index.js';
import {
  type Identity,
  LogReader,
  type LogTail,
  openSnapshot,
  positionOf,
  RingReader,
  setSnapshotAside,
} from '../../../storage/wal/index.js';
import type { BatchLocation } from './log-service.js';
import type { StoredSnapshot } from './snapshot-tasks.js';

/** The folder of the applied state in a data folder. */
export function stateDirectory(directory: string): string {
  return `${directory}/state`;
}

export interface StatePrepare {
  /** The data folder, and the state's folder in it. */
  readonly directory: string;
  readonly statePath: string;
  readonly identity: Identity;
  /** The damage that the audit found, or null. */
  readonly damage: string | null;
  /** The log has the records after this index; 0 if it was not read yet. */
  readonly logStart: number;
  /** Newest first. */
  readonly snapshots: readonly StoredSnapshot[];
  /**
   * `open`: another handle has the state open, so it cannot be set aside; THEMIS_STATE_CORRUPT says
   * that it must be. `new`: the same, and nothing was written to it. Default: `closed`.
   */
  readonly folder?: 'closed' | 'open' | 'new';
}

export interface PreparedState {
  readonly meta: StateMeta;
  readonly rebuilt: { readonly why: string; readonly from: string } | null;
  /** See OpenedState. */
  readonly wasDamaged?: boolean;
  /** Snapshots that were moved aside because they failed their checks. */
  readonly setAside: readonly string[];
  /** See CheckedState. */
  readonly checked?: { readonly repairs: number; readonly unreadBytes: number };
}

export interface StateDeps {
  readonly fileSystem: FileSystem;
  readonly stores: KeyValueStores;
  readonly kernel: Kernel;
  /** Called after each batch of a rebuild; throwing aborts it. */
  readonly checkStop?: () => void;
}

/** Opens or rebuilds the state and closes it again. */
export async function prepareState(start: StatePrepare, deps: StateDeps): Promise<PreparedState> {
  const setAside: string[] = [];
  let unusable: string | null = null;
  // The log cannot continue a snapshot that ends before the log begins.
  // An earlier attempt may have set one aside.
  const usable = start.snapshots.filter(
    ({ index, path }) => index >= start.logStart && deps.fileSystem.stat(path) !== null,
  );
  for (const snapshot of [...usable, null]) {
    try {
      const opened = await openFrom(start, deps, snapshot, (reason) => {
        if (start.folder === 'open') throw new ThemisError('THEMIS_STATE_CORRUPT', reason);
        // Without a snapshot, this state may be the only copy of the data, and must stay in place.
        if (snapshot === null) noEntries(start);
        unusable ??= reason;
      });
      await opened.store.close();
      const from = snapshot === null ? 'the log' : `${snapshot.path} and the log`;
      return {
        meta: opened.meta,
        rebuilt: opened.rebuilt === null ? null : { why: unusable ?? opened.rebuilt, from },
        wasDamaged: opened.wasDamaged,
        setAside,
      };
    } catch (error) {
      if (snapshot === null || !isThemisError(error, 'THEMIS_SNAPSHOT_CORRUPT')) throw error;
      setAside.push(setSnapshotAside(deps.fileSystem, start.directory, snapshot.path));
      deps.stores.remove(start.statePath);
    }
  }
  throw defect('the list of sources ends with none');
}

async function openFrom(
  start: StatePrepare,
  deps: StateDeps,
  snapshot: StoredSnapshot | null,
  onUnusable: (why: string) => void,
): Promise<OpenedState> {
  return openState({
    stores: deps.stores,
    path: start.statePath,
    kernel: deps.kernel,
    clusterId: start.identity.clusterId,
    group: start.identity.group,
    isNew: start.folder === 'new',
    damage: start.damage,
    logStart: start.logStart,
    // A state may be ahead of a log that lost records; damage-verdict.ts decides that case.
    logEnd: Number.MAX_SAFE_INTEGER,
    source: lazySource(start, deps, snapshot),
    onProgress: () => deps.checkStop?.(),
    onUnusable,
  });
}

/** Opens the snapshot only when the state must be rebuilt from it. */
function lazySource(
  start: StatePrepare,
  deps: StateDeps,
  snapshot: StoredSnapshot | null,
): RebuildSource {
  if (snapshot === null) return { index: 0, ballot: 0, entries: () => noEntries(start) };
  if (snapshot.kind === 'links') {
    const restore = (damage: string): void => {
      const linked = readLinked(snapshot.path, start.identity, deps);
      deps.stores.restore?.(linked, start.statePath, damage);
    };
    return { index: snapshot.index, restore };
  }
  let reader: ReturnType<typeof openSnapshot> | null = null;
  const open = () => {
    reader ??= openSnapshot(deps.fileSystem, snapshot.path, deps.kernel, start.identity);
    return reader;
  };
  return {
    index: snapshot.index,
    get ballot() {
      return open().manifest.ballot;
    },
    entries: () => open().entries(),
  };
}

function noEntries(start: StatePrepare): readonly never[] {
  if (start.logStart === 0) return [];
  throw new ThemisError(
    'THEMIS_SNAPSHOT_CORRUPT',
    `The state must be rebuilt, but the log begins after ${start.logStart} and no sound snapshot ` +
      'reaches up to there. Restore the folder from a backup.',
  );
}

/** Plain data, sent between threads. */
export type StateServe = StoreServe | ReplicaServe;

interface PreparedFolder {
  readonly statePath: string;
  readonly meta: StateMeta;
  /** The log stream of the commands in the ring. */
  readonly stream: number;
  /** The last committed record, in the log or in the state. */
  readonly lastIndex: number;
}

/** The state of a plain store first applies the records in the log's files that it lacks. */
interface StoreServe extends PreparedFolder {
  readonly kind: 'store';
  readonly directory: string;
  readonly segmentBytes: number;
  readonly tail: LogTail;
  /** See LogReport; damage before it does not matter. */
  readonly replayFrom: BatchLocation | null;
  readonly metrics: ArenaLayout;
}

/** The state of a replica applies its ring only: its group decides which entries are committed. */
interface ReplicaServe extends PreparedFolder {
  readonly kind: 'replica';
}

export interface ServingState {
  readonly loop: StateLoop;
  readonly store: KeyValueStore;
}

export interface ServeDeps extends StateDeps {
  readonly ring: Uint8Array;
  readonly control: StateControl;
  readonly liveSnapshots: LiveSnapshots;
  /** Allocates the buffer for reading the log; called only if the state lacks records. */
  readonly staging: (segmentBytes: number) => Uint8Array;
  /** Called with blobs that no readable value refers to any more. */
  readonly unreferenced: (blobs: readonly BlobReference[]) => void;
}

/** Opens the prepared state and builds the loop that applies commands to it. */
export async function serveState(start: StateServe, deps: ServeDeps): Promise<ServingState> {
  const { kernel, liveSnapshots, control, ring, unreferenced } = deps;
  const { meta, stream } = start;
  const batches =
    start.kind === 'store'
      ? attachLane(start.metrics, 'state').counter('themis_state_applied_batches_total')
      : null;
  const store = await deps.stores.open(start.statePath);
  const applier = new Applier({
    store,
    kernel,
    liveSnapshots,
    meta,
    stream,
    batchBytesMax: applyBatchBytesOf(ring),
    applied: () => batches?.inc(),
    unreferenced,
  });
  await applier.load();
  const replay = start.kind === 'store' ? replayOf(start, applier, deps) : null;
  const options = { control, ring: new RingReader(ring), applier, liveSnapshots };
  return { loop: new StateLoop(replay === null ? options : { ...options, replay }), store };
}

/** Null if the state has all records of the log. */
function replayOf(start: StoreServe, applier: Applier, deps: ServeDeps): LogReplay | null {
  const { tail, segmentBytes, directory, stream } = start;
  const segment = positionOf(tail, segmentBytes, stream, start.meta.appliedIndex + 1);
  const { sequence, offset } = start.replayFrom ?? { sequence: 0, offset: 0 };
  const from = Math.max(segment, sequence * segmentBytes + offset);
  const limit = tail.sequence * segmentBytes + tail.offset;
  if (from >= limit) return null;
  const { fileSystem, kernel } = deps;
  const staging = deps.staging(segmentBytes);
  const reader = new LogReader({ fileSystem, directory, kernel, segmentBytes, staging }, from);
  return new LogReplay({ reader, applier, stream, limit });
}
