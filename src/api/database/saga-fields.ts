/** Finds fields and options of a saga that would be ignored silently. */
import { ThemisError } from '../../runtime/base/index.js';
import { OptionNames, optionsOf, warnOnce } from '../level/index.js';

/** Throws THEMIS_CONFIG_INVALID. */
export function refuseSagaLease(options: object): void {
  if ((optionsOf<{ lease?: unknown }>(options).lease ?? null) === null) return;
  const message =
    'A saga takes no lease, which it may outlast; give it to the transactions of steps.';
  throw new ThemisError('THEMIS_CONFIG_INVALID', message);
}

/** A step without `name` or `run` is refused. */
const optionalFields = ['compensate', 'attemptsMax', 'timeoutMs', 'isPivot'];

export function warnOfSagaFields(definition: { readonly steps: readonly object[] }): void {
  for (const [member, field] of nearMisses(definition, optionalFields)) {
    warnOnce(`Themis ignores the option ${member} of a saga; give ${field} to its steps.`);
  }
  for (const step of definition.steps) {
    // A class may have `undo` beside `compensate`.
    const lacking = optionalFields.filter((field) => !(field in step));
    for (const [member, field] of nearMisses(step, lacking)) {
      warnOnce(`Themis ignores the option ${member} of a step; did you mean ${field}?`);
    }
  }
}

/** Members, also the methods of a class, each with the field that it resembles. */
function* nearMisses(object: object, fields: readonly string[]): Generator<[string, string]> {
  const names = new OptionNames(fields);
  for (let owner = object; owner !== null; owner = Object.getPrototypeOf(owner)) {
    for (const member of Object.getOwnPropertyNames(owner)) {
      for (const field of names.meantBy(member)) yield [member, field];
    }
  }
}
