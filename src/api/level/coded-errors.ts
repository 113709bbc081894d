/** Gives a code to the TypeErrors of abstract-level and of encodings; they keep their class. */
import { codeOf } from '../../runtime/base/index.js';

export function coded(error: unknown): unknown {
  if (!(error instanceof TypeError) || codeOf(error)?.startsWith('ERR_') === false) return error;
  return Object.assign(error, { code: 'THEMIS_CONFIG_INVALID', retryable: false });
}

export function throwCoded(error: unknown): never {
  throw coded(error);
}
