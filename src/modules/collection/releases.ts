/**
 * The rules for a program whose migrations or computed fields differ from the stored ones.
 *
 *   the program lacks      reads by key         queries of indexes   puts and updates
 *   only defaults          all records          yes                  get the stored defaults
 *   a function             unmigrated records   no                   of unmigrated records
 *   a computed field       all records          yes                  of unmigrated records
 *
 * An unmigrated record can be replaced in its old shape, and the migration reaches it later.
 * Every program may delete. Each write reads the definition in its transaction, so from the start
 * of a migration on, no write adds a record that the migration would have to reach.
 */
import { cborEncoding } from '../common/index.ts';
import { definitionChanged, type StoredDefinition, shapeIn } from './definition.ts';
import {
  type CollectionLayout,
  type Fields,
  lacksMigration,
  revisionOfRecord,
  type StoredRecord,
} from './layout.ts';
import { withDefaults } from './record-shape.ts';

/** The record that a write may store over `old`. Throws THEMIS_COLLECTION_CHANGED. */
export function admitted(
  layout: CollectionLayout,
  definition: StoredDefinition,
  given: StoredRecord,
  old: Buffer | undefined,
): StoredRecord {
  const stored = shapeIn(definition);
  const { revision, computed } = layout.shape;
  if (revision > stored.revision)
    throw definitionChanged(layout, 'was replaced; call db.collection again');
  const written = revisionOfRecord(given.value);
  const isPending = stored.migrated <= written && written < stored.revision;
  if (isPending && old !== undefined && revisionOfRecord(old) === written) return given;
  if (revision < stored.oldest) throw lacksMigration(layout, stored.oldest);
  for (const field of stored.computed) {
    if (computed.includes(field)) continue;
    const advice = 'add it to computed, or remove it by a migration';
    throw definitionChanged(
      layout,
      `computes the field ${field}, and this program does not; ${advice}`,
    );
  }
  if (revision === stored.revision) return given;
  const lacking = stored.defaults.slice(revision - stored.oldest);
  const defaults = lacking.map(
    (text) => cborEncoding.decode(Buffer.from(text, 'base64')) as Fields,
  );
  return layout.revised(given, defaults.reduce(withDefaults, given.record), stored);
}
