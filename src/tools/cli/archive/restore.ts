/** themis restore <archive>: a point in time into a new store, or a key range into a live one. */

import {
  type RestoreOptions,
  restoreFrom,
  storeOf,
  type Themis,
} from '../../../api/database/index.ts';
import { spanFrom } from '../../../api/level/index.ts';
import {
  placeOf,
  prefixOfApplication,
  readDefinitions,
} from '../../../modules/collection/index.ts';
import {
  countText,
  Deferred,
  type KeyRange,
  ThemisError,
  usageError,
} from '../../../runtime/base/index.ts';
import { isUrl } from '../../../runtime/config/index.ts';
import { pause } from '../../../runtime/io/index.ts';
import { userRange } from '../../../storage/state/index.ts';
import {
  type BackupReport,
  descriptorName,
  parseTime,
  type ReplayListener,
  type RestorePoint,
  relationOf,
  restorePointAt,
  sourceOfStore,
  timeText,
} from '../../../store/backup/index.ts';
import { type Answer, absolute, type CliContext } from '../common/command.ts';
import { keyOf } from '../common/key-argument.ts';
import { endpointsOf } from '../common/with-store.ts';
import { withArchive } from './run.ts';

/** Also true for an archive that lost its descriptor, or if archive-only flags are given. */
export function isArchiveRestore(context: CliContext): boolean {
  const { words, settings, environment } = context;
  const [word = ''] = words;
  if (isUrl(word) || settings.text('at') !== null || settings.text('prefix') !== null) return true;
  if (settings.isOn('dryRun') || settings.isOn('allowGap') || settings.text('branch')) return true;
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

export function restoreArchive(context: CliContext, run: RestoreRunner): Promise<Answer> {
  const { settings } = context;
  const at = settings.text('at');
  const atMs = at === null ? null : parseTime(at);
  const range = rangeOfPrefix(context);
  const branch = settings.text('branch') ?? undefined;
  const [isDryRun, allowsGap] = [settings.isOn('dryRun'), settings.isOn('allowGap')];
  const readsOnce = range === null && endpointsOf(context) === null && !settings.isOn('skipLost');
  return withArchive(context, async (archive) => {
    const choice = { atMs, range, branch, allowsGap, readsOnce, wait: notedWait(context) };
    const chosen = new Deferred<RestorePoint>();
    const answer = await run.shown(async (options, onReplay) => {
      // This reads and sorts the log, which may take as long as the copy.
      const point = await restorePointAt(archive, { ...choice, onReplay });
      chosen.resolve(point);
      try {
        for (const warning of point.warnings) context.terminal.note(`warning: ${warning}\n`);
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
    const from = point.branch === null ? '' : `, from the branch ${point.branch}`;
    const text = isDryRun ? dryRunText(answer.value as BackupReport) : answer.text;
    const facts = { at: moment, isDryRun };
    return {
      ...answer,
      value: Object.assign(facts, answer.value),
      text: `${text}, as of ${moment}${from}`,
    };
  });
}

function notedWait({ terminal, environment }: CliContext): (ms: number) => Promise<void> {
  let isNoted = false;
  return (ms) => {
    const why = 'a replaced store has not closed the archive';
    if (!isNoted)
      terminal.note(`note: ${why}; waiting until it is overdue, unless you give --branch\n`);
    isNoted = true;
    return pause(environment.timers, ms);
  };
}

function workFor(context: CliContext, point: RestorePoint, range: KeyRange | null): RestoreWork {
  const { source, beforeFinish } = point;
  const own = range === null ? { beforeFinish } : { range };
  const isDryRun = context.settings.isOn('dryRun');
  return async (target, options) => {
    if (range?.gte !== undefined && typeof target !== 'string') {
      await refuseCollections(target, range.gte);
      await refuseForeign(point, target, context.settings.text('branch') !== null);
    }
    return restoreFrom(source, target, { ...options, ...own, isDryRun });
  };
}

function dryRunText({ folder, entries, written, deleted }: BackupReport): string {
  const changes = `write ${countText(written)} of ${countText(entries)} entries`;
  return `dry run: it would ${changes} and delete ${countText(deleted)} in ${folder}`;
}

/** Records and their index entries must change in one commit, and a restore writes key by key. */
async function refuseCollections(target: Themis, prefix: Uint8Array): Promise<void> {
  const { application, ownKey, collection } = placeOf(prefix);
  // The prefix of a whole application brings back its records together with their entries.
  if (application !== '' && ownKey === '') return;
  const reaches = (key: string): boolean => key.startsWith(ownKey);
  if (!reaches('!$!') && collection === undefined) return;
  for (const name of (await readDefinitions(target, prefixOfApplication(application))).keys()) {
    if (name !== collection && ![`!$${name}`, `!$!${name}`].some(reaches)) continue;
    const advice = 'restore into a new folder, then use "themis collection export" and "import"';
    throw usageError(`--prefix would break the indexes of the collection ${name}; ${advice}`);
  }
}

/** A store that has accepted a loss may take back the lost writes. */
async function refuseForeign(point: RestorePoint, target: Themis, isNamed: boolean) {
  const { source, timeMs, branch } = point;
  const own = await sourceOfStore(storeOf(target), target.location).lineage();
  const relation = relationOf(await source.lineage(), own);
  if (relation === 'ahead' && !isNamed) {
    const message =
      `The restore point ${timeText(timeMs)} is not in the past of ${target.location}: a copy ` +
      'wrote it, or the store was rolled back; nothing was written. See "themis archive status". ' +
      `To take those keys anyway, give --branch ${branch ?? 'main'}.`;
    throw new ThemisError('THEMIS_ARCHIVE_AMBIGUOUS', message);
  }
  if (relation !== 'unrelated') return;
  const message =
    `${source.location} is not the archive of ${target.location}, or of a store that it was ` +
    'restored from; nothing was written. Check both. To bring keys into another store, restore ' +
    'into a new folder, then use "themis export" and "import".';
  throw new ThemisError('THEMIS_ARCHIVE_FOREIGN', message);
}

function rangeOfPrefix(context: CliContext): KeyRange | null {
  const word = context.settings.text('prefix');
  if (word === null) return null;
  // An unset shell variable must not replace every key.
  if (word === '') throw usageError('--prefix is empty');
  const [gte, lt] = spanFrom(keyOf(context, word));
  return userRange(lt === null ? { gte } : { gte, lt });
}
