/**
 * A collection for the command line, which has the stored definition but not the program. It reads
 * records as they are stored. It writes them in the stored revision, with the stored defaults; its
 * caller vouches for the work of migrations that are functions, and for computed fields.
 */
import type { Themis } from '../../api/database/index.ts';
import {
  needsNoHistory,
  type PartType,
  type SignalOptions,
  storedParts,
} from '../../api/level/index.ts';
import { assert, invalid, latin1, messageOf } from '../../runtime/base/index.ts';
import { pagesOf } from '../../storage/state/index.ts';
import { cborEncoding, checkName, optionsAmong, wholeNumber } from '../common/index.ts';
import { type CheckOptions, checkCollection, type IndexCheck } from './check.ts';
import {
  type ByteDatabase,
  type ByteTransaction,
  checkedFields,
  checkedIndexes,
  definitionChanged,
  definitionIn,
  indexesNamed,
  isReadyIn,
  isSuperseded,
  newDefinition,
  parsedDefinition,
  putDefinition,
  readDefinition,
  type StoredDefinition,
  type StoredIndex,
  type StoredShape,
  shapeIn,
} from './definition.ts';
import { dropIndex } from './drops.ts';
import type { ScannedEntry } from './filled-page.ts';
import { decodedRecord } from './foreign-values.ts';
import {
  asBuffers,
  CollectionLayout,
  definitionsPrefix,
  type Fields,
  invalidRecord,
  isPointer,
  revisionsOfRecord,
  versionOfRecord,
} from './layout.ts';
import { type EntrySelection, entryTest, selectionOf } from './listed-entries.ts';
import { readOptions } from './queries.ts';
import {
  type GivenBounds,
  higher,
  lower,
  recordsPerStep,
  type Sorting,
  type StoredSpan,
  sortingBy,
  spanAfter,
  spanOfBounds,
} from './ranges.ts';
import { RecordShape, withDefaults } from './record-shape.ts';
import { CollectionUpgrade } from './upgrade.ts';
import { type ChangeTerms, writeChanges } from './writes.ts';

export interface UntypedRecord {
  readonly key: Buffer;
  /** Null if the value cannot be decoded. */
  readonly record: Fields | null;
  readonly version: string;
  readonly expiresMs: number | undefined;
  /** The stored key by which the scan is sorted: that of the record, or of its index entry. */
  readonly position: Buffer;
}

export interface UntypedQuery extends GivenBounds {
  /** Null for the order of the key. */
  readonly index: string | null;
  readonly reverse?: boolean;
  /** Continues an earlier scan after the record with this `position`. */
  readonly after?: Buffer | undefined;
}

/** The definition in the first line of an export. */
export interface ExportedDefinition {
  readonly key: readonly string[];
  readonly indexes?: object;
  readonly shape?: StoredShape | undefined;
}

type PositionedEntry = readonly [...ScannedEntry, position?: Buffer, pointer?: Buffer];

export class UntypedCollection {
  readonly name: string;
  readonly definition: StoredDefinition;
  readonly #db: ByteDatabase;
  readonly #layout: CollectionLayout;
  readonly #signal: SignalOptions['signal'];
  /** The records of an export have had the migrations up to this one. */
  #givenRevision = 0;

  /** Null if the store has no collection of this name. */
  static async find(
    database: Themis,
    name: string,
    { signal }: SignalOptions,
  ): Promise<UntypedCollection | null> {
    const db = database as Themis<unknown, unknown> as ByteDatabase;
    const bytes = await db.get(Buffer.from(definitionsPrefix + name), { ...asBuffers, signal });
    if (!bytes?.toString().startsWith('{"format":')) return null;
    return new UntypedCollection(db, name, parsedDefinition(bytes), signal);
  }

