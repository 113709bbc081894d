/** The shape that a program gives its records beyond their schema: migrations and computed fields. */
import { isDeepStrictEqual } from 'node:util';
import { shown } from '../../api/level/index.js';
import { invalid, messageOf, ThemisError } from '../../runtime/base/index.js';
import { cborEncoding, copyOfData, hasFields, optionsAmong } from '../common/index.js';
import { ownField } from './field-paths.js';

type PlainRecord = Readonly<Record<string, unknown>>;
type MigrateRecord = (record: PlainRecord) => unknown;
type ComputeField = (record: PlainRecord, migrated?: unknown) => unknown;

export type MigrationStep =
  | { readonly kind: 'function'; readonly change: MigrateRecord }
  | { readonly kind: 'defaults'; readonly defaults: PlainRecord };

/** A revision is the number of the last migration that a record or a program has; 0 for none. */
export interface Revisions {
  readonly revision: number;
  /** The oldest revision whose programs understand this one: only defaults were added since. */
  readonly oldest: number;
}

/** A record has two bytes for its revision. */
const revisionMax = 0xffff;
/** A function that is random passes for a reader of a field in at most one trial of four. */
const readTrials = 16;

export class RecordShape implements Revisions {
  readonly revision: number;
  readonly oldest: number;
  readonly computed: readonly string[];
  /** The migrations up to this one were removed from the program. */
  readonly removed: number;
  readonly steps: readonly (readonly [number, MigrationStep])[];
  readonly #computed: readonly (readonly [string, ComputeField])[];

  /** Takes the options of these names. Throws THEMIS_CONFIG_INVALID. */
  constructor(migrations: unknown = {}, computed: unknown = {}) {
    const numbered = numberedSteps(migrations);
    this.steps = numbered;
    this.revision = numbered.at(-1)?.[0] ?? 0;
    this.removed = this.revision - numbered.length;
    this.oldest = numbered.findLast(([, { kind }]) => kind === 'function')?.[0] ?? this.removed;
    this.#computed = computedFields(computed);
    this.computed = this.#computed.map(([field]) => field);
  }

  /** The defaults of each migration after `oldest`. */
  get defaults(): PlainRecord[] {
    const steps = this.steps.slice(this.oldest - this.removed);
    return steps.flatMap(([, step]) => (step.kind === 'defaults' ? [step.defaults] : []));
  }

  /**
   * Migrates a record of a revision from `removed` on. `read` returns a new copy each time, since a
   * migration may change its argument. Throws THEMIS_RECORD_INVALID.
   */
  migrated(read: () => PlainRecord, revision: number): PlainRecord {
    const run = (stored: PlainRecord, added: PlainRecord): PlainRecord => {
      const { record, kept } = this.#afterSteps(stored, revision, added);
      return this.#computing({ ...record, ...added }, (field, compute, sources) => {
        try {
          return compute(sources, kept[field]);
        } catch (cause) {
          const message = `The computed field ${field} threw for a record: ${messageOf(cause)}.`;
          throw new ThemisError('THEMIS_RECORD_INVALID', message, cause, { fields: [field] });
        }
      });
    };
    const stored = read();
    const values = this.#computedValuesIn(stored);
    const result = run(stored, {});
    for (const [field, value] of Object.entries(values)) {
      if (!isDeepStrictEqual(value, result[field]))
        refuseMissedRead(field, value, (added) => run(read(), added));
    }
    return result;
  }

  /** The record without its computed fields, and their latest values. Each function gets `added`, too. */
  #afterSteps(stored: PlainRecord, revision: number, added: PlainRecord) {
    let record = stored;
    const kept = this.#computedValuesIn(stored);
    for (const [number, step] of this.steps.slice(revision - this.removed)) {
      const given = this.withoutComputed(record) as PlainRecord;
      if (step.kind === 'defaults') record = withDefaults(given, step.defaults);
      else {
        const hidden = this.computed.filter((field) => !Object.hasOwn(added, field));
        record = { ...changed(Object.assign(hiding(hidden, given), added), step.change, number) };
      }
      for (const field of this.computed) {
        if (step.kind === 'function') kept[field] = record[field] ?? kept[field];
        else kept[field] ??= record[field];
      }
    }
    return { record: this.withoutComputed(record) as PlainRecord, kept };
  }

  #computedValuesIn(record: PlainRecord): Record<string, unknown> {
    const values = this.computed.map((field) => [field, ownField(record, field)] as const);
    return Object.fromEntries(values.filter(([, value]) => value !== undefined));
  }

  /** A record as its schema gets it. */
  withoutComputed(record: unknown): unknown {
    if (this.computed.length === 0 || !hasFields(record)) return record;
    const fields = Object.keys(record).filter((field) => !this.computed.includes(field));
    if (fields.includes('__proto__'))
      return Object.fromEntries(fields.map((one) => [one, record[one]]));
    const copy: Record<string, unknown> = {};
    for (const field of fields) copy[field] = record[field];
    return copy;
  }

  /**
   * `given` is the caller's record, `checked` the schema's output for it, and `readOld` returns the
   * record that an update has changed. Throws THEMIS_RECORD_INVALID.
   */
  withComputed(checked: unknown, given: unknown, readOld?: () => unknown): unknown {
    if (this.computed.length === 0 || !hasFields(checked)) return checked;
    const run = (added: PlainRecord): PlainRecord => {
      const record = Object.assign(this.withoutComputed(checked) as PlainRecord, added);
      return this.#computing(record, (_, compute, sources) => compute(sources, undefined));
    };
    const result = run({});
    for (const field of this.computed) {
      const value = ownField(checked, field) ?? ownField(Object(given), field);
      if (value === undefined || isDeepStrictEqual(value, result[field])) continue;
      // A value that the update has only passed on was computed, not given.
      if (readOld && isDeepStrictEqual(value, ownField(Object(readOld()), field))) continue;
      refuseMissedRead(field, value, run);
    }
    return result;
  }

  /** Sets the fields in `record`, in their order. */
  #computing(
    record: Record<string, unknown>,
    run: (field: string, compute: ComputeField, sources: PlainRecord) => unknown,
  ): PlainRecord {
    for (const [field, compute] of this.#computed) record[field] = run(field, compute, record);
    return record;
  }
}

