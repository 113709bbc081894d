/** Checks records with a Standard Schema. */
import { isDeepStrictEqual } from 'node:util';
import { type Fields, invalidRecord } from './layout.js';
import type { SchemaResult, StandardSchema } from './types.js';

/** Throws THEMIS_RECORD_INVALID, whose `cause` has the schema's issues. */
export function outputOf(result: SchemaResult<unknown>): unknown {
  if (result.issues === undefined) return result.value;
  const paths = Array.from(result.issues, ({ path = [] }) => {
    return Array.from(path, (step) => String(typeof step === 'object' ? step.key : step));
  });
  const fields = [...new Set(paths.flatMap((path) => path.slice(0, 1)))];
  const where = paths[0]?.length ? ` at ${paths[0].join('.')}` : '';
  throw invalidRecord(
    `fails its schema${where}: ${result.issues[0]?.message}`,
    fields,
    result.issues,
  );
}

/**
 * The record that an update stores. Its function has got the schema's output and returns it as
 * input, perhaps with fields of a newer release of the program. Throws THEMIS_RECORD_INVALID.
 */
export async function outputOfUpdate(
  schema: StandardSchema<unknown> | undefined,
  old: Fields,
  input: unknown,
): Promise<unknown> {
  if (input === undefined)
    throw invalidRecord("is undefined; return it from update's function.", []);
  if (schema === undefined) return input;
  const output = outputOf(await schema['~standard'].validate(input));
  if (isDeepStrictEqual(output, input)) return output;
  const again = await schema['~standard'].validate(output);
  if (again.issues !== undefined || isDeepStrictEqual(again.value, output)) {
    return withUnknownFields(output, input, old);
  }
  const [once, twice] = [Object(output), Object(again.value)];
  throw invalidRecord(
    'would be transformed by its schema again in each update; transform it before put instead.',
    Object.keys(once).filter((field) => !isDeepStrictEqual(once[field], twice[field])),
  );
}

/** Puts back the stored fields that the update has kept and the schema has stripped. */
function withUnknownFields(output: unknown, input: unknown, old: unknown): unknown {
  if (Array.isArray(output) && Array.isArray(input) && Array.isArray(old)) {
    if (output.length !== input.length) return output;
    // An element that has moved is still the same object.
    const stored = new Set(old);
    return output.map((one, at) =>
      withUnknownFields(one, input[at], stored.has(input[at]) ? input[at] : old[at]),
    );
  }
  if (!hasFields(output) || !hasFields(input) || !hasFields(old)) return output;
  const whole = { ...output };
  for (const field of Object.keys(input).filter((name) => Object.hasOwn(old, name))) {
    whole[field] = Object.hasOwn(output, field)
      ? withUnknownFields(output[field], input[field], old[field])
      : input[field];
  }
  return whole;
}

/** True for a plain object of any realm. */
function hasFields(value: unknown): value is Fields {
  if (typeof value !== 'object' || value === null) return false;
  return Object.getPrototypeOf(Object.getPrototypeOf(value) ?? value) === null;
}
