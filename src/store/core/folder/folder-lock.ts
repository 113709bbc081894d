/**
 * An exclusive lock on a folder across processes, through its file `lock/LOCK`.
 *
 *   lock                          where                           lost by
 *   on the open file              macOS; Linux with the addon     release only
 *   LevelDB's, a record lock      elsewhere                       any close of LOCK in the process
 *   claim of the folder           beside LevelDB's, on Linux      release only
 *
 * The first two exclude each other, with and without the addon. LevelDB creates files beside
 * LOCK before it locks. If such files exist, their process may have lost its record lock and still
 * hold its claim. So the claim is taken first, and then the files are removed.
 *
 * LOCK itself is never removed: a lock on a removed file excludes no other process. Operators do
 * remove it, so on Linux a holder also claims the folder above `lock`, and nobody creates LOCK
 * while that is claimed. An existing LOCK decides alone: any user can make a claim, and a fork
 * prolongs one.
 */
import type { ClassicLevel } from 'classic-level';
import {
  codeOf,
  type ErrorHints,
  isThemisError,
  messageOf,
  must,
  ThemisError,
} from '../../../runtime/base/index.ts';
import {
  claimFolder,
  hasOtherName,
  isLockedHere,
  lockFile,
  nodeFileSystem,
  type ReleaseClaim,
  unlessRefused,
  unlessRejected,
} from '../../../runtime/io/index.ts';
import { loadFileLock } from '../../../runtime/kernel/index.ts';
import { classicLevel } from '../../../storage/state/index.ts';
import { levelFault } from '../../../storage/tables/index.ts';

export interface FolderLock {
  release(): Promise<void>;
}

/**
 * Locks an existing folder of a store or device. `kernel` is the forced kernel, if any: some do not
 * load the addon. Throws LEVEL_LOCKED at once when another process or another handle of this one
 * holds the lock, and THEMIS_IO when the folder cannot be locked at all.
 */
export async function acquireFolderLock(directory: string, kernel?: string): Promise<FolderLock> {
  const path = `${directory}/lock`;
  try {
    const lock = await takeClaimed(directory, kernel);
    if (lock !== null) return withUse(directory, lock);
  } catch (error) {
    if (isThemisError(error)) throw error;
    throw unlockable(path, messageOf(error), levelFault(error).hints, error);
  }
  throw inUse(directory);
}

/**
 * A shared lock that excludes writers; it does nothing on systems without such locks. Throws
 * LEVEL_LOCKED and system errors.
 */
export function acquireReadLock(directory: string, kernel?: string): FolderLock {
  const file = lockFileIn(directory);
  const nothing: FolderLock = { release: async () => undefined };
  if (nodeFileSystem().stat(file) === null) return nothing;
  const lock = isLockedHere(file) ? null : lockFile(file, loadFileLock(kernel), 'read');
  if (lock === null || lock.kind === 'in-use') throw inUse(directory);
  return lock.kind === 'locked' ? { release: async () => lock.release() } : nothing;
}

/**
 * Completes a read lock where that notices no writer: on Linux without the addon, and after LOCK
 * was removed. It may write to the folder `lock`. Throws LEVEL_LOCKED.
 */
export async function excludeWriters(directory: string, kernel?: string): Promise<FolderLock> {
  const nothing: FolderLock = { release: async () => undefined };
  const hasReadLocks = process.platform !== 'linux' || loadFileLock(kernel) !== null;
  if (hasReadLocks && unlessRefused(() => nodeFileSystem().stat(lockFileIn(directory))))
    return nothing;
  // A read-only disk cannot be locked.
  const probe = await unlessRejected(acquireFolderLock(directory, kernel), 'THEMIS_IO');
  await probe?.release();
  if (probe === null || hasReadLocks) return nothing;
  // The probe has left LevelDB's files, so every writer needs this claim.
  const release = await claimFolder(`${directory}/lock`);
  if (release === null) throw inUse(directory);
  return { release };
}

/**
 * Marks the folder as used by a command, before that takes a lock; a program then waits for the
 * lock. Null if a command has marked it already.
 */
export function claimForCommand(directory: string): Promise<ReleaseClaim | null> {
  const nothing = async (): Promise<void> => undefined;
  return claimFolder(directory, 'themis-command').catch((error: unknown) => {
    // The folder does not exist yet, or the open will report why it cannot be read.
    if (codeOf(error) === undefined) throw error;
    return nothing;
  });
}

