/**
 * An update stores the schema's result, and keeps a stored field only where the schema would strip
 * it or transform it a second time.
 *
 * The function of an update returns stored values as the schema's input. A schema that accepts its
 * own output unchanged runs once, and needs nothing of this file. Any other schema is opaque, so it
 * runs on variants of the record, which show what it does to each field that it has altered:
 *
 *   the schema                                          example             the update
 *   leaves the stored value as it is                    trim                stores the result
 *   strips the field, or a part of it                   an older release    keeps the field
 *   sets the field without reading it                   a search key        stores the result
 *   sets it to the time                                 a time of change    stores the result
 *   would alter its own result again                    cents * 100, hash   keeps the field
 *   gives a result that follows the update's changes    a search key        stores the result
 *   gives a result that follows the field alone         a new trim          keeps the field
 *   does so for a part that the update leaves alone     a nested fallback   keeps the part
 *   derives it from a field that is kept                a total of cents    keeps the field
 *
 * It refuses anything else, and a change of a field that it would have to keep. Nested fields that
 * the schema strips are set aside first (unknown-fields.ts), so their siblings can change.
 */
import { isPointInTime } from '../../runtime/base/index.ts';
import { copyOfData, hasFields, isSameData } from '../common/index.ts';
import { type Fields, invalidRecord } from './layout.ts';
import { outputOf, validated } from './schema.ts';
import type { StandardSchema } from './types.ts';
import { unknownFields, withFields, withoutFields } from './unknown-fields.ts';

interface CheckedUpdate {
  readonly schema: StandardSchema<unknown>;
  readonly stored: Fields;
  readonly input: Fields;
  readonly output: Fields;
  /** The schema's result for the stored record; null if that is no valid input. */
  readonly base: Fields | null;
}

/** The record that an update stores. Rejects with THEMIS_RECORD_INVALID. */
export async function outputOfUpdate(
  schema: StandardSchema<unknown>,
  readStored: () => unknown,
  given: unknown,
): Promise<unknown> {
  const checked = outputOf(await validated(schema, given));
  if (hasAllOf(checked, given)) return checked;
  const stored: Fields = Object(readStored());
  const input: Fields = { ...Object(given) };
  const output: Fields = Object(checked);
  // A new field may have an object that the update has moved there.
  const mayBeStored = (field: string) =>
    Object.hasOwn(stored, field) || typeof input[field] === 'object';
  if (Object.keys(input).every((one) => !mayBeStored(one) || hasAllOf(output[one], input[one])))
    return checked;
  const base = await resultFor(schema, copyOfData(stored));
  const unknown = unknownFields(stored, base, input, output);
  const known = {
    stored: withoutFields(stored, unknown.stored),
    input: withoutFields(input, unknown.kept),
  };
  return withFields(await resultOfRule({ schema, ...known, output, base }), unknown.kept);
}

async function resultOfRule(update: CheckedUpdate): Promise<Fields> {
  const { stored, input, output, base } = update;
  const kept: string[] = [];
  const result = { ...output };
  for (const field of Object.keys(stored)) {
    if (hasAllOf(output[field], input[field])) continue;
    const verdict = await verdictOn(field, update);
    if (verdict === 'refuse') throw wouldAlter(field);
    if (verdict === 'keep') kept.push(field);
    if (verdict === 'merge')
      result[field] = withUntouched(stored[field], input[field], base?.[field], output[field]);
  }
  kept.push(...(await derivedFrom(kept, update)));
  return { ...result, ...Object.fromEntries(kept.map((field) => [field, stored[field]])) };
}

/**
 * `output`, with each stored part for which the update has changed neither the value nor the
 * schema's result. A list is one part, since the schema may sort it.
 */
function withUntouched(stored: unknown, input: unknown, base: unknown, output: unknown): unknown {
  const part = (name: string) =>
    withUntouched(
      Object(stored)[name],
      Object(input)[name],
      Object(base)[name],
      Object(output)[name],
    );
  if (hasFields(output) && hasFields(input))
    return Object.fromEntries(Object.keys(output).map((name) => [name, part(name)]));
  const isAsStored = stored !== undefined && isSameData(input, stored);
  return isAsStored && isSameData(output, base) ? stored : output;
}

function wouldAlter(field: string): Error {
  const advice =
    'Derive fields with the option computed, and let the schema leave stored values as they are.';
  return invalidRecord(`has a stored ${field} that its schema would alter. ${advice}`, [field]);
}

/** The update has changed neither the field nor the schema's result for it. */
function isAsBefore(field: string, { stored, input, output, base }: CheckedUpdate): boolean {
  return isSameData(input[field], stored[field]) && isSameData(output[field], base?.[field]);
}

/**
 * The schema has derived its other fields from kept fields that it has transformed twice. Returns
 * those that this has affected, and refuses the update if they would have to follow its changes.
 */
