/**
 * Drops a collection or an index. The first commit marks it in the definition, so that no write or
 * query uses it from then on. Further commits delete its keys, and the last removes the mark.
 * Each commit checks the mark, so a process that was paused deletes nothing of a successor.
 */
import { randomUUID } from 'node:crypto';
import { deleteStored, type Themis } from '../../api/database/index.ts';
import type { SignalOptions } from '../../api/level/index.ts';
import { checkName, optionsAmong } from '../common/index.ts';
import {
  type ByteDatabase,
  type ByteTransaction,
  hasIndexIn,
  parsedDefinition,
  putDefinition,
  readDefinition,
  type StoredIndex,
} from './definition.ts';
import { outwaitLeases } from './drop-check.ts';
import { asBuffers, CollectionLayout } from './layout.ts';
import { keysInSteps, wholeSpan } from './ranges.ts';

/** See `Themis.dropCollection`. */
export async function dropCollection(
  database: Themis,
  name: string,
  given?: SignalOptions,
): Promise<boolean> {
  checkName(name, 'a collection');
  const { signal } = optionsAmong(given, ['signal']);
  const db = database as Themis<unknown, unknown> as ByteDatabase;
  const layout = new CollectionLayout(name, []);
  const mark = async (tx: ByteTransaction): Promise<string | null> => {
    const bytes = await tx.get(layout.definitionKey, asBuffers);
    if (bytes === undefined) return null;
    const { key, dropId = randomUUID() } = parsedDefinition(bytes);
    await putDefinition(tx, layout, { key, indexes: [], dropId });
    return dropId;
  };
  const dropId = await db.transaction(mark, { signal });
  if (dropId !== null) await finishDrop(db, layout, dropId, { signal });
  return dropId !== null;
}

export async function finishDrop(
  db: ByteDatabase,
  layout: CollectionLayout,
  dropId: string,
  { signal }: SignalOptions,
): Promise<void> {
  /** False if another process has finished the drop. */
  const remove = (keys: readonly Buffer[]): Promise<boolean> =>
    db.transaction(
      async (tx) => {
        const bytes = await tx.get(layout.definitionKey, asBuffers);
        if (bytes === undefined || parsedDefinition(bytes).dropId !== dropId) return false;
        await deleteKeys(tx, keys);
        return true;
      },
      { signal },
    );
  await outwaitLeases();
  for (const span of layout.spans) {
    for await (const keys of keysInSteps(db, span)) if (!(await remove(keys))) return;
  }
  await remove([layout.definitionKey]);
}

/** Also finishes a drop that was interrupted. */
export async function dropIndex(
  db: ByteDatabase,
  layout: CollectionLayout,
  index: StoredIndex,
  { signal, unlessReady }: SignalOptions & { readonly unlessReady?: boolean },
): Promise<void> {
  const isOther = ({ id }: StoredIndex) => id !== index.id;
  const mark = async (tx: ByteTransaction): Promise<boolean> => {
    const definition = await readDefinition(tx, layout);
    if (definition.indexes.every(isOther)) return false;
    if (unlessReady && hasIndexIn(definition, index, 'ready')) return false;
    const indexes = definition.indexes.map(
      (one): StoredIndex => (isOther(one) ? one : { ...one, state: 'dropping' }),
    );
    await tx.del(layout.progressKey(index), asBuffers);
    await putDefinition(tx, layout, { ...definition, indexes });
    return true;
  };
  /** No keys end the drop. False if another process has ended it. */
  const remove = (keys: readonly Buffer[]): Promise<boolean> =>
    db.transaction(
      async (tx) => {
        const definition = await readDefinition(tx, layout);
        if (!hasIndexIn(definition, index, 'dropping')) return false;
        const indexes = definition.indexes.filter(isOther);
        if (keys.length > 0) await deleteKeys(tx, keys);
        else await putDefinition(tx, layout, { ...definition, indexes });
        return true;
      },
      { signal },
    );
  if (!(await db.transaction(mark, { signal }))) return;
  for await (const keys of keysInSteps(db, wholeSpan(layout.entries(index))))
    if (!(await remove(keys))) return;
  await remove([]);
}

function deleteKeys(tx: ByteTransaction, keys: readonly Buffer[]): Promise<void> {
  const deletes = keys.map((key) => ({ type: 'del', key }) as const);
  return tx[deleteStored](deletes);
}
