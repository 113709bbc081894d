/** The shape that a program gives its records beyond their schema: migrations and computed fields. */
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

  /** Migrates a record of a revision from `removed` on. Throws THEMIS_RECORD_INVALID. */
  migrated(stored: PlainRecord, revision: number): PlainRecord {
    let record = stored;
    const kept = Object.fromEntries(this.computed.map((field) => [field, stored[field]]));
    for (const [number, step] of this.steps.slice(revision - this.removed)) {
      const given = this.withoutComputed(record) as PlainRecord;
      if (step.kind === 'defaults') record = withDefaults(given, step.defaults);
      else
        record = { ...changed(hiding(this.computed, given, readByMigration), step.change, number) };
      for (const field of this.computed) {
        if (step.kind === 'function') kept[field] = record[field] ?? kept[field];
        else kept[field] ??= record[field];
      }
    }
    return this.#computing(record, kept, (field, compute, sources) => {
      try {
        return compute(sources, kept[field]);
      } catch (cause) {
        const message = `The computed field ${field} threw for a record: ${messageOf(cause)}.`;
        throw new ThemisError('THEMIS_RECORD_INVALID', message, cause, { fields: [field] });
      }
    });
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

  /** `given` is the caller's record, and `checked` the schema's output for it. */
  withComputed(checked: unknown, given: unknown): unknown {
    if (!hasFields(checked)) return checked;
    return this.#computing(checked, Object(given), (_, compute, sources) =>
      compute(sources, undefined),
    );
  }

  /** A function that reads a value which is about to be replaced would lose it, so that read throws. */
  #computing(
    checked: PlainRecord,
    given: PlainRecord,
    run: (field: string, compute: ComputeField, sources: PlainRecord) => unknown,
  ): PlainRecord {
    if (this.computed.length === 0) return checked;
    const record = this.withoutComputed(checked) as Record<string, unknown>;
    const replaced = this.computed.filter((field) => ownField(given, field) !== undefined);
    hiding(replaced, record, readByComputed);
    for (const [field, compute] of this.#computed) record[field] = run(field, compute, record);
    return record;
  }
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
  return `${field} is computed only after the last migration; use its sources`;
}

function readByComputed(field: string): string {
  return (
    `${field} is read before it is computed, which would discard its value; ` +
    `compute a field of another name, or convert ${field} in the schema`
  );
}

/** Makes a read of each field throw, until the field is set. */
function hiding(
  fields: readonly string[],
  record: PlainRecord,
  why: (field: string) => string,
): PlainRecord {
  for (const field of fields) {
    Object.defineProperty(record, field, {
      configurable: true,
      get: () => {
        throw invalid(why(field));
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
