/**
 * Opens a store with its archive. With `restore: 'if-missing'`, a folder without a store first gets
 * one from that archive. Loaded on demand, with the code for buckets.
 */

import { isThemisError, ThemisError } from '../../runtime/base/index.ts';
import { isUrl, type ValidatedOptions } from '../../runtime/config/index.ts';
import { type EventRecorder, isAtLeast } from '../../runtime/events/index.ts';
import {
  keepProcessAlive,
  makeWithParents,
  nodeRuntime,
  parentOf,
  systemFailure,
} from '../../runtime/io/index.ts';
import {
  Archiver,
  type BackupPorts,
  type Pace,
  type RestorePoint,
  recordRestore,
  restoreToFolder,
} from '../../store/backup/index.ts';
import type { ArchiveBinding, PublicStore } from '../../store/contract/index.ts';
import { decisionAt, inspectFolder } from '../../store/core/index.ts';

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

/** Returns the restored point; null if the folder has a store, or the archive has no data. */
async function restoreIfMissing(
  ports: BackupPorts,
  options: ValidatedOptions,
  archiver: Archiver,
): Promise<RestorePoint | null> {
  const { location, archive } = options;
  if (options.restore === 'never' || archive === undefined) return null;
  const conditionNow = () => {
    const found = inspectFolder(ports.fileSystem, location);
    const door = options.replicas === undefined ? 'open' : 'replicas';
    if (found.kind === 'unfinished copy') return 'unfinished';
    return decisionAt(door, found) === 'create' ? 'missing' : null;
  };
  const condition = conditionNow();
  if (condition === null) return null;
  // Otherwise an archive whose drive is away would pass for a new one.
  if (!isUrl(archive) && ports.fileSystem.stat(parentOf(archive)) === null) {
    const message = `The folder above the archive ${archive} is missing; mount or create it.`;
    throw new ThemisError('THEMIS_ARCHIVE_UNAVAILABLE', message);
  }
  using _alive = keepProcessAlive();
  try {
    const { action, cause } = await archiver.decide(condition, null);
    if (action === 'refuse' && cause !== undefined) throw cause;
    if (action !== 'restore') return null;
    return await archiver.restore((point, pace) => fill(ports, point, pace, options));
  } catch (error) {
    // Another process has been faster.
    if (isThemisError(error, 'THEMIS_FOLDER_INVALID') && conditionNow() === null) return null;
    throw systemFailure(`Restoring ${location}`, error);
  }
}

function fill(ports: BackupPorts, point: RestorePoint, pace: Pace, given: ValidatedOptions) {
  makeWithParents(ports.fileSystem, parentOf(given.location));
  const options = Object.fromEntries(Object.entries(given).filter(([name]) => !ofUse.test(name)));
  const target = { folder: given.location, options, beforeFinish: point.beforeFinish };
  return restoreToFolder(ports, point.source, { ...target, isDryRun: false }, pace);
}

/** Options for the store in use, which the copy in progress must not have. */
const ofUse = /^(archive.*|restore|shared|metricsPort|registry|onEvent|slo)$/;
