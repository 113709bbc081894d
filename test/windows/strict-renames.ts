/**
 * Loaded first in each process and thread under Wine, which renames a folder with open files. NTFS
 * refuses that, unless the file was opened by a hard link elsewhere.
 */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';

/** UV_FS_O_EXLOCK. This file imports nothing of `src`, to keep the start of a thread short. */
const exclusive = 0x1000_0000;

function isOpen(path: string): boolean {
  const found = fs.statSync(path, { throwIfNoEntry: false });
  if (found?.isDirectory()) return fs.readdirSync(path).some((name) => isOpen(join(path, name)));
  try {
    if (found?.nlink === 1) fs.closeSync(fs.openSync(path, exclusive));
    return false;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EBUSY';
  }
}

const { renameSync } = fs;
fs.renameSync = (from, to) => {
  if (fs.statSync(from, { throwIfNoEntry: false })?.isDirectory() && isOpen(String(from))) {
    throw Object.assign(new Error(`EPERM: a file is open, rename '${from}'`), { code: 'EPERM' });
  }
  renameSync(from, to);
};
syncBuiltinESMExports();
