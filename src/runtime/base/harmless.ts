/** The one way to drop a rejection. */
import { defect } from './assert.ts';
import { isThemisError, messageOf } from './errors.ts';

/**
 * The handler for a rejection that cannot matter, for the given reason. A defect always matters, so
 * it is still reported. All callers share one function, so a call allocates nothing.
 */
export function harmless(_reason: string): (error: unknown) => undefined {
  return reportIfDefect;
}

export function reportIfDefect(error: unknown): undefined {
  if (error instanceof AggregateError) error.errors.forEach(reportIfDefect);
  const isBug = [TypeError, RangeError, ReferenceError].some((kind) => error instanceof kind);
  // The assertion may have failed in another thread or on another node.
  if (isBug || isThemisError(error, 'THEMIS_ASSERTION')) defect(messageOf(error), error as Error);
}
