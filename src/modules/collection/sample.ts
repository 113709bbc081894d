/** Warns at the opening if stored records do not have the shape that the program expects. */
import { abortable, type SignalOptions } from '../../api/level/index.js';
import { harmless, warnOnce } from '../../runtime/base/index.js';
import { keepProcessAlive, nodeTimers, unlessRefused, within } from '../../runtime/io/index.js';
import type { ByteDatabase } from './definition.js';
import {
  asBuffers,
  type CollectionLayout,
  type Fields,
  keyText,
  revisionOfRecord,
} from './layout.js';
import { spanAfter, wholeSpan } from './ranges.js';
import { type Misfit, misfitOf } from './schema.js';
import type { StandardSchema } from './types.js';

/** Keys often rise with time, so the two ends have the oldest and the newest records. */
const recordsPerEnd = 16;
/** A slow schema or shard delays the opening by this many milliseconds at most. */
const sampleMs = 2_000;

export async function warnOfMisfits(
  db: ByteDatabase,
  layout: CollectionLayout,
  schema: StandardSchema<unknown> | undefined,
  { signal }: SignalOptions,
): Promise<void> {
  if (schema === undefined && layout.shape.computed.length === 0) return;
  const sampled = checkSample(db, layout, schema).catch(
    harmless('a read of these records gets the error'),
  );
  await abortable(signal, () => within(nodeTimers(), sampleMs, sampled)).finally(
    keepProcessAlive(),
  );
}

/** Null if a stored record has the program's computed fields, and fits its schema. */
export function misfitOfStored(
  { shape }: CollectionLayout,
  schema: StandardSchema<unknown> | undefined,
  record: Fields,
): Misfit | null | Promise<Misfit | null> {
  const lacking = shape.computed.find((field) => !Object.hasOwn(record, field));
  if (lacking !== undefined)
    return { why: `lacks the computed field ${lacking}`, fields: [lacking] };
  return schema === undefined ? null : misfitOf(schema, shape.withoutComputed(record));
}

async function checkSample(
  db: ByteDatabase,
  layout: CollectionLayout,
  schema: StandardSchema<unknown> | undefined,
): Promise<void> {
  const range = { ...asBuffers, ...wholeSpan(layout.records), limit: recordsPerEnd };
  const entries = await db.iterator(range).all();
  const last = entries[recordsPerEnd - 1]?.[0];
  if (last !== undefined) {
    entries.push(
      ...(await db.iterator({ ...range, ...spanAfter(range, last), reverse: true }).all()),
    );
  }
  const { shape } = layout;
  for (const [key, value] of entries) {
    const record = unlessRefused(() => layout.read(value, key));
    // The records of a later release are that release's concern.
    if (record === null || revisionOfRecord(value) > shape.revision) continue;
    const why = (await misfitOfStored(layout, schema, record))?.why;
    if (why === undefined) continue;
    const message =
      `The stored record ${keyText(key)} ${why}. Reads and indexes have such records as they ` +
      `are stored. To convert them, open ${layout.name} with ` +
      `migrations: { ${shape.revision + 1}: (record) => ({ ...record, … }) }.`;
    warnOnce('THEMIS_RECORD_INVALID', message);
    return;
  }
}
