/** themis collection export --format csv. `input/sheet-cells.ts` draws the cells. */
import { stringify } from 'csv-stringify/sync';
import type { UntypedCollection } from '../../../modules/collection/index.ts';
import { KiB, ThemisError, usageError } from '../../../runtime/base/index.ts';
import type { CliContext } from '../common/command.ts';
import { throwIfAborted } from '../common/with-store.ts';
import { cellOf, expiryColumn } from './input/sheet-cells.ts';
import { headBytesMax } from './input/utf8-input.ts';
import { decoded } from './named-collection.ts';

const writeCharacters = 64 * KiB;
/** Otherwise only a whole CRLF would put a cell in quotes. */
const csvOptions = { record_delimiter: '\r\n', quoted_match: /[\r\n]/ };

export async function exportCsv(
  { terminal, signal }: CliContext,
  collection: UntypedCollection,
): Promise<void> {
  const fields = await fieldsOf(collection, signal);
  const columns = [...fields];
  // The terminal would escape the control characters of a string.
  const write = (rows: string[][], bom = false) =>
    terminal.write(Buffer.from(stringify(rows, { ...csvOptions, bom })));
  // Without a byte order mark, Excel assumes the code page of its region.
  await write([[...columns.map(cellOf), expiryColumn]], true);
  const rows: string[][] = [];
  let characters = 0;
  for await (const found of collection.scan({ index: null })) {
    throwIfAborted(signal);
    const record = decoded(found);
    const added = Object.keys(record).find((field) => !fields.has(field));
    if (added !== undefined) {
      const message = `a record has just got the new field ${added}; repeat the export`;
      throw new ThemisError('THEMIS_COLLECTION_CHANGED', message);
    }
    const cells = columns.map((field) =>
      Object.hasOwn(record, field) ? cellOf(record[field]) : '',
    );
    rows.push([...cells, found.expiresMs === undefined ? '' : cellOf(found.expiresMs)]);
    characters += cells.reduce((sum, cell) => sum + cell.length + 1, 0);
    if (characters < writeCharacters) continue;
    characters = 0;
    await write(rows.splice(0));
  }
  await write(rows);
}

/** Reads all records. Throws THEMIS_USAGE for a header that an import would not find. */
async function fieldsOf(collection: UntypedCollection, signal: AbortSignal): Promise<Set<string>> {
  const fields = new Set(collection.exported().key);
  let bytes = 0;
  for await (const found of collection.scan({ index: null })) {
    throwIfAborted(signal);
    for (const field of Object.keys(decoded(found))) {
      if (!fields.has(field)) bytes += Buffer.byteLength(cellOf(field)) + 2;
      fields.add(field);
    }
    if (bytes > headBytesMax / 4)
      throw usageError('the records have too many fields for a table; leave out --format csv');
  }
  return fields;
}
