/**
 * Tries an upgrade on all records, without a write.
 *
 * The first scan migrates each record, computes its entries, and keeps a fingerprint of each entry
 * of a unique index. If a fingerprint repeats, a second scan compares the entries themselves. If
 * the fingerprints outgrow their memory, the scans are repeated for the remaining ones.
 *
 * The scans use no snapshot, which would pin old versions for as long as the migrations take. The
 * pass checks every record again, so the rehearsal may miss a concurrent write.
 */
import { abortable, type SignalOptions } from '../../api/level/index.ts';
import { latin1, ThemisError, warnOnce } from '../../runtime/base/index.ts';
import { setImmediate } from '../../runtime/io/index.ts';
import { type ByteDatabase, type StoredIndex, shapeIn } from './definition.ts';
import { bucketCount, FingerprintRound, fingerprint, fingerprintBytesMax } from './fingerprints.ts';
import {
  asBuffers,
  type CollectionLayout,
  type Fields,
  keyParts,
  recordIn,
  versionOfRecord,
} from './layout.ts';
import {
  isRecordFault,
  outcomeSlices,
  type RecordChecks,
  type RecordOutcome,
} from './migrations.ts';
import { scannedSteps } from './passes.ts';
import { wholeSpan } from './ranges.ts';
import type { UpgradePlan } from './upgrade-plan.ts';
import { entriesOf, type IndexEntry, uniqueConflict } from './writes.ts';

export interface RehearsalOptions extends SignalOptions, Omit<RecordChecks, 'migrates'> {
  readonly fingerprintBytes?: number;
}

/** A scanned record that has an entry in a unique index. */
interface EntryHolder {
  readonly key: Buffer;
  readonly version: string;
}

/** The rehearsal stops at this many records at fault. Its message has the first few. */
const faultsMax = 100;
const shownFaultsMax = 10;
/** Repeated fingerprints that one scan examines. Practically each of them is a conflict. */
const suspectsMax = 1_000;

export class UpgradeRehearsal {
  readonly #db: ByteDatabase;
  readonly #layout: CollectionLayout;
  readonly #plan: UpgradePlan;
  readonly #options: RehearsalOptions;
  /** The indexes that get new entries. */
  #indexes: readonly StoredIndex[];
  readonly #obsolete: StoredIndex[] = [];
  /** The first fault of each record, by its key in latin1. */
  readonly #faults = new Map<string, { readonly key: Buffer; readonly error: ThemisError }>();

  constructor(
    db: ByteDatabase,
    layout: CollectionLayout,
    plan: UpgradePlan,
    options: RehearsalOptions,
  ) {
    this.#db = db;
    this.#layout = layout;
    this.#plan = plan;
    this.#options = options;
    const kept = plan.definition.indexes.filter(({ state }) => state !== 'dropping');
    this.#indexes = plan.migrates ? kept : plan.builds;
  }

