/**
 * Finds a computed field whose function has changed without a migration, so that an index has
 * entries of two formulas. The definition has a hash of each function's source. A bundler changes
 * the source, too, so another hash only leads to a comparison with the stored values. A dry run
 * compares in any case, because no hash shows what a function calls or has captured.
 */

import type { SignalOptions } from '../../api/level/index.ts';
import { keepAlivePause, keepProcessAlive, nodeTimers } from '../../runtime/io/index.ts';
import { isSameData } from '../common/index.ts';
import { type ByteDatabase, type StoredDefinition, shapeIn, sortedFields } from './definition.ts';
import {
  type CollectionLayout,
  type Fields,
  invalidRecord,
  namingRecord,
  revisionOfRecord,
} from './layout.ts';
import { storedRecords } from './stored-records.ts';

/** Lets `Date.now()` advance. */
const clockPauseMs = 3;
const randomTrials = 16;

/** The stored computed fields up to the last that an index has: it may read the earlier ones. */
export function indexedFormulas(
  { shape }: CollectionLayout,
  found: StoredDefinition,
  planned: Pick<StoredDefinition, 'key' | 'indexes'>,
): string[] {
  const { revision, computed } = shapeIn(found);
  if (revision !== shape.revision) return [];
  const sorted = sortedFields(planned);
  const last = shape.computed.findLastIndex((field) =>
    sorted.some((one) => `${one}.`.startsWith(`${field}.`)),
  );
  return shape.computed.slice(0, last + 1).filter((one) => computed.includes(one));
}

/** Rejects with THEMIS_RECORD_INVALID at the first record that would get another value. */
export async function checkFormulas(
  db: ByteDatabase,
  layout: CollectionLayout,
  changed: readonly string[],
  options: SignalOptions,
): Promise<void> {
  const { shape } = layout;
  const fields = new Set(changed.filter((field) => !shape.seemsImpure(field)));
  if (fields.size === 0) return;
  for await (const { key, value, record } of storedRecords(db, layout, options)) {
    if (revisionOfRecord(value) !== shape.revision) continue;
    try {
      for (const field of fields) {
        if (isSameData(shape.recomputed(field, record), record[field])) continue;
        if (await isRepeatable(layout, field, record)) throw changedFormula(layout, field);
        fields.delete(field);
      }
    } catch (error) {
      throw namingRecord(error, key);
    }
  }
}

/** No stored value shows the formula of a function that uses the time, or is random. */
async function isRepeatable({ shape }: CollectionLayout, field: string, record: Fields) {
  const first = shape.recomputed(field, record);
  await keepAlivePause({ timers: nodeTimers(), keepAlive: keepProcessAlive }, clockPauseMs);
  for (let trial = 0; trial < randomTrials; trial++)
    if (!isSameData(shape.recomputed(field, record), first)) return false;
  return true;
}

function changedFormula({ name, shape }: CollectionLayout, field: string): Error {
  const why =
    `has another ${field} than this program computes, so the indexes of ${name} would miss it. ` +
    `To replace the stored values, add the migration ${shape.revision + 1}: (record) => record. ` +
    "To keep them, return the function's second argument.";
  return invalidRecord(why, [field]);
}
