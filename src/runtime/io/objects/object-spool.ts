/** Keeps downloaded objects in a temporary folder, for a reader that makes several passes. */

import { harmless } from '../../base/index.ts';
import { makeTemporaryFolder, removeFolder } from '../files/folder-copy.ts';
import { objectFolder } from './object-folder.ts';
import type { ObjectStore } from './object-store.ts';

/** `names` matches the objects to keep. Once the folder fails, objects are downloaded again. */
export function spooledObjects(
  store: ObjectStore,
  names: RegExp,
): ObjectStore & { close(): Promise<void> } {
  let folder: Promise<string> | null = null;
  let isOpen = true;
  const close = async (): Promise<void> => {
    isOpen = false;
    const path = await folder?.catch(harmless('no folder was made'));
    if (path) await removeFolder(path);
  };
  const spooled = async <T>(use: (spool: ObjectStore) => Promise<T>): Promise<T | null> => {
    if (!isOpen) return null;
    folder ??= makeTemporaryFolder();
    try {
      return await use(objectFolder(await folder));
    } catch {
      // A full disk may be that of the restored store, which needs the space more.
      await close().catch(harmless('only a temporary folder stays'));
      return null;
    }
  };
  return {
    get: async (name) => {
      if (!names.test(name)) return store.get(name);
      const kept = await spooled((spool) => spool.get(name));
      const bytes = kept ?? (await store.get(name));
      if (kept === null && bytes !== null) await spooled((spool) => spool.create(name, bytes));
      return bytes;
    },
    has: (name) => store.has(name),
    create: (name, bytes) => store.create(name, bytes),
    list: (folderName) => store.list(folderName),
    remove: (name) => store.remove(name),
    close,
  };
}
