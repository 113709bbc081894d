/**
 * The folder in which a copy of a store is written, and its rename when the copy is complete.
 *
 *   <folder>                        the complete copy, never a partial one
 *   <folder>.themis-new/lock        held by the running call
 *   <folder>.themis-new/store       the copy in progress; the next call continues it
 *   <folder>.themis-new/rewritten   a compact copy of `store`, until it replaces that
 *   <folder>.themis-new/earlier     the previous copy, while the two are swapped
 *
 * A restore keeps a folder that exists: it may be a mount point, and has its owner. The work folder
 * is then `<folder>/.themis-new`, and the entries of the complete copy move up one by one.
 */
import { basename, dirname } from 'node:path';
import { MiB, ThemisError } from '../../runtime/base/index.ts';
import { isUrl, limits } from '../../runtime/config/index.ts';
import {
  copyFolder,
  deletedPathIn,
  type FileSystem,
  isIgnoredName,
  isWindows,
  isWithin,
  makeFolder,
  removeFolder,
  unlessRefused,
} from '../../runtime/io/index.ts';
import {
  acquireFolderLock,
  completesStore,
  type FolderLock,
  isBeingFilled,
  isNameOfData,
  workFolderOf,
  workName,
} from '../core/index.ts';
import { backupName, CopiedValues } from './copied-values.ts';
import type { BackupPorts } from './copy.ts';
import { type Lineage, relationOf } from './lineage.ts';
import { whyOriginalKeeps } from './original-store.ts';

export interface BackupFolderOptions {
  readonly fileSystem: FileSystem;
  /** The folder of the source store; the copy must not be inside it. */
  readonly source: string;
  readonly folder: string;
  /** Whether an earlier backup is replaced; otherwise the folder must be new or empty. */
  readonly replaces: boolean;
  /** If given, a backup that is replaced must be a past state of this lineage. */
  readonly lineage?: Lineage | undefined;
}

export class BackupFolder {
  readonly store: string;
  /** The next call removes it. */
  readonly rewritten: string;
  /**
   * `store` begins empty, as a copy of the earlier backup, or as the `leftover` of an interrupted
   * call while the folder has no backup.
   */
  start: 'empty' | 'earlier' | 'leftover' = 'empty';
  readonly #options: BackupFolderOptions;
  readonly #ports: BackupPorts;
  readonly #work: string;
  readonly #isInPlace: boolean;
  readonly #earlier: string;
  readonly #locks: FolderLock[] = [];

  private constructor(options: BackupFolderOptions, ports: BackupPorts) {
    this.#options = options;
    this.#ports = ports;
    this.#work = workFolderFor(options);
    this.#isInPlace = dirname(this.#work) === options.folder;
    this.store = `${this.#work}/store`;
    this.rewritten = `${this.#work}/rewritten`;
    this.#earlier = `${this.#work}/earlier`;
  }

  /**
   * Throws THEMIS_FOLDER_INVALID for an unsuitable folder, before anything is written, and
   * LEVEL_LOCKED while another call works there or the backup is open.
   */
  static async take(options: BackupFolderOptions, ports: BackupPorts): Promise<BackupFolder> {
    checkFolder(options);
    await refuseOtherLineage(options, ports);
    const place = new BackupFolder(options, ports);
    try {
      await place.#take();
      return place;
    } catch (error) {
      await place.release();
      throw error;
    }
  }

  /** Replaces `store`. After a crash between the renames, the next call starts from the backup. */
  async adoptRewritten(): Promise<void> {
    const { fileSystem } = this.#options;
    const replaced = `${this.#work}/copying`;
    await removeFolder(replaced);
    fileSystem.rename(this.store, replaced);
    fileSystem.rename(this.rewritten, this.store);
    await this.#ports.files.syncDirectory(this.#work);
    await removeFolder(replaced);
  }

  /** The next call begins with an empty copy. */
  async discardStore(): Promise<void> {
    const discarded = `${this.#work}/copying`;
    await removeFolder(discarded);
    this.#options.fileSystem.rename(this.store, discarded);
    await removeFolder(discarded);
  }

