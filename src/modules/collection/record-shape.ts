/** The shape that a program gives its records beyond their schema: migrations and computed fields. */
import { hash } from 'node:crypto';
import { shown } from '../../api/level/index.ts';
import { invalid, isThemisError, messageOf, must, ThemisError } from '../../runtime/base/index.ts';
import { cborEncoding, copyOfData, hasFields, isSameData, optionsAmong } from '../common/index.ts';
import { ownField } from './field-paths.ts';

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
/** A function that is random passes for a reader of a field in fewer than half of the trials. */
const readTrials = 16;
/** `length` alone would also miss a parameter with a default. */
const noParameters = /^[^(]*\(\s*\)/;
const readsClock = /\bDate\.now\b|\bnew Date\b(?!\([^)])|\bTemporal\.Now\b/;

export class RecordShape implements Revisions {
  readonly revision: number;
  readonly oldest: number;
  readonly computed: readonly string[];
  /** A hash of the source of each computed field. */
  readonly formulas: Readonly<Record<string, string>>;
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
    this.formulas = Object.fromEntries(
      this.#computed.map(([field, compute]) => [field, hash('sha256', `${compute}`).slice(0, 16)]),
    );
  }

  /** Whether the function takes no record, or names the clock. */
  seemsImpure(field: string): boolean {
    const compute = this.#formulaOf(field);
    return (
      (compute.length === 0 && noParameters.test(`${compute}`)) || readsClock.test(`${compute}`)
    );
  }

  /**
   * The value that a migration would store, given the record's earlier computed fields. Throws
   * THEMIS_RECORD_INVALID.
   */
  recomputed(field: string, stored: PlainRecord): unknown {
    const sources: Record<string, unknown> = { ...copyOfData(stored) };
    const kept = sources[field];
    for (const later of this.computed.slice(this.computed.indexOf(field))) delete sources[later];
    return storedCopy({ [field]: inMigration(field, this.#formulaOf(field), sources, kept) })[
      field
    ];
  }

  #formulaOf(field: string): ComputeField {
    return must(
      this.#computed.find(([one]) => one === field),
      'the field is computed',
    )[1];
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
      return this.#computing({ ...record }, kept, added, (field, compute, sources) =>
        inMigration(field, compute, sources, kept[field]),
      );
    };
    const stored = read();
    const values = this.#computedValuesIn(stored);
    const result = run(stored, {});
    refuseMissedReads(values, result, (added) => run(read(), added));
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
        const argument = Object.assign(hiding(hidden, given, refuseReadByMigration), added);
        record = { ...changed(argument, step.change, number) };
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

  /** `checked` is the schema's output for the caller's record. Throws THEMIS_RECORD_INVALID. */
  withComputed(checked: unknown, given: unknown): unknown {
    if (this.computed.length === 0 || !hasFields(checked)) return checked;
    const values = { ...this.#computedValuesIn(checked), ...this.#computedValuesIn(Object(given)) };
    const run = (record: unknown, added: PlainRecord): PlainRecord => {
      const sources = this.withoutComputed(record) as PlainRecord;
      return this.#computing(sources, values, added, (_, compute, from) => compute(from));
    };
    const result = run(checked, {});
    refuseMissedReads(values, result, (added) => run(copyOfData(checked), added));
    return result;
  }

  /**
   * Sets the fields in `record`, in their order. Throws if a function reads one of the replaced
   * `values` and depends on it: `({ text, ...rest }) => rest` reads `text` only to leave it out.
   */
  #computing(
    record: Record<string, unknown>,
    values: PlainRecord,
    added: PlainRecord,
    run: (field: string, compute: ComputeField, sources: PlainRecord) => unknown,
  ): PlainRecord {
    const hidden = this.computed.filter((field) => ownField(values, field) !== undefined);
    const read: string[] = [];
    hiding(hidden, record, (field) => void read.push(field));
    Object.assign(record, added);
    for (const [field, compute] of this.#computed) {
      try {
        const value = run(field, compute, record);
        for (const one of read) {
          const resultWith = (given: unknown) => run(field, compute, { ...record, [one]: given });
          if (isSameData(resultWith(copyOfData(values[one])), value)) continue;
          if (dependsOn(values[one], resultWith)) throw readByComputed(one);
        }
        record[field] = value;
      } catch (error) {
        // The function may have failed for lack of the value.
        throw read[0] === undefined ? error : readByComputed(read[0]);
      }
      read.length = 0;
    }
    return record;
  }
}

