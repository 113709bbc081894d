/**
 * The result of a task, as sent between threads. Structured clone keeps neither the class nor the
 * code of an error, so a task returns an outcome and the pool turns a failure back into a
 * ThemisError.
 */
import { codeOf, isErrorCode, messageOf, ThemisError } from '../base/index.js';

export type Outcome<T> =
  | { readonly kind: 'ok'; readonly value: T }
  | {
      readonly kind: 'failed';
      readonly code: string;
      readonly message: string;
      readonly stack: string;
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
  return { kind: 'failed', code: codeOf(error) ?? '', message: messageOf(error), stack };
}

/** The value, or the worker's error with its code, naming the task that failed. */
export function outcomeValue<T>(outcome: Outcome<T>, task: string): T {
  if (outcome.kind === 'ok') return outcome.value;
  const cause = { code: outcome.code, message: outcome.message, stack: outcome.stack };
  if (isErrorCode(outcome.code)) throw new ThemisError(outcome.code, outcome.message, cause);
  const { code, message } = outcome;
  const detail = message.startsWith(code) ? message : `${code}: ${message}`;
  throw new ThemisError('THEMIS_TASK_FAILED', `Task ${task} failed: ${detail}`, cause);
}
