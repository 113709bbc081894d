/**
 * Adds and drops indexes beside writes. Each step is a transaction that reads the definition, so
 * any number of processes may work on one index, and any of them may be killed.
 */
import { randomUUID } from 'node:crypto';
import { quotedKey, type SignalOptions } from '../../api/level/index.js';
import { invalid, isThemisError, ThemisError } from '../../runtime/base/index.js';
import { inFittingBatches } from '../../store/writes/index.js';
import {
  type ByteDatabase,
  type ByteTransaction,
  definitionChanged,
  definitionIn,
  formatFor,
  indexesMax,
  readDefinition,
  type StoredDefinition,
  type StoredIndex,
} from './definition.js';
import { asBuffers, type CollectionLayout, type IndexShape, recordIn } from './layout.js';
import { keysInSteps, spanAfter, wholeSpan } from './ranges.js';
import type { IndexProgress } from './types.js';
import { checkUnique, entriesOf, holdersOf, type IndexEntry } from './writes.js';

export interface BuildOptions extends SignalOptions {
  readonly onProgress?: ((progress: IndexProgress) => unknown) | undefined;
}

/** The records up to the key `after`, in base64, have their entries. */
interface BuildPosition {
  readonly after: string;
  readonly records: number;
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
      if (bytes === undefined || found.length < wanted.length) await this.#add(wanted);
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

  /** Creates the collection if it is missing. From this commit on, writes keep the new indexes. */
  #add(wanted: readonly IndexShape[]): Promise<void> {
    const layout = this.#layout;
    return this.#transaction(async (tx) => {
      const bytes = await tx.get(layout.definitionKey, asBuffers);
      const indexes = bytes === undefined ? [] : [...definitionIn(layout, bytes).indexes];
      for (const shape of wanted) {
        if (this.#matching(indexes, shape) !== undefined) continue;
        indexes.push({ ...shape, id: randomUUID(), state: 'building' });
        await tx.del(layout.progressKey(shape.name), asBuffers);
      }
      if (indexes.length > indexesMax) {
        throw invalid(`${layout.name} would have more than ${indexesMax} indexes; drop some.`);
      }
      await this.#putDefinition(tx, indexes);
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

  async #fill(index: StoredIndex): Promise<void> {
    const progressKey = this.#layout.progressKey(index.name);
    // If this is the progress of a later index of the name, no step below has an effect.
    const saved = await this.#db.get(progressKey, asBuffers);
    let position: BuildPosition | null = saved === undefined ? null : JSON.parse(saved.toString());
    const whole = wholeSpan(this.#layout.records);
    const rest = position && spanAfter(whole, Buffer.from(position.after, 'base64'));
    let isOwn = true;
    // Outside of the transaction, because a record that is added meanwhile has its entries.
    for await (const keys of keysInSteps(this.#db, rest ?? whole)) {
      await inFittingBatches(keys, async (some) => {
        const records = (position?.records ?? 0) + some.length;
        const next = { after: String(some.at(-1)?.toString('base64')), records };
        isOwn &&= await this.#step(index, 'building', async (tx) => {
          await this.#addEntries(tx, index, some);
          await tx.put(progressKey, Buffer.from(JSON.stringify(next)), asBuffers);
        });
        position = next;
        await this.#options.onProgress?.({ index: index.name, records });
      });
      if (!isOwn) return;
    }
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
    // One read for all keys; the transaction then has their expiries.
    await tx.getMany([...keys], asBuffers);
    const stored = await Promise.all(keys.map((key) => tx.getEntry(key, asBuffers)));
    const added: IndexEntry[] = [];
    const puts = keys.flatMap((key, at) => {
      const entry = stored[at];
      if (entry === undefined) return [];
      const entries = this.#entriesOf(index, key, entry.value);
      added.push(...entries);
      const [value, { expiresMs }] = [layout.pointerTo(key, entry.value), entry];
      return entries.map((one) => ({ type: 'put', key: one.key, value, expiresMs }) as const);
    });
    checkUnique(layout, added, await holdersOf(tx, layout, added), () => false);
    await tx.batch(puts, asBuffers);
  }

  /** Throws THEMIS_RECORD_INVALID with the key, which the caller of a build does not know. */
  #entriesOf(index: StoredIndex, key: Buffer, value: Buffer): IndexEntry[] {
    try {
      return entriesOf(this.#layout, [index], { key, record: recordIn(value, key) });
    } catch (error) {
      if (!isThemisError(error, 'THEMIS_RECORD_INVALID')) throw error;
      const message = `${error.message} Its key is ${quotedKey(key)}.`;
      throw new ThemisError(error.code, message, undefined, error.hints);
    }
  }

  /** Does the work in a transaction. False if another process has changed the state of the index. */
  #step(
    index: StoredIndex,
    state: StoredIndex['state'],
    work: (tx: ByteTransaction) => Promise<void>,
  ): Promise<boolean> {
    return this.#transaction(async (tx) => {
      const { indexes } = await readDefinition(tx, this.#layout);
      if (!indexes.some((one) => one.id === index.id && one.state === state)) return false;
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
    const { indexes } = await readDefinition(tx, this.#layout);
    if (!indexes.some((one) => one.id === id)) return;
    const changed = indexes.flatMap((one) =>
      one.id !== id ? one : state === null ? [] : { ...one, state },
    );
    await tx.del(this.#layout.progressKey(name), asBuffers);
    await this.#putDefinition(tx, changed);
  }

  #putDefinition(tx: ByteTransaction, indexes: readonly StoredIndex[]): Promise<void> {
    const { definitionKey, key } = this.#layout;
    const definition: StoredDefinition = { format: formatFor({ key, indexes }), key, indexes };
    return tx.put(definitionKey, Buffer.from(JSON.stringify(definition)), asBuffers);
  }

  #transaction<T>(work: (tx: ByteTransaction) => Promise<T>): Promise<T> {
    return this.#db.transaction(work, { signal: this.#options.signal });
  }
}
