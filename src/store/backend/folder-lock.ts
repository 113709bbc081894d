/**
 * One holder of a folder at a time, in all processes: an exclusive lock on its file `lock/LOCK`.
 *
 *   the lock                      where                           lost by
 *   of the open file              macOS; Linux with the addon     nothing but its release
 *   LevelDB's, a record lock      elsewhere; Themis 0.1.0         any close of LOCK in the process
 *   claim of the folder           beside LevelDB's, on Linux      nothing but its release
 *
 * The first two exclude each other, so versions do, too. LevelDB makes files beside LOCK before it
 * locks. Where there are some, a holder may be left that has only its claim: the claim is then
 * tried, and the files are removed.
 *
 * LOCK itself is never removed: a lock on a removed file excludes nobody.
 */
import { ClassicLevel } from 'classic-level';
import { codeOf, isThemisError, messageOf, must, ThemisError } from '../../base/index.js';
import { claimFolder, isLockedHere, lockFile, nodeFileSystem } from '../../io/index.js';
import { loadFileLock } from '../../kernel/index.js';

export interface FolderLock {
  /** Gives the folder back. */
  release(): Promise<void>;
}

/**
 * Takes a folder, of data or of a device, which exists. `kernel` is the forced one, if any: some
 * leave the addon alone. Throws LEVEL_LOCKED at once when another process or another handle of this
 * one has the folder, and THEMIS_IO when it cannot be locked at all.
 */
export async function acquireFolderLock(directory: string, kernel?: string): Promise<FolderLock> {
  const path = `${directory}/lock`;
  try {
    makeLockFolder(path);
    const lock = await take(path, kernel);
    if (lock !== null) return withUse(directory, lock);
  } catch (error) {
    if (isThemisError(error)) throw error;
    throw unlockable(path, messageOf(error), error);
  }
  throw inUse(directory);
}

/**
 * Keeps writers out of a folder that is only read; any number of readers may have it. Where the
 * system has no such lock, nothing does. Throws LEVEL_LOCKED, and the system's errors.
 */
export function acquireReadLock(directory: string, kernel?: string): FolderLock {
  const file = lockFileIn(directory);
  const nothing: FolderLock = { release: async () => undefined };
  if (nodeFileSystem().stat(file) === null) return nothing;
  const lock = isLockedHere(file) ? null : lockFile(file, loadFileLock(kernel), 'read');
  if (lock === null || lock.kind === 'in-use') throw inUse(directory);
  return lock.kind === 'locked' ? { release: async () => lock.release() } : nothing;
}

function inUse(directory: string): ThemisError {
  const advice = 'Close it there first, or use that handle.';
  const what = 'is open already, in another process or by another handle of this one';
  return new ThemisError('LEVEL_LOCKED', `${directory} ${what}. ${advice}`);
}

interface LockedUse {
  end: () => void;
}

/** Of the newest lock of each folder: one that was removed and made anew may have two. */
const uses = new Map<string, LockedUse>();

/** Calls `end` before this process gives a folder back that it has locked. */
export function useWhileLocked(directory: string, end: () => void): void {
  must(uses.get(directory), 'the folder is locked').end = end;
}

function withUse(directory: string, lock: FolderLock): FolderLock {
  const use: LockedUse = { end: () => undefined };
  uses.set(directory, use);
  return {
    release: () => {
      use.end();
      if (uses.get(directory) === use) uses.delete(directory);
      return lock.release();
    },
  };
}

/** The file whose lock decides. */
export function lockFileIn(directory: string): string {
  return `${directory}/lock/LOCK`;
}

function makeLockFolder(path: string): void {
  try {
    nodeFileSystem().makeDirectory(path);
  } catch (error) {
    if (codeOf(error) !== 'EEXIST') throw error;
  }
}

/** Null when another holder has it. */
async function take(path: string, kernel: string | undefined): Promise<FolderLock | null> {
  const file = `${path}/LOCK`;
  // Looked at first: opening and closing LOCK would drop the record lock of this process.
  if (remainsOfLevel(path).length > 0 && isLockedHere(file)) return null;
  const lock = lockFile(file, loadFileLock(kernel));
  switch (lock.kind) {
    case 'in-use':
      return null;
    case 'refused':
      throw unlockable(path, lock.code);
    case 'unsupported':
      return takeByLevel(path);
    case 'locked':
      if (await retireLevel(path)) return { release: async () => lock.release() };
      lock.release();
      return null;
  }
}

/** Removes what LevelDB made; false when a holder lives that relied on it. */
async function retireLevel(path: string): Promise<boolean> {
  if (remainsOfLevel(path).length === 0) return true;
  const release = await claimFolder(path);
  if (release === null) return false;
  removeLevel(path);
  await release();
  return true;
}

/** The claim comes first: whoever finds LevelDB's files finds the claim as well. */
async function takeByLevel(path: string): Promise<FolderLock | null> {
  const release = await claimFolder(path);
  if (release === null) return null;
  try {
    const level = await openOrReplace(path);
    return {
      release: async () => {
        await level.close();
        await release();
      },
    };
  } catch (error) {
    await release();
    if (isLevelInUse(error)) return null;
    throw error;
  }
}

/** Opens the database, anew when it is damaged: LevelDB came past LOCK, so nobody else uses it. */
async function openOrReplace(path: string): Promise<ClassicLevel> {
  try {
    return await hold(path);
  } catch (error) {
    if (codeOf(error) === 'LEVEL_LOCKED') throw error;
  }
  removeLevel(path);
  return hold(path);
}

/** Opens the database; its own error when that fails, without abstract-level's wrapping. */
async function hold(path: string): Promise<ClassicLevel> {
  const level = new ClassicLevel(path, { compression: false, cacheSize: 0 });
  try {
    await level.open();
  } catch (error) {
    throw error instanceof Error && error.cause !== undefined ? error.cause : error;
  }
  return level;
}

function remainsOfLevel(path: string): string[] {
  return nodeFileSystem()
    .list(path)
    .filter((name) => name !== 'LOCK');
}

function removeLevel(path: string): void {
  for (const name of remainsOfLevel(path)) nodeFileSystem().unlink(`${path}/${name}`);
}

/** LevelDB gives one code to every failure to lock. */
const noLocks = /No locks available|ENOLCK/;

function isLevelInUse(error: unknown): boolean {
  return codeOf(error) === 'LEVEL_LOCKED' && !noLocks.test(messageOf(error));
}

function unlockable(path: string, why: string, cause?: unknown): ThemisError {
  const advice = noLocks.test(why)
    ? 'A store needs file locks: mount the disk with them, or choose another one.'
    : 'Check the permissions of the folder and the disk.';
  return new ThemisError('THEMIS_IO', `${path} cannot be locked: ${why}. ${advice}`, cause);
}