  /**
   * Resolves with the indexes that the upgrade has to drop. Rejects with the code of the first
   * record at fault: THEMIS_RECORD_INVALID, THEMIS_UNIQUE_CONFLICT or LEVEL_DECODE_ERROR.
   */
  async run(): Promise<StoredIndex[]> {
    const { fingerprintBytes = fingerprintBytesMax } = this.#options;
    for (let first = 0; first < bucketCount && this.#faults.size === 0;) {
      const round = new FingerprintRound(first, fingerprintBytes);
      const suspects = await this.#findSuspects(round);
      if (suspects.size > 0) await this.#findConflicts(suspects);
      first = round.end;
    }
    if (this.#faults.size > 0) throw this.#refusal();
    for (const { name } of this.#obsolete) {
      const message =
        `Migration ${this.#layout.shape.revision} drops the index ${name} of ` +
        `${this.#layout.name}: the program leaves it out, and the migrated records do not fit it.`;
      warnOnce('THEMIS_COLLECTION_CHANGED', message);
    }
    return this.#obsolete;
  }

  async #findSuspects(round: FingerprintRound): Promise<Set<number>> {
    const suspects = new Set<number>();
    for await (const slice of this.#scan()) {
      for (const outcome of slice) {
        // An array may have an element twice.
        const prints = new Set(this.#uniqueEntries(outcome).map(({ key }) => fingerprint(key)));
        for (const print of prints)
          if (round.repeats(print) && suspects.size < suspectsMax) suspects.add(print);
      }
    }
    return suspects;
  }

  async #findConflicts(suspects: ReadonlySet<number>): Promise<void> {
    const holders = new Map<string, EntryHolder>();
    for await (const slice of this.#scan()) {
      for (const outcome of slice) {
        for (const entry of this.#uniqueEntries(outcome)) {
          if (!suspects.has(fingerprint(entry.key))) continue;
          const own = {
            key: Buffer.from(entry.owner),
            version: versionOfRecord(outcome.scanned[1]),
          };
          const holder = holders.get(latin1(entry.key));
          if (holder?.key.equals(own.key) === false && (await this.#areUnchanged([holder, own])))
            this.#addFault(own.key, uniqueConflict(this.#layout, entry, holder.key));
          else holders.set(latin1(entry.key), own);
        }
      }
    }
  }

  /** A value that a write moves from one record to another during the scan is no conflict. */
  async #areUnchanged(holders: readonly EntryHolder[]): Promise<boolean> {
    const keys = holders.map(({ key }) => key);
    const values = await this.#db.getMany(keys, { ...asBuffers, signal: this.#options.signal });
    return holders.every(({ version }, at) => versionOfRecord(values[at]) === version);
  }

  async *#scan(): AsyncGenerator<RecordOutcome[]> {
    const { schema, results, ofCurrent, signal } = this.#options;
    const checks = { schema, results, ofCurrent, migrates: this.#plan.migrates };
    for await (const step of scannedSteps(this.#db, wholeSpan(this.#layout.records), { signal })) {
      for await (const slice of outcomeSlices(this.#layout, checks, step)) {
        if (this.#faults.size === faultsMax) return;
        for (const one of slice)
          if (one.kind === 'migrated') results?.add(one.scanned[1], one.stored);
        yield slice;
        await abortable(signal, () => new Promise((resolve) => setImmediate(resolve)));
      }
    }
  }

  /** Computes the entries of all indexes, and records a fault if the record has one. */
  #uniqueEntries(outcome: RecordOutcome): IndexEntry[] {
    const [key, value] = outcome.scanned;
    try {
      if (outcome.kind === 'failed') throw outcome.error;
      const record = outcome.kind === 'migrated' ? outcome.stored.record : recordIn(value, key);
      const unique: IndexEntry[] = [];
      for (const index of this.#indexes) {
        const entries = this.#entriesIn(index, key, record);
        if (index.unique) unique.push(...entries);
      }
      return unique;
    } catch (error) {
      if (!isRecordFault(error)) throw error;
      this.#addFault(Buffer.from(key), error);
      return [];
    }
  }

  #entriesIn(index: StoredIndex, key: Buffer, record: Fields): IndexEntry[] {
    try {
      return entriesOf(this.#layout, [index], { key, record });
    } catch (error) {
      if (!isRecordFault(error) || !this.#mayDrop(index)) throw error;
      this.#obsolete.push(index);
      this.#indexes = this.#indexes.filter((one) => one !== index);
      return [];
    }
  }

  /**
   * A function ends the previous release's queries of indexes, so no process can miss an index that
   * this program leaves out. A unique index is also a constraint, which only its owner may drop.
   */
  #mayDrop(index: StoredIndex): boolean {
    const { named, definition } = this.#plan;
    const runsFunction = shapeIn(definition).migrated < this.#layout.shape.oldest;
    return runsFunction && !index.unique && !named.includes(index);
  }

  #addFault(key: Buffer, error: ThemisError): void {
    if (this.#faults.size === faultsMax || this.#faults.has(latin1(key))) return;
    this.#faults.set(latin1(key), { key, error });
  }

  #refusal(): ThemisError {
    const faults = [...this.#faults.values()];
    const errors = faults.map(({ error }) => error);
    const [{ code, cause, hints }] = errors as [ThemisError];
    const count = faults.length === faultsMax ? `${faultsMax} or more` : faults.length;
    const head = `The collection ${this.#layout.name} is unchanged, because ${count} of its records failed the rehearsal.`;
    const lines = errors.slice(0, shownFaultsMax).map(({ message }) => message);
    if (errors.length > lines.length) lines.push('error.hints.keys has further keys.');
    return new ThemisError(code, [head, ...lines].join(lines.length > 1 ? '\n  ' : ' '), cause, {
      ...hints,
      fields: [...new Set(errors.flatMap((error) => error.hints.fields ?? []))],
      keys: faults.flatMap(({ key }) => {
        const parts = keyParts(key);
        return parts === null ? [] : [parts];
      }),
    });
  }
}
