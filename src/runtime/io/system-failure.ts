/**
 * Errors of system calls, classified by their remedy.
 *
 *   ENOSPC, EDQUOT                          THEMIS_DISK_FULL            passes when space is freed
 *   EMFILE, ENFILE, ENOMEM, EAGAIN, EINTR   THEMIS_RESOURCES_EXHAUSTED  passes by itself
 *   any other                               THEMIS_IO                   needs repair
 */
import { codeOf, isThemisError, messageOf, ThemisError } from '../base/index.ts';

/** Codes of failures after which the same call may be made again. */
export type TransientCode = 'THEMIS_DISK_FULL' | 'THEMIS_RESOURCES_EXHAUSTED';

/** A refused call that is safe to retry: the retry overwrites anything it left. */
export type TransientFailure = ThemisError & { readonly code: TransientCode };

export const transientCodes: Readonly<Record<string, TransientCode>> = {
  ENOSPC: 'THEMIS_DISK_FULL',
  EDQUOT: 'THEMIS_DISK_FULL',
  EMFILE: 'THEMIS_RESOURCES_EXHAUSTED',
  ENFILE: 'THEMIS_RESOURCES_EXHAUSTED',
  ENOMEM: 'THEMIS_RESOURCES_EXHAUSTED',
  EAGAIN: 'THEMIS_RESOURCES_EXHAUSTED',
  EINTR: 'THEMIS_RESOURCES_EXHAUSTED',
};

const advice = {
  THEMIS_DISK_FULL: 'free space on its disk, then try again',
  THEMIS_RESOURCES_EXHAUSTED: 'raise the limit of open files (ulimit -n) or memory, or try again',
  THEMIS_IO: 'check the disk, then open again',
} as const;

const adviceBySystemCode: Readonly<Record<string, string>> = {
  EACCES: 'check the owner and permissions of that path',
  EXDEV: "the paths are on two drives, or in a container's image; move the folder to one volume",
};

export function isTransient(error: unknown): error is TransientFailure {
  return (
    isThemisError(error, 'THEMIS_DISK_FULL') || isThemisError(error, 'THEMIS_RESOURCES_EXHAUSTED')
  );
}

/** A typed error for one with a system's code; any other error is returned as it is. */
export function systemFailure(what: string, error: unknown): unknown {
  const code = codeOf(error);
  if (code === 'ERR_ACCESS_DENIED') {
    const message = `${what} failed, since --permission of Node.js forbids it (${messageOf(error)}); allow that, or start without --permission.`;
    return new ThemisError('THEMIS_CONFIG_INVALID', message, error);
  }
  if (isThemisError(error) || code === undefined || code.startsWith('ERR_')) return error;
  const typed = transientCodes[code] ?? 'THEMIS_IO';
  const next = adviceBySystemCode[code] ?? advice[typed];
  const message = `${what} failed (${messageOf(error)}); ${next}.`;
  return new ThemisError(typed, message, error);
}

/** Gives the system's errors a code of Themis, which they keep between threads. */
export function coded<T>(what: string, work: () => T): T {
  try {
    return work();
  } catch (error) {
    throw systemFailure(what, error);
  }
}

/** Null unless the failure passes by itself, so that nothing is wrong with the file. */
export function transientFailure(what: string, error: unknown): TransientFailure | null {
  const failure = systemFailure(what, error);
  return isTransient(failure) ? failure : null;
}

/** Null if the call fails with one of these codes; without any, if its error has a code at all. */
export function unlessRefused<T>(call: () => T, ...codes: readonly string[]): T | null {
  try {
    return call();
  } catch (error) {
    const code = codeOf(error);
    if (code === undefined || (codes.length > 0 && !codes.includes(code))) throw error;
    return null;
  }
}

/** Null if the work rejects with one of these codes. */
export async function unlessRejected<T>(work: Promise<T>, ...codes: string[]): Promise<T | null> {
  try {
    return await work;
  } catch (error) {
    if (codes.includes(codeOf(error) ?? '')) return null;
    throw error;
  }
}
