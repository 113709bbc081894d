/**
 * Locks on files, for one writer or many readers in all processes and threads of the machine.
 *
 * A POSIX record lock, the kind that LevelDB takes, belongs to a process: closing any descriptor of
 * the file drops it, also one that only read the file. A lock of the *open file description* lasts
 * until it is released or its process ends, and conflicts with record locks, those of its own
 * process included. macOS takes one with open(2); Linux has a call that only the addon reaches. On
 * Windows the writer opens the file exclusively, and a reader only keeps it open.
 *
 * Descriptors of node:fs are closed in child processes, so a child never keeps a lock.
 */
import * as fs from 'node:fs';
import { constants } from 'node:os';
import { unlessRefused } from '../system-failure.ts';
import { exclusiveFlag, isWindows } from './windows-files.ts';

/**
 * Locks or unlocks an open file: fcntl(F_OFD_SETLK). Others may lock it, too, if it was opened for
 * reading only. 0, or the system's negative error number.
 */
export type FileLockCall = (descriptor: number, isLocked: boolean) => number;

export type FileLock =
  | { readonly kind: 'locked'; readonly release: () => void }
  /** Another holder has it. */
  | { readonly kind: 'in-use' }
  /** This system has no such locks; record locks may work. */
  | { readonly kind: 'unsupported' }
  /** The file system refuses, with the system's code: ENOLCK where it has no locks at all. */
  | { readonly kind: 'refused'; readonly code: string };

/** Private to the owner, like everything in a data folder. */
const fileMode = 0o600;
/** O_SHLOCK and O_EXLOCK of macOS, which node:fs does not name. */
const lockFlags = { read: 0x10, write: 0x20 } as const;

/**
 * Locks a file: to `write`, for one holder, and creates it when it is missing; to `read`, for any
 * number of readers. `call` is the addon's, or null without it. Throws the system's error when the
 * file cannot be opened.
 */
export function lockFile(
  path: string,
  call: FileLockCall | null,
  use: 'read' | 'write' = 'write',
): FileLock {
  const { O_CREAT, O_RDONLY, O_RDWR } = fs.constants;
  const flags = use === 'read' ? O_RDONLY : O_RDWR | O_CREAT;
  if (process.platform === 'darwin') return openLockedOnMacos(path, flags | lockFlags[use]);
  if (isWindows) return openLocked(path, use === 'read' ? flags : flags | exclusiveFlag);
  const descriptor = fs.openSync(path, flags, fileMode);
  const status = call?.(descriptor, true);
  if (call !== null && status === 0) {
    const release = (): void => {
      // A fork that has not reached its exec still shares the descriptor.
      call(descriptor, false);
      fs.closeSync(descriptor);
    };
    return { kind: 'locked', release };
  }
  fs.closeSync(descriptor);
  const { EACCES, EAGAIN, EINVAL } = constants.errno;
  // Kernels without this call answer EINVAL.
  const errno = status === undefined ? EINVAL : -status;
  if (errno === EINVAL) return { kind: 'unsupported' };
  if (errno === EAGAIN || errno === EACCES) return { kind: 'in-use' };
  const named = Object.entries(constants.errno).find(([, number]) => number === errno);
  return { kind: 'refused', code: named?.[0] ?? `errno ${errno}` };
}

/** A file system without locks is reported as on Linux, by ENOLCK. */
function openLockedOnMacos(path: string, lockingFlags: number): FileLock {
  try {
    return openLocked(path, lockingFlags);
  } catch (error) {
    // By number: on macOS these all differ, and Node.js has a code only for the first.
    const { ENOTSUP, EOPNOTSUPP, ENOLCK } = constants.errno;
    const errno = error instanceof Error && 'errno' in error ? -Number(error.errno) : 0;
    if (![ENOTSUP, EOPNOTSUPP, ENOLCK].includes(errno)) throw error;
    return { kind: 'refused', code: 'ENOLCK' };
  }
}

function openLocked(path: string, lockingFlags: number): FileLock {
  const flags = lockingFlags | (fs.constants.O_NONBLOCK ?? 0);
  const inUse = isWindows ? 'EBUSY' : 'EAGAIN';
  const descriptor = unlessRefused(() => fs.openSync(path, flags, fileMode), inUse);
  if (descriptor === null) return { kind: 'in-use' };
  return { kind: 'locked', release: () => fs.closeSync(descriptor) };
}

/**
 * True when this process has a record lock on the file, so that opening and closing it would drop
 * the lock. Only Linux reports this; elsewhere false.
 */
export function isLockedHere(path: string): boolean {
  const file = fs.statSync(path, { bigint: true, throwIfNoEntry: false });
  if (file === undefined || process.platform !== 'linux') return false;
  const hasLock = (name: string): boolean => {
    // By path: Deno's fstat refuses the descriptors that an addon has opened.
    const { dev, ino } = fs.statSync(`/proc/self/fd/${name}`, { bigint: true });
    if (dev !== file.dev || ino !== file.ino) return false;
    // A descriptor that was inherited has no lock of this process.
    return /^lock:.*POSIX/m.test(fs.readFileSync(`/proc/self/fdinfo/${name}`, 'latin1'));
  };
  // Refused if it was closed since it was listed, as the descriptor of the listing always is.
  const names = fs.readdirSync('/proc/self/fd');
  return names.some((name) => unlessRefused(() => hasLock(name), 'ENOENT'));
}
