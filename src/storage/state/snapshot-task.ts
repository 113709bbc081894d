import { limits } from '../../runtime/config/index.ts';
import type { FileSystem } from '../../runtime/io/index.ts';
import type { Kernel } from '../../runtime/kernel/index.ts';
import { type Identity, SnapshotWriter, snapshotPath } from '../wal/index.ts';
import type { KeyValueSnapshot, KeyValueStore } from './kv/key-value-store.ts';
import { readMeta } from './kv/state-meta.ts';
import { toUserKey, userKeysEnd } from './records/state-key.ts';
import {
  checkCurrent,
  expiringStateFormat,
  kindOfRecord,
  recordVersion,
  valueBytes,
} from './records/state-record.ts';
import { pagesOf } from './records/store-cursor.ts';

/** Records read in one call. */
const readAhead = 1000;

export interface SnapshotTaskDeps {
  readonly store: KeyValueStore;
  readonly fileSystem: FileSystem;
  readonly kernel: Kernel;
  /** The data folder; snapshots lie in its `snapshots`. */
  readonly directory: string;
  readonly identity: Identity;
  readonly wallMs: number;
  /** Called between reads, except for a small state; throwing aborts the work. */
  readonly check?: () => void;
}

export interface WrittenSnapshot {
  readonly index: number;
  readonly entries: number;
  readonly bytes: number;
  readonly path: string;
}

/**
 * Writes, syncs, verifies and names a snapshot. Errors: THEMIS_STATE_CORRUPT when a record of the
 * state fails its checks, THEMIS_DISK_FULL, the system's errors; nothing remains but a `.partial`,
 * which the next open removes.
 */
export async function writeStateSnapshot(deps: SnapshotTaskDeps): Promise<WrittenSnapshot> {
  const { store, fileSystem, kernel, directory } = deps;
  const state = store.snapshot();
  let writer: SnapshotWriter | null = null;
  try {
    const meta = await readMeta(state, kernel);
    const path = snapshotPath(directory, meta.appliedIndex);
    writer = new SnapshotWriter(fileSystem, path, kernel, {
      ...deps.identity,
      index: meta.appliedIndex,
      ballot: meta.appliedBallot,
      createdMs: deps.wallMs,
      mayExpire: meta.format === expiringStateFormat,
    });
    await readRecords(state, writer, deps);
    const manifest = writer.finish();
    writer = null;
    const { index, entries, fileBytes: bytes } = manifest;
    return { index, entries, bytes, path };
  } finally {
    writer?.abort();
    await state.close();
  }
}

async function readRecords(
  state: KeyValueSnapshot,
  writer: SnapshotWriter,
  { kernel, check }: Pick<SnapshotTaskDeps, 'kernel' | 'check'>,
): Promise<void> {
  let bytes = 0;
  for await (const entries of pagesOf(state.iterate({ lt: userKeysEnd }), readAhead)) {
    for (const [stored, record] of entries) {
      const key = toUserKey(stored);
      checkCurrent(kernel, key, record);
      bytes += stored.length + record.length;
      writer.add(key, valueBytes(record), recordVersion(record), kindOfRecord(record));
    }
    if (bytes > limits.smallStateBytesMax) check?.();
  }
}
