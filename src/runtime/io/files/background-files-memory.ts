/** BackgroundFiles over any FileSystem, for tests and simulations. */
import { dirname } from 'node:path';
import { SystemError } from '../system-error.ts';
import type { BackgroundFiles } from './background-files.ts';
import type { FileSystem } from './file-system.ts';
import { readWhole, replaceSmallFile, withFile, writeWhole } from './transfer.ts';

export function backgroundFilesOver(files: FileSystem): BackgroundFiles {
  return {
    async read(path, bytesMax) {
      if (files.stat(path) === null) return null;
      return withFile(files, path, { access: 'read' }, (handle) => {
        const bytes = new Uint8Array(handle.size());
        if (bytes.length > bytesMax) throw new SystemError('EFBIG', 'read', path);
        readWhole(handle, bytes, bytes.length, 0);
        return bytes;
      });
    },
    async append(path, bytes) {
      const create = files.stat(path) === null;
      return withFile(files, path, { access: 'read-write', create }, (handle) => {
        writeWhole(handle, bytes, bytes.length, handle.size());
        handle.sync();
        if (create) files.syncDirectory(dirname(path));
        return handle.size();
      });
    },
    async rename(from, to) {
      files.rename(from, to);
    },
    async replace(path, bytes) {
      replaceSmallFile(files, path, bytes);
    },
    async syncDirectory(path) {
      files.syncDirectory(path);
    },
  };
}
