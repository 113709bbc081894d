/** Stores the records of an import in their order, and reports those that it replaces or refuses. */
import type { UntypedCollection } from '../../../modules/collection/index.ts';
import {
  codeOf,
  isThemisError,
  MiB,
  plural,
  ThemisError,
  toTagged,
} from '../../../runtime/base/index.ts';
import type { ImportedFields } from './input/field-types.ts';
import { isNullWord, nullAdvice } from './input/null-words.ts';

export interface ImportedRecord {
  /** For messages, as `line 7`. */
  readonly location: string;
  readonly record: ImportedFields;
  readonly expiresMs?: number | undefined;
  /** Its length in the input. */
  readonly characters: number;
  readonly isCsv?: boolean;
}

interface ImportReporting {
  readonly skipsInvalid: boolean;
  readonly note: (text: string) => void;
  readonly onStored: (records: number) => void;
}

const batchRecords = 500;
const batchCharacters = 1 * MiB;
/** A repeated import replaces every record. */
const replacedNotesMax = 10;
const doubtLocationsMax = 10;

/** The faults of one record. */
const refusalCodes = [
  'THEMIS_USAGE',
  'THEMIS_CONFIG_INVALID',
  'THEMIS_RECORD_INVALID',
  'THEMIS_UNIQUE_CONFLICT',
  'THEMIS_BATCH_TOO_LARGE',
];
/** Nothing was written, and a smaller batch may succeed. */
const splittingCodes = [...refusalCodes, 'THEMIS_TRANSACTION_CONFLICT'];

export class ImportBatches {
  /** `records` were stored; `replaced` of them had the key of a record, or of an earlier line. */
  readonly counts = { records: 0, replaced: 0, refused: 0 };
  readonly #reporting: ImportReporting;
  /** By their text, which names a column but no value, so that their number is bounded. */
  readonly #doubts = new Map<string, { named: string[]; last: string; others: number }>();
  #batch: { collection: UntypedCollection; records: ImportedRecord[]; characters: number } | null =
    null;

  constructor(reporting: ImportReporting) {
    this.#reporting = reporting;
  }

  get summary(): string {
    const { records, replaced, refused } = this.counts;
    const kinds = records === 0 ? '' : `: ${records - replaced} added, ${replaced} replaced`;
    return `stored ${plural(records, 'record')}${kinds}${refused === 0 ? '' : `; refused ${refused}`}`;
  }

  /** Null for a line that is skipped. */
  async unlessInvalid<T>(location: string, parse: () => T): Promise<T | null> {
    try {
      return parse();
    } catch (error) {
      await this.refuse(location, error);
      return null;
    }
  }

  /** Throws the error, unless the line is skipped. */
  async refuse(location: string, error: unknown): Promise<void> {
    // An earlier line may be refused, too.
    await this.flush();
    this.#refuse(location, error);
  }

  /** Counts a record that is stored, though the user may have meant it otherwise. */
  doubt(location: string, text: string): void {
    const known = this.#doubts.getOrInsert(text, { named: [], last: '', others: 0 });
    if (known.last === location) return;
    known.last = location;
    if (known.named.length < doubtLocationsMax) known.named.push(location);
    else known.others++;
  }

  noteDoubts(): void {
    for (const [text, { named, others }] of this.#doubts)
      this.#reporting.note(
        `${named.join(', ')}${others === 0 ? '' : ` and ${others} more`}: ${text}`,
      );
  }

  async add(collection: UntypedCollection, record: ImportedRecord): Promise<void> {
    this.#batch ??= { collection, records: [], characters: 0 };
    const batch = this.#batch;
    batch.records.push(record);
    batch.characters += record.characters;
    if (batch.records.length >= batchRecords || batch.characters >= batchCharacters)
      await this.flush();
  }

  async flush(): Promise<void> {
    const batch = this.#batch;
    this.#batch = null;
    if (batch !== null) await this.#store(batch.collection, batch.records);
  }

  /** Halves a refused batch until it has found the record. */
  async #store(collection: UntypedCollection, records: readonly ImportedRecord[]): Promise<void> {
    let results: { replaces: boolean }[];
    try {
      // The import has compared the types itself, and knows which of them the user has stated.
      results = await collection.put(records, { widens: true });
    } catch (error) {
      if (records.length === 1 || !splittingCodes.includes(String(codeOf(error)))) {
        const first = records[0] as ImportedRecord;
        return this.#refuse(first.location, withNullAdvice(error, collection, first));
      }
      await this.#store(collection, records.slice(0, records.length >> 1));
      return await this.#store(collection, records.slice(records.length >> 1));
    }
    for (const [at, imported] of records.entries()) {
      if (results[at]?.replaces) this.#countTaken(collection, imported);
      else this.counts.records++;
    }
    this.#reporting.onStored(this.counts.records);
  }

  #countTaken({ definition }: UntypedCollection, { location, record }: ImportedRecord): void {
    this.counts.records++;
    if (++this.counts.replaced > replacedNotesMax) return;
    const key = JSON.stringify(toTagged(definition.key.map((field) => record[field])));
    this.#reporting.note(`${location} replaced ${key}`);
  }

  #refuse(location: string, error: unknown): void {
    if (!isThemisError(error)) throw error;
    if (!this.#reporting.skipsInvalid || !refusalCodes.includes(error.code)) {
      throw new ThemisError(error.code, `${location}: ${error.message}`, error.cause);
    }
    this.counts.refused++;
    this.#reporting.note(`${location} refused: ${error.message}`);
  }
}

/** Two cells that stand for null conflict in a unique index, as long as they are strings. */
function withNullAdvice(
  error: unknown,
  { definition }: UntypedCollection,
  { record, isCsv }: ImportedRecord,
): unknown {
  if (!isCsv || !isThemisError(error, 'THEMIS_UNIQUE_CONFLICT')) return error;
  const fields = definition.indexes.flatMap((index) => (index.unique ? index.fields : []));
  const field = fields.find((one) => record[one] === '' || isNullWord(record[one]));
  if (field === undefined) return error;
  const cell = String(record[field]);
  const advice = `${field} is ${cell || 'empty'}; ${nullAdvice(cell)}`;
  return new ThemisError(error.code, `${error.message} The cell of ${advice}`, error.cause);
}
