/**
 * Copies a snapshot of a store into a folder that `open` reads. The copy is a store of its own: it
 * is written, closed, reopened and verified before it gets its name. The next call continues an
 * interrupted copy.
 */

import type { KeyRange } from '../../runtime/base/index.js';
import { harmless, isThemisError, ThemisError, untilAborted } from '../../runtime/base/index.js';
import { type ThemisOptions, validateOptions } from '../../runtime/config/index.js';
import {
  type BackgroundFiles,
  type FileSystem,
  giveToOwner,
  heldPause,
  holdProcess,
  retrying,
  spaceOf,
  stateSpaceOf,
  systemFailure,
  type Timing,
} from '../../runtime/io/index.js';
import { type Kernel, loadKernel } from '../../runtime/kernel/index.js';
import {
  type BlobReference,
  belongsToData,
  EntryDigest,
  filtered,
  floorAbove,
  versionFloorKey,
} from '../../storage/state/index.js';
import { isShortOfSpace, releaseReserve } from '../../storage/wal/index.js';
import {
  type OpenStore,
  type PublicStore,
  refuseHalfRestored,
  unfinishedRestore,
  writeVersionFloor,
} from '../contract/index.js';
import { givingUp, takeOverFolder } from '../core/index.js';
import type { SnapshotPin } from '../scans/index.js';
import { commitsOf, type FeedPosition } from '../watch/index.js';
import { BackupFolder, checkFolder, workFolderFor } from './backup-folder.js';
import type { WriteBatch } from './batch-writer.js';
import { backupName, CopiedValues } from './copied-values.js';
import { isCopyOf, Mirror, readBack } from './mirror.js';
import { type BackupOptions, type MirrorProgress, Pace } from './pace.js';
import { withTotals } from './progress-totals.js';
import {
  abortableSource,
  type BeforeFinish,
  type CopiedStore,
  checkSource,
  dataRange,
  hasExpired,
  type RestoreProgress,
  type RestoreSource,
  sourceOfStore,
  withoutLost,
} from './restore-source.js';
import { TableWriter } from './table-writer.js';

/** Result of a backup. `written` and `deleted` count the differences to the earlier one. */
export interface BackupReport extends MirrorProgress {
  readonly folder: string;
  readonly durationMs: number;
}

export interface BackupPorts extends Timing {
  readonly openStore: OpenStore;
  readonly fileSystem: FileSystem;
  /** For syncs, which take long on the busy disk of a copy. */
  readonly files: BackgroundFiles;
}

export interface BackupSource {
  readonly store: CopiedStore;
  readonly location: string;
}

export interface BackupTarget {
  readonly folder: string;
  readonly options: ThemisOptions;
  readonly beforeFinish?: BeforeFinish | undefined;
}

/** How often a copy restarts at another node of a cluster, and the delay in milliseconds. */
const copiesMax = 5;
const retryMs = 500;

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
    const paused = heldPause({ timers, hold: holdProcess }, retryMs);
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
  const held = new HeldSource(store);
  try {
    refuseHalfRestored(await pace.wait(unfinishedRestore(store, held.version)));
    const source = abortableSource(sourceOfStore(store, location, held.version), pace);
    const plan = { source, target, pace, onLost, isBackup: true, storeId: store.watches.storeId };
    return await copyTo(ports, plan, () => held.release());
  } finally {
    held.release();
    pace.end();
  }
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
    return copyTo(
      ports,
      { source: from, target, pace, isBackup: false, storeId: null },
      () => undefined,
    );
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
  /** False for a restore, which needs an empty folder and leaves no `backup` file in it. */
  readonly isBackup: boolean;
  /** The id of the store that is backed up; null for a restore, or if it is unknown. */
  readonly storeId: string | null;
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
  // A restored store has a new id, and continues the backups of its original.
  const isRestored = replaces && (await source.floorRecord()) !== undefined;
  const storeId = isRestored ? null : plan.storeId;
  const where = { fileSystem, source: source.location, folder, replaces, storeId };
  let place: BackupFolder | null = null;
  try {
    place = await BackupFolder.take(where, ports.files);
    const own = replaces ? target : withDevicesIn(place.store, target);
    const copy = new Copy(ports, place.store, own, plan.pace);
    const progress = await copy.write(source, plan);
    copied();
    await copy.verify(progress);
    // A backup takes no writes, so it needs no space for them.
    if (plan.isBackup) releaseReserve(fileSystem, place.store, Number.POSITIVE_INFINITY);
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
    return progress;
  } catch (error) {
    const failure = systemFailure(`The copy to ${folder}`, error);
    const work = workFolderFor(where);
    if (fileSystem.stat(work) === null) throw failure;
    throw unfinished(failure, fileSystem, folder, work);
  } finally {
    await place?.release();
  }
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
    this.version = store.acquireForBackup?.() ?? store.acquireSnapshot();
    this.#pin = store.pins.grant({ kind: 'backup' }, async () => undefined);
  }

  /** Call once, after the last read. */
  release(): void {
    if (this.#pin.close()) this.#store.releaseSnapshot(this.version);
  }
}

