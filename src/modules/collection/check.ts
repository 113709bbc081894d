/**
 * Compares the indexes of a collection with its records, at one point in time, and repairs them.
 * A repair reads each finding again in a transaction, so it may run beside writes.
 */
import type { AbstractSnapshot } from 'abstract-level';
import { readExpiry } from '../../api/database/index.ts';
import { encodeTuple, needsNoHistory, type SignalOptions } from '../../api/level/index.ts';
import { unlessRefused } from '../../runtime/io/index.ts';
import { pagesOf } from '../../storage/state/index.ts';
import {
  type ByteDatabase,
  type ByteTransaction,
  type CollectionReader,
  definitionIn,
  isReadyIn,
  readDefinition,
  type StoredIndex,
} from './definition.ts';
import { ownField } from './field-paths.ts';
import type { ScannedEntry } from './filled-page.ts';
import { decodedRecord } from './foreign-values.ts';
import { asBuffers, type CollectionLayout, isPointer, keyText } from './layout.ts';
import { commitStep, type TransactionStarter } from './passes.ts';
import { readOptions } from './queries.ts';
import { recordsPerStep, wholeSpan } from './ranges.ts';
import type { QueryOptions } from './types.ts';

export interface IndexCheck {
  readonly index: string;
  readonly entries: number;
  /** Entries that a record lacks. */
  readonly missing: number;
  /** Entries that belong to no record. */
  readonly stale: number;
}

export interface CheckOptions extends SignalOptions {
  readonly repairs: boolean;
  /** Gets each record that no repair can fix. `why` continues the sentence "The record ...". */
  readonly onInvalid: (key: Buffer, why: string) => void;
}

/** Checks the indexes that are ready. The counts are those before a repair. */
export async function checkCollection(
  db: ByteDatabase,
  layout: CollectionLayout,
  options: CheckOptions,
): Promise<IndexCheck[]> {
  await using snapshot = db.snapshot({ [needsNoHistory]: true });
  return await new CollectionCheck(db, layout, snapshot, options).run();
}

class CollectionCheck {
  readonly #db: ByteDatabase;
  readonly #layout: CollectionLayout;
  readonly #options: CheckOptions;
  readonly #atSnapshot: ReturnType<typeof readOptions>;

  constructor(
    db: ByteDatabase,
    layout: CollectionLayout,
    snapshot: AbstractSnapshot,
    options: CheckOptions,
  ) {
    this.#db = db;
    this.#layout = layout;
    this.#options = options;
    this.#atSnapshot = readOptions({ snapshot, signal: options.signal });
  }

  async run(): Promise<IndexCheck[]> {
    const bytes = await this.#db.get(this.#layout.definitionKey, this.#atSnapshot);
    const { indexes } = definitionIn(this.#layout, bytes);
    await this.#checkRecords();
    const checks: IndexCheck[] = [];
    for (const index of indexes.filter(({ state }) => state === 'ready')) {
      // A stale entry of a unique index may have the key of a missing one, so it goes first.
      const { entries, stale } = await this.#checkEntries(index);
      checks.push({ index: index.name, entries, missing: await this.#checkMissing(index), stale });
    }
    return checks;
  }

  async #checkRecords(): Promise<void> {
    const { records, key: fields } = this.#layout;
    for await (const page of this.#scan(records)) {
      for (const [key, value] of page) {
        const record = decodedRecord(value, key);
        if (record === null) {
          this.#options.onInvalid(key, 'cannot be decoded');
          continue;
        }
        const parts = fields.map((field) => ownField(record, field));
        const own = unlessRefused(() => encodeTuple(parts, records), 'THEMIS_CONFIG_INVALID');
        if (!own?.equals(key)) this.#options.onInvalid(key, 'has the fields of another key');
      }
    }
  }

  async #checkEntries(index: StoredIndex): Promise<Pick<IndexCheck, 'entries' | 'stale'>> {
    const counts = { entries: 0, stale: 0 };
    for await (const page of this.#scan(this.#layout.entries(index))) {
      const stale = await this.#live(await this.#stale(this.#db, index, page, this.#atSnapshot));
      counts.entries += page.length;
      counts.stale += stale.length;
      await this.#repair(index, stale, async (tx, entries) => {
        for (const [key] of await this.#stale(tx, index, entries, {})) await tx.del(key, asBuffers);
      });
    }
    return counts;
  }

