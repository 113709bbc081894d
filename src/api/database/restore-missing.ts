/** The option `restore: 'if-missing'`: a folder without a store gets one from its archive. */
import { isThemisError, ThemisError } from '../../runtime/base/index.js';
import { isUrl, type ValidatedOptions } from '../../runtime/config/index.js';
import {
  keepProcessAlive,
  makeWithParents,
  parentOf,
  systemFailure,
} from '../../runtime/io/index.js';
import {
  type Archiver,
  type BackupPorts,
  type Pace,
  type RestorePoint,
  restoreToFolder,
} from '../../store/backup/index.js';
import { decisionAt, inspectFolder } from '../../store/core/index.js';

/** Returns the restored point; null if the folder has a store, or the archive has no data. */
export async function restoreIfMissing(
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
  const release = keepProcessAlive();
  try {
    const { action, cause } = await archiver.decide(condition, null);
    if (action === 'refuse' && cause !== undefined) throw cause;
    if (action !== 'restore') return null;
    return await archiver.restore((point, pace) => fill(ports, point, pace, options));
  } catch (error) {
    // Another process has been faster.
    if (isThemisError(error, 'THEMIS_FOLDER_INVALID') && conditionNow() === null) return null;
    throw systemFailure(`Restoring ${location}`, error);
  } finally {
    release();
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