/** The store that is being written. */
class Copy {
  readonly #ports: BackupPorts;
  readonly #folder: string;
  readonly #target: BackupTarget;
  readonly #pace: Pace;
  readonly #kernel: Kernel;
  readonly #digest: EntryDigest;

  constructor(ports: BackupPorts, folder: string, target: BackupTarget, pace: Pace) {
    this.#ports = ports;
    this.#folder = folder;
    this.#target = target;
    this.#pace = pace;
    this.#kernel = loadKernel({ force: validateOptions(folder, target.options).kernel }).kernel;
    this.#digest = new EntryDigest(this.#kernel);
  }

  write(whole: RestoreSource, { onLost, isBackup, storeId }: CopyPlan): Promise<MirrorProgress> {
    return this.#opened(async (target, copied) => {
      const isCopied = async (key: Uint8Array, value: BlobReference): Promise<boolean> => {
        const cursor = target.iterate({ gte: key, lte: key });
        const [entry] = await cursor.nextv(1).finally(() => cursor.close());
        return isCopyOf(value, entry?.[1], { target, copied });
      };
      const source = onLost === undefined ? whole : withoutLost(whole, onLost, isCopied);
      await this.#refuseOthersWrites(target, copied);
      const sourceFloor = await source.floorRecord();
      // After a restored store, its original may still back up here.
      const keepsName = sourceFloor !== undefined && copied.storeId !== null;
      if (storeId !== null && !keepsName) copied.nameStore(storeId);
      await copied.complete(null);
      const own = { record: await target.get(versionFloorKey), splits: false };
      const floor = floorAbove(sourceFloor, own, this.#ports.clock.wallMs());
      await writeVersionFloor(target, floor);
      const counts = { entries: 0, bytes: 0, written: 0, deleted: 0 };
      const writeBatch: WriteBatch = (operations) => target.write(operations);
      const requireSpace = () => this.#requireSpace();
      const tables = await target.directTables?.();
      await new Mirror({
        source,
        target,
        range: dataRange,
        counts,
        ...this.#pace.in('copy'),
        readsWhole: this.#target.options.replicas !== undefined,
        copy: { copied, digest: this.#digest },
        writeBatch,
        tables: tables && new TableWriter({ tables, writeBatch, requireSpace }),
      }).run();
      // An interrupted call may have written tables, too.
      const mayLogLackEntries = tables !== undefined || own.record !== undefined;
      if (isBackup || mayLogLackEntries) await target.dropHistory?.();
      return counts;
    });
  }

  /** Reads every byte of the copy: small values against the digest, large ones by a scrub. */
  verify(written: MirrorProgress): Promise<void> {
    return this.#opened(async (target, copied) => {
      const { pace, onProgress } = this.#pace.in('verify');
      const progress = { ...written, entries: 0, bytes: 0 };
      const digest = new EntryDigest(this.#kernel);
      await readBack({ target, copied }, digest, ({ entries, bytes }) => {
        progress.entries += entries;
        progress.bytes += bytes;
        onProgress(progress);
        return pace(bytes);
      });
      if (!digest.equals(this.#digest)) {
        const message = 'What was written to the copy is not what is read from it. Check the disk.';
        throw new ThemisError('THEMIS_STATE_CORRUPT', message);
      }
      await scrubLarge(target);
      await this.#target.beforeFinish?.(target);
      await copied.complete((await target.status()).committedIndex);
    });
  }