/**
 * The program's functions get a record without its computed fields. Before the value of such a
 * field is discarded, this refuses a program that has tried to read it. A getter could not tell:
 * a function may read a copy, as `({ id, ...rest }) => rest.email` does.
 *
 * `run` calls the functions with further fields. A reader has another result with the field, but
 * the same with the value under another name. A function of all fields, or of the time, has another
 * result in both runs.
 */
function refuseMissedRead(
  field: string,
  value: unknown,
  run: (added: PlainRecord) => PlainRecord,
): void {
  for (let trial = 0; trial < readTrials; trial++) {
    const result = run({});
    const changedBy = (name: string): string[] => {
      try {
        const other = run({ [name]: value });
        const fields = Object.keys({ ...result, ...other });
        return fields.filter((one) => !isDeepStrictEqual(result[one], other[one]));
      } catch {
        return Object.keys(result);
      }
    };
    const byName = changedBy(field);
    const byValue = byName.length === 0 ? [] : changedBy(`${field}?`);
    if (byName.every((one) => byValue.includes(one))) return;
  }
  const message =
    `A function reads ${field} before it is computed, and would lose its value. ` +
    `Compute a field of another name, or convert ${field} in the schema.`;
  throw new ThemisError('THEMIS_RECORD_INVALID', message, undefined, { fields: [field] });
}

export function withDefaults(record: PlainRecord, defaults: PlainRecord): PlainRecord {
  const filled = { ...record };
  for (const [field, value] of Object.entries(defaults)) {
    // A later migration may change the value in place.
    if (!Object.hasOwn(filled, field) || filled[field] === undefined)
      filled[field] = copyOfData(value);
  }
  return filled;
}

/** The stored value depends on the releases that a record has skipped, and a migration must not. */
function readByMigration(field: string): string {
  return (
    `${field} is computed only after the last migration; ` +
    'use its sources, or compute a field of another name'
  );
}

/** Makes a read of each field throw, until the field is set. */
function hiding(fields: readonly string[], record: PlainRecord): PlainRecord {
  for (const field of fields) {
    Object.defineProperty(record, field, {
      configurable: true,
      get: () => {
        throw invalid(readByMigration(field));
      },
      set: (value) =>
        Object.defineProperty(record, field, { value, enumerable: true, writable: true }),
    });
  }
  return record;
}

function changed(record: PlainRecord, change: MigrateRecord, number: number): PlainRecord {
  let result: unknown;
  try {
    result = change(record);
  } catch (cause) {
    const message = `Migration ${number} threw for a record: ${messageOf(cause)}.`;
    throw new ThemisError('THEMIS_RECORD_INVALID', message, cause);
  }
  if (hasFields(result)) return result;
  const message = `Migration ${number} returned ${shown(result)} for a record; return a plain object, synchronously.`;
  throw new ThemisError('THEMIS_RECORD_INVALID', message);
}

function numberedSteps(migrations: unknown): (readonly [number, MigrationStep])[] {
  const example = "{ 1: { defaults: { role: 'member' } }, 2: (record) => ({ ...record }) }";
  if (!hasFields(migrations))
    throw invalid(`migrations is ${shown(migrations)}; give an object such as ${example}.`);
  const names = Object.keys(migrations);
  return names.map((name, at) => {
    const number = Number(names[0]) + at;
    if (!/^[1-9]\d*$/.test(name) || Number(name) !== number || number > revisionMax) {
      throw invalid(
        `A migration is named ${name}; number them from 1 to ${revisionMax}, without gaps.`,
      );
    }
    const given = migrations[name];
    if (typeof given === 'function')
      return [number, { kind: 'function', change: (record) => given(record) }];
    const { defaults } = optionsAmong(hasFields(given) ? given : {}, ['defaults']);
    if (!hasFields(defaults))
      throw invalid(`Migration ${name} is ${shown(given)}; give one as in ${example}.`);
    return [number, { kind: 'defaults', defaults: storedCopy(defaults) }];
  });
}

/** The record as a read would return it. Throws THEMIS_RECORD_INVALID. */
export function storedCopy(record: PlainRecord): PlainRecord {
  return cborEncoding.decode(Buffer.from(cborEncoding.encode(record))) as PlainRecord;
}

function computedFields(computed: unknown): [string, ComputeField][] {
  if (hasFields(computed) && Object.values(computed).every((one) => typeof one === 'function')) {
    return Object.entries(computed) as [string, ComputeField][];
  }
  const example = '{ search: (town) => town.name.toLowerCase() }';
  throw invalid(
    `computed is ${shown(computed)}; give a function for each field, as in ${example}.`,
  );
}
