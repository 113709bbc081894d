/** Scans that compare all stored records with a definition. They write nothing. */
import { abortable, type SignalOptions } from '../../api/level/index.ts';
import { warnOnce } from '../../runtime/base/index.ts';
import { setImmediate } from '../../runtime/io/index.ts';
import { type ByteDatabase, type StoredDefinition, sortedFields } from './definition.ts';
import { storedTypes, withTypesOf } from './field-types.ts';
import { decodedRecord } from './foreign-values.ts';
import type { CollectionLayout, StoredRecord } from './layout.ts';
import { scannedSteps } from './passes.ts';
import { wholeSpan } from './ranges.ts';

/** Skips foreign values. */
export async function* storedRecords(
  db: ByteDatabase,
  layout: CollectionLayout,
  { signal }: SignalOptions,
): AsyncGenerator<StoredRecord> {
  for await (const step of scannedSteps(db, wholeSpan(layout.records), { signal })) {
    for (const [key, value] of step) {
      const record = decodedRecord(value, key);
      if (record !== null) yield { key, value, record };
    }
    await abortable(signal, () => new Promise((resolve) => setImmediate(resolve)));
  }
}

/** A definition without types, with the types of its records. Warns of an undeclared union. */
export async function withScannedTypes(
  db: ByteDatabase,
  layout: CollectionLayout,
  definition: StoredDefinition,
  options: SignalOptions,
): Promise<StoredDefinition> {
  let typed: StoredDefinition = { ...definition, types: {} };
  for await (const { record } of storedRecords(db, layout, options))
    typed = withTypesOf(layout, typed, record, true);
  for (const field of sortedFields(typed)) {
    const types = storedTypes(typed, field);
    if (types.length < 2 || layout.declaredTypes.has(field)) continue;
    const message =
      `The field ${field} of ${layout.name} has the types ${types.join(' and ')}, which sort ` +
      'apart. It goes on accepting them; if that is a mistake, convert the records.';
    warnOnce('THEMIS_RECORD_INVALID', message);
  }
  return typed;
}
