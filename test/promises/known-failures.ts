/**
 * Promises that the product breaks. A listed promise must fail in the listed forms: once it holds,
 * the suite fails until its entry is removed. A race may pass, so remove it with its cause.
 */
import type { Form } from './forms.js';

interface KnownFailure {
  readonly promises: readonly string[];
  readonly forms: readonly Form[];
  readonly wrong: string;
  readonly isRace?: boolean;
}

export const knownFailures: readonly KnownFailure[] = [];
