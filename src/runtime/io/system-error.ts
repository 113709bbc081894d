/**
 * Errors shaped like the operating system's: for arguments that Themis refuses before a system call
 * would, for the addon's writes, and for the memory file system and the fault injector of tests.
 */

/** The error codes that the file-system port is known to throw. */
export type SystemErrorCode = keyof typeof explanations;

const explanations = {
  EAGAIN: 'resource temporarily unavailable',
  EBADF: 'bad file descriptor',
  EBUSY: 'resource busy or locked',
  EDQUOT: 'disk quota exceeded',
  EEXIST: 'file already exists',
  EFBIG: 'file too large',
  EINTR: 'interrupted system call',
  EINVAL: 'invalid argument',
  EIO: 'i/o error',
  EISDIR: 'illegal operation on a directory',
  EMFILE: 'too many open files',
  ENFILE: 'file table overflow',
  ENOENT: 'no such file or directory',
  ENOMEM: 'not enough memory',
  ENOSPC: 'no space left on device',
  ENOTDIR: 'not a directory',
  ENOTEMPTY: 'directory not empty',
  EPERM: 'operation not permitted',
  EROFS: 'read-only file system',
  ESTALE: 'stale file handle',
};

/** Looks like the error of a failed system call: `code`, `syscall`, `path`. */
export class SystemError extends Error {
  readonly code: SystemErrorCode;
  readonly syscall: string;
  readonly path: string;

  constructor(code: SystemErrorCode, syscall: string, path: string) {
    super(`${code}: ${explanations[code] ?? 'failed'}, ${syscall} '${path}'`);
    this.name = 'SystemError';
    this.code = code;
    this.syscall = syscall;
    this.path = path;
  }
}