  /** Keeps the space that compactions need: the source may be on the same disk. */
  #requireSpace(): void {
    const space = spaceOf(this.#ports.fileSystem, this.#folder);
    if (space === null || space.freeBytes >= stateSpaceOf(space)) return;
    throw new ThemisError('THEMIS_DISK_FULL', diskIsFull(this.#target.folder));
  }

  /** Refuses to replace an earlier backup that a program has opened and written to. */
  async #refuseOthersWrites(target: PublicStore, { completeAt }: CopiedValues): Promise<void> {
    if (completeAt === null || !(await isWritten(target, completeAt))) return;
    const { folder } = this.#target;
    const message =
      `${folder} was written to after it was backed up to. Choose another folder: those writes ` +
      `may exist only there. This call has begun a copy; ${givingUp(folder, 'to free its space')}.`;
    throw new ThemisError('THEMIS_FOLDER_INVALID', message);
  }

  async #opened<T>(work: (store: PublicStore, copied: CopiedValues) => Promise<T>): Promise<T> {
    const { openStore, files } = this.#ports;
    const given = { ...this.#target.options, createIfMissing: true, errorIfExists: false };
    const use = { keepsExpired: true, writesCopy: true };
    const store = await openStore(validateOptions(this.#folder, given), use).catch((error) => {
      throw asDamagedTarget(error, this.#target.folder);
    });
    try {
      return await work(store, await CopiedValues.open(files, this.#folder));
    } finally {
      await store.close();
    }
  }
}

/** Whether user data was written after this version. Deletions by expiry do not count. */
async function isWritten(store: PublicStore, version: number): Promise<boolean> {
  const feed = await store.changes({});
  let place: FeedPosition = { after: version, position: null };
  try {
    while (place.after < feed.version) {
      const page = await feed.read(place, {});
      for (const { changes } of commitsOf(page)) {
        if (changes.some(({ kind, key }) => kind !== 'expire' && belongsToData(key))) return true;
      }
      place = { after: page.upTo, position: page.position };
    }
    return false;
  } catch (error) {
    // The log was truncated, so there were many writes.
    if (isThemisError(error, 'THEMIS_REVISION_COMPACTED')) return true;
    throw error;
  }
}

/** Throws when a large value is lost; repairs those that are only degraded. */
async function scrubLarge(store: PublicStore): Promise<void> {
  if (!store.blobs.inUse) return;
  const { success, errorMessage } = await store.blobs.repair({ kind: 'scrub' }, () => undefined);
  if (success) return;
  throw new ThemisError('THEMIS_BLOB_LOST', `Large values cannot be read back: ${errorMessage}`);
}

const damageCodes: readonly string[] = [
  'THEMIS_SUPERBLOCK_CORRUPT',
  'THEMIS_LOG_CORRUPT',
  'THEMIS_LOG_UNKNOWN',
  'THEMIS_SNAPSHOT_CORRUPT',
  'THEMIS_STATE_CORRUPT',
];

/** The advice for a damaged store would be taken to mean the source. */
function asDamagedTarget(error: unknown, folder: string): unknown {
  if (!isThemisError(error) || !damageCodes.includes(error.code)) return error;
  const message =
    `The copy at ${folder} is damaged (${error.code}); the source needs no repair. Check that ` +
    `disk, and choose a new folder; ${givingUp(folder, 'to free the space of this attempt')}.`;
  return new ThemisError('THEMIS_FOLDER_INVALID', message);
}

function diskIsFull(folder: string): string {
  return `The disk of ${folder} is full; make room on it.`;
}

/** Appends advice on how to continue or abandon the copy. */
function unfinished(error: unknown, fileSystem: FileSystem, folder: string, work: string): unknown {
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
  return new ThemisError(error.code, `${message} ${next}`, cause);
}
