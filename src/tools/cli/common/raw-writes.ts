/** Keeps the commands that write single keys from breaking a collection. */
import type { Themis } from '../../../api/database/index.ts';
import {
  placeOf,
  prefixOfApplication,
  readDefinitions,
  UntypedCollection,
} from '../../../modules/collection/index.ts';
import { type ThemisError, usageError } from '../../../runtime/base/index.ts';
import type { CliContext } from './command.ts';
import { asBytes } from './with-store.ts';

/** Throws THEMIS_USAGE for a key of a collection. */
export async function checkRawPut(context: CliContext, store: Themis, key: Buffer): Promise<void> {
  const collection = await ownerOfKey(context, store, key);
  if (collection !== null) throw wouldBreak(collection, 'put');
}

/** Deletes a record with its index entries. Throws THEMIS_USAGE for other keys of a collection. */
export async function deleteRaw(context: CliContext, store: Themis, key: Buffer): Promise<void> {
  const collection = await ownerOfKey(context, store, key);
  if (collection === null) await store.del(key, { ...asBytes, signal: context.signal });
  else if (placeOf(key).isRecord) await collection.delete(key);
  else throw wouldBreak(collection, 'delete');
}

/** Throws THEMIS_USAGE for a collection of an application, which only `--sublevel` reaches. */
async function ownerOfKey(context: CliContext, store: Themis, key: Buffer) {
  const { application, collection } = placeOf(key);
  if (collection === undefined) return null;
  if (application === '') return await UntypedCollection.find(store, collection, context);
  const defined = await readDefinitions(store, prefixOfApplication(application));
  if (!defined.has(collection)) return null;
  const sublevel = [context.settings.text('sublevel') ?? [], application].flat().join('/');
  const advice = `use "themis collection" with --sublevel ${sublevel}`;
  throw usageError(`that would break the collection ${collection}; ${advice}`);
}

function wouldBreak({ name }: UntypedCollection, verb: string): ThemisError {
  const advice = `use "themis collection ${verb}", or "themis collection check --repair"`;
  return usageError(`that would break the collection ${name}; ${advice}`);
}
