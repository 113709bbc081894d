/** themis restore <archive>: a point in time into a new store, or a key range into a live one. */

import {
  type RestoreOptions,
  restoreFrom,
  storeOf,
  type Themis,
} from '../../../api/database/index.js';
import { spanFrom } from '../../../api/level/index.js';
import { collectionOf, readDefinitions } from '../../../modules/collection/index.js';
import {
  Deferred,
  type KeyRange,
  latin1,
  ThemisError,
  untilAborted,
  usageError,
} from '../../../runtime/base/index.js';
import { isUrl, limits } from '../../../runtime/config/index.js';
import { keepAlivePause, keepProcessAlive } from '../../../runtime/io/index.js';
import { userRange } from '../../../storage/state/index.js';
import {
  type BackupReport,
  descriptorName,
  parseTime,
  type ReplayListener,
  type RestorePoint,
  restorePointAt,
  timeText,
} from '../../../store/backup/index.js';
import { absolute } from '../common/absolute.js';
import type { Answer, CommandContext } from '../common/command.js';
import { keyOf } from '../common/key-argument.js';
import { endpointsOf } from '../common/with-store.js';
import { countText, durationText } from '../text/units-text.js';
import { withArchive } from './run.js';

/** Also true for an archive that lost its descriptor, or if archive-only flags are given. */
export function isArchiveRestore(context: CommandContext): boolean {
  const { words, settings, environment } = context;
  const [word = ''] = words;
  if (isUrl(word) || settings.text('at') !== null || settings.text('prefix') !== null) return true;
  if (settings.isOn('dryRun') || settings.isOn('allowGap')) return true;
  const folder = absolute(context, word);
  const { fileSystem } = environment;
  if (fileSystem.stat(folder)?.kind !== 'directory') return false;
  return [descriptorName, 'bases'].some((name) => fileSystem.stat(`${folder}/${name}`) !== null);
}

export type RestoreWork = (
  target: string | Themis,
  options: RestoreOptions,
) => Promise<BackupReport>;

export interface RestoreRunner {
  /** Shows the progress of `work`, and times it. */
  shown(
    work: (options: RestoreOptions, onReplay: ReplayListener) => Promise<BackupReport>,
  ): Promise<Answer>;
  /** Runs a restore on the target that the flags name; `isLive`: that is an existing store. */
  into(work: RestoreWork, options: RestoreOptions, isLive: boolean): Promise<BackupReport>;
}

export function restoreArchive(context: CommandContext, run: RestoreRunner): Promise<Answer> {
  const { settings } = context;
  const at = settings.text('at');
  const atMs = at === null ? null : parseTime(at);
  const range = rangeOfPrefix(context);
  const takesOver = range === null && !settings.isOn('copy');
  const [isDryRun, allowsGap] = [settings.isOn('dryRun'), settings.isOn('allowGap')];
  const readsOnce = range === null && endpointsOf(context) === null && !settings.isOn('skipLost');
  const isUnattended = !settings.isOn('yes') && !context.environment.isInteractive();
  return withArchive(context, async (archive) => {
    const choice = { atMs, range, takesOver, allowsGap, readsOnce, isUnattended };
    const chosen = new Deferred<RestorePoint>();
    const answer = await run.shown(async (options, onReplay) => {
      // This reads and sorts the log, which may take as long as the copy.
      const point = await restorePointAt(archive, { ...choice, onReplay });
      chosen.resolve(point);
      try {
        for (const warning of point.warnings) context.terminal.note(`warning: ${warning}\n`);
        if (takesOver) await confirmTakeover(context, point);
        return await run.into(workFor(context, point, range), options, range !== null);
      } finally {
        await point.close();
      }
    });
    const point = await chosen.promise;
    const moment = timeText(point.timeMs);
    if (range !== null && (answer.value as BackupReport).entries === 0) {
      const advice = 'give a prefix with control characters in hex, with --key-encoding hex';
      context.terminal.note(`warning: no key had this prefix at ${moment}; ${advice}\n`);
    }
    const fenced = isDryRun
      ? `\nIt would take the archive from the store ${point.owners[0]}.`
      : '\nThe archive belongs to this store; the former one is fenced.';
    const text = isDryRun ? dryRunText(answer.value as BackupReport) : answer.text;
    const facts = { at: moment, isTakenOver: takesOver && !isDryRun, isDryRun };
    return {
      ...answer,
      value: Object.assign(facts, answer.value),
      text: `${text}, as of ${moment}${takesOver ? fenced : ''}`,
    };
  });
}

