/** Keeps the files that root writes usable for the user who owns their folder. */
import { constants, statSync } from 'node:fs';
import { type FileHandle, open, readdir, stat } from 'node:fs/promises';
import { unlessRefused, unlessRejected } from '../system-failure.ts';
import { withHandle } from './background-files-node.ts';
import { isIgnoredName } from './ignored-names.ts';

export interface FileOwner {
  readonly uid: number;
  readonly gid: number;
}

/** Null unless this process is root, and the path belongs to another user. */
export async function otherOwnerOf(path: string): Promise<FileOwner | null> {
  if (process.geteuid?.() !== 0) return null;
  const owner = await stat(path);
  return owner.uid === 0 ? null : owner;
}

/** The id of the user who owns a file; null for the user of this process, and without access. */
export function otherUserOf(path: string): number | null {
  const uid = unlessRefused(() => statSync(path).uid);
  return uid === (process.geteuid?.() ?? uid) ? null : uid;
}

/** Gives root's files below a folder to the folder's owner. Follows no link below the folder. */
export async function giveToOwner(folder: string): Promise<void> {
  const owner = await otherOwnerOf(folder);
  if (owner === null) return;
  await withHandle(open(folder, 'r'), async (handle) => {
    await giveEntries(handle, folder, owner);
    await handle.sync();
  });
}

async function giveEntries(folder: FileHandle, path: string, owner: FileOwner): Promise<void> {
  // Unlike its path, an open folder cannot be replaced by a link meanwhile.
  const pinned = process.platform === 'linux' ? `/proc/self/fd/${folder.fd}` : path;
  for (const entry of await readdir(pinned, { withFileTypes: true })) {
    if (isIgnoredName(entry.name) || !(entry.isFile() || entry.isDirectory())) continue;
    const child = `${pinned}/${entry.name}`;
    await giveEntry(child, owner, (handle) => giveEntries(handle, child, owner));
  }
}

/** Gives one file or folder of root away. For a folder, `inFolder` runs first. */
export async function giveEntry(
  path: string,
  { uid, gid }: FileOwner,
  inFolder?: (handle: FileHandle) => Promise<void>,
): Promise<void> {
  const flags = constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK;
  const given = withHandle(open(path, flags), async (handle) => {
    const found = await handle.stat();
    if (found.isDirectory()) await inFolder?.(handle);
    if (found.uid === 0) await handle.chown(uid, gid);
  });
  // A running store removes files. NFS and containers may deny root the change.
  await unlessRejected(given, 'ENOENT', 'EPERM', 'EINVAL');
}
