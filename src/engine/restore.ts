/** Creates a store from a backup, after verifying the whole backup. */
import { inLanes, must } from '../base/index.js';
import { needsMigration } from '../cluster/index.js';
import { type ThemisOptions, validateOptions } from '../config/index.js';
import { nodeClock, nodeFileSystem, nodeTimers, wholePath } from '../io/index.js';
import {
  type BackupOptions,
  type BackupReport,
  backUp,
  EntryReader,
  Pace,
} from '../recovery/index.js';
import type { PublicStore } from '../shard/index.js';
import { BlobReference } from '../state/index.js';
import { openAnyStore } from './open-any-store.js';

/** Large values that are read at once. */
const largeAtOnce = 8;

export interface RestoreOptions extends BackupOptions {
  /** Options of the new store: it may have replicas or devices that the old one did not have. */
  readonly store?: ThemisOptions;
}

/**
 * Creates a store in a new or empty folder from a backup, or from any closed store. Nothing is
 * written before the source is verified; the folder gets its name when the store is complete.
 */
export async function restore(
  backup: string,
  folder: string,
  options: RestoreOptions = {},
): Promise<BackupReport> {
  const ports = {
    openStore: openAnyStore,
    fileSystem: nodeFileSystem(),
    clock: nodeClock(),
    timers: nodeTimers(),
  };
  const { store: storeOptions = {}, ...others } = options;
  const target = { folder: wholePath(folder), options: storeOptions, isRestored: true };
  validateOptions(target.folder, storeOptions);
  const location = wholePath(backup);
  const pace = new Pace(ports, others);
  // Otherwise the source may be written to, so that a damaged state can be rebuilt.
  const readOnly = needsMigration(ports.fileSystem, location);
  const closed = validateOptions(location, { createIfMissing: false, readOnly });
  const store = await openAnyStore(closed, { keepsExpired: true });
  try {
    await check(store, pace);
    return await backUp(ports, { store, location }, target, others);
  } finally {
    pace.end();
    await store.close();
  }
}

/**
 * Reads every value, which verifies its checksums. Lost fragments are tolerated while enough
 * remain.
 */
async function check(store: PublicStore, pace: Pace): Promise<void> {
  const { pace: take, onProgress } = pace.in('check');
  const progress = { entries: 0, bytes: 0, written: 0, deleted: 0 };
  const count = async (bytes: number): Promise<void> => {
    progress.bytes += bytes;
    onProgress(progress);
    await take(bytes);
  };
  const reader = new EntryReader(store.iterate({}), async (entries, bytes) => {
    progress.entries += entries.length;
    await count(bytes);
    const large = entries.flatMap(([, value]) => (value instanceof BlobReference ? [value] : []));
    await inLanes(large.length, largeAtOnce, async (index) => {
      const chunks = store.blobs.readStream(must(large[index], 'a large value'), {});
      for await (const chunk of chunks) await count(chunk.length);
    });
  });
  try {
    while ((await reader.next()) !== null);
  } finally {
    await reader.close();
  }
}
