/** Warns of misspelt fields in the definition of a saga, which would be ignored silently. */
import { OptionNames, warnOnce } from '../level/index.js';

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