function workFor(
  context: CommandContext,
  point: RestorePoint,
  range: KeyRange | null,
): RestoreWork {
  const { source, beforeFinish } = point;
  const own = range === null ? { beforeFinish } : { range };
  const isDryRun = context.settings.isOn('dryRun');
  return async (target, options) => {
    if (range?.gte !== undefined && typeof target !== 'string') {
      await refuseCollections(target, range.gte);
      warnIfForeign(context, point, target);
    }
    return restoreFrom(source, target, { ...options, ...own, isDryRun });
  };
}

function dryRunText({ folder, entries, written, deleted }: BackupReport): string {
  const changes = `write ${countText(written)} of ${countText(entries)} entries`;
  return `dry run: it would ${changes} and delete ${countText(deleted)} in ${folder}`;
}

/** Warns before a running store loses its archive, and asks on a terminal. Throws THEMIS_ABORTED. */
async function confirmTakeover(context: CommandContext, point: RestorePoint): Promise<void> {
  const { terminal, settings, environment, signal } = context;
  const { runningAtMs, owners, source } = point;
  if (runningAtMs === null) return;
  const ago = durationText(Math.max(0, environment.clock.wallMs() - runningAtMs));
  terminal.note(
    `warning: the store ${owners[0]} wrote to this archive ${ago} ago, and has not closed it. ` +
      'Without --copy this restore takes the archive from it; ' +
      `"themis archive release ${source.location} --to ${owners[0]}" gives it back\n`,
  );
  if (settings.isOn('yes') || settings.isOn('dryRun')) return;
  if (!environment.isInteractive()) return refuseRunning(context, point);
  terminal.note('Take the archive over? [y/N] ');
  const { stdin } = environment;
  const line = untilAborted(signal, stdin[Symbol.asyncIterator]().next());
  const { value = [] } = await line.finally(() => stdin.destroy?.());
  if (/^y(es)?$/i.test(Buffer.from(value).toString().trim())) return;
  throw new ThemisError('THEMIS_ABORTED', 'Nothing was restored; --copy leaves the archive alone.');
}

/** A store that was killed has not closed its archive either, but only a running one writes on. */
async function refuseRunning(
  { environment, signal }: CommandContext,
  point: RestorePoint,
): Promise<void> {
  const timing = { timers: environment.timers, keepAlive: keepProcessAlive };
  await untilAborted(signal, keepAlivePause(timing, 2 * limits.archiveCutMs));
  if (!(await point.hasGrown())) return;
  const message =
    `The store ${point.owners[0]} is writing to this archive; nothing was restored. Rehearse ` +
    'with --copy. To replace that store, stop it or give --yes.';
  throw new ThemisError('THEMIS_ARCHIVE_FENCED', message);
}

/** Records and their index entries must change in one commit, and a restore writes key by key. */
async function refuseCollections(target: Themis, prefix: Uint8Array): Promise<void> {
  const reaches = (key: string): boolean => key.startsWith(latin1(prefix));
  if (!reaches('!$!') && collectionOf(prefix) === undefined) return;
  for (const name of (await readDefinitions(target)).keys()) {
    if (name !== collectionOf(prefix) && ![`!$${name}`, `!$!${name}`].some(reaches)) continue;
    const advice = 'restore with --copy, then use "themis collection export" and "import"';
    throw usageError(`--prefix would break the indexes of the collection ${name}; ${advice}`);
  }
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
  if (word === '') throw usageError('--prefix is empty');
  const [gte, lt] = spanFrom(keyOf(context, word));
  return userRange(lt === null ? { gte } : { gte, lt });
}
