/** themis restore <backup>, into a new folder or into a cluster. */

import { type RestoreOptions, restore, type Themis } from '../../../api/database/index.ts';
import { ThemisError, usageError } from '../../../runtime/base/index.ts';
import { archiveOptionNames } from '../../../runtime/config/index.ts';
import { giveToOwner } from '../../../runtime/io/index.ts';
import type { BackupReport } from '../../../store/backup/index.ts';
import { isArchiveRestore, type RestoreWork, restoreArchive } from '../archive/restore.ts';
import { type Answer, absolute, type CliContext } from '../common/command.ts';
import { engineOptions } from '../common/engine-flags.ts';
import { endpointsOf, storeFolder, withStore } from '../common/with-store.ts';
import { copied } from './run.ts';

export async function run(context: CliContext): Promise<Answer> {
  if (isArchiveRestore(context)) {
    return restoreArchive(context, {
      shown: (work) => copied(context, 'Restore', work),
      into: (...restore) => restoreInto(context, ...restore),
    });
  }
  const [word = ''] = context.words;
  const backup = absolute(context, word);
  if (context.environment.fileSystem.stat(backup)?.kind !== 'directory') {
    throw new ThemisError('THEMIS_FOLDER_INVALID', `there is no backup at ${backup}`);
  }
  const work: RestoreWork = async (target, options) => {
    const report = await restore(backup, target, options);
    for (const finding of report.findings) context.terminal.note(`note: ${backup}: ${finding}\n`);
    return report;
  };
  return copied(context, 'Restore', (options) => restoreInto(context, work, options, false));
}

/** `isLive`: the folder of `--dir` has a store, which is opened; otherwise it is created. */
async function restoreInto(
  given: CliContext,
  work: RestoreWork,
  options: RestoreOptions,
  isLive: boolean,
): Promise<BackupReport> {
  const context = withoutOwnArchive(given, isLive);
  if (isLive || endpointsOf(context) !== null) {
    const isReading = context.settings.isOn('dryRun');
    const use = (db: Themis) => work(db, options);
    const report = await withStore(context, use, { restoring: true, isReading });
    if (endpointsOf(context) === null && !isReading) await giveToOwner(storeFolder(context));
    return report;
  }
  return work(storeFolder(context), { ...options, store: engineOptions(context.settings) });
}

/** A new store gets its archive at a later open; here the key file belongs to the source. */
function withoutOwnArchive(context: CliContext, isLive: boolean): CliContext {
  const { settings } = context;
  if (isLive && settings.source('archive') !== null) return context;
  if (
    settings.source('archive') === 'flag' ||
    settings.source('archiveRetentionSeconds') === 'flag'
  ) {
    const message = 'give the settings of an archive when the restored store is opened or started';
    throw usageError(message);
  }
  return { ...context, settings: settings.without(archiveOptionNames) };
}
