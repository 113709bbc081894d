/**
 * Runs a program's migrations, computed fields and schema on scanned records. The rehearsal and the
 * pass both use this file, so the pass accepts every record that the rehearsal has accepted.
 */

import { isThemisError, type ThemisError } from '../../runtime/base/index.ts';
import { nodeClock } from '../../runtime/io/index.ts';
import { isSameData } from '../common/index.ts';
import {
  type CollectionLayout,
  type Fields,
  invalidRecord,
  namingRecord,
  recordIn,
  revisionOfRecord,
  type StoredRecord,
} from './layout.ts';
import { type ScannedRecord, stepBytesMax } from './passes.ts';
import type { RehearsedResults } from './rehearsed-results.ts';
import { misfitOfStored } from './sample.ts';
import { inSchemaTime, type Misfit, misfitOf } from './schema.ts';
import type { StandardSchema } from './types.ts';

export interface RecordChecks {
  readonly schema?: StandardSchema<unknown> | undefined;
  readonly migrates: boolean;
  readonly results?: RehearsedResults | undefined;
  /** The checks of a record that needs no migration. `schema` includes the computed fields. */
  readonly ofCurrent?: 'computed' | 'schema' | undefined;
}

export type RecordOutcome = { readonly scanned: ScannedRecord } & (
  | { readonly kind: 'current' }
  | { readonly kind: 'migrated'; readonly stored: StoredRecord }
  | { readonly kind: 'failed'; readonly error: ThemisError }
);

/** The program's functions are synchronous, so they block the event loop for this long. */
const sliceMs = 100;
/** Records that an asynchronous schema checks at once. */
const waitingMax = 32;
const clock = nodeClock();

/** Yields the outcomes in order, in slices that are bounded in time and in bytes. */
export async function* outcomeSlices(
  layout: CollectionLayout,
  checks: RecordChecks,
  records: readonly ScannedRecord[],
): AsyncGenerator<RecordOutcome[]> {
  for (let at = 0; at < records.length;) {
    const endMs = clock.monotonicMs() + sliceMs;
    const slice: (RecordOutcome | Promise<RecordOutcome>)[] = [];
    let [bytes, waiting] = [0, 0];
    do {
      const outcome = outcomeFor(layout, checks, records[at++] as ScannedRecord);
      slice.push(outcome);
      if (outcome instanceof Promise) waiting++;
      else if (outcome.kind === 'migrated') bytes += outcome.stored.value.length;
    } while (
      at < records.length &&
      bytes < stepBytesMax &&
      waiting < waitingMax &&
      clock.monotonicMs() < endMs
    );
    yield waiting === 0 ? (slice as RecordOutcome[]) : await inSchemaTime(Promise.all(slice));
  }
}

/** True for an error that a record causes, and that no retry would avoid. */
export function isRecordFault(error: unknown): error is ThemisError {
  const codes = ['THEMIS_RECORD_INVALID', 'THEMIS_UNIQUE_CONFLICT', 'LEVEL_DECODE_ERROR'];
  return isThemisError(error) && codes.includes(error.code);
}

function outcomeFor(
  layout: CollectionLayout,
  { schema, migrates, results, ofCurrent }: RecordChecks,
  scanned: ScannedRecord,
): RecordOutcome | Promise<RecordOutcome> {
  const [key, value] = scanned;
  const { shape } = layout;
  const revision = revisionOfRecord(value);
  try {
    if (migrates && revision < shape.revision) {
      const rehearsed = results?.get(key, value);
      if (rehearsed !== undefined) return { kind: 'migrated', scanned, stored: rehearsed };
      const stored = migratedRecord(layout, key, value);
      const misfit = schema && misfitOf(schema, shape.withoutComputed(stored.record));
      const words = (why: string) =>
        `after migration ${shape.revision} ${why}; fix the migration or the record.`;
      return unlessMisfit({ kind: 'migrated', scanned, stored }, misfit ?? null, words);
    }
    const current = { kind: 'current', scanned } as const;
    if (ofCurrent === undefined || revision !== shape.revision) return current;
    layout.migratedIn(value, key);
    if (ofCurrent === 'computed') return current;
    const misfit = misfitOfStored(layout, schema, recordIn(value, key));
    return unlessMisfit(current, misfit, (why) => `${why}; add migration ${revision + 1}.`);
  } catch (error) {
    return failed(scanned, error);
  }
}

/** `words` completes the sentence "The record …". */
function unlessMisfit(
  outcome: RecordOutcome,
  misfit: Misfit | null | Promise<Misfit | null>,
  words: (why: string) => string,
): RecordOutcome | Promise<RecordOutcome> {
  if (misfit instanceof Promise) return misfit.then((one) => unlessMisfit(outcome, one, words));
  if (misfit === null) return outcome;
  return failed(outcome.scanned, invalidRecord(words(misfit.why), misfit.fields));
}

function failed(scanned: ScannedRecord, thrown: unknown): RecordOutcome {
  const error = namingRecord(thrown, scanned[0]);
  if (!isRecordFault(error)) throw error;
  return { kind: 'failed', scanned, error };
}

/** Throws THEMIS_RECORD_INVALID. */
function migratedRecord(layout: CollectionLayout, key: Buffer, old: Buffer): StoredRecord {
  const stored = layout.storedByMigration(layout.migratedIn(old, key), old);
  if (!stored.key.equals(key)) {
    const why = `has another key after migration ${layout.shape.revision}; keep the key.`;
    throw invalidRecord(why, layout.key);
  }
  checkComputedAsBefore(layout, key, old, stored.record);
  return stored;
}

/** Beside `defaults` the previous release goes on writing, so it must compute the same values. */
function checkComputedAsBefore(
  { shape: { computed, oldest } }: CollectionLayout,
  key: Buffer,
  old: Buffer,
  record: Fields,
): void {
  if (computed.length === 0 || revisionOfRecord(old) < oldest) return;
  const before = recordIn(old, key);
  const field = computed.find(
    (one) => before[one] !== undefined && !isSameData(before[one], record[one]),
  );
  if (field === undefined) return;
  const advice =
    'To replace the stored values, add the migration (record) => record. To keep them, compute ' +
    'a field of another name, or return the second argument.';
  throw invalidRecord(`would get another ${field} from a migration of defaults. ${advice}`, [
    field,
  ]);
}
