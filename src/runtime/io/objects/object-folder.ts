/**
 * Objects as files. An object is written in `partial/` and gets its name by a hard link, which
 * fails if the name is taken, also on NFS. Calls run one at a time, so that a folder that hangs
 * takes one of libuv's threads and leaves the others to the store.
 *
 * Root gives its objects to the owner of `partial/`, the first writer, who must read them.
 */
import { randomUUID } from 'node:crypto';
import { link, mkdir, open, readdir, readFile, rmdir, stat, unlink } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { SerialQueue } from '../../base/index.ts';
import { syncDirectory, syncHandle, withHandle } from '../files/background-files-node.ts';
import { type FileOwner, giveEntry, otherOwnerOf } from '../files/folder-owner.ts';
import { isIgnoredName } from '../files/ignored-names.ts';
import { whenReleased } from '../files/windows-files.ts';
import { unlessRejected } from '../system-failure.ts';
import type { ObjectStore } from './object-store.ts';

/** A crash may leave files here; they can be removed like objects. */
export const partialFolder = 'partial';

/** Only a top-level object creates `root`, so nothing is written under an unmounted drive. */
export function objectFolder(root: string): ObjectStore {
  const queue = new SerialQueue();
  const found = <T>(name: string, work: (path: string) => Promise<T>): Promise<T | null> => {
    return queue.take(() => whenReleased(() => unlessRejected(work(join(root, name)), 'ENOENT')));
  };
  return {
    get: (name) => found(name, (path) => readFile(path)),
    has: async (name) => (await found(name, (path) => stat(path))) !== null,
    create: (name, bytes) => queue.take(() => create(root, name, bytes)),
    list: async (folder) => {
      const names = (await found(folder, (path) => readdir(path))) ?? [];
      return names.filter((name) => !isIgnoredName(name)).sort();
    },
    remove: async (name) => {
      await found(name, async (path) => {
        await unlink(path);
        if (name.split('/').length > 2) await unlessRejected(rmdir(dirname(path)), 'ENOTEMPTY');
      });
    },
  };
}

async function create(root: string, name: string, bytes: Uint8Array): Promise<boolean> {
  const folders = name.split('/').slice(0, -1);
  if (folders.length === 0) {
    await makeFolders(dirname(root), [root.slice(dirname(root).length)], null);
  }
  const owner = await otherOwnerOf(
    await makeFolders(root, [partialFolder], await otherOwnerOf(root)),
  );
  const partial = join(root, partialFolder, randomUUID());
  try {
    await withHandle(open(partial, 'wx', 0o600), async (handle) => {
      await handle.writeFile(bytes);
      if (owner !== null) await giveEntry(partial, owner);
      await syncHandle(handle);
    });
    const folder = await makeFolders(root, folders, owner);
    const linking = whenReleased(() => link(partial, join(root, name)));
    if ((await unlessRejected(linking, 'EEXIST')) === null) return false;
    await syncDirectory(folder);
    return true;
  } finally {
    await whenReleased(() => unlessRejected(unlink(partial), 'ENOENT'));
  }
}

/** Creates nested folders, and returns the innermost. */
async function makeFolders(top: string, names: readonly string[], owner: FileOwner | null) {
  let parent = top;
  for (const name of names) {
    const path = join(parent, name);
    if ((await unlessRejected(mkdir(path), 'EEXIST')) !== null) {
      if (owner !== null) await giveEntry(path, owner);
      await syncDirectory(parent);
    }
    parent = path;
  }
  return parent;
}