  /** Renames the complete copy, and removes the previous one. */
  async finish(): Promise<void> {
    const { fileSystem, folder } = this.#options;
    if (this.#isInPlace) return this.#moveUp();
    // Windows renames no folder with an open file, so the rename itself excludes other users.
    if (isWindows) for (const lock of this.#locks.splice(1)) await lock.release();
    if (fileSystem.stat(folder) !== null) fileSystem.rename(folder, this.#earlier);
    fileSystem.rename(this.store, folder);
    await this.#ports.files.syncDirectory(dirname(folder));
    if (fileSystem.stat(this.#earlier) !== null) await this.#removeEarlier();
    await this.#removeWork();
  }

  async release(): Promise<void> {
    for (const lock of this.#locks.splice(0)) await lock.release();
  }

  async #take(): Promise<void> {
    const { fileSystem, folder } = this.#options;
    makeFolder(fileSystem, this.#work);
    this.#locks.push(await acquireFolderLock(this.#work));
    // Another call may have finished meanwhile.
    checkFolder(this.#options);
    if (this.#isInPlace) return this.#takeBack();
    await removeFolder(this.rewritten);
    if (fileSystem.stat(this.#earlier) !== null) {
      if (fileSystem.stat(folder) === null) fileSystem.rename(this.#earlier, folder);
      else await this.#removeEarlier();
    }
    if (fileSystem.stat(this.store) !== null) this.start = 'leftover';
    if (fileSystem.stat(`${folder}/${backupName}`) === null) return;
    this.#locks.push(await acquireFolderLock(folder));
    await refuseOtherLineage(this.#options, this.#ports);
    this.start = 'earlier';
    if (fileSystem.stat(`${this.store}/${backupName}`) === null) await this.#copyEarlier();
  }

  /** The folder is an unfinished copy until the last rename, and a store from then on. */
  async #moveUp(): Promise<void> {
    const { fileSystem, folder } = this.#options;
    const [stray] = this.#entries();
    if (stray !== undefined) throw invalid(folder, `has got "${stray}" during the restore`);
    const names = fileSystem.list(this.store);
    const early = names.filter((name) => !completesStore(name));
    for (const group of [early, names.filter(completesStore)]) {
      for (const name of group) fileSystem.rename(`${this.store}/${name}`, `${folder}/${name}`);
      await this.#ports.files.syncDirectory(folder);
    }
    await this.#removeWork();
  }

  async #removeWork(): Promise<void> {
    if (!isWindows) return removeFolder(this.#work);
    await this.release();
    const deleted = deletedPathIn(dirname(this.#work));
    // Refused if the next call has taken the lock already.
    unlessRefused(() => this.#options.fileSystem.rename(this.#work, deleted), 'EPERM');
    await removeFolder(deleted);
  }

  /** Undoes an interrupted `#moveUp`. */
  async #takeBack(): Promise<void> {
    const { fileSystem, folder } = this.#options;
    const isCutOff = fileSystem.stat(this.store) !== null;
    for (const name of this.#entries()) {
      const isOwn = isCutOff && fileSystem.stat(`${this.store}/${name}`) === null;
      if (!isOwn) throw invalid(folder, `is not empty: it has "${name}"`);
      fileSystem.rename(`${folder}/${name}`, `${this.store}/${name}`);
      await this.#ports.files.syncDirectory(this.store);
    }
  }

  #entries(): string[] {
    const { fileSystem, folder } = this.#options;
    return fileSystem.list(folder).filter((name) => name !== workName && !isIgnoredName(name));
  }

  /** Moves the user's own files to the complete copy first. */
  async #removeEarlier(): Promise<void> {
    const { fileSystem, folder } = this.#options;
    const taken = new Set(fileSystem.list(folder));
    for (const name of fileSystem.list(this.#earlier)) {
      if (isOfBackup(name) || taken.has(name)) continue;
      fileSystem.rename(`${this.#earlier}/${name}`, `${folder}/${name}`);
    }
    await this.#ports.files.syncDirectory(folder);
    await removeFolder(this.#earlier);
  }

  /** Reuses the data of the earlier backup instead of reading it from the store. */
  async #copyEarlier(): Promise<void> {
    const copying = `${this.#work}/copying`;
    await removeFolder(copying);
    await removeFolder(this.store);
    await copyFolder(this.#options.folder, copying, isNeverChanged, gapBytesOf, isOfBackup);
    this.#options.fileSystem.rename(copying, this.store);
  }
}

/** A copy that was begun beside its folder is continued there. */
export function workFolderFor({ fileSystem, folder, replaces }: BackupFolderOptions): string {
  const beside = workFolderOf(folder);
  if (replaces || fileSystem.stat(folder)?.kind !== 'directory') return beside;
  const inside = `${folder}/${workName}`;
  const isBegunBeside = fileSystem.stat(inside) === null && fileSystem.stat(beside) !== null;
  return isBegunBeside ? beside : inside;
}

/** Throws THEMIS_FOLDER_INVALID, before the URL is taken for a path. */
export function refuseUrl(folder: string): void {
  if (!isUrl(folder)) return;
  const advice = 'For S3 give the store an archive, which themis restore reads.';
  const message = `${folder} is a URL, and a backup is a folder. ${advice}`;
  throw new ThemisError('THEMIS_FOLDER_INVALID', message);
}

function isOfBackup(name: string): boolean {
  return isNameOfData(name) || name === backupName || name === 'lock';
}

/** LevelDB writes its tables once, and removes them. */
function isNeverChanged(name: string): boolean {
  return name.endsWith('.ldb');
}

/**
 * The longest run of zeros within the used part of a file; the copy of the file stops after a
 * longer one. In a volume, every fragment begins with a header. If the copy misses a value all the
 * same, the backup reads it from the store again.
 */
function gapBytesOf(name: string): number {
  return name.endsWith('.volume') ? limits.fragmentBytesMax + MiB : Infinity;
}

/** Throws THEMIS_FOLDER_INVALID. */
export function checkFolder({ fileSystem, source, folder, replaces }: BackupFolderOptions): void {
  if (isWithin(source, folder)) throw invalid(folder, `is in the folder of the store, ${source}`);
  if (isWithin(folder, source)) throw invalid(folder, `holds the store, ${source}`);
  const parent = dirname(folder);
  if (fileSystem.stat(parent)?.kind !== 'directory') {
    throw invalid(folder, 'lies in a folder that does not exist');
  }
  const found = fileSystem.stat(folder);
  if (found === null) {
    if (!fileSystem.list(parent).includes(basename(folder))) return;
    throw invalid(folder, 'is a link that leads nowhere, perhaps to a drive that is not mounted');
  }
  if (found.kind !== 'directory') throw invalid(folder, 'is not a folder');
  if (replaces && fileSystem.space(folder).fileSystemId !== fileSystem.space(parent).fileSystemId) {
    throw invalid(folder, 'is a drive of its own; a folder on the drive will do');
  }
  const names = fileSystem.list(folder);
  if (!replaces && isBeingFilled(names)) return;
  const first = names.find((name) => !isIgnoredName(name));
  if (first === undefined) return;
  if (!replaces) throw invalid(folder, `is not empty: it has "${first}"`);
  if (fileSystem.stat(`${folder}/${backupName}`) !== null) return;
  throw invalid(folder, `has "${first}", and is no backup`);
}

/** A wrong path, a stale or restored store, or a loss must not cost the only copy of a key. */
async function refuseOtherLineage(
  { source, folder, replaces, lineage }: BackupFolderOptions,
  ports: BackupPorts,
): Promise<void> {
  if (!replaces || lineage === undefined) return;
  const found = await CopiedValues.find(ports.files, folder);
  if (found === null) return;
  const earlier = found.lineage;
  const relation = relationOf(earlier, lineage);
  if (relation === 'past') {
    if (found.source === null) return;
    const writer = { folder: found.source, lineage: earlier };
    const why = await whyOriginalKeeps(ports, writer, { folder: source, lineage });
    if (why === null) return;
    const ifHeir =
      'If this store has replaced it, stop it, and delete it or move it to another parent';
    throw invalid(folder, `holds the backup of ${found.source}, and ${why}. ${ifHeir}`);
  }
  if (relation === 'unrelated') {
    const [other, own] = [earlier.stores[0]?.id, lineage.stores[0]?.id];
    throw invalid(folder, `holds the backup of the store ${other}, and this is the store ${own}`);
  }
  const what =
    relation === 'other loss' && lineage.loss !== null
      ? 'data that this store has lost, or that its restore left out'
      : 'writes that this store lacks: it is an older copy, was restored from an earlier point, ' +
        `or has written in over ${limits.runsMax} opens since that backup`;
  const advice = 'Keep that backup, and back up into a new folder.';
  const message = `${folder} may have the last copy of ${what}. ${advice}`;
  throw new ThemisError('THEMIS_FOLDER_INVALID', message);
}

function invalid(folder: string, what: string): ThemisError {
  const advice = 'Choose a new or an empty folder.';
  return new ThemisError('THEMIS_FOLDER_INVALID', `${folder} ${what}. ${advice}`);
}
