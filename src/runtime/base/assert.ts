import { ThemisError } from './errors.js';

/** Checks an invariant that only a defect in Themis can break. Stays on in production. */
export function assert(condition: boolean, what: string): asserts condition {
  if (!condition) throw new ThemisError('THEMIS_ASSERTION', `Assertion failed: ${what}`);
}

/** Ends an exhaustive switch over a tagged union. */
export function unreachable(value: never): never {
  throw new ThemisError('THEMIS_ASSERTION', `Unexpected variant: ${JSON.stringify(value)}`);
}

/** Returns the value, or fails an assertion that names the missing thing. */
export function must<T>(value: T | null | undefined, what: string): T {
  assert(value !== null && value !== undefined, what);
  return value;
}
