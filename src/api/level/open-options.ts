/** `db.open()` takes abstract-level's options. Those of the store belong to its constructor. */
import { isDeepStrictEqual } from 'node:util';
import { ThemisError } from '../../runtime/base/index.js';
import { optionTable, type ThemisOptions } from '../../runtime/config/index.js';

const ofLevel: ReadonlySet<string> = new Set([
  'createIfMissing',
  'errorIfExists',
  'keyEncoding',
  'passive',
  'valueEncoding',
]);

/** `merged`: the constructor's options, with those of `open` over them. */
export function refuseOtherOptions(constructed: ThemisOptions, merged: ThemisOptions): void {
  const other = optionTable.find(({ name }) => {
    if (name === 'location' || ofLevel.has(name) || merged[name] === undefined) return false;
    return !isDeepStrictEqual(merged[name], constructed[name]);
  });
  if (other === undefined) return;
  const message = `db.open() cannot change ${other.name}; give it when you create the database.`;
  throw new ThemisError('THEMIS_CONFIG_INVALID', message);
}