  /** Creates the collection, or adds the indexes that it lacks. It never migrates one. */
  static async ensure(
    database: Themis,
    name: string,
    given: ExportedDefinition,
    { signal }: SignalOptions,
  ): Promise<UntypedCollection> {
    checkName(name, 'a collection');
    const db = database as Themis<unknown, unknown> as ByteDatabase;
    const exported = optionsAmong(given, ['key', 'indexes', 'shape']);
    const indexes = checkedIndexes(exported.indexes);
    const key = checkedFields(exported.key, 'key');
    const shape = recordShape(shapeIn(exported));
    const definition = await db.transaction(
      async (tx) => {
        // A layout keeps the id that it first reads, and a discarded run may have created that id.
        const layout = new CollectionLayout(name, key, shape);
        const bytes = await tx.get(layout.definitionKey, asBuffers);
        if (bytes === undefined)
          await putDefinition(tx, layout, { ...newDefinition(key), shape: exported.shape });
        return await readDefinition(tx, layout);
      },
      { signal },
    );
    const collection = new UntypedCollection(db, name, definition, signal);
    collection.#checkAccepts(shapeIn(exported));
    collection.#givenRevision = shapeIn(exported).migrated;
    await new CollectionUpgrade(db, collection.#layout, {
      indexes,
      keepsShape: true,
      signal,
    }).run();
    return collection;
  }

  private constructor(
    db: ByteDatabase,
    name: string,
    definition: StoredDefinition,
    signal: SignalOptions['signal'],
  ) {
    this.name = name;
    this.definition = definition;
    this.#db = db;
    this.#layout = new CollectionLayout(name, definition.key, recordShape(shapeIn(definition)));
    this.#signal = signal;
  }

  /** Throws THEMIS_COLLECTION_CHANGED while the records have several shapes. */
  exported(): ExportedDefinition {
    const { key, indexes, shape } = this.definition;
    this.#checkMigratedTo(this.#layout.shape.revision);
    const ready = indexes.filter((index) => index.state === 'ready' && !isSuperseded(index));
    const byName = ready.map(({ name, fields, unique, nulls }) => [
      name,
      { fields, unique, nulls },
    ]);
    return { key, indexes: Object.fromEntries(byName), shape };
  }

  /** The program's code that records of this shape would need, as words; null if they need none. */
  codeNeededBy(given = shapeIn({})): string | null {
    const { oldest, computed } = this.#layout.shape;
    if (given.revision < oldest) return `migration ${oldest}`;
    const field = computed.find((one) => !given.computed.includes(one));
    return field === undefined ? null : `the computed field ${field}`;
  }

  #checkMigratedTo(revision: number): void {
    if (shapeIn(this.definition).migrated >= revision) return;
    const advice = 'open it with your program first';
    throw definitionChanged(this.#layout, `has not finished migration ${revision}; ${advice}`);
  }

  #checkAccepts(given: StoredShape): void {
    if (given.revision > this.#layout.shape.revision) {
      throw definitionChanged(
        this.#layout,
        `lacks migration ${given.revision} of the export; open it with the newer program first`,
      );
    }
    const needed = this.codeNeededBy(given);
    if (needed === null) return;
    const advice = 'import into an empty store, open that with your program, and export it again';
    throw definitionChanged(this.#layout, `has ${needed}, which the export lacks; ${advice}`);
  }

  sorting(index: string | null): Sorting {
    return sortingBy(this.#layout, this.#index(index));
  }

  /** A stored value of the field after `head`, with the given type if there is such a value. */
  async storedPart(
    index: string | null,
    head: readonly unknown[],
    type: PartType,
  ): Promise<unknown> {
    const options = { ...asBuffers, limit: 1, signal: this.#signal };
    const firstKey = async (gte: Buffer, lt: Buffer) =>
      (await this.#db.keys({ ...options, gte, lt }).all())[0];
    const { prefix, nulls = 'last' } = this.sorting(index);
    return (await storedParts({ prefix, nulls, firstKey }, head, type))?.[head.length];
  }

  /** The records of a range, at one point in time. */
  async *scan(query: UntypedQuery): AsyncGenerator<UntypedRecord> {
    const layout = this.#layout;
    const index = this.#index(query.index);
    const selection = this.#selection(query);
    const span = restOfSpan({ gte: selection.gte, lt: selection.lt }, query);
    await using snapshot = this.#db.snapshot({ [needsNoHistory]: true });
    const options = readOptions({ snapshot, signal: this.#signal });
    const current = definitionIn(layout, await this.#db.get(layout.definitionKey, options));
    if (
      shapeIn(current).revision !== layout.shape.revision ||
      (index && !isReadyIn(current, index))
    ) {
      throw definitionChanged(layout, 'has just changed; repeat the command');
    }
    const isListed = index && entryTest(layout, index, current, selection);
    const range = { ...options, ...span, reverse: query.reverse, expiries: true };
    for await (const page of pagesOf(this.#db.iterator(range), recordsPerStep)) {
      const records: readonly PositionedEntry[] = index ? await this.#joined(page, options) : page;
      for (const [key, value, expiresMs, position = key, pointer] of records) {
        const record = decodedRecord(value, key);
        if (record && pointer && isListed?.(position, pointer, record) === false) continue;
        yield {
          key,
          record,
          version: versionOfRecord(value),
          expiresMs,
          position,
        };
      }
    }
  }

  /** Decodes records only if the range has entries that it does not list. */
  async count(query: UntypedQuery): Promise<number> {
    const [index, selection] = [this.#index(query.index), this.#selection(query)];
    const { gte, lt } = selection;
    if (index === null || entryTest(this.#layout, index, this.definition, selection) === null)
      return await this.#db.count({ ...readOptions({ signal: this.#signal }), gte, lt });
    let count = 0;
    for await (const _ of this.scan(query)) count++;
    return count;
  }

  #selection(query: UntypedQuery): EntrySelection {
    const sorting = this.sorting(query.index);
    return selectionOf(sorting, query, spanOfBounds(sorting, query), query.reverse);
  }

  async #joined(
    page: readonly ScannedEntry[],
    options: ReturnType<typeof readOptions>,
  ): Promise<PositionedEntry[]> {
    const entries = page.filter(([, pointer]) => isPointer(pointer));
    const keys = entries.map(([, pointer]) => this.#layout.keyAt(pointer));
    const values = await this.#db.getMany(keys, options);
    return entries.flatMap(([position, pointer, expiresMs], at): PositionedEntry[] => {
      const value = values[at];
      return this.#layout.hasStampOf(pointer, value)
        ? [[keys[at] as Buffer, value, expiresMs, position, pointer]]
        : [];
    });
  }

  /**
   * Stores the records in one transaction. Resolves with the key of each, and whether it replaces a
   * record.
   */
  async put(
    records: readonly {
      readonly record: Fields;
      readonly expiresMs?: number | undefined;
    }[],
    terms: ChangeTerms = {},
  ): Promise<{ key: Buffer; replaces: boolean }[]> {
    const layout = this.#layout;
    const { computed, oldest } = layout.shape;
    const defaults = layout.shape.defaults.slice(Math.max(0, this.#givenRevision - oldest));
    // A record that was read in its old shape would be stored as migrated, and so be skipped.
    this.#checkMigratedTo(oldest);
    const changes = records.map(({ record, expiresMs }) => {
      const lacking = computed.filter((field) => !Object.hasOwn(record, field));
      if (lacking.length > 0)
        throw invalidRecord(`lacks the computed ${lacking.join(', ')}.`, lacking);
      return { ...layout.stored(defaults.reduce(withDefaults, record)), expiresMs };
    });
    const keys = changes.map(({ key }) => key);
    return await this.#db.transaction(
      async (tx) => {
        const olds = await tx.getMany(keys, asBuffers);
        const written = new Set<string>();
        const results = keys.map((key, at) => {
          const replaces = olds[at] !== undefined || written.has(latin1(key));
          written.add(latin1(key));
          return { key, replaces };
        });
        await writeChanges(tx, layout, changes, terms);
        return results;
      },
      { signal: this.#signal },
    );
  }

  /**
   * Replaces a record that an unfinished migration has yet to reach, in its old shape.
   * Resolves with false, and writes nothing, if the key has no such record.
   */
  async replaceUnmigrated(
    { record, expiresMs }: { readonly record: Fields; readonly expiresMs?: number | undefined },
    terms: ChangeTerms,
  ): Promise<boolean> {
    const layout = this.#layout;
    const replace = async (tx: ByteTransaction): Promise<boolean> => {
      const { revision, migrated } = shapeIn(await readDefinition(tx, layout));
      if (migrated === revision) return false;
      const stored = layout.stored(record);
      const old = await tx.get(stored.key, asBuffers);
      const had = old && revisionsOfRecord(old);
      if (had === undefined || had.revision < migrated || had.revision >= revision) return false;
      const change = { ...layout.revised(stored, stored.record, had), expiresMs };
      await writeChanges(tx, layout, [change], terms);
      return true;
    };
    return await this.#db.transaction(replace, { signal: this.#signal });
  }

  /** Takes a stored key. Resolves with whether it had a value. */
  async delete(key: Buffer, terms: ChangeTerms = {}): Promise<boolean> {
    const options = { signal: this.#signal };
    return (
      (await this.#db.transaction(
        (tx) => writeChanges(tx, this.#layout, [{ key }], terms),
        options,
      )) > 0
    );
  }

  /** Resolves with whether the collection had the index. */
  async dropIndex(name: string): Promise<boolean> {
    checkName(name, 'an index');
    const indexes = indexesNamed(this.definition, name);
    for (const index of indexes)
      await dropIndex(this.#db, this.#layout, index, { signal: this.#signal });
    return indexes.length > 0;
  }

  check(options: Omit<CheckOptions, 'signal'>): Promise<IndexCheck[]> {
    return checkCollection(this.#db, this.#layout, { ...options, signal: this.#signal });
  }

  #index(name: string | null): StoredIndex | null {
    if (name === null) return null;
    const ready = this.definition.indexes.filter(({ state }) => state === 'ready');
    const index = ready.find((one) => one.name === name);
    if (index !== undefined) return index;
    const names = ready.map((one) => one.name).join(', ') || 'none';
    throw invalid(`${this.name} has no index ${name} that is ready; it has ${names}.`);
  }
}

/** A position outside the span does not widen it. */
function restOfSpan(span: StoredSpan, { after, reverse }: UntypedQuery): StoredSpan {
  if (after === undefined) return span;
  if (reverse) return { ...span, lt: lower(span.lt, after) };
  return { ...span, gte: higher(span.gte, spanAfter(span, after).gte) };
}

/**
 * The shape of the program that has stored this one. Nothing calls its functions. An export may
 * have been edited, so this throws THEMIS_CONFIG_INVALID for a shape that no program has.
 */
function recordShape({ revision, oldest, migrated, defaults, computed }: StoredShape): RecordShape {
  const absent = () => assert(false, 'a command runs no code of the program');
  try {
    const migrations: Record<number, unknown> = oldest === 0 ? {} : { [oldest]: absent };
    for (const [at, text] of defaults.entries()) {
      migrations[oldest + 1 + at] = { defaults: cborEncoding.decode(Buffer.from(text, 'base64')) };
    }
    const shape = new RecordShape(
      migrations,
      Object.fromEntries(computed.map((field) => [field, absent])),
    );
    wholeNumber('revision', revision, shape.revision, shape.revision);
    wholeNumber('migrated', migrated, 0, revision);
    return shape;
  } catch (error) {
    throw invalid(`The shape of the collection is malformed: ${messageOf(error)}`);
  }
}
