/** The shape that a program gives its records beyond their schema: migrations and computed fields. */
import { shown } from '../../api/level/index.js';
import { invalid, messageOf, ThemisError } from '../../runtime/base/index.js';
import { cborEncoding, copyOfData, hasFields, optionsAmong } from '../common/index.js';

type PlainRecord = Readonly<Record<string, unknown>>;
type MigrateRecord = (record: PlainRecord) => unknown;
type ComputeField = (record: PlainRecord, migrated?: unknown) => unknown;

type MigrationStep =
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
  readonly #steps: readonly MigrationStep[];
  readonly #computed: readonly (readonly [string, ComputeField])[];

  /** Takes the options of these names. Throws THEMIS_CONFIG_INVALID. */
  constructor(migrations: unknown = {}, computed: unknown = {}) {
    const numbered = numberedSteps(migrations);
    this.#steps = numbered.map(([, step]) => step);
    this.revision = numbered.at(-1)?.[0] ?? 0;
    this.removed = this.revision - numbered.length;
    this.oldest = numbered.findLast(([, { kind }]) => kind === 'function')?.[0] ?? this.removed;
    this.#computed = computedFields(computed);
    this.computed = this.#computed.map(([field]) => field);
  }

  /** The defaults of each migration after `oldest`. */
  get defaults(): PlainRecord[] {
    const steps = this.#steps.slice(this.oldest - this.removed);
    return steps.flatMap((step) => (step.kind === 'defaults' ? [step.defaults] : []));
  }

  /** Migrates a record of a revision from `removed` on. Throws THEMIS_RECORD_INVALID. */
  migrated(stored: PlainRecord, revision: number): PlainRecord {
    let record = stored;
    const kept = Object.fromEntries(this.computed.map((field) => [field, stored[field]]));
    for (let number = revision + 1; number <= this.revision; number++) {
      const step = this.#steps[number - this.removed - 1] as MigrationStep;
      const given = this.withoutComputed(record) as PlainRecord;
      if (step.kind === 'defaults') record = withDefaults(given, step.defaults);
      else record = { ...changed(hiding(this.computed, given), step.change, number) };
      for (const field of this.computed) {
        if (step.kind === 'function') kept[field] = record[field] ?? kept[field];
        else kept[field] ??= record[field];
      }
    }
    return this.withComputed(record, kept) as PlainRecord;
  }

  /** A record as its schema gets it. */
  withoutComputed(record: unknown): unknown {
    if (this.computed.length === 0 || !hasFields(record)) return record;
    return Object.fromEntries(
      Object.entries(record).filter(([field]) => !this.computed.includes(field)),
    );
  }

  withComputed(checked: unknown, migrated?: PlainRecord): unknown {
    if (this.computed.length === 0 || !hasFields(checked)) return checked;
    const record = this.withoutComputed(checked) as Record<string, unknown>;
    for (const [field, compute] of this.#computed)
      record[field] = compute(record, migrated?.[field]);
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

/**
 * Makes a read of a computed field throw. Its stored value depends on the releases that the record
 * has skipped, and the result of a migration must not.
 */
function hiding(computed: readonly string[], record: PlainRecord): PlainRecord {
  for (const field of computed) {
    Object.defineProperty(record, field, {
      configurable: true,
      get: () => {
        throw invalid(`${field} is computed only after the last migration; use its sources`);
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
