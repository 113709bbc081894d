/** Opens a store with its archive. Loaded on demand, with the code for buckets. */
import type { ValidatedOptions } from '../../runtime/config/index.js';
import { type EventRecorder, isAtLeast } from '../../runtime/events/index.js';
import { nodeRuntime } from '../../runtime/io/index.js';
import { Archiver, type BackupPorts, recordRestore } from '../../store/backup/index.js';
import type { ArchiveBinding, PublicStore } from '../../store/contract/index.js';
import { restoreIfMissing } from './restore-missing.js';

/** A read-only store has no archive. */
export type EmbeddedStore = PublicStore & { readonly archive?: ArchiveBinding };

/** `ports` serve a restore; `open` opens the store itself, without its archive. */
export async function openArchived(
  options: ValidatedOptions,
  ports: BackupPorts,
  open: (options: ValidatedOptions) => Promise<EmbeddedStore>,
): Promise<EmbeddedStore> {
  const archiver = await Archiver.of(options.location, options, nodeRuntime());
  let store: EmbeddedStore | null = null;
  try {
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
