/**
 * Builds the loop of a state. Runs in the state thread in production
 * (workers/state.ts), and inline over in-memory files in tests.
 *
 * Two phases, because the handle that the main loop reads through must be the first to open the
 * LevelDB folder (it owns the cache that all handles share):
 *   prepare   open or rebuild (state-prepare.ts), report the applied index, close. The
 *             main loop's handle is open meanwhile, unless the state is replaced (StateOpener).
 *   serve     open as a second handle; the loop applies the rest of the log, then the ring
 */
import { harmless } from '../../../runtime/base/index.ts';
import type { FileSystem } from '../../../runtime/io/index.ts';
import type { Kernel } from '../../../runtime/kernel/index.ts';
import { type ArenaLayout, attachRegion } from '../../../runtime/telemetry/index.ts';
import {
  Applier,
  applyBatchBytesOf,
  type BlobReference,
  type KeyValueStore,
  type KeyValueStores,
  type LiveSnapshots,
  LogReplay,
  type StateControl,
  StateLoop,
  type StateMeta,
} from '../../../storage/state/index.ts';
import { LogReader, type LogTail, positionOf, RingReader } from '../../../storage/wal/index.ts';
import type { BatchLocation } from '../log/log-terms.ts';

export interface StateDeps {
  readonly fileSystem: FileSystem;
  readonly stores: KeyValueStores;
  readonly kernel: Kernel;
  /** Called after each batch of a rebuild; throwing aborts it. */
  readonly checkStop?: () => void;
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

export interface ServeDeps extends StateDeps {
  readonly ring: Uint8Array;
  readonly control: StateControl;
  readonly liveSnapshots: LiveSnapshots;
  /** Allocates the buffer for reading the log; called only if the state lacks records. */
  readonly staging: (segmentBytes: number) => Uint8Array;
  /** Called once the state has the records of the log's files; the ring waits meanwhile. */
  readonly replayed?: (store: KeyValueStore) => Promise<void>;
  /** Called with blobs that no readable value refers to any more. */
  readonly unreferenced: (blobs: readonly BlobReference[]) => void;
}

/** Opens the prepared state and builds the loop that applies commands to it. */
export async function serveState(start: StateServe, deps: ServeDeps) {
  const { kernel, liveSnapshots, control, ring, unreferenced } = deps;
  const { meta, stream } = start;
  const batches =
    start.kind === 'store'
      ? attachRegion(start.metrics, 'state').counter('themis_state_applied_batches_total')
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
  await applier.load().catch(async (error: unknown) => {
    await store.close().catch(harmless('the caller gets the failure of the load'));
    throw error;
  });
  const replay = start.kind === 'store' ? replayOf(start, applier, deps) : null;
  const options = { control, ring: new RingReader(ring), applier, liveSnapshots };
  const replayed = () => deps.replayed?.(store);
  const loop = new StateLoop(replay === null ? options : { ...options, replay, replayed });
  return { loop, store, applier };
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