  async #stale(
    from: CollectionReader,
    index: StoredIndex,
    entries: readonly ScannedEntry[],
    options: QueryOptions,
  ): Promise<ScannedEntry[]> {
    const pointing = entries.filter(([, pointer]) => isPointer(pointer));
    const owners = pointing.map(([, pointer]) => this.#layout.keyAt(pointer));
    const values = await from.getMany(owners, readOptions(options));
    const stale = pointing.filter(([key, pointer], at) => {
      const value = values[at];
      if (!this.#layout.hasStampOf(pointer, value)) return true;
      return !this.#entryKeys(index, owners[at] as Buffer, value)?.some((one) => one.equals(key));
    });
    return [...stale, ...entries.filter(([, pointer]) => !isPointer(pointer))];
  }

  async #checkMissing(index: StoredIndex): Promise<number> {
    let missing = 0;
    for await (const page of this.#scan(this.#layout.records)) {
      const wanted = page.flatMap((record) => {
        const [owner, value] = record;
        const keys = this.#entryKeys(index, owner, value);
        if (keys === null) this.#options.onInvalid(owner, `does not fit the index ${index.name}`);
        const pointer = this.#layout.pointerTo(owner, value);
        return (keys ?? []).map((key) => ({ key, pointer, record }));
      });
      const found = await this.#db.getMany(
        wanted.map(({ key }) => key),
        this.#atSnapshot,
      );
      const lacking = wanted.filter(({ pointer }, at) => !found[at]?.equals(pointer));
      const records = await this.#live(lacking.map(({ record }) => record));
      missing += records.length;
      await this.#repair(index, [...new Set(records)], (tx, current) =>
        this.#addEntries(tx, index, current),
      );
    }
    return missing;
  }

  async #addEntries(
    tx: ByteTransaction,
    index: StoredIndex,
    records: readonly ScannedEntry[],
  ): Promise<void> {
    for (const [owner, value] of records) {
      const pointer = this.#layout.pointerTo(owner, value);
      const options = { ...asBuffers, expiresMs: tx[readExpiry](owner) };
      for (const key of this.#entryKeys(index, owner, value) ?? []) {
        const held = index.unique ? await tx.get(key, asBuffers) : undefined;
        const holder = held !== undefined && isPointer(held) ? this.#layout.keyAt(held) : owner;
        if (holder.equals(owner)) await tx.put(key, pointer, options);
        else this.#options.onInvalid(owner, `conflicts with ${keyText(holder)} in ${index.name}`);
      }
    }
  }

  /** `fix` gets the current values of the keys that still exist. */
  async #repair(
    index: StoredIndex,
    findings: readonly ScannedEntry[],
    fix: (tx: ByteTransaction, current: ScannedEntry[]) => Promise<void>,
  ): Promise<void> {
    const { repairs, signal } = this.#options;
    if (!repairs || findings.length === 0) return;
    const transact: TransactionStarter = (work) => this.#db.transaction(work, { signal });
    await commitStep(this.#db, transact, findings, async (tx, keys) => {
      if (!isReadyIn(await readDefinition(tx, this.#layout), index)) return;
      const values = await tx.getMany(keys, asBuffers);
      const current = keys.flatMap((key, at) => (values[at] ? [[key, values[at]] as const] : []));
      await fix(tx, current);
    });
  }

  /** Null for a record that does not fit the index. */
  #entryKeys(index: StoredIndex, owner: Buffer, value: Buffer): Buffer[] | null {
    const record = decodedRecord(value, owner);
    if (record === null) return [];
    return unlessRefused(
      () => this.#layout.entryKeys(index, owner, record),
      'THEMIS_RECORD_INVALID',
    );
  }

  /** A snapshot does not stop the clock: a key that has expired since its scan is no finding. */
  async #live(entries: readonly ScannedEntry[]): Promise<ScannedEntry[]> {
    const areLive = await this.#db.hasMany(
      entries.map(([key]) => key),
      this.#atSnapshot,
    );
    return entries.filter((_, at) => areLive[at]);
  }

  #scan(prefix: Buffer): AsyncIterable<readonly ScannedEntry[]> {
    const options = { ...this.#atSnapshot, ...wholeSpan(prefix), expiries: true };
    return pagesOf(this.#db.iterator(options), recordsPerStep);
  }
}
