/**
 * Adds and drops indexes beside writes. Each step is a transaction that reads the definition, so
 * any number of processes may work on one index, and any of them may be killed.
 */
import { randomUUID } from 'node:crypto';
import { readExpiry } from '../../api/database/index.js';
import type { SignalOptions } from '../../api/level/index.js';
import { invalid, isThemisError } from '../../runtime/base/index.js';
import {
  type ByteDatabase,
  type ByteTransaction,
  definitionChanged,
  definitionIn,
  indexesMax,
  putDefinition,
  readDefinition,
  type StoredDefinition,
  type StoredIndex,
} from './definition.js';
import { asBuffers, type CollectionLayout, type IndexShape, recordIn } from './layout.js';
import { resumePass } from './passes.js';
import { keysInSteps, wholeSpan } from './ranges.js';
import type { IndexProgress } from './types.js';
import { checkUnique, entriesOf, holdersOf, type IndexEntry } from './writes.js';

export interface BuildOptions extends SignalOptions {
  readonly onProgress?: ((progress: IndexProgress) => unknown) | undefined;
}

export class IndexBuilds {
  readonly #db: ByteDatabase;
  readonly #layout: CollectionLayout;
  readonly #options: BuildOptions;

  constructor(db: ByteDatabase, layout: CollectionLayout, options: BuildOptions = {}) {
    this.#db = db;
    this.#layout = layout;
    this.#options = options;
  }

  /** Throws THEMIS_COLLECTION_CHANGED if `ensure` would, for an index with other fields. */
  check({ indexes }: StoredDefinition, wanted: readonly IndexShape[]): void {
    for (const shape of wanted) this.#matching(indexes, shape);
  }

