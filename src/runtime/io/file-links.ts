/** Second names of files that never change. Synchronous, like FileSystem. */
import * as fs from 'node:fs';
import { codeOf } from '../base/index.js';

export interface FileLinks {
  /** False where the two paths cannot share a file: on FAT, or on two file systems. */
  link(from: string, to: string): boolean;
  /** Whether both names exist and lead to one file. */
  isSame(one: string, other: string): boolean;
}

const unsupported: ReadonlySet<unknown> = new Set(['EXDEV', 'EPERM', 'ENOTSUP', 'ENOSYS']);

export const hardLinks: FileLinks = {
  link: (from, to) => {
    try {
      fs.linkSync(from, to);
      return true;
    } catch (error) {
      if (unsupported.has(codeOf(error))) return false;
      throw error;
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
    fs.symlinkSync(from, to);
    return true;
  },
};
