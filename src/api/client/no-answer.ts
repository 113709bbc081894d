/** The error of a question that no node has answered. */
import { isThemisError, messageOf, ThemisError } from '../../runtime/base/index.js';

/** `failures`: by address. A refusal of the certificate says more than the others. */
export function noAnswer(failures: ReadonlyMap<string, unknown>): ThemisError {
  const errors = [...failures.values()];
  const refusal = errors.find((one) => isThemisError(one, 'THEMIS_UNAUTHENTICATED'));
  const reasons = [...failures].map(([address, error]) => `${address}: ${messageOf(error)}`);
  const code = refusal === undefined ? 'THEMIS_UNAVAILABLE' : 'THEMIS_UNAUTHENTICATED';
  return new ThemisError(code, `No node could answer. ${reasons.join(' ')}`);
}
