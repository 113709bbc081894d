/**
 * Assertions. Background work retries after errors and drops many of them, so a failed assertion
 * does not rely on its catcher: it is also a warning of the process, and fails the simulator.
 */
import { channel } from 'node:diagnostics_channel';
import { ThemisError } from './errors.ts';
import { withoutSecrets } from './secrets.ts';

/** Gets the error of every failed assertion, before it is thrown. */
export const failedAssertions = channel('themis:assertion');

/** By code: the messages that were warnings. Bounded, because callers may make up options. */
const warned = new Map<string, Set<string>>();
const warningsMax = 256;

/** Emits each message once, since a retry fails in the same way. */
export function warnOnce(code: string, message: string, detail?: string): void {
  const messages = warned.getOrInsert(code, new Set());
  if (messages.has(message) || messages.size >= warningsMax) return;
  messages.add(message);
  process.emitWarning(withoutSecrets(message), { type: 'ThemisWarning', code, detail });
}

/** Reports a defect in Themis, and returns its error. */
export function defect(message: string, cause?: Error): ThemisError {
  const error = new ThemisError('THEMIS_ASSERTION', message, cause);
  failedAssertions.publish(error);
  const detail = `This is a defect in Themis; please report it.\n${(cause ?? error).stack}`;
  warnOnce(error.code, message, detail);
  return error;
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
