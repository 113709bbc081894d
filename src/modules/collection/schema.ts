/** Checks records with a Standard Schema. */
import { messageOf, ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { keepProcessAlive, nodeTimers, within } from '../../runtime/io/index.ts';
import { copyOfData, hasFields } from '../common/index.ts';
import type { SchemaIssue, SchemaResult, StandardSchema } from './types.ts';

export interface Misfit {
  /** Continues "The record …". */
  readonly why: string;
  readonly fields: readonly string[];
  /** The record lacks a value that the program relies on. Otherwise it only fails a check. */
  readonly needsMigration: boolean;
}

/** The hints of an error have all issues. */
const shownIssuesMax = 10;
const timers = nodeTimers();

/** The schema gets a copy: it may read the record after the caller has changed it. */
export function validated(
  schema: StandardSchema<unknown>,
  record: unknown,
): SchemaResult<unknown> | Promise<SchemaResult<unknown>> {
  const result = schema['~standard'].validate(copyOfData(record));
  return 'then' in result ? Promise.resolve(result) : result;
}

/** Throws THEMIS_RECORD_INVALID, whose `cause` has the schema's issues. */
export function outputOf(result: SchemaResult<unknown>): unknown {
  if (result.issues === undefined) return result.value;
  const { why, fields, paths } = described(result.issues);
  throw new ThemisError('THEMIS_RECORD_INVALID', `The record ${why}.`, result.issues, {
    fields,
    paths,
  });
}

/** Later writes and `close` wait for a schema, so it has the time limit of a transaction. */
export function inSchemaTime<T>(checked: Promise<T>): Promise<T> {
  const late = (): never => {
    const message =
      `The schema did not answer within ${limits.transactionTimeoutMs} ms; nothing was written. ` +
      'Let it end sooner, and await no write of its own collection.';
    throw new ThemisError('THEMIS_DEADLINE_EXCEEDED', message);
  };
  const bounded = within(timers, limits.transactionTimeoutMs, checked, late);
  const release = keepProcessAlive();
  // This also handles a rejection that comes after the call has failed for another reason.
  bounded.then(release, release);
  return bounded;
}

/**
 * Null if a stored record has the type of the schema's output. It may have further fields. Only an
 * asynchronous schema makes this wait.
 */
export function misfitOf(
  schema: StandardSchema<unknown>,
  record: unknown,
): Misfit | null | Promise<Misfit | null> {
  const thrown = (error: unknown): Misfit => {
    return {
      why: `makes its schema throw: ${messageOf(error)}`,
      fields: [],
      needsMigration: false,
    };
  };
  try {
    const result = validated(schema, record);
    if (result instanceof Promise) return result.then((one) => misfitIn(one, record), thrown);
    return misfitIn(result, record);
  } catch (error) {
    return thrown(error);
  }
}

function misfitIn(result: SchemaResult<unknown>, record: unknown): Misfit | null {
  if (result.issues !== undefined) {
    const { why, fields, paths } = described(result.issues);
    return { why, fields, needsMigration: paths.some((path) => lacksPath(record, path)) };
  }
  const path = firstRetyped(record, result.value);
  if (path === null) return null;
  return {
    why: `lacks ${path.join('.')} in the type that its schema gives it`,
    fields: path.slice(0, 1),
    needsMigration: true,
  };
}

/** A value of another shape may be the output of a transform, so it lacks nothing. */
function lacksPath(value: unknown, [step, ...rest]: readonly (string | number)[]): boolean {
  if (step === undefined || !(typeof step === 'number' ? Array.isArray : hasFields)(value))
    return false;
  const parent = value as object;
  return !Object.hasOwn(parent, step) || lacksPath(Reflect.get(parent, step), rest);
}

/** The path of a value that the schema has added, or converted to another type. */
function firstRetyped(stored: unknown, output: unknown): string[] | null {
  if (output === stored || output === undefined) return null;
  const { toString: typeName } = Object.prototype;
  if (typeName.call(stored) !== typeName.call(output)) return [];
  if (!hasFields(output) && !Array.isArray(output)) return null;
  for (const field of Object.keys(output)) {
    const path = firstRetyped(Reflect.get(stored as object, field), Reflect.get(output, field));
    if (path !== null) return [field, ...path];
  }
  return null;
}

function described(issues: readonly SchemaIssue[]) {
  const paths = Array.from(issues, ({ path = [] }) => {
    const keys = Array.from(path, (step) => (typeof step === 'object' ? step.key : step));
    return keys.map((key) => (typeof key === 'number' ? key : String(key)));
  });
  const texts = paths.slice(0, shownIssuesMax).map((path, at) => {
    return `${path.length > 0 ? ` at ${path.join('.')}` : ''}: ${issues[at]?.message}`;
  });
  if (paths.length > texts.length) texts.push(` and in ${paths.length - texts.length} more ways`);
  const fields = [...new Set(paths.flatMap((path) => path.slice(0, 1).map(String)))];
  return { why: `fails its schema${texts.join(';')}`, fields, paths };
}
