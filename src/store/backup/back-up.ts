/**
 * Copies a snapshot of a store into a folder that `open` reads. The copy is a store of its own: it
 * is written, closed, reopened and verified before it gets its name. The next call continues an
 * interrupted copy.
 */

import {
  harmless,
  isThemisError,
  type KeyRange,
  ThemisError,
  untilAborted,
} from '../../runtime/base/index.ts';
import { limits, validateOptions } from '../../runtime/config/index.ts';
import {
  type FileSystem,
  folderBytes,
  giveToOwner,
  keepAlivePause,
  keepProcessAlive,
  removeFolder,
  retrying,
  systemFailure,
} from '../../runtime/io/index.ts';
import { asInternal, clearKeys, filtered, unlessDamaged } from '../../storage/state/index.ts';
import { isShortOfSpace, releaseReserve } from '../../storage/wal/index.ts';
import { refuseHalfRestored, unfinishedRestore } from '../contract/index.ts';
import { givingUp, takeOverFolder } from '../core/index.ts';
import type { SnapshotPin } from '../scans/index.ts';
import {
  BackupFolder,
  type BackupFolderOptions,
  checkFolder,
  workFolderFor,
} from './backup-folder.ts';
import { liveBytesAfter } from './backup-size.ts';
import { backupName } from './copied-values.ts';
import { type BackupPorts, type BackupTarget, Copy, diskIsFull, type WrittenCopy } from './copy.ts';
import type { Lineage } from './lineage.ts';
import { type BackupOptions, type MirrorProgress, Pace } from './pace.ts';
import { withTotals } from './progress-totals.ts';
import {
  abortableSource,
  asBackupIfOne,
  type CopiedStore,
  checkSource,
  dataRange,
  hasExpired,
  type RestoreProgress,
  type RestoreSource,
  sourceOfStore,
} from './restore-source.ts';

/** Result of a backup. `written` and `deleted` count the differences to the earlier one. */
export interface BackupReport extends MirrorProgress {
  readonly folder: string;
  readonly durationMs: number;
}

export interface BackupSource {
  readonly store: CopiedStore;
  readonly location: string;
}

/** How often a copy restarts at another node of a cluster, and the delay in milliseconds. */
const copiesMax = 5;
const retryMs = 500;
const clearPollMs = 100;

/**
 * Copies the source into the folder of the target. When a node of a cluster stops, its snapshots
 * are lost; the copy then continues from a snapshot at the next leader. It also continues after
 * the state of the target was rebuilt.
 */
export async function backUp(
  ports: BackupPorts,
  source: BackupSource,
  target: BackupTarget,
  options: BackupOptions,
): Promise<BackupReport> {
  const { clock, timers } = ports;
  const beganMs = clock.monotonicMs();
  const copy = () => backUpOnce(ports, source, target, options);
  const progress = await retrying(copy, async (error, copies) => {
    if (copies === copiesMax || !isThemisError(error, 'THEMIS_UNAVAILABLE')) throw error;
    const paused = keepAlivePause({ timers, keepAlive: keepProcessAlive }, retryMs);
    await (options.signal
      ? untilAborted(options.signal, paused).catch(harmless('the next copy throws the abort'))
      : paused);
  });
  return { ...progress, folder: target.folder, durationMs: clock.monotonicMs() - beganMs };
}

async function backUpOnce(
  ports: BackupPorts,
  { store, location }: BackupSource,
  target: BackupTarget,
  options: BackupOptions,
): Promise<MirrorProgress> {
  const { onLost } = options;
  const pace = new Pace(ports, withTotals(options, store.space), store.background);
  let held = new HeldSource(store);
  try {
    // A copy cannot finish a clear, since it gives the keys other versions.
    for (let leftMs = limits.backupClearWaitMs; leftMs > 0; leftMs -= clearPollMs) {
      if (!(await pace.wait(unlessDamaged(isAmidClear(store, held.version))))) break;
      held.release();
      await pace.wait(keepAlivePause({ ...ports, keepAlive: keepProcessAlive }, clearPollMs));
      held = new HeldSource(store);
    }
    refuseHalfRestored(await pace.wait(unlessDamaged(unfinishedRestore(store, held.version))));
    const whole = asBackupIfOne(ports.files, sourceOfStore(store, location, held.version));
    const source = abortableSource(whole, pace);
    const plan = { source, target, pace, onLost, isBackup: true };
    return await copyTo(ports, plan, () => held.release());
  } finally {
    held.release();
    pace.end();
  }
}

