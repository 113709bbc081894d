/**
 * Lists, verifies and prunes the folder of snapshots.
 *
 *   <dir>/snapshots/<16 hex digits of index>.snapshot
 *   <dir>/snapshots/<...>.snapshot.partial     one being written, or the leftover of a crash
 *   <dir>/aside/<16 hex digits>.snapshot[.n]   a damaged one, kept for inspection
 *
 * A damaged snapshot is never deleted and never treated as absent: it is moved aside, and reported.
 * Names that are none of these are left alone.
 */
import { codeOf, messageOf } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { type FileSystem, makeSyncedFolder, moveAside, withFile } from '../../runtime/io/index.ts';
import type { Kernel } from '../../runtime/kernel/index.ts';
import type { Identity } from './identity.ts';
import { type SnapshotManifest, snapshotIndex, snapshotName } from './snapshot-file.ts';
import { openSnapshot, verifySnapshot } from './snapshot-reader.ts';
import { partialSuffix } from './snapshot-writer.ts';

export interface SnapshotFile {
  readonly path: string;
  readonly manifest: SnapshotManifest;
}

export interface SnapshotSetAside {
  /** Its path after being moved aside. */
  readonly path: string;
  readonly why: string;
}

export interface SnapshotList {
  /** Newest first. */
  readonly valid: readonly SnapshotFile[];
  readonly setAside: readonly SnapshotSetAside[];
}

export interface ListOptions {
  /** `full` reads every byte of every snapshot; `ends` headers, footers and sizes. */
  readonly verify?: 'full' | 'ends';
  /** The expected owner of the snapshots. */
  readonly identity?: Identity;
}

/** Path of the snapshot of `index` in the data folder `dir`. */
export function snapshotPath(dir: string, index: number): string {
  return `${folderOf(dir)}/${snapshotName(index)}`;
}

/**
 * Adopts a complete snapshot from a peer: syncs it under its partial name, checks its header and
 * footer (throws like openSnapshot), and only then renames it.
 */
export function adoptSnapshot(
  fs: FileSystem,
  dir: string,
  index: number,
  kernel: Kernel,
  identity: Identity,
): void {
  const path = snapshotPath(dir, index);
  const partial = path + partialSuffix;
  withFile(fs, partial, { access: 'read-write' }, (file) => {
    file.sync();
  });
  openSnapshot(fs, partial, kernel, identity);
  fs.rename(partial, path);
  fs.syncDirectory(folderOf(dir));
}

/**
 * Creates the folder when it is absent, and removes partial files left by a crash. To be called
 * once at open, when nothing is writing a snapshot. Returns how many leftovers it removed.
 */
export function prepareSnapshots(fs: FileSystem, dir: string): number {
  const folder = folderOf(dir);
  makeSyncedFolder(fs, folder);
  const leftovers = fs.list(folder).filter(isPartial);
  for (const name of leftovers) fs.unlink(`${folder}/${name}`);
  if (leftovers.length > 0) fs.syncDirectory(folder);
  return leftovers.length;
}

/**
 * Checks all snapshots and moves damaged ones aside. A file of a newer format or another cluster
 * is no damage: it throws THEMIS_FORMAT_NEWER or THEMIS_FOLDER_FOREIGN. Throws the system's errors.
 */
export function listSnapshots(
  fs: FileSystem,
  dir: string,
  kernel: Kernel,
  { verify = 'full', identity }: ListOptions = {},
): SnapshotList {
  const folder = folderOf(dir);
  const valid: SnapshotFile[] = [];
  const setAside: SnapshotSetAside[] = [];
  // A copy through object storage has no empty folders, and a read-only open makes none.
  for (const name of fs.stat(folder) === null ? [] : fs.list(folder).reverse()) {
    if (snapshotIndex(name) === null) continue;
    const path = `${folder}/${name}`;
    try {
      const file = [fs, path, kernel, identity] as const;
      const manifest = verify === 'full' ? verifySnapshot(...file) : openSnapshot(...file).manifest;
      valid.push({ path, manifest });
    } catch (error) {
      if (codeOf(error) !== 'THEMIS_SNAPSHOT_CORRUPT') throw error;
      setAside.push({ path: setSnapshotAside(fs, dir, path), why: messageOf(error) });
    }
  }
  return { valid, setAside };
}

/** Moves a damaged snapshot to `<dir>/aside/`, durably, under a name that is free there. */
export function setSnapshotAside(fs: FileSystem, dir: string, path: string): string {
  const aside = `${dir}/aside`;
  makeSyncedFolder(fs, aside);
  const name = path.slice(path.lastIndexOf('/') + 1);
  let target = `${aside}/${name}`;
  for (let i = 1; fs.stat(target) !== null; i++) target = `${aside}/${name}.${i}`;
  moveAside(fs, path, target);
  fs.syncDirectory(aside);
  fs.syncDirectory(folderOf(dir));
  return target;
}

/**
 * Removes all but the newest `keep` of `valid`, as listSnapshots returned it (perhaps with a new
 * snapshot in front); returns the rest. Damaged snapshots are not in `valid` and do not count.
 */
export function pruneSnapshots(
  fs: FileSystem,
  dir: string,
  valid: readonly SnapshotFile[],
  keep: number = limits.snapshotsKept,
): readonly SnapshotFile[] {
  const sorted = valid.toSorted((a, b) => b.manifest.index - a.manifest.index);
  // Oldest first: a crash in between leaves the newest.
  for (const old of sorted.slice(keep).reverse()) fs.unlink(old.path);
  if (sorted.length > keep) fs.syncDirectory(folderOf(dir));
  return sorted.slice(0, keep);
}

function isPartial(name: string): boolean {
  if (!name.endsWith(partialSuffix)) return false;
  return snapshotIndex(name.slice(0, -partialSuffix.length)) !== null;
}

function folderOf(dir: string): string {
  return `${dir}/snapshots`;
}