function inMigration(field: string, compute: ComputeField, sources: PlainRecord, kept: unknown) {
  try {
    return compute(sources, kept);
  } catch (cause) {
    if (isThemisError(cause, 'THEMIS_RECORD_INVALID')) throw cause;
    const message = `The computed field ${field} threw for a record: ${messageOf(cause)}.`;
    throw new ThemisError('THEMIS_RECORD_INVALID', message, cause, { fields: [field] });
  }
}

/**
 * Whether a function had another result because it got a value, and not because it uses the time or
 * is random. It first gets a revoked proxy, which throws at every use but a comparison. A
 * comparison shows as a difference that repeats.
 */
function dependsOn(value: unknown, resultWith: (given: unknown) => unknown): boolean {
  const { proxy, revoke } = Proxy.revocable({}, {});
  revoke();
  try {
    copyOfData(resultWith(proxy));
  } catch {
    return true;
  }
  const pair = () => [resultWith(undefined), resultWith(copyOfData(value))];
  for (let trial = 0; trial < readTrials; trial++) {
    const [without, informed] = pair();
    if (isSameData(without, informed)) return false;
    const again = pair();
    if (!isSameData(without, again[0]) && !isSameData(informed, again[1])) return false;
  }
  return true;
}

/**
 * `hiding` cannot see a read from a copy of the record, as in `({ id, ...rest }) => rest.email`.
 * So before `result` replaces one of the `values`, the program's functions run again with it.
 */
function refuseMissedReads(
  values: PlainRecord,
  result: PlainRecord,
  run: (added: PlainRecord) => PlainRecord,
): void {
  for (const [field, value] of Object.entries(values)) {
    if (isSameData(value, result[field])) continue;
    let trials = 0;
    while (trials < readTrials && seemsToRead(field, value, run)) trials++;
    if (trials === readTrials) throw readByComputed(field);
  }
}

/**
 * A reader has another result with the field, but the same with its value under another name. A
 * function of all fields, or of the time, has another result in both runs. A reader with a random
 * fallback has that too, but returns the value.
 */
function seemsToRead(
  field: string,
  value: unknown,
  run: (added: PlainRecord) => PlainRecord,
): boolean {
  const resultWith = (name: string): PlainRecord => {
    try {
      return run({ [name]: copyOfData(value) });
    } catch {
      return {};
    }
  };
  const [without, byName] = [run({}), resultWith(field)];
  const changes = Object.keys({ ...without, ...byName }).filter(
    (one) => !isSameData(without[one], byName[one]),
  );
  if (changes.length === 0) return false;
  if (changes.includes(field) && isSameData(byName[field], value)) return true;
  const renamed = resultWith(`${field}?`);
  return changes.some((one) => isSameData(without[one], renamed[one]));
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
function refuseReadByMigration(field: string): never {
  const advice = 'use its sources, or compute a field of another name';
  throw invalid(`${field} is computed only after the last migration; ${advice}`);
}

function readByComputed(field: string): ThemisError {
  const message =
    `${field} is read before it is computed, which would discard its value; ` +
    `compute a field of another name, or convert ${field} in the schema.`;
  return new ThemisError('THEMIS_RECORD_INVALID', message, undefined, { fields: [field] });
}

/** Makes a read of each field call `onRead`, until the field is set. */
function hiding(
  fields: readonly string[],
  record: PlainRecord,
  onRead: (field: string) => undefined,
): PlainRecord {
  for (const field of fields) {
    Object.defineProperty(record, field, {
      configurable: true,
      get: () => onRead(field),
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
