/**
 * Checks a few stored records at each opening, to find a forgotten migration.
 *
 * A record that lacks a value is refused: reads would break its type, and indexes would miss it.
 * A stored value that only fails a check is read and indexed correctly. It gets a warning, because
 * it may be the output of a transform, or fail a check such as "is in the future".
 */
import { abortable, type SignalOptions } from '../../api/level/index.ts';
import { harmless, warnOnce } from '../../runtime/base/index.ts';
import { keepProcessAlive, nodeTimers, unlessRefused, within } from '../../runtime/io/index.ts';
import type { ByteDatabase } from './definition.ts';
import {
  asBuffers,
  type CollectionLayout,
  type Fields,
  invalidRecord,
  keyText,
  revisionOfRecord,
} from './layout.ts';
import { spanAfter, wholeSpan } from './ranges.ts';
import { type Misfit, misfitOf } from './schema.ts';
import type { StandardSchema } from './types.ts';

/** Keys often rise with time, so the two ends have the oldest and the newest records. */
const recordsPerEnd = 16;
/** A slow schema or shard delays the opening by this many milliseconds at most. */
const sampleMs = 2_000;

/** Rejects with THEMIS_RECORD_INVALID. */
export async function checkSample(
  db: ByteDatabase,
  layout: CollectionLayout,
  { schema, signal }: SignalOptions & { readonly schema?: StandardSchema<unknown> | undefined },
): Promise<void> {
  if (schema === undefined && layout.shape.computed.length === 0) return;
  const sampled = worstMisfit(db, layout, schema).catch(
    harmless('a read of these records gets the error'),
  );
  const misfit = await abortable(signal, () => within(nodeTimers(), sampleMs, sampled)).finally(
    keepProcessAlive(),
  );
  if (!misfit) return;
  const why =
    `${misfit.why}. To convert the stored records, open ${layout.name} with ` +
    `migrations: { ${layout.shape.revision + 1}: (record) => ({ ...record, … }) }. ` +
    'If the schema fails its own output, give a schema of the stored records.';
  const error = invalidRecord(why, misfit.fields);
  if (misfit.needsMigration) throw error;
  warnOnce(error.code, error.message);
}

/** Null if a stored record has the program's computed fields, and fits its schema. */
export function misfitOfStored(
  { shape }: CollectionLayout,
  schema: StandardSchema<unknown> | undefined,
  record: Fields,
): Misfit | null | Promise<Misfit | null> {
  const lacking = shape.computed.find((field) => !Object.hasOwn(record, field));
  if (lacking !== undefined)
    return { why: `lacks the computed field ${lacking}`, fields: [lacking], needsMigration: true };
  return schema === undefined ? null : misfitOf(schema, shape.withoutComputed(record));
}

/** Its `why` begins with the record's key. */
async function worstMisfit(
  db: ByteDatabase,
  layout: CollectionLayout,
  schema: StandardSchema<unknown> | undefined,
): Promise<Misfit | undefined> {
  const range = { ...asBuffers, ...wholeSpan(layout.records), limit: recordsPerEnd };
  const entries = await db.iterator(range).all();
  const last = entries[recordsPerEnd - 1]?.[0];
  if (last !== undefined) {
    entries.push(
      ...(await db.iterator({ ...range, ...spanAfter(range, last), reverse: true }).all()),
    );
  }
  const misfits: Misfit[] = [];
  for (const [key, value] of entries) {
    // The rehearsal checks the records of an earlier release, and a later release checks its own.
    if (revisionOfRecord(value) !== layout.shape.revision) continue;
    const record = unlessRefused(() => layout.read(value, key));
    const misfit = record && (await misfitOfStored(layout, schema, record));
    if (misfit) misfits.push({ ...misfit, why: `${keyText(key)} ${misfit.why}` });
  }
  return misfits.find(({ needsMigration }) => needsMigration) ?? misfits[0];
}
