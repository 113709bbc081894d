/** The collection that a command names, and the checks that its commands share. */
import type { Themis } from '../../../api/database/index.ts';
import {
  keyText,
  UntypedCollection,
  type UntypedRecord,
} from '../../../modules/collection/index.ts';
import { ThemisError, usageError } from '../../../runtime/base/index.ts';
import type { CliContext } from '../common/command.ts';

/** Throws THEMIS_KEY_NOT_FOUND. */
export async function namedCollection(
  context: CliContext,
  store: Themis,
): Promise<UntypedCollection> {
  const [name = ''] = context.words;
  const collection = await UntypedCollection.find(store, name, context);
  if (collection !== null) return collection;
  throw noCollection(name, 'see themis collection list');
}

export function noCollection(name: string, advice: string): ThemisError {
  return new ThemisError(
    'THEMIS_KEY_NOT_FOUND',
    `there is no collection ${JSON.stringify(name)}; ${advice}`,
  );
}

/** Throws LEVEL_DECODE_ERROR. */
export function decoded({ key, record }: UntypedRecord): NonNullable<UntypedRecord['record']> {
  if (record !== null) return record;
  const advice = 'replace it with themis collection put, or delete it';
  throw new ThemisError(
    'LEVEL_DECODE_ERROR',
    `the record ${keyText(key)} cannot be decoded; ${advice}`,
  );
}

/** Throws THEMIS_USAGE if records of an unknown shape would need the program's code. */
export function checkWritable({ settings }: CliContext, collection: UntypedCollection): void {
  const needed = collection.codeNeededBy();
  if (needed === null || settings.isOn('asIs')) return;
  throw usageError(
    `${collection.name} has ${needed}, which needs the code of your program. Write through the ` +
      'program, or add --as-is if the records are as its newest release would store them',
  );
}
