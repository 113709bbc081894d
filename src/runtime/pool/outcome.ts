/**
 * The result of a task, as sent between threads. Structured clone keeps neither the class nor the
 * fields of an error, so a task returns an outcome and the pool turns a failure back into a
 * ThemisError.
 */
import {
  codeOf,
  type ErrorHints,
  faultHints,
  isErrorCode,
  isThemisError,
  messageOf,
  ThemisError,
} from '../base/index.ts';

export type Outcome<T> =
  | { readonly kind: 'ok'; readonly value: T }
  | {
      readonly kind: 'failed';
      readonly code: string;
      readonly message: string;
      readonly stack: string;
      readonly hints: ErrorHints;
    };

/** Runs a task in a worker thread and wraps its value or error. */
export async function outcomeOf<T>(task: () => T | Promise<T>): Promise<Outcome<T>> {
  try {
    return { kind: 'ok', value: await task() };
  } catch (error) {
    return failure(error);
  }
}

/** Wraps an error for another thread. */
export function failure(error: unknown): Outcome<never> {
  const stack = error instanceof Error ? (error.stack ?? '') : '';
  const hints = isThemisError(error) ? error.hints : faultHints(error);
  return { kind: 'failed', code: codeOf(error) ?? '', message: messageOf(error), stack, hints };
}

/** The value, or the worker's error with its code and hints, naming the task that failed. */
export function outcomeValue<T>(outcome: Outcome<T>, task: string): T {
  if (outcome.kind === 'ok') return outcome.value;
  const { code, message, stack, hints } = outcome;
  const cause = { code, message, stack };
  if (isErrorCode(code)) throw new ThemisError(code, message, cause, hints);
  const detail = message.startsWith(code) ? message : `${code}: ${message}`;
  throw new ThemisError('THEMIS_TASK_FAILED', `Task ${task} failed: ${detail}`, cause, hints);
}
