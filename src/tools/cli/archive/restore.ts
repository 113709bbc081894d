/** themis restore <archive>: a point in time into a new store, or a key range into a live one. */

import {
  type RestoreOptions,
  restoreFrom,
  storeOf,
  type Themis,
} from '../../../api/database/index.js';
import { ThemisError } from '../../../runtime/base/index.js';
import { isUrl } from '../../../runtime/config/index.js';
import { type KeyRange, userRange } from '../../../storage/state/index.js';
import {
  type BackupReport,
  descriptorName,
  parseTime,
  type RestorePoint,
  restorePointAt,
  timeText,
} from '../../../store/backup/index.js';
import { absolute } from '../common/absolute.js';
import type { Answer, CommandContext } from '../common/command.js';
import { keyOf } from '../common/key-argument.js';
import { afterPrefix } from '../common/key-range.js';
import { withArchive } from './run.js';

/** Also true for an archive that lost its descriptor, or if archive-only flags are given. */
export function isArchiveRestore(context: CommandContext): boolean {
  const { words, settings, environment } = context;
  const [word = ''] = words;
  if (isUrl(word) || settings.text('at') !== null || settings.text('prefix') !== null) return true;
  const folder = absolute(context, word);
  const { fileSystem } = environment;
  if (fileSystem.stat(folder)?.kind !== 'directory') return false;
  return [descriptorName, 'bases'].some((name) => fileSystem.stat(`${folder}/${name}`) !== null);
}

/** Runs a restore on the target that the flags name; `isLive`: that is an existing store. */
export type RestoreRunner = (
  work: (target: string | Themis, options: RestoreOptions) => Promise<BackupReport>,
  isLive: boolean,
) => Promise<Answer>;

export function restoreArchive(context: CommandContext, run: RestoreRunner): Promise<Answer> {
  const { settings } = context;
  const at = settings.text('at');
  const atMs = at === null ? null : parseTime(at);
  const range = rangeOfPrefix(context);
  const takesOver = range === null && !settings.isOn('copy');
  return withArchive(context, async (archive) => {
    const point = await restorePointAt(archive, { atMs, range, takesOver });
    const { source, beforeFinish } = point;
    const own = range === null ? { beforeFinish } : { range };
    const answer = await run((target, options) => {
      if (range !== null && typeof target !== 'string') {
        warnIfForeign(context, point, target);
      }
      return restoreFrom(source, target, { ...options, ...own });
    }, range !== null).finally(() => point.close());
    const moment = timeText(point.timeMs);
    const fenced = takesOver
      ? '\nThe archive belongs to this store; the former one is fenced.'
      : '';
    return {
      ...answer,
      value: Object.assign({ at: moment, isTakenOver: takesOver }, answer.value),
      text: `${answer.text}, as of ${moment}${fenced}`,
    };
  });
}

/** Only a warning: a restored copy has its own id, and importing keys may be intended. */
function warnIfForeign({ terminal }: CommandContext, point: RestorePoint, target: Themis): void {
  const { source, owners } = point;
  const { storeId } = storeOf(target).watches;
  if (storeId === null || owners.includes(storeId)) return;
  terminal.note(
    `warning: ${source.location} is the archive of the store ${owners[0]}, and ` +
      `${target.location} is the store ${storeId}; its keys with the prefix are replaced by ` +
      'those of the other\n',
  );
}

function rangeOfPrefix(context: CommandContext): KeyRange | null {
  const word = context.settings.text('prefix');
  if (word === null) return null;
  // An unset shell variable must not replace every key.
  if (word === '') throw new ThemisError('THEMIS_USAGE', '--prefix is empty');
  const gte = keyOf(context, word);
  const lt = afterPrefix(gte);
  return userRange(lt === undefined ? { gte } : { gte, lt });
}
