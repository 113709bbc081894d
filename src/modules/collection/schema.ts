/** Checks records with a Standard Schema. */
import { isDeepStrictEqual } from 'node:util';
import { hasFields } from '../common/index.js';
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
 * The record that an update stores. Its function returns stored values as the schema's input, which
 * a transform would change again, and an older schema would strip. So each stored field is compared
 * with what the schema makes of the stored record. Throws THEMIS_RECORD_INVALID.
 */
export async function outputOfUpdate(
  schema: StandardSchema<unknown> | undefined,
  stored: () => Fields,
  given: unknown,
): Promise<unknown> {
  if (given === undefined)
    throw invalidRecord("is undefined; return it from update's function.", []);
  if (schema === undefined) return given;
  const checked = outputOf(await schema['~standard'].validate(given));
  if (hasAllOf(checked, given)) return checked;
  const [old, input, output] = [stored(), Object(given), { ...Object(checked) }];
  const unchanged = await schema['~standard'].validate(stored());
  // Null if the stored record is no valid input.
  const base: Fields | null = unchanged.issues === undefined ? Object(unchanged.value) : null;
  for (const [field, value] of Object.entries(old)) {
    if (hasAllOf(output[field], input[field])) continue;
    const isKept = isDeepStrictEqual(input[field], value);
    if (base === null ? !isKept : hasAllOf(base[field], value)) continue;
    if (isKept && isDeepStrictEqual(output[field], base?.[field])) output[field] = value;
    else {
      const advice = 'Update it with a schema that leaves stored values as they are.';
      throw invalidRecord(`has a stored ${field} that its schema would alter. ${advice}`, [field]);
    }
  }
  return output;
}

/** Whether `output` differs from `input` only by further fields, such as defaults. */
function hasAllOf(output: unknown, input: unknown): boolean {
  if (output === input || input === undefined) return true;
  if (Array.isArray(output) && Array.isArray(input)) {
    return output.length === input.length && input.every((one, at) => hasAllOf(output[at], one));
  }
  if (!hasFields(output) || !hasFields(input)) return isDeepStrictEqual(output, input);
  return Object.keys(input).every((field) => hasAllOf(output[field], input[field]));
}
