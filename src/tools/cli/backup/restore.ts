/** themis restore <backup>, into a new folder or into a cluster. */

import { type RestoreOptions, restore, type Themis } from '../../../api/database/index.js';
import { ThemisError, usageError } from '../../../runtime/base/index.js';
import { archiveOptionNames } from '../../../runtime/config/index.js';
import { giveToOwner } from '../../../runtime/io/index.js';
import type { BackupReport } from '../../../store/backup/index.js';
import { isArchiveRestore, restoreArchive } from '../archive/restore.js';
import { refuseSeveralClusters } from '../cluster/read.js';
import { absolute } from '../common/absolute.js';
import type { Answer, CommandContext } from '../common/command.js';
import { engineOptions } from '../common/engine-flags.js';
import { endpointsOf, storeFolder, withStore } from '../common/with-store.js';
import { copied } from './run.js';

export async function run(context: CommandContext): Promise<Answer> {
  await refuseSeveralClusters(context);
  if (isArchiveRestore(context)) {
    return restoreArchive(context, (work, isLive) => restoreInto(context, work, { isLive }));
  }
  const [word = ''] = context.words;
  const backup = absolute(context, word);
  if (context.environment.fileSystem.stat(backup)?.kind !== 'directory') {
    throw new ThemisError('THEMIS_FOLDER_INVALID', `there is no backup at ${backup}`);
  }
  return restoreInto(context, async (target, options) => {
    const report = await restore(backup, target, options);
    for (const finding of report.findings) context.terminal.note(`note: ${backup}: ${finding}\n`);
    return report;
  });
}

/** `isLive`: the folder of `--dir` has a store, which is opened; otherwise it is created. */
async function restoreInto(
  given: CommandContext,
  work: (target: string | Themis, options: RestoreOptions) => Promise<BackupReport>,
  { isLive = false } = {},
): Promise<Answer> {
  const context = withoutOwnArchive(given, isLive);
  if (isLive || endpointsOf(context) !== null) {
    const fill = (db: Themis) => copied(context, 'Restore', (options) => work(db, options));
    const answer = await withStore(context, fill, { restoring: true });
    if (endpointsOf(context) === null) await giveToOwner(storeFolder(context));
    return answer;
  }
  const folder = storeFolder(context);
  const store = engineOptions(context.settings);
  return copied(context, 'Restore', (options) => work(folder, { ...options, store }));
}

/** A new store gets its archive at a later open; here the key file belongs to the source. */
function withoutOwnArchive(context: CommandContext, isLive: boolean): CommandContext {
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