async function derivedFrom(
  kept: readonly string[],
  { schema, stored, input, output }: CheckedUpdate,
): Promise<string[]> {
  const transformed = kept.filter((field) => output[field] !== undefined);
  if (transformed.length === 0) return [];
  const results = Object.fromEntries(transformed.map((field) => [field, output[field]]));
  const firstInputs = Object.fromEntries(
    transformed.map((field) => [field, beforeFactor(input[field], output[field])]),
  );
  // The variants differ only in numbers.
  const variants = isSameData(results, firstInputs) ? [results] : [results, firstInputs];
  const derived: string[] = [];
  for (const others of variants) {
    const before = await resultFor(schema, copyOfData({ ...stored, ...others }));
    const after = await resultFor(schema, copyOfData({ ...input, ...others }));
    const repeated = await resultFor(schema, copyOfData(input));
    if (after === null) continue;
    for (const [field, result] of Object.entries(output)) {
      // A time or a random value changes in every run.
      const isSteady = isSameData(repeated?.[field], result);
      if (kept.includes(field) || !isSteady || isSameData(after[field], result)) continue;
      if (!Object.hasOwn(stored, field) || !isSameData(after[field], before?.[field]))
        throw wouldAlter(field);
      derived.push(field);
    }
  }
  return derived;
}

/** The input of the first write, if the schema multiplies a number. */
function beforeFactor(stored: unknown, result: unknown): unknown {
  return typeof stored === 'number' && typeof result === 'number'
    ? (stored * stored) / result
    : result;
}

async function verdictOn(
  field: string,
  update: CheckedUpdate,
): Promise<'store' | 'merge' | 'keep' | 'refuse'> {
  const { schema, stored, input, output, base } = update;
  const result = output[field];
  const isUntouched = isSameData(input[field], stored[field]);
  const givesResult = async (record: Fields) =>
    isSameData((await resultFor(schema, copyOfData(record)))?.[field], result);
  if (base === null ? !isUntouched : hasAllOf(base[field], stored[field])) {
    // A factor leaves 0 as it is, and yet transforms the changed value a second time.
    const mayHideFactor = base !== null && !isUntouched && stored[field] === 0;
    return mayHideFactor && !(await givesResult({ ...input, [field]: result }))
      ? 'refuse'
      : 'store';
  }
  const kept = isAsBefore(field, update) ? 'keep' : 'refuse';
  if (result === undefined) return kept;
  const isClock = hasAllOf(result, input[field], isEqualOrTime);
  // A random value may be an identity.
  if (await isIgnored(field, update))
    return isClock || (await givesResult(input)) ? 'store' : 'refuse';
  const isStripped = !hasAllOf(
    result,
    input[field],
    (part) => part !== undefined && !Array.isArray(part),
  );
  if (isStripped) return kept;
  const isFinal = await givesResult({ ...input, [field]: result });
  // A clock that has advanced since the first run shows in the next run, too.
  if (isClock && (isFinal || !(await givesResult(input)))) return 'store';
  if (!isFinal) return kept;
  if (kept === 'refuse') return 'merge';
  const { [field]: _, ...others } = input;
  // With two values only, a flag that is parsed from a string equals its default by chance.
  return typeof result !== 'boolean' && (await givesResult(others)) ? 'refuse' : 'keep';
}

async function isIgnored(field: string, { schema, input }: CheckedUpdate): Promise<boolean> {
  const record = copyOfData(input);
  const value = record[field];
  let isRead = false;
  const get = (): unknown => {
    isRead = true;
    return value;
  };
  return (
    (await resultFor(schema, Object.defineProperty(record, field, { get }))) !== null && !isRead
  );
}

/** Null if the schema refuses the record. */
async function resultFor(schema: StandardSchema<unknown>, record: Fields): Promise<Fields | null> {
  try {
    return Object(outputOf(await schema['~standard'].validate(record)));
  } catch {
    // The program has not given this variant, so its refusal is no error of the update.
    return null;
  }
}

/** Seconds or milliseconds since 1970 exceed this. */
const timeMin = 1e9;

function isTime(value: unknown): boolean {
  if (typeof value === 'string') return /^\d{4}-\d\d-\d\d[T ]\d\d:/.test(value);
  return isPointInTime(value) || (typeof value === 'number' && value > timeMin);
}

function isEqualOrTime(output: unknown, input: unknown): boolean {
  return isSameData(output, input) || isTime(output);
}

/** Whether `output` differs from `input` only by further fields, such as defaults. */
function hasAllOf(
  output: unknown,
  input: unknown,
  isSame: (output: unknown, input: unknown) => boolean = isSameData,
): boolean {
  if (output === input || input === undefined) return true;
  if (Array.isArray(output) && Array.isArray(input) && output.length === input.length) {
    return input.every((one, at) => hasAllOf(output[at], one, isSame));
  }
  if (!hasFields(output) || !hasFields(input)) return isSame(output, input);
  return Object.keys(input).every((field) => hasAllOf(output[field], input[field], isSame));
}
