/**
 * The types of the fields in a collection's key and indexes. Types sort apart, so the string '7'
 * beside the number 7 would be a second record, or an entry that no query finds.
 */
import { keyPartTypes, partType } from '../../../api/level/index.ts';
import {
  fieldValues,
  sortedType,
  storedTypes,
  type UntypedCollection,
} from '../../../modules/collection/index.ts';
import type { ImportedFields } from './input/field-types.ts';

export interface TypeMismatch {
  readonly field: string;
  readonly given: string;
  readonly wanted: string;
  /** False if only an earlier record of this import has the wanted type. */
  readonly isStored: boolean;
}

/** A field's types are those of so many records that have a value in it. */
const sampleRecords = 1_000;

/** Invariant: a field is sampled before the import stores a value in it. */
export class SortedTypes {
  readonly #collection: UntypedCollection;
  /** By field, an index that can be read and that has it; null for the order of the key. */
  readonly #indexes = new Map<string, string | null>();
  readonly #samples = new Map<string, Set<string>>();
  /** The first imported type of each field that has no stored value. */
  readonly #firstTypes = new Map<string, string>();

  constructor(collection: UntypedCollection) {
    this.#collection = collection;
    const { key, indexes } = collection.definition;
    for (const field of key) this.#indexes.set(field, null);
    for (const { name, fields, state } of indexes) {
      const added = state === 'dropping' ? [] : fields.filter((one) => !this.#indexes.has(one));
      for (const field of added) this.#indexes.set(field, state === 'ready' ? name : null);
    }
  }

  /** The values of the record whose type no stored record has in that field. */
  async mismatches(record: ImportedFields): Promise<TypeMismatch[]> {
    const found = new Map<string, TypeMismatch>();
    for (const field of this.#indexes.keys()) {
      for (const value of fieldValues(record, field).filter(isSortable)) {
        const given = partType(value);
        const stored = this.#samples.get(field) ?? (await this.#sample(field));
        if (stored.has(given)) continue;
        if (stored.size === 0 && !this.#firstTypes.has(field)) this.#firstTypes.set(field, given);
        const [wanted = String(this.#firstTypes.get(field))] = stored;
        if (wanted !== given) found.set(field, { field, given, wanted, isStored: stored.size > 0 });
      }
    }
    return [...found.values()];
  }

  /** The columns of text whose stored values are all of other types. */
  async textMismatches(columns: readonly string[]): Promise<TypeMismatch[]> {
    const found: TypeMismatch[] = [];
    for (const field of columns.filter((column) => this.#indexes.has(column))) {
      const stored = await this.#sample(field);
      const [wanted] = stored;
      if (stored.has('json'))
        found.push({ field, given: 'string', wanted: 'json', isStored: true });
      else if (wanted !== undefined && !stored.has('string'))
        found.push({ field, given: 'string', wanted, isStored: true });
    }
    return found;
  }

  /** The sampled columns whose type no stored record shows. */
  withoutValues(columns: readonly string[]): string[] {
    return columns.filter((column) => this.#samples.get(column)?.size === 0);
  }

  /** Has `json` after the types of the elements, if the field is a list. */
  async #sample(field: string): Promise<Set<string>> {
    const types = new Set(storedTypes(this.#collection.definition, field));
    const index = this.#indexes.get(field) ?? null;
    const { fields, nulls } = this.#collection.sorting(index);
    let [records, hasList] = [0, false];
    for await (const { record } of this.#collection.scan({ index, reverse: nulls === 'first' })) {
      const values = fieldValues(record ?? {}, field).filter(isSortable);
      for (const value of values) types.add(partType(value));
      hasList ||=
        values.length > 0 && typeof record?.[field] === 'object' && !isSortable(record[field]);
      if (values.length > 0 && ++records === sampleRecords) break;
    }
    // The first field of an index has its types one after the other, so the sample has only one.
    for (const type of records === sampleRecords && fields[0] === field ? keyPartTypes : []) {
      const part = await this.#collection.storedPart(index, [], type);
      if (isSortable(part)) types.add(partType(part));
    }
    if (hasList) types.add('json');
    this.#samples.set(field, types);
    return types;
  }
}

/** The collection itself refuses any other value. */
function isSortable(value: unknown): boolean {
  return sortedType(value) !== null;
}
