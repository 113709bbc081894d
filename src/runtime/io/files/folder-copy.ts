/** Copies and removes folders that are not in use, without blocking the event loop. */
import { constants } from 'node:fs';
import {
  copyFile,
  type FileHandle,
  link,
  lstat,
  mkdir,
  mkdtemp,
  open,
  readdir,
  rename,
  rm,
  stat,
  symlink,
} from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { harmless, KiB, MiB, messageOf, ThemisError } from '../../base/index.ts';
import { unlessRefused } from '../system-failure.ts';
import { syncDirectory, syncFile, withHandle } from './background-files-node.ts';
import { nodeFileSystem } from './file-system-node.ts';
import { giveEntry, otherOwnerOf } from './folder-owner.ts';
import { heldRetries, isWindows, withSlashes } from './windows-files.ts';

const readBytes = 1 * MiB;
const holeBytes = 64 * KiB;
const hole = Buffer.alloc(holeBytes);

/**
 * Copies a folder recursively; durable when it resolves. Immutable files become hard links; other
 * files share blocks where the file system can (btrfs, XFS). It follows symbolic links, so the copy
 * is self-contained. The copy is private to its owner.
 *
 * `gapBytesOf` gives the longest run of zeros that may precede more data in a file. `isCopied`
 * selects among the direct entries of `source`.
 */
export async function copyFolder(
  source: string,
  target: string,
  isNeverChanged: (name: string) => boolean,
  gapBytesOf: (name: string) => number = () => Infinity,
  isCopied: (name: string) => boolean = () => true,
): Promise<void> {
  await mkdir(target, { mode: 0o700 });
  for (const name of (await readdir(source)).filter(isCopied)) {
    const [from, to] = [join(source, name), join(target, name)];
    const found = await stat(from);
    // On Windows nobody can read a lock that is held.
    if (found.isSocket() || found.isFIFO() || (isWindows && name === 'LOCK')) continue;
    if (found.isDirectory()) {
      await copyFolder(from, to, isNeverChanged, gapBytesOf);
      continue;
    }
    const isOwn = !(await lstat(from)).isSymbolicLink();
    if (!isOwn || !isNeverChanged(name) || !(await isLinked(from, to))) {
      const sharing = copyFile(from, to, constants.COPYFILE_FICLONE_FORCE);
      await sharing.catch(() => copyData(from, to, gapBytesOf(name)));
      await syncFile(to);
    }
  }
  await syncDirectory(target);
}

/**
 * Copies a folder into an existing target, for inspection. Immutable files become links, and files
 * that `use` skips are left out. Windows allows only hard links, and those only within a drive.
 */
export async function shadowFolder(
  source: string,
  target: string,
  use: (name: string) => 'copy' | 'link' | 'skip',
): Promise<void> {
  for (const name of await readdir(source)) {
    const [from, to] = [join(source, name), join(target, name)];
    const how = use(name);
    if (how === 'skip') continue;
    if (how === 'link' && !isWindows) await symlink(from, to);
    else if ((await stat(from)).isDirectory()) {
      await mkdir(to);
      await shadowFolder(from, to, use);
    } else if (how === 'copy' || !(await isLinked(from, to))) await copyData(from, to);
  }
}

/**
 * Gives a file an inode of its own, so that a write does not reach its other hard links; durable
 * when it resolves. A crash leaves the old file, and a partial copy that the next call replaces.
 */
export async function replaceByCopy(path: string): Promise<void> {
  const partial = join(dirname(path), 'copy.partial');
  await rm(partial, { force: true });
  await copyFile(path, partial, constants.COPYFILE_FICLONE);
  const owner = await otherOwnerOf(path);
  if (owner !== null) await giveEntry(partial, owner);
  await syncFile(partial);
  await rename(partial, path);
  await syncDirectory(dirname(path));
}

/** Creates a folder in the system's temporary directory. The caller removes it. */
export async function makeTemporaryFolder(): Promise<string> {
  return withSlashes(await mkdtemp(join(tmpdir(), 'themis-')));
}

/**
 * A temporary folder for a reader of `store`. Where the system has none, as in a container with a
 * read-only root, it lies in the store's folder `lock`, which holds no data. Throws THEMIS_IO.
 */
export async function makeScratchFolder(store: string): Promise<string> {
  try {
    return await makeTemporaryFolder();
  } catch (error) {
    const inside = await mkdtemp(`${store}/lock/themis-`).catch(harmless('TMPDIR is reported'));
    if (inside) return withSlashes(inside);
    const what = `Reading ${store} needs a temporary folder (${messageOf(error)})`;
    throw new ThemisError('THEMIS_IO', `${what}; set TMPDIR to a writable folder.`, error);
  }
}

/**
 * On Windows, another reader may hold the files behind the folder's hard links for any length of
 * time. `removeTree` moves them out first. If that is refused too, the folder stays.
 */
export async function removeScratchFolder(path: string): Promise<void> {
  if (!isWindows) return removeFolder(path);
  unlessRefused(() => nodeFileSystem().removeTree(path), 'EBUSY', 'EPERM');
}

/** Creates a hard link; false where the file system has none, as on FAT. */
async function isLinked(from: string, to: string): Promise<boolean> {
  return (await link(from, to).then(() => true, harmless('the file is copied instead'))) ?? false;
}

/** Keeps holes: a volume may be far longer than its data. */
function copyData(from: string, to: string, gapBytes = Infinity): Promise<void> {
  return withHandle(open(from, 'r'), async (source) => {
    const { mode, size, blocks } = await source.stat();
    await withHandle(open(to, 'w', mode), async (target) => {
      const buffer = Buffer.allocUnsafe(readBytes);
      // Node.js cannot ask where holes are. Allocated bytes are read whatever the gap.
      for (
        let at = 0, dataEnd = 0;
        at < Math.min(size, Math.max(blocks * 512, dataEnd + gapBytes));
      ) {
        const { bytesRead } = await source.read(buffer, 0, buffer.length, at);
        if (bytesRead === 0) break;
        const hasData = await writeData(target, buffer.subarray(0, bytesRead), at);
        at += bytesRead;
        if (hasData) dataEnd = at;
      }
      await target.truncate(size);
    });
  });
}

/** False if all bytes are zero. */
async function writeData(target: FileHandle, bytes: Buffer, at: number): Promise<boolean> {
  let hasData = false;
  for (let from = 0; from < bytes.length; from += holeBytes) {
    const part = bytes.subarray(from, from + holeBytes);
    if (part.equals(hole.subarray(0, part.length))) continue;
    hasData = true;
    for (let done = 0; done < part.length;) {
      const { bytesWritten } = await target.write(part, done, part.length - done, at + from + done);
      done += bytesWritten;
    }
  }
  return hasData;
}

/** Nothing happens when it is absent. */
export async function removeFolder(path: string): Promise<void> {
  await rm(path, { recursive: true, force: true, ...(isWindows && heldRetries) });
}
