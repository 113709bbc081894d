/** The option `restore: 'if-missing'`: a folder without a store gets one from its archive. */
import { isThemisError, ThemisError } from '../../runtime/base/index.js';
import { isUrl, type ValidatedOptions } from '../../runtime/config/index.js';
import { holdProcess, makeWithParents, parentOf, systemFailure } from '../../runtime/io/index.js';
import {
  type BackupPorts,
  newestPoint,
  Pace,
  type RestorePoint,
  restoreToFolder,
} from '../../store/backup/index.js';
import { decisionAt, inspectFolder } from '../../store/core/index.js';

/** Returns the restored point; null if the folder has a store, or the archive has had none. */
export async function restoreIfMissing(
  ports: BackupPorts,
  options: ValidatedOptions,
): Promise<RestorePoint | null> {
  const { location, archive, archiveKeyFile } = options;
  if (options.restore === 'never') return null;
  if (archive === undefined) {
    throw new ThemisError('THEMIS_CONFIG_INVALID', 'restore is given without archive.');
  }
  const isMissing = (): boolean => {
    const found = inspectFolder(ports.fileSystem, location);
    const door = options.replicas === undefined ? 'open' : 'replicas';
    return found.kind === 'unfinished copy' || decisionAt(door, found) === 'create';
  };
  if (!isMissing()) return null;
  // Otherwise an archive whose drive is away would pass for a new one.
  if (!isUrl(archive) && ports.fileSystem.stat(parentOf(archive)) === null) {
    const message = `The folder above the archive ${archive} is missing; mount or create it.`;
    throw new ThemisError('THEMIS_ARCHIVE_UNAVAILABLE', message);
  }
  const release = holdProcess();
  try {
    const point = await newestPoint(archive, archiveKeyFile);
    if (point !== null) await fill(ports, point, options).finally(() => point.close());
    return point;
  } catch (error) {
    // Another process has been faster.
    if (isThemisError(error, 'THEMIS_FOLDER_INVALID') && !isMissing()) return null;
    throw systemFailure(`Restoring ${location}`, error);
  } finally {
    release();
  }
}

async function fill(ports: BackupPorts, point: RestorePoint, given: ValidatedOptions) {
  await point.source.requireWhole?.({});
  makeWithParents(ports.fileSystem, parentOf(given.location));
  const options = Object.fromEntries(Object.entries(given).filter(([name]) => !ofUse.test(name)));
  const target = { folder: given.location, options, beforeFinish: point.beforeFinish };
  const pace = new Pace(ports, {});
  const restored = restoreToFolder(ports, point.source, { ...target, isDryRun: false }, pace);
  await restored.finally(() => pace.end());
}

/** Options for the store in use, which the copy in progress must not have. */
const ofUse = /^(archive.*|restore|shared|metricsPort|registry|onEvent|slo)$/;
