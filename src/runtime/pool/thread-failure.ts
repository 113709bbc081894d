/** The errors of a thread itself, as opposed to those of its tasks. */
import { isThemisError, messageOf, ThemisError } from '../base/index.ts';
import { whyNoThreads } from '../io/index.ts';

/** Its direct cause has no code: an ENOENT or EACCES there would blame the files of the task. */
export function threadFailure(message: string, cause: unknown): ThemisError {
  return new ThemisError('THEMIS_TASK_FAILED', message, { cause });
}

const startFailures = new WeakSet<object>();

/** Whether a task has failed only because its thread could not start, which may pass. */
export function isNotStarted(error: unknown): boolean {
  return isThemisError(error) && startFailures.has(error);
}

export function notStarted(name: string, cause: unknown): ThemisError {
  const advice =
    whyNoThreads() ??
    "Check that the package's files are readable, and the limits of processes (ulimit -u), " +
      'open files (ulimit -n) and memory; then try again.';
  const message = `The ${name} thread could not start (${messageOf(cause)}). ${advice}`;
  const failure = threadFailure(message, cause);
  startFailures.add(failure);
  return failure;
}
