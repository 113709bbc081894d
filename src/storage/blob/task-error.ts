/** Wraps errors of compute tasks for callers. */
import { messageOf, ThemisError } from '../../runtime/base/index.ts';

export function asThemisError(error: unknown, what: string): ThemisError {
  if (error instanceof ThemisError) return error;
  return new ThemisError('THEMIS_TASK_FAILED', `${what} failed: ${messageOf(error)}`, error);
}
