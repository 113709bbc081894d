/**
 * Assertions. Background work retries after errors and drops many of them, so a failed assertion
 * does not rely on its catcher: it is also a warning of the process, and fails the simulator.
 */
import { channel } from 'node:diagnostics_channel';
import { isThemisError, messageOf, ThemisError } from './errors.js';

/** Gets the error of every failed assertion, before it is thrown. */
export const failedAssertions = channel('themis:assertion');

/** Each message is a warning once, since a retry fails in the same way. */
const warned = new Set<string>();
const warningsMax = 100;

/** Reports a defect in Themis, and returns its error. */
export function defect(message: string, cause?: Error): ThemisError {
  const error = new ThemisError('THEMIS_ASSERTION', message, cause);
  failedAssertions.publish(error);
  if (!warned.has(message) && warned.size < warningsMax) {
    warned.add(message);
    const detail = `This is a defect in Themis; please report it.\n${(cause ?? error).stack}`;
    process.emitWarning(message, { type: 'ThemisWarning', code: error.code, detail });
  }
  return error;
}

/**
 * The handler for a rejection that cannot matter, for the given reason. A defect always matters, so
 * it is still reported. All callers share one function, so a call allocates nothing.
 */
export function harmless(_reason: string): (error: unknown) => undefined {
  return reportIfDefect;
}

function reportIfDefect(error: unknown): undefined {
  if (error instanceof AggregateError) error.errors.forEach(reportIfDefect);
  const isBug = [TypeError, RangeError, ReferenceError].some((kind) => error instanceof kind);
  // The assertion may have failed in another thread or on another node.
  if (isBug || isThemisError(error, 'THEMIS_ASSERTION')) defect(messageOf(error), error as Error);
}

/** Checks an invariant that only a defect in Themis can break. Stays on in production. */
export function assert(condition: boolean, what: string): asserts condition {
  if (!condition) throw defect(`Assertion failed: ${what}`);
}

/** Ends an exhaustive switch over a tagged union. */
export function unreachable(value: never): never {
  throw defect(`Unexpected variant: ${JSON.stringify(value)}`);
}

/** Returns the value, or fails an assertion that names the missing thing. */
export function must<T>(value: T | null | undefined, what: string): T {
  assert(value !== null && value !== undefined, what);
  return value;
}