  /** Resolves with the stored indexes once they are ready. Writes nothing if they are already. */
  async ensure(wanted: readonly IndexShape[]): Promise<StoredIndex[]> {
    const layout = this.#layout;
    for (;;) {
      const bytes = await this.#db.get(layout.definitionKey, {
        ...asBuffers,
        signal: this.#options.signal,
      });
      const indexes = bytes === undefined ? [] : definitionIn(layout, bytes).indexes;
      const found = wanted.flatMap((shape) => this.#matching(indexes, shape) ?? []);
      const dropping = found.find(({ state }) => state === 'dropping');
      const building = found.filter(({ state }) => state === 'building');
      if (found.length < wanted.length) await this.#add(wanted);
      else if (dropping !== undefined) await this.drop(dropping);
      else if (building.length > 0) await this.#build(building);
      else return found;
    }
  }

  /** Until its last entry is gone, no other index can take the name. */
  async drop(index: StoredIndex): Promise<void> {
    await this.#transaction((tx) => this.#setState(tx, index, 'dropping'));
    for await (const keys of keysInSteps(this.#db, wholeSpan(this.#layout.entries(index.name)))) {
      const deletes = keys.map((key) => ({ type: 'del', key }) as const);
      if (!(await this.#step(index, 'dropping', (tx) => tx.batch(deletes, asBuffers)))) return;
    }
    await this.#step(index, 'dropping', (tx) => this.#setState(tx, index, null));
  }

  /** Throws THEMIS_COLLECTION_CHANGED for an index of that name with other fields. */
  #matching(indexes: readonly StoredIndex[], shape: IndexShape): StoredIndex | undefined {
    const stored = indexes.find(({ name }) => name === shape.name);
    if (stored === undefined || stored.state === 'dropping') return stored;
    const [has, wants] = [stored, shape].map(({ fields, unique, nulls }) =>
      JSON.stringify({ fields, unique, nulls }),
    );
    if (has === wants) return stored;
    const advice =
      'give the new index another name, and call dropIndex when no process uses the old one';
    throw definitionChanged(this.#layout, `has an index ${shape.name} with ${has}; ${advice}`);
  }

  /** From this commit on, writes keep the new indexes. */
  #add(wanted: readonly IndexShape[]): Promise<void> {
    const layout = this.#layout;
    return this.#transaction(async (tx) => {
      const definition = await readDefinition(tx, layout);
      const indexes = [...definition.indexes];
      for (const shape of wanted) {
        if (this.#matching(indexes, shape) !== undefined) continue;
        indexes.push({ ...shape, id: randomUUID(), state: 'building' });
        await tx.del(layout.progressKey(shape.name), asBuffers);
      }
      if (indexes.length > indexesMax) {
        throw invalid(`${layout.name} would have more than ${indexesMax} indexes; drop some.`);
      }
      await putDefinition(tx, layout, { ...definition, indexes });
    });
  }

  /** No index becomes ready before the records are known to fit all. */
  async #build(indexes: readonly StoredIndex[]): Promise<void> {
    for (const index of indexes) {
      await this.#fill(index).catch((error: unknown) => this.#abandon(indexes, error));
    }
    for (const index of indexes) await this.#endBuild(index, 'ready');
  }

  #endBuild(index: StoredIndex, state: 'ready' | 'dropping'): Promise<boolean> {
    return this.#step(index, 'building', (tx) => this.#setState(tx, index, state));
  }

  /** If the saved position is that of a later index of the name, no step has an effect. */
  #fill(index: StoredIndex): Promise<void> {
    const { signal, onProgress } = this.#options;
    return resumePass(this.#db, this.#layout, {
      progressKey: this.#layout.progressKey(index.name),
      signal,
      work: async (tx, keys) => {
        if (!(await this.#hasState(tx, index, 'building'))) return false;
        await this.#addEntries(tx, index, keys);
        return true;
      },
      onProgress: (records) => onProgress?.({ index: index.name, records }),
    });
  }

  async #hasState(
    tx: ByteTransaction,
    { id }: StoredIndex,
    state: StoredIndex['state'],
  ): Promise<boolean> {
    const { indexes } = await readDefinition(tx, this.#layout);
    return indexes.some((one) => one.id === id && one.state === state);
  }

  /** An index that can never be ready must not go on refusing writes. */
  async #abandon(indexes: readonly StoredIndex[], error: unknown): Promise<never> {
    const isFinal =
      isThemisError(error, 'THEMIS_UNIQUE_CONFLICT') ||
      isThemisError(error, 'THEMIS_RECORD_INVALID');
    for (const index of isFinal ? indexes : []) {
      if (await this.#endBuild(index, 'dropping')) await this.drop(index);
    }
    throw error;
  }

  async #addEntries(
    tx: ByteTransaction,
    index: StoredIndex,
    keys: readonly Buffer[],
  ): Promise<void> {
    const layout = this.#layout;
    const values = await tx.getMany([...keys], asBuffers);
    const added: IndexEntry[] = [];
    const puts = keys.flatMap((key, at) => {
      const stored = values[at];
      if (stored === undefined) return [];
      const entries = entriesOf(layout, [index], { key, record: recordIn(stored, key) });
      added.push(...entries);
      const value = layout.pointerTo(key, stored);
      const expiresMs = tx[readExpiry](key);
      return entries.map((one) => ({ type: 'put', key: one.key, value, expiresMs }) as const);
    });
    checkUnique(layout, added, await holdersOf(tx, layout, added), () => false);
    await tx.batch(puts, asBuffers);
  }

  /** Does the work in a transaction. False if another process has changed the state of the index. */
  #step(
    index: StoredIndex,
    state: StoredIndex['state'],
    work: (tx: ByteTransaction) => Promise<void>,
  ): Promise<boolean> {
    return this.#transaction(async (tx) => {
      if (!(await this.#hasState(tx, index, state))) return false;
      await work(tx);
      return true;
    });
  }

  /** Null removes the index. */
  async #setState(
    tx: ByteTransaction,
    { id, name }: StoredIndex,
    state: StoredIndex['state'] | null,
  ): Promise<void> {
    const definition = await readDefinition(tx, this.#layout);
    const { indexes } = definition;
    if (!indexes.some((one) => one.id === id)) return;
    const changed = indexes.flatMap((one) =>
      one.id !== id ? one : state === null ? [] : { ...one, state },
    );
    await tx.del(this.#layout.progressKey(name), asBuffers);
    await putDefinition(tx, this.#layout, { ...definition, indexes: changed });
  }

  #transaction<T>(work: (tx: ByteTransaction) => Promise<T>): Promise<T> {
    return this.#db.transaction(work, { signal: this.#options.signal });
  }
}
