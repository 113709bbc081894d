/** Second names of files that never change. Synchronous, like FileSystem. */
import * as fs from 'node:fs';
import { codeOf } from '../../base/index.ts';
import { isWindows } from './windows-files.ts';

export interface FileLinks {
  /** False if the file system refuses. Throws if `from` is missing or `to` exists. */
  link(from: string, to: string): boolean;
  /** Whether both names exist and lead to one file. */
  isSame(one: string, other: string): boolean;
}

export const hardLinks: FileLinks = {
  link: (from, to) => {
    try {
      fs.linkSync(from, to);
      return true;
    } catch (error) {
      // File systems without links answer EPERM, EINVAL, EACCES, EIO and more, so no code is
      // singled out. If the disk is full or failing, the copy reports it.
      if (codeOf(error) === 'EEXIST' || !fs.existsSync(from)) throw error;
      return false;
    }
  },
  isSame: (...paths) => {
    const [one, other] = paths.map((path) =>
      fs.statSync(path, { bigint: true, throwIfNoEntry: false }),
    );
    return one !== undefined && one.dev === other?.dev && one.ino === other.ino;
  },
};

/** For a folder that must stay as it is: a hard link changes the file's count of links. */
export const symbolicLinks: FileLinks = {
  ...hardLinks,
  link: (from, to) => {
    // Windows asks for a privilege.
    if (isWindows) return false;
    fs.symlinkSync(fs.realpathSync(from), to);
    return true;
  },
};
