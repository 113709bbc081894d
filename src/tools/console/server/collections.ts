/** Collections and their records, read as `themis collection list`, `scan` and `get` read them. */
import type { Themis } from '../../../api/database/index.ts';
import {
  keyParts,
  keyText,
  listCollections,
  prefixOfApplication,
  UntypedCollection,
  type UntypedQuery,
  type UntypedRecord,
} from '../../../modules/collection/index.ts';
import { isBytes, ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { Contents, RecordDetail, RecordRow, RecordTable, SublevelRow } from '../model.ts';
import { searchLabels } from '../phrases.ts';
import { isApplication } from './applications.ts';
import { fieldText, firstRows, previewOf, shownValue } from './value-text.ts';

/** Reads a search as the commands do. Throws THEMIS_USAGE. */
export type RangeOfWords = (
  collection: UntypedCollection,
  wordOf: (name: string) => string | null,
  labels: typeof searchLabels,
) => Promise<UntypedQuery>;

/** `store` is the database of `application`. The sublevels of queues and files are left out. */
export async function listContents(store: Themis, application: string): Promise<Contents> {
  const { collections, sublevels } = await listCollections(store);
  const own = sublevels.filter(({ name }) => !/^\$\$(?:queue\{|files\$)/.test(name));
  const rows = own.map(({ name, prefix }): SublevelRow => {
    const path = application === '' ? name : `${application}/${name}`;
    const isNamed = !name.includes('/') && isApplication(name);
    return { application: isNamed ? path : '', prefix: prefixOfApplication(application) + prefix };
  });
  return { collections, sublevels: await firstRows(rows) };
}

/** The query has the flags of `themis collection scan`. An empty one counts as absent. */
export async function listRecords(
  store: Themis,
  query: URLSearchParams,
  rangeOfWords: RangeOfWords,
): Promise<RecordTable> {
  const collection = await namedCollection(store, query);
  const given = (name: string) => query.get(name) || null;
  const range = await rangeOfWords(collection, given, searchLabels);
  const after = given('after');
  const records = collection.scan({
    ...range,
    reverse: given('reverse') !== null,
    after: after === null ? undefined : Buffer.from(after, 'base64url'),
  });
  const { rows, hasMore } = await firstRows(records, limits.consoleKeysListed);
  const keyFields = collection.definition.key;
  const present = new Set(rows.flatMap(({ record }) => Object.keys(record ?? {})));
  const sorted = collection.sorting(range.index).fields.filter((name) => present.has(name));
  const all = [...new Set([...sorted, ...present])].filter((name) => !keyFields.includes(name));
  const columns = all.slice(0, limits.consoleColumnsMax);
  return {
    keyFields,
    columns: columns.map(previewOf),
    columnsOmitted: all.length - columns.length,
    rows: rows.map((one) => rowOf(one, columns)),
    hasMore,
  };
}

function rowOf({ key, record, position }: UntypedRecord, columns: readonly string[]): RecordRow {
  const label = keyParts(key)
    ?.map((part) => fieldText(part))
    .join(', ');
  const cell = (name: string) =>
    record !== null && Object.hasOwn(record, name) ? previewOf(fieldText(record[name])) : null;
  return {
    key: keyText(key),
    label: shownValue(label ?? key).text,
    cells: record && columns.map(cell),
    position: position.toString('base64url'),
  };
}

/** Throws THEMIS_KEY_NOT_FOUND or LEVEL_DECODE_ERROR. */
export async function showRecord(
  store: Themis,
  query: URLSearchParams,
  rangeOfWords: RangeOfWords,
): Promise<RecordDetail> {
  const collection = await namedCollection(store, query);
  const word = query.get('key') ?? '';
  const range = await rangeOfWords(
    collection,
    (name) => (name === 'prefix' ? word : null),
    searchLabels,
  );
  const [found] = (await firstRows(collection.scan(range), 1)).rows;
  // The parts have the types of stored keys, so `["7"]` finds `[7]` once its own record is gone.
  if (found === undefined || keyText(found.key) !== word) {
    throw new ThemisError('THEMIS_KEY_NOT_FOUND', 'No record has this key.');
  }
  const { record, version, expiresMs = null } = found;
  if (record === null) {
    const advice = 'replace it with themis collection put, or delete it';
    throw new ThemisError('LEVEL_DECODE_ERROR', `This record cannot be decoded; ${advice}.`);
  }
  const fields = Iterator.from(Object.entries(record)).map(([name, value]) => {
    return { name: previewOf(name), type: typeName(value), ...shownValue(fieldText(value, 2)) };
  });
  return { fields: await firstRows(fields), version, expiresMs };
}

function typeName(value: unknown): string {
  if (typeof value !== 'object') return typeof value;
  if (isBytes(value)) return 'bytes';
  return Object.prototype.toString.call(value).slice('[object '.length, -1).toLowerCase();
}

async function namedCollection(store: Themis, query: URLSearchParams): Promise<UntypedCollection> {
  const name = query.get('collection') ?? '';
  const collection = await UntypedCollection.find(store, name, {});
  if (collection !== null) return collection;
  throw new ThemisError('THEMIS_KEY_NOT_FOUND', `There is no collection ${JSON.stringify(name)}.`);
}
