/** themis restore <backup>, into a new folder or into a cluster. */
import { ThemisError } from '../../../base/index.js';
import { type RestoreOptions, restore, type Themis } from '../../../engine/index.js';
import type { BackupReport } from '../../../recovery/index.js';
import { absolute } from '../common/absolute.js';
import type { Answer, CommandContext } from '../common/command.js';
import { engineOptions } from '../common/engine-flags.js';
import { endpointsOf, storeFolder, withStore } from '../common/with-store.js';
import { copied } from './run.js';

export async function run(context: CommandContext): Promise<Answer> {
  const [word = ''] = context.words;
  const backup = absolute(context, word);
  if (context.environment.fileSystem.stat(backup)?.kind !== 'directory') {
    throw new ThemisError('THEMIS_FOLDER_INVALID', `there is no backup at ${backup}`);
  }
  return restoreInto(context, (target, options) => restore(backup, target, options));
}

/** `isLive`: the folder of `--dir` has a store, which is opened; otherwise it is created. */
export function restoreInto(
  context: CommandContext,
  work: (target: string | Themis, options: RestoreOptions) => Promise<BackupReport>,
  { isLive = false } = {},
): Promise<Answer> {
  if (isLive || endpointsOf(context) !== null) {
    const fill = (db: Themis) => copied(context, 'Restore', (options) => work(db, options));
    return withStore(context, fill, { restoring: true });
  }
  const folder = storeFolder(context);
  const store = engineOptions(context.settings);
  return copied(context, 'Restore', (options) => work(folder, { ...options, store }));
}
