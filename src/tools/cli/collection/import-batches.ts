/** Stores the records of an import in their order, and reports those that it replaces or refuses. */
import type { UntypedCollection } from '../../../modules/collection/index.js';
import { codeOf, isThemisError, MiB, ThemisError } from '../../../runtime/base/index.js';
import { printedKey } from '../common/key-argument.js';
import { plural } from '../text/units-text.js';

interface ImportedRecord {
  /** For messages, as `line 7`. */
  readonly location: string;
  readonly record: Readonly<Record<string, unknown>>;
  readonly expiresMs?: number | undefined;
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
      // An earlier line may be refused, too.
      await this.flush();
      this.#refuse(location, error);
      return null;
    }
  }

  async add(
    collection: UntypedCollection,
    record: ImportedRecord,
    characters: number,
  ): Promise<void> {
    this.#batch ??= { collection, records: [], characters: 0 };
    const batch = this.#batch;
    batch.records.push(record);
    batch.characters += characters;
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
    const { note, onStored } = this.#reporting;
    try {
      for (const [at, { key, replaces }] of (await collection.put(records)).entries()) {
        if (!replaces || ++this.counts.replaced > replacedNotesMax) continue;
        note(`${records[at]?.location} replaced ${printedKey(key)}`);
      }
      this.counts.records += records.length;
      onStored(this.counts.records);
    } catch (error) {
      if (records.length === 1 || !splittingCodes.includes(String(codeOf(error)))) {
        return this.#refuse(String(records[0]?.location), error);
      }
      await this.#store(collection, records.slice(0, records.length >> 1));
      await this.#store(collection, records.slice(records.length >> 1));
    }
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
