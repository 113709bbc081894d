/** Creates or fills a store from a backup, after verifying the whole backup. */

import { randomUUID } from 'node:crypto';
import { invalid, type KeyRange, ThemisError } from '../../runtime/base/index.ts';
import {
  archiveOptionNames,
  type ThemisOptions,
  validateOptions,
} from '../../runtime/config/index.ts';
import {
  coded,
  nodeBackgroundFiles,
  nodeClock,
  nodeFileSystem,
  wholePath,
} from '../../runtime/io/index.ts';
import { unlessDamaged } from '../../storage/state/index.ts';
import {
  asBackupIfOne,
  type BackupOptions,
  type BackupReport,
  type BeforeFinish,
  descriptorName,
  fillStore,
  lossId,
  Pace,
  type RestoreSource,
  refuseUrl,
  reportRange,
  restoreToFolder,
  sourceOfStore,
  withoutLost,
  withoutLostRanges,
  withTotals,
} from '../../store/backup/index.ts';
import {
  refuseHalfRestored,
  type StoreSpace,
  unfinishedRestore,
} from '../../store/contract/index.ts';
import { checkFolderAt, databaseOptions, inspectFolder } from '../../store/core/index.ts';
import { openedStore, surveyedHealth } from '../level/index.ts';
import { backupPorts, openAnyStore, refuseClusterOptions } from './open-any-store.ts';
import { withOwnErrors } from './own-errors.ts';
import { wholeStore } from './sublevel-store.ts';
import { Themis } from './themis.ts';

export interface RestoreOptions extends BackupOptions {
  /** Options of a new store: it may have replicas or devices that the old one did not have. */
  readonly store?: ThemisOptions;
}

/** Result of a restore. */
export interface RestoreReport extends BackupReport {
  /** Those of `entries` that have expired, by this machine's clock; the store does not show them. */
  readonly expired: number;
  /** The keys that the backup lacks, and findings of its health, such as a rebuilt state. */
  readonly findings: readonly string[];
}

/**
 * Restores a backup, or any closed store, which is only read.
 * Nothing is written before the source is verified.
 *
 * A folder must be new or empty, and gets its name when the store is complete. A database of
 * `connect` must be empty, or have an unfinished restore, which this call continues.
 */
export async function restore<K, V>(
  backup: string,
  target: string | Themis<K, V>,
  given: RestoreOptions = {},
): Promise<RestoreReport> {
  checkTarget(target, given);
  refuseMisplaced(given);
  const into = typeof target === 'string' ? wholePath(target) : target;
  const own = typeof into === 'string' && given.store && ownStoreOptions(into, given.store);
  const options = own ? { ...given, store: own } : { ...given };
  refuseUrl(backup);
  const location = wholePath(backup);
  checkBackup(backup, location);
  const clock = nodeClock();
  const beganMs = clock.monotonicMs();
  const report = await restoreClosed(location, into, options);
  // The open and the close of a large backup take time, too.
  return { ...report, durationMs: clock.monotonicMs() - beganMs };
}

async function restoreClosed<K, V>(
  location: string,
  into: string | Themis<K, V>,
  options: RestoreOptions,
): Promise<RestoreReport> {
  const closed = validateOptions(location, { createIfMissing: false, readOnly: true });
  const store = await openAnyStore(closed, { keepsExpired: true });
  try {
    refuseHalfRestored(await unlessDamaged(unfinishedRestore(store)));
    const source = asBackupIfOne(nodeBackgroundFiles(), sourceOfStore(store, location));
    const omissions = await source.omissions();
    const report = await withOwnErrors(options, (guarded) => {
      return restoreFrom(source, into, { ...guarded, space: store.space });
    });
    return {
      ...report,
      findings: [...(omissions?.findings ?? []), ...(await surveyedHealth(store)).findings],
    };
  } finally {
    await store.close();
  }
}

/**
 * The restore of partial data is a loss of its own. A restore asks for the lineage after it has
 * checked the source, so `hasSkipped` is final by then.
 */
function withOwnLoss(source: RestoreSource, hasSkipped: () => boolean): RestoreSource {
  const loss = lossId([randomUUID()]);
  const lineage = async () => {
    const [own, omissions] = [await source.lineage(), await source.omissions()];
    return omissions?.isEmpty && !hasSkipped() ? own : { ...own, loss };
  };
  return { ...source, lineage };
}