async function isAmidClear(store: CopiedStore, snapshot: number): Promise<boolean> {
  const cursor = store.iterate(asInternal(clearKeys), snapshot);
  return (await cursor.nextv(1).finally(() => cursor.close())).length > 0;
}

/** Checks the whole source, unless it is streamed, and makes a store of it in a new or empty folder. */
export async function restoreToFolder(
  ports: BackupPorts,
  source: RestoreSource,
  target: BackupTarget & { readonly isDryRun: boolean },
  pace: Pace,
): Promise<RestoreProgress> {
  const { fileSystem, clock } = ports;
  const nowMs = clock.wallMs();
  const copy = (from: RestoreSource) => {
    return copyTo(ports, { source: from, target, pace, isBackup: false }, () => undefined);
  };
  if (target.isDryRun) {
    checkFolder({ fileSystem, source: source.location, folder: target.folder, replaces: false });
    const checked = await checkSource(source, dataRange, pace, nowMs);
    return { ...checked, written: checked.entries, deleted: 0 };
  }
  if (source.isStreamed !== true) {
    const { expired } = await checkSource(source, dataRange, pace, nowMs);
    return { ...(await copy(source)), expired };
  }
  let expired = 0;
  const iterate = (range: KeyRange) => {
    return filtered(source.iterate(range), (entry) => {
      if (hasExpired(entry, nowMs)) expired++;
      return true;
    });
  };
  const progress = await copy({ ...source, iterate });
  return { ...progress, expired };
}

interface CopyPlan {
  readonly source: RestoreSource;
  readonly target: BackupTarget;
  readonly pace: Pace;
  readonly onLost?: BackupOptions['onLost'];
  readonly isBackup: boolean;
}

/** Calls `copied` after its last read of the source. */
async function copyTo(
  ports: BackupPorts,
  plan: CopyPlan,
  copied: () => void,
): Promise<MirrorProgress> {
  const { fileSystem } = ports;
  const { source, target, isBackup: replaces } = plan;
  const { folder } = target;
  const lineage = await source.lineage();
  const where = { fileSystem, source: source.location, folder, replaces, lineage };
  let place: BackupFolder | null = null;
  try {
    place = await BackupFolder.take(where, ports);
    const own = replaces ? target : withDevicesIn(place.store, target);
    const copy = new Copy(ports, place.store, own, plan.pace);
    const replacesBackup = place.start === 'earlier';
    const how = { isBackup: replaces, replacesBackup, onLost: plan.onLost, lineage };
    const written = await copy.write(source, how);
    copied();
    const committedIndex = await copy.verify(written.counts);
    const verified = { copy, written, committedIndex, lineage };
    if (replaces) await completeBackup(ports, plan, place, verified);
    else fileSystem.unlink(`${place.store}/${backupName}`);
    // Also before the renames, since a crash after them leaves a complete store.
    if (!replaces && fileSystem.stat(folder) !== null) await giveToOwner(folder);
    await place.finish();
    const { devices = [], spares = [] } = validateOptions(folder, target.options);
    // The devices name the work folder as their owner.
    if (devices.length + spares.length > 0) await takeOverFolder(folder, [], target.options.kernel);
    for (const path of [folder, ...devices, ...spares]) {
      if (!replaces && fileSystem.stat(path) !== null) await giveToOwner(path);
    }
    return written.counts;
  } catch (error) {
    const failure = systemFailure(`The copy to ${folder}`, error);
    const work = workFolderFor(where);
    if (fileSystem.stat(work) === null) throw failure;
    throw unfinished(failure, where, work);
  } finally {
    await place?.release();
  }
}

interface VerifiedCopy {
  readonly copy: Copy;
  readonly written: WrittenCopy;
  readonly committedIndex: number;
  readonly lineage: Lineage;
}

/**
 * Marks the copy as complete, and rewrites it if it has outgrown its data: see backup-size.ts.
 * A new backup that continues a leftover is always rewritten, since it may hold erased values.
 */
