/** Errors as the page receives them. */
import { codeOf, messageOf } from '../../../runtime/base/index.ts';
import type { ConsoleFailure } from '../model.ts';

export function failureOf(error: unknown): ConsoleFailure {
  return { code: codeOf(error) ?? 'THEMIS_ASSERTION', message: messageOf(error) };
}
