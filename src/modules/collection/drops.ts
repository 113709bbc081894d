/**
 * Drops a collection. The first commit marks its definition, so that every write and every query
 * of an index fails from then on. Further commits delete its keys, and then the definition.
 * Each commit checks the mark, so a process that was paused deletes nothing of a successor.
 */
import { randomUUID } from 'node:crypto';
import type { Themis } from '../../api/database/index.js';
import type { SignalOptions } from '../../api/level/index.js';
import { checkName, optionsAmong } from '../common/index.js';
import {
  type ByteDatabase,
  type ByteTransaction,
  parsedDefinition,
  putDefinition,
} from './definition.js';
import { asBuffers, CollectionLayout } from './layout.js';
import { keysInSteps } from './ranges.js';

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
        await tx.batch(
          keys.map((key) => ({ type: 'del', key })),
          asBuffers,
        );
        return true;
      },
      { signal },
    );
  for (const span of layout.spans) {
    for await (const keys of keysInSteps(db, span)) if (!(await remove(keys))) return;
  }
  await remove([layout.definitionKey]);
}