async function completeBackup(
  ports: BackupPorts,
  plan: CopyPlan,
  place: BackupFolder,
  verified: VerifiedCopy,
): Promise<void> {
  const { written, committedIndex, lineage } = verified;
  const diskBytes = await trimmedBytes(ports.fileSystem, place.store);
  const liveBytes = liveBytesAfter(written.copied.liveBytes, written.removedBytes, diskBytes);
  const source = plan.source.location;
  await written.copied.complete({ committedIndex, lineage, source, liveBytes });
  const isLeftover = place.start === 'leftover';
  if (liveBytes !== null && !isLeftover) return;
  try {
    await rewrite(ports, plan, place.rewritten, verified);
  } catch (error) {
    await removeFolder(place.rewritten);
    if (!isThemisError(systemFailure('The rewrite', error), 'THEMIS_DISK_FULL')) throw error;
    if (isLeftover) {
      await place.discardStore();
      throw error;
    }
    // A large backup is better than none. The next call tries again.
    await trimmedBytes(ports.fileSystem, place.store);
    return;
  }
  await place.adoptRewritten();
}

/** Copies the verified copy, since the source may have lost large values that only the copy has. */
async function rewrite(
  ports: BackupPorts,
  { source: { location }, target, pace }: CopyPlan,
  folder: string,
  { copy, written: { floor, copied: earlier }, lineage }: VerifiedCopy,
): Promise<void> {
  const fresh = new Copy(ports, folder, target, pace);
  const plan = { isBackup: true, replacesBackup: false, lineage, floor };
  const { counts, copied } = await copy.read((source) => fresh.write(source, plan));
  const committedIndex = await fresh.verify(counts);
  copied.bypass(earlier);
  const liveBytes = await trimmedBytes(ports.fileSystem, folder);
  await copied.complete({ committedIndex, lineage, source: location, liveBytes });
}

/** Frees the space that a store reserves for writes, and measures the rest. */
function trimmedBytes(fileSystem: FileSystem, folder: string): Promise<number> {
  releaseReserve(fileSystem, folder, Number.POSITIVE_INFINITY);
  return folderBytes(folder);
}

/** Devices inside the store's folder are written inside its copy, and move with that. */
function withDevicesIn(copy: string, target: BackupTarget): BackupTarget {
  const { folder, options } = target;
  const { devices, spares } = validateOptions(folder, options);
  const inCopy = (path: string): string =>
    path.startsWith(`${folder}/`) ? copy + path.slice(folder.length) : path;
  const moved = { devices: devices?.map(inCopy), spares: spares?.map(inCopy) };
  return { ...target, options: { ...options, ...moved } };
}

/** The snapshot that is copied. */
export class HeldSource {
  readonly version: number;
  readonly #store: CopiedStore;
  readonly #pin: SnapshotPin;

  constructor(store: CopiedStore) {
    this.#store = store;
    this.version = store.acquireSnapshot('backup');
    this.#pin = store.pins.grant({ kind: 'backup' }, async () => undefined);
  }

  /** Call once, after the last read. */
  release(): void {
    if (this.#pin.close()) this.#store.releaseSnapshot(this.version);
  }
}

/** Appends advice on how to continue or abandon the copy. */
function unfinished(error: unknown, where: BackupFolderOptions, work: string): unknown {
  const { fileSystem, folder, replaces } = where;
  if (!isThemisError(error) || error.code === 'THEMIS_FOLDER_INVALID') return error;
  // Another call may be working there.
  if (error.code === 'LEVEL_LOCKED') return error;
  if (error.code === 'THEMIS_BATCH_TOO_LARGE') {
    const what = 'A value does not fit one file of the new log. Give a larger segmentBytes';
    return new ThemisError(error.code, `${what}; ${givingUp(folder, 'before that')}.`);
  }
  const next = `The next call goes on from here; ${givingUp(folder, 'to give up')}.`;
  // The full disk may also be the source's.
  const isFull = error.code === 'THEMIS_DISK_FULL' && isShortOfSpace(fileSystem, work, 2);
  const message = isFull ? diskIsFull(folder) : error.message;
  const cause = error.code === 'THEMIS_ABORTED' ? error.cause : error;
  const isUpdate = replaces && fileSystem.stat(`${folder}/${backupName}`) !== null;
  const smaller =
    isFull && isUpdate
      ? ' An update needs more space than a new backup. If you cannot make room, give up, ' +
        'back up into a new folder, and then delete this one.'
      : '';
  return new ThemisError(error.code, `${message} ${next}${smaller}`, cause);
}
