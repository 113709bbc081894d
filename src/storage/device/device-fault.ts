/**
 * Classifies the errors of device tasks.
 *
 *   full        no space: reads and other devices continue, deleting frees some
 *   read-only   writes are refused; reads work
 *   vanished    the folder or its file system is gone, or another engine has it; it may come back
 *   broken      the disk reported an error; no retry, since pages are lost after a failed sync
 *   transient   not caused by the device: too many open files, a thread that failed
 */
import { codeOf, isThemisError, messageOf, ThemisError } from '../../runtime/base/index.ts';

export type FaultKind = 'full' | 'read-only' | 'vanished' | 'broken' | 'transient';

export interface DeviceFault {
  readonly kind: FaultKind;
  readonly why: string;
  readonly cause: unknown;
}

const kinds: Readonly<Record<string, FaultKind>> = {
  ENOSPC: 'full',
  EDQUOT: 'full',
  EFBIG: 'full',
  EROFS: 'read-only',
  EACCES: 'read-only',
  EPERM: 'read-only',
  ENOENT: 'vanished',
  ENOTDIR: 'vanished',
  ENODEV: 'vanished',
  ENXIO: 'vanished',
  ESTALE: 'vanished',
  ENOTCONN: 'vanished',
  LEVEL_LOCKED: 'vanished',
  EMFILE: 'transient',
  ENFILE: 'transient',
  ENOMEM: 'transient',
  THEMIS_CLOSED: 'transient',
  THEMIS_OVERLOADED: 'transient',
  THEMIS_TASK_FAILED: 'transient',
};

/** An error that crossed a thread boundary has the system's code in its cause; see threadFailure. */
export function faultOf(error: unknown): DeviceFault {
  const own = codeOf(error);
  const inner = isThemisError(error) ? codeOf(error.cause) : undefined;
  const code = own === 'THEMIS_TASK_FAILED' && inner !== undefined ? inner : own;
  const kind = code === undefined ? 'broken' : (kinds[code] ?? 'broken');
  return { kind, why: messageOf(error), cause: error };
}

/** The error that the caller of an append receives. */
export function faultError(path: string, fault: DeviceFault): ThemisError {
  switch (fault.kind) {
    case 'full':
      return new ThemisError(
        'THEMIS_DEVICE_FULL',
        `Device ${path} has no room (${fault.why}); delete values, or add a device.`,
        fault.cause,
      );
    case 'transient':
      return new ThemisError(
        'THEMIS_TASK_FAILED',
        `A task of ${path} was not finished, through no fault of the drive: ${fault.why}`,
        fault.cause,
      );
    case 'read-only':
    case 'vanished':
    case 'broken':
      return new ThemisError(
        'THEMIS_DEVICE_FAILED',
        `Device ${path} cannot be written (${fault.why}); check the drive, or replace it.`,
        fault.cause,
      );
  }
}

/** Throws the first error that is no fault of a device, so that it fails the call instead. */
export function throwTransient(errors: Iterable<ThemisError | null>): void {
  for (const error of errors) if (error?.code === 'THEMIS_TASK_FAILED') throw error;
}
