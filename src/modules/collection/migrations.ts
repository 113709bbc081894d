/**
 * Brings the records to the revision of a program, beside the writes that releases.ts allows.
 *
 * The first commit raises the revision of the definition and migrates the first records, so a
 * migration that fails for those changes nothing. A pass then migrates the others, and the last
 * commit records its end. Each record carries its revision, so none is migrated twice, however many
 * processes take part or are killed.
 */
import { isDeepStrictEqual } from 'node:util';
import { readExpiry } from '../../api/database/index.js';
import type { SignalOptions } from '../../api/level/index.js';
import { cborEncoding } from '../common/index.js';
import {
  type ByteDatabase,
  type ByteTransaction,
  definitionChanged,
  definitionIn,
  putDefinition,
  readDefinition,
  type StoredDefinition,
  type StoredShape,
  shapeIn,
} from './definition.js';
import {
  asBuffers,
  type CollectionLayout,
  type Fields,
  invalidRecord,
  lacksMigration,
  namingRecord,
  recordIn,
  revisionOfRecord,
} from './layout.js';
import { commitStep, firstKeys, resumePass, type TransactionStarter } from './passes.js';
import { recordsPerStep, wholeSpan } from './ranges.js';
import { misfitOf } from './schema.js';
import type { MigrationProgress, StandardSchema } from './types.js';
import { type RecordChange, writeChanges } from './writes.js';

export interface MigrationOptions extends SignalOptions {
  readonly schema?: StandardSchema<unknown> | undefined;
  readonly onMigration?: ((progress: MigrationProgress) => unknown) | undefined;
}

export class Migrations {
  readonly #db: ByteDatabase;
  readonly #layout: CollectionLayout;
  readonly #options: MigrationOptions;

  constructor(db: ByteDatabase, layout: CollectionLayout, options: MigrationOptions) {
    this.#db = db;
    this.#layout = layout;
    this.#options = options;
  }

  /**
   * Creates the collection if it is missing, and resolves when all records have the program's
   * migrations. Writes nothing if they have already.
   */
  async ensure(found: StoredDefinition | undefined): Promise<void> {
    const { revision } = this.#layout.shape;
    const isDeclared = found !== undefined && this.#undeclared(shapeIn(found)).length === 0;
    const stored = isDeclared ? shapeIn(found) : await this.#transact((tx) => this.#declare(tx));
    // The previous release may start beside an unfinished migration, to fix what has stopped it.
    if (revision < stored.oldest && revision !== stored.migrated)
      throw lacksMigration(this.#layout, stored.oldest);
    if (stored.migrated >= revision) return;
    if (stored.migrated < this.#layout.shape.removed)
      throw lacksMigration(this.#layout, stored.migrated + 1);
    await this.#run();
  }

  /** The computed fields that the program has added without a migration. */
  #undeclared(stored: StoredShape): string[] {
    const { revision, computed } = this.#layout.shape;
    return revision === stored.revision
      ? computed.filter((field) => !stored.computed.includes(field))
      : [];
  }

  async #declare(tx: ByteTransaction): Promise<StoredShape> {
    const layout = this.#layout;
    const bytes = await tx.get(layout.definitionKey, asBuffers);
    if (bytes === undefined) {
      const shape = this.#ownShape(layout.shape.revision);
      await putDefinition(tx, layout, { key: layout.key, indexes: [], shape });
      return shape;
    }
    const definition = definitionIn(layout, bytes);
    const stored = shapeIn(definition);
    const shape = { ...stored, computed: [...stored.computed, ...this.#undeclared(stored)] };
    await putDefinition(tx, layout, { ...definition, shape });
    return shape;
  }

  #ownShape(migrated: number): StoredShape {
    const { revision, oldest, computed, defaults } = this.#layout.shape;
    const encoded = defaults.map((fields) => cborEncoding.encode(fields).toString('base64'));
    return { revision, oldest, migrated, computed, defaults: encoded };
  }

  async #run(): Promise<void> {
    const layout = this.#layout;
    const { revision } = layout.shape;
    const { signal, onMigration } = this.#options;
    // Until this commit, writes can insert among these keys. So the pass scans them again.
    const first = await firstKeys(this.#db, wholeSpan(layout.records), recordsPerStep, { signal });
    await commitStep(this.#db, this.#transact, first, async (tx, keys) => {
      await this.#begin(tx);
      await this.#migrate(tx, keys);
    });
    await resumePass(this.#db, layout, {
      progressKey: layout.migrationKey(revision),
      signal,
      work: (tx, keys) => this.#migrate(tx, keys),
      onProgress: (records) => onMigration?.({ migration: revision, records }),
    });
    await this.#transact((tx) => this.#end(tx));
  }