function inUse(directory: string): ThemisError {
  const isLinked = unlessRefused(() => hasOtherName(nodeFileSystem(), lockFileIn(directory)));
  const advice = isLinked
    ? 'Close it there first. It shares its lock with a copy by hard links, which may be the open one.'
    : 'Close it there first, or use that handle.';
  const what = 'is open already, in another process or by another handle of this one';
  return new ThemisError('LEVEL_LOCKED', `${directory} ${what}. ${advice}`);
}

interface LockedUse {
  end: () => void;
}

/** By folder, for its newest lock: a folder that was removed and recreated may have two locks. */
const uses = new Map<string, LockedUse>();

/** Calls `end` before this process unlocks the folder. */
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

export function lockFileIn(directory: string): string {
  return `${directory}/lock/LOCK`;
}

/** Null if the folder is locked already, even if the holder's LOCK was removed. */
async function takeClaimed(directory: string, kernel?: string): Promise<FolderLock | null> {
  const unclaim = await claimFolder(directory);
  let lock: FolderLock | null = null;
  try {
    if (unclaim === null && nodeFileSystem().stat(lockFileIn(directory)) === null) return null;
    unlessRefused(() => nodeFileSystem().makeDirectory(`${directory}/lock`), 'EEXIST');
    lock = await take(`${directory}/lock`, kernel);
  } finally {
    if (lock === null) await unclaim?.();
  }
  if (lock === null) return null;
  const { release } = lock;
  // The claim ends first, so that the next holder gets it.
  return { release: async () => void (await Promise.all([unclaim?.(), release()])) };
}

/** Null if the folder is locked already. */
async function take(path: string, kernel: string | undefined): Promise<FolderLock | null> {
  const file = `${path}/LOCK`;
  // Checked first: opening and closing LOCK would drop the record lock of this process.
  if (remainsOfLevel(path).length > 0 && isLockedHere(file)) return null;
  const lock = lockFile(file, loadFileLock(kernel));
  switch (lock.kind) {
    case 'in-use':
      return null;
    case 'refused':
      throw unlockable(path, lock.code, { errno: lock.code });
    case 'unsupported':
      return takeByLevel(path);
    case 'locked':
      if (await retireLevel(path)) return { release: async () => lock.release() };
      lock.release();
      return null;
  }
}

/** Removes LevelDB's files; returns false while a holder that relies on them is running. */
async function retireLevel(path: string): Promise<boolean> {
  if (remainsOfLevel(path).length === 0) return true;
  const release = await claimFolder(path);
  if (release === null) return false;
  removeLevel(path);
  await release();
  return true;
}

/** Claims first, so that a process that finds LevelDB's files also finds the claim. */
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
    if (levelFault(error).kind === 'locked') return null;
    throw error;
  }
}

/**
 * Opens the database, or recreates a damaged one: LevelDB got LOCK, so no other process uses it.
 */
async function openOrReplace(path: string): Promise<ClassicLevel> {
  // Outside of the `try`: a package that fails to load is no damaged database.
  const Level = classicLevel();
  try {
    return await openLock(Level, path);
  } catch (error) {
    if (codeOf(error) === 'LEVEL_LOCKED') throw error;
  }
  removeLevel(path);
  return openLock(Level, path);
}

/** Opens the database; throws LevelDB's own error, without abstract-level's wrapping. */
async function openLock(Level: typeof ClassicLevel, path: string): Promise<ClassicLevel> {
  const level = new Level(path, { compression: false, cacheSize: 0 });
  try {
    await level.open();
  } catch (error) {
    throw error instanceof Error && error.cause !== undefined ? error.cause : error;
  }
  return level;
}

/** The names of LevelDB's files, except LOCK. Other files in the folder are never removed. */
const levelNames = /^(CURRENT|LOG|LOG\.old|MANIFEST-\d{6,}|\d{6,}\.(log|ldb|sst|dbtmp))$/;

function remainsOfLevel(path: string): string[] {
  return nodeFileSystem()
    .list(path)
    .filter((name) => levelNames.test(name));
}

function removeLevel(path: string): void {
  for (const name of remainsOfLevel(path)) nodeFileSystem().unlink(`${path}/${name}`);
}

function unlockable(path: string, why: string, hints: ErrorHints, cause?: unknown): ThemisError {
  const advice =
    hints.errno === 'ENOLCK'
      ? 'A store needs file locks: mount the disk with them, or choose another one.'
      : 'Check the permissions of the folder and the disk.';
  return new ThemisError('THEMIS_IO', `${path} cannot be locked: ${why}. ${advice}`, cause, hints);
}
