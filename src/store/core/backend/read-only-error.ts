/** The refusal of a write by a store that is only read. */

import { ThemisError } from '../../../runtime/base/index.ts';

export function readOnlyError(): ThemisError {
  const message =
    'This store is only read: readOnly was given, its folder cannot be written, ' +
    'or health() names damaged keys.';
  return new ThemisError('THEMIS_READ_ONLY', message);
}