  /** Also replaces an unfinished migration of this revision, which the program may have fixed. */
  async #begin(tx: ByteTransaction): Promise<void> {
    const layout = this.#layout;
    const definition = await readDefinition(tx, layout);
    const { revision, migrated } = shapeIn(definition);
    if (revision > layout.shape.revision || migrated === layout.shape.revision) return;
    await putDefinition(tx, layout, { ...definition, shape: this.#ownShape(migrated) });
  }

  async #end(tx: ByteTransaction): Promise<void> {
    const layout = this.#layout;
    const { revision } = layout.shape;
    const definition = await readDefinition(tx, layout);
    const stored = shapeIn(definition);
    if (stored.revision < revision)
      throw definitionChanged(layout, 'was replaced; call db.collection again');
    if (stored.migrated >= revision) return;
    for (let number = stored.migrated + 1; number <= revision; number++) {
      await tx.del(layout.migrationKey(number), asBuffers);
    }
    await putDefinition(tx, layout, { ...definition, shape: { ...stored, migrated: revision } });
  }

  /** False if another process has ended the migration. */
  async #migrate(tx: ByteTransaction, keys: readonly Buffer[]): Promise<boolean> {
    const layout = this.#layout;
    const { revision } = layout.shape;
    const values = await tx.getMany([...keys, layout.definitionKey], asBuffers);
    const definition = values.pop();
    if (shapeIn(definitionIn(layout, definition)).migrated >= revision) return false;
    const olds: Buffer[] = [];
    const changes: Promise<RecordChange>[] = [];
    for (const [at, key] of keys.entries()) {
      const old = values[at];
      if (old === undefined || revisionOfRecord(old) >= revision) continue;
      olds.push(old);
      changes.push(this.#migrated(key, old, tx[readExpiry](key)));
    }
    await writeChanges(tx, layout, await Promise.all(changes), {}, [...olds, definition]);
    return true;
  }

  /** Rejects with THEMIS_RECORD_INVALID. */
  async #migrated(key: Buffer, old: Buffer, expiresMs: number | undefined): Promise<RecordChange> {
    const layout = this.#layout;
    const { schema } = this.#options;
    try {
      // Decoded bytes share the memory of the value, which the write needs for the old entries.
      const stored = layout.stored(layout.migratedIn(Buffer.from(old), key));
      const { value, record } = stored;
      const after = `after migration ${layout.shape.revision}`;
      if (!stored.key.equals(key))
        throw invalidRecord(`has another key ${after}; keep the key.`, layout.key);
      this.#checkComputedAsBefore(key, old, record);
      const misfit = schema && (await misfitOf(schema, layout.shape.withoutComputed(record)));
      if (misfit) throw invalidRecord(`${after} ${misfit.why}; fix the migration.`, misfit.fields);
      return { key, value, record, expiresMs };
    } catch (error) {
      throw namingRecord(error, key);
    }
  }

  /** Beside `defaults` the previous release goes on writing, so it must compute the same values. */
  #checkComputedAsBefore(key: Buffer, old: Buffer, record: Fields): void {
    const { computed, oldest } = this.#layout.shape;
    if (computed.length === 0 || revisionOfRecord(old) < oldest) return;
    const before = recordIn(old, key);
    const field = computed.find(
      (one) => before[one] !== undefined && !isDeepStrictEqual(before[one], record[one]),
    );
    if (field === undefined) return;
    const advice =
      'Add the migration (record) => record for a new formula, or keep a time by its second argument.';
    throw invalidRecord(`would get another ${field} from a migration of defaults. ${advice}`, [
      field,
    ]);
  }

  readonly #transact: TransactionStarter = (work) =>
    this.#db.transaction(work, { signal: this.#options.signal });
}
