/** Errors as the page receives them. */
import { codeOf, messageOf } from '../../../runtime/base/index.js';
import type { ConsoleFailure } from '../model.js';

export function failureOf(error: unknown): ConsoleFailure {
  return { code: codeOf(error) ?? 'THEMIS_ASSERTION', message: messageOf(error) };
}