/** Ignoring these would give the new store less protection than the caller asked for. */
function refuseMisplaced(given: RestoreOptions): void {
  for (const name of ['devices', 'spares', 'redundancy', 'redundancyByPrefix', 'replicas']) {
    if (Reflect.get(given, name) === undefined) continue;
    throw invalid(`${name} is an option of the new store: give it as { store: { ${name} } }.`);
  }
}

/** Copies valid options, which the caller could change before the new store is opened. */
function ownStoreOptions(folder: string, store: ThemisOptions): ThemisOptions {
  const { devices, spares } = databaseOptions(folder, store);
  const { redundancy, redundancyByPrefix, slo } = store;
  return { ...store, ...structuredClone({ devices, spares, redundancy, redundancyByPrefix, slo }) };
}

/** `location` is `backup` without links. */
function checkBackup(backup: string, location: string): void {
  const fileSystem = nodeFileSystem();
  coded(`Opening ${location}`, () => {
    const isForeign = inspectFolder(fileSystem, location).kind === 'foreign';
    if (isForeign && fileSystem.stat(`${location}/${descriptorName}`) !== null) {
      const advice = 'Restore it with the command themis restore.';
      const message = `${backup} is an archive, not a backup. ${advice}`;
      throw new ThemisError('THEMIS_FOLDER_INVALID', message);
    }
    checkFolderAt('restore', fileSystem, location);
  });
}

export interface SourceRestoreOptions extends RestoreOptions {
  /** Makes only these keys equal to those of the source, in a database that is in use. */
  readonly range?: KeyRange;
  readonly beforeFinish?: BeforeFinish;
  /** Estimates the size of the source, for the progress. */
  readonly space?: StoreSpace;
  /** Checks the source and the target, and counts the changes without making them. */
  readonly isDryRun?: boolean;
}

export async function restoreFrom<K, V>(
  whole: RestoreSource,
  target: string | Themis<K, V>,
  options: SourceRestoreOptions,
): Promise<Omit<RestoreReport, 'findings'>> {
  checkTarget(target, options);
  const { store = {}, range = null, onLost, beforeFinish, isDryRun = false } = options;
  let hasLoss = false;
  const leaveOut = (key: Buffer): void => {
    hasLoss = true;
    onLost?.(key);
  };
  const sound =
    onLost &&
    withoutLostRanges(whole, (range) => {
      hasLoss = true;
      reportRange(onLost, range);
    });
  const readable = sound === undefined ? whole : withoutLost(sound, leaveOut);
  const source = withOwnLoss(readable, () => hasLoss);
  const ports = backupPorts();
  const { clock, timers } = ports;
  const beganMs = clock.monotonicMs();
  const pace = new Pace({ clock, timers }, withTotals(options, options.space));
  try {
    await source.requireWhole?.(range ?? {});
    if (typeof target === 'string') {
      const folder = wholePath(target);
      const created = { folder, options: store, beforeFinish, isDryRun };
      const progress = await restoreToFolder(ports, source, created, pace);
      return { ...progress, folder, durationMs: clock.monotonicMs() - beganMs };
    }
    if (target.status === 'opening') await target.open({ passive: true });
    if (target[openedStore]() !== wholeStore(target[openedStore]())) {
      throw invalid('A backup has the keys of a whole store; open its target without sublevel.');
    }
    const { location } = target;
    const filled = { store: target[openedStore](), location, range, beforeFinish, isDryRun };
    const progress = await fillStore({ clock, timers, source, pace, ...filled });
    return { ...progress, folder: location, durationMs: clock.monotonicMs() - beganMs };
  } finally {
    pace.end();
  }
}

function checkTarget(target: unknown, { store, range }: SourceRestoreOptions): void {
  if (typeof target === 'string') {
    const options = validateOptions(wholePath(target), store ?? {});
    if (options.replicas === undefined) refuseClusterOptions(options);
    if (archiveOptionNames.some((name) => store?.[name] !== undefined)) {
      throw invalid('store names an archive; give that when the restored store is opened.');
    }
    for (const name of ['readOnly', 'attach'] as const) {
      if (!options[name]) continue;
      throw invalid(`store has ${name}; give that when the restored store is opened.`);
    }
    if (range !== undefined) throw invalid('A range is restored into a database, not a folder.');
  } else if (!(target instanceof Themis)) {
    throw invalid('The target of a restore is a folder, or a database of connect.');
  } else if (store !== undefined) {
    throw invalid('store has the options of a new folder; an open database keeps its own.');
  } else if (range === undefined && target.supports.createIfMissing) {
    throw invalid('An embedded store is restored into a new folder: give its path as the target.');
  }
}
