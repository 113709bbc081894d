/** Opens a store with its archive. Loaded on demand, with the code for buckets. */
import type { ValidatedOptions } from '../../runtime/config/index.js';
import { type EventRecorder, isAtLeast } from '../../runtime/events/index.js';
import { nodeBackgroundFiles, nodeFileSystem, nodeRuntime } from '../../runtime/io/index.js';
import { Archiver, recordRestore } from '../../store/backup/index.js';
import type { ArchiveBinding, OpenStore, PublicStore } from '../../store/contract/index.js';
import { restoreIfMissing } from './restore-missing.js';

/** A read-only store has no archive. */
export type EmbeddedStore = PublicStore & { readonly archive?: ArchiveBinding };

/** `openStore` opens the copy of a restore, and `open` the store itself, without its archive. */
export async function openArchived(
  options: ValidatedOptions,
  openStore: OpenStore,
  open: (options: ValidatedOptions) => Promise<EmbeddedStore>,
): Promise<EmbeddedStore> {
  const deps = nodeRuntime();
  const archiver = await Archiver.of(options.location, options, deps);
  let store: EmbeddedStore | null = null;
  try {
    const ports = {
      ...deps,
      openStore,
      fileSystem: nodeFileSystem(),
      files: nodeBackgroundFiles(),
    };
    const restored = archiver && (await restoreIfMissing(ports, options, archiver));
    const flags = restored === null ? {} : { errorIfExists: false };
    const opened = await open({ ...options, ...flags });
    store = opened;
    if (opened.archive === undefined) await archiver?.abort();
    if (archiver === null || opened.archive === undefined) return opened;
    opened.archive.running = archiver;
    const { events } = opened.archive;
    const recorder = options.onEvent === undefined ? warning(events) : events;
    if (restored !== null) recordRestore(recorder, restored);
    await archiver.startFor(opened, recorder);
    return opened;
  } catch (error) {
    await archiver?.abort();
    await store?.close();
    throw error;
  }
}

/** A program that listens to no events must still learn that its writes are not archived. */
function warning(events: EventRecorder): EventRecorder {
  return {
    record(level, event, message, details) {
      events.record(level, event, message, details);
      if (isAtLeast(level, 'warn')) process.emitWarning(message, { type: 'ThemisWarning' });
    },
  };
}
