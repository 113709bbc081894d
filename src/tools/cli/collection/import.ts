/**
 * themis collection import. An export is tagged JSON (runtime/base/tagged-json.ts):
 *
 *   {"$collection":{"key":["id"],"indexes":{…}}}   the first line; `shape` has the migrations
 *   {"id":7,"cents":{"$bigint":"300"}}             a record
 *   {"id":8,"$expiresMs":1800000000000}            a record that expires
 *   {"$records":2}                                 the last line
 */
import type { Themis } from '../../../api/database/index.js';
import { partType, UntypedCollection } from '../../../modules/collection/index.js';
import { isBytes, isThemisError, ThemisError, usageError } from '../../../runtime/base/index.js';
import { type TextLine, textLines } from '../backup/text-lines.js';
import type { Answer, CommandContext } from '../common/command.js';
import { exitCodes } from '../common/exit-codes.js';
import { countedChunks, transferText } from '../common/transfer.js';
import { fileSource, stdinSource } from '../common/value-source.js';
import { withStore } from '../common/with-store.js';
import { startProgress } from '../text/progress.js';
import { plural } from '../text/units-text.js';
import { ImportBatches } from './import-batches.js';
import { csvTable } from './input/csv-table.js';
import { FieldTypes } from './input/field-types.js';
import { parseRecord } from './input/json-record.js';
import { jsonTexts } from './input/json-texts.js';
import { asUtf8, type InputChunks, peek, recordTextBytesMax } from './input/utf8-input.js';
import { checkWritable, namedCollection } from './named-collection.js';

interface RunningImport {
  readonly context: CommandContext;
  readonly store: Themis;
  readonly types: FieldTypes;
  readonly batches: ImportBatches;
  readonly note: (text: string) => void;
}

export async function run(context: CommandContext): Promise<Answer> {
  const { words, settings, terminal, environment } = context;
  const [, file] = words;
  const needed = 'records are needed: name a file, or pipe them in';
  const source =
    file === undefined ? stdinSource(context, needed) : fileSource(context, file, 'the file');
  const types = FieldTypes.of(settings);
  const input = countedChunks(source.chunks);
  const progress = startProgress(terminal, environment.clock, 'Importing');
  const note = (text: string): void => {
    progress.clear();
    terminal.note(`${text}\n`);
  };
  const onStored = (records: number): void => {
    const bytes = input.bytes();
    const words = () =>
      `${plural(records, 'record')}  ${transferText(bytes, source.bytes, progress.elapsedMs())}`;
    progress.update(source.bytes === null ? 0 : bytes / source.bytes, words);
  };
  const batches = new ImportBatches({ skipsInvalid: settings.isOn('skipInvalid'), note, onStored });
  try {
    const chunks = await asUtf8(input.chunks, settings.text('charset'));
    const work = (store: Themis) => storeAll({ context, store, types, batches, note }, chunks);
    await withStore(context, work, { createIfMissing: true });
  } finally {
    progress.clear();
    await input.chunks.return(undefined);
  }
  const { replaced, refused } = batches.counts;
  if (!terminal.isTty && !context.isJson && replaced + refused > 0) note(batches.summary);
  const text = terminal.isTty ? batches.summary : null;
  return {
    value: batches.counts,
    isLine: true,
    text,
    exitCode: refused > 0 ? exitCodes.failure : exitCodes.ok,
  };
}

/** After a fault of the input, the records before it are stored. */
async function storeAll(running: RunningImport, input: InputChunks): Promise<void> {
  const { batches } = running;
  try {
    await addAll(running, input).finally(() => batches.flush());
  } catch (error) {
    if (!isThemisError(error)) throw error;
    throw new ThemisError(error.code, `${error.message} (${batches.summary})`, error.cause);
  }
}

async function addAll(running: RunningImport, input: InputChunks): Promise<void> {
  const { head, chunks } = await peek(input, (bytes) => /\S.*[\r\n]/.test(bytes.toString()));
  const start = head.toString().trimStart();
  if (start === '') throw usageError('the input is empty');
  const isCsv = running.context.settings.text('delimiter') !== null || !/^[[{]/.test(start);
  if (isCsv) return await addCsv(running, chunks);
  // After a broken line, the next line still is a record.
  const hasLines = /^\{[ \t]*\S/.test(start);
  await addJson(running, hasLines ? textLines(chunks, recordTextBytesMax) : jsonTexts(chunks));
}

async function addJson(running: RunningImport, texts: AsyncIterable<TextLine>): Promise<void> {
  const { context, store, types, batches, note } = running;
  const conversions = new Set<string>();
  let collection: UntypedCollection | undefined;
  let records = 0;
  let lacksEnd = false;
  let lastLine = 0;
  for await (const line of texts) {
    if (line.kind === 'unreadable') throw usageError(`line ${line.number} ${line.fault}`);
    // A whole array may be one line.
    const location = `line ${line.number}${line.number === lastLine ? `, record ${records + 1}` : ''}`;
    lastLine = line.number;
    const parsed = await batches.unlessInvalid(location, () => {
      const found = parseRecord(line.text, conversions);
      return { ...found, record: types.applyTo(found.record) };
    });
    if (parsed?.definition !== undefined) {
      await batches.flush();
      collection = await UntypedCollection.ensure(
        store,
        String(context.words[0]),
        parsed.definition,
        context,
      );
      checkKeyFields(context, collection);
      records = 0;
      lacksEnd = true;
    } else if (parsed?.total !== undefined) lacksEnd = parsed.total !== records;
    else {
      records++;
      collection ??= await target(running);
      if (parsed !== null) await batches.add(collection, { ...parsed, location }, line.text.length);
    }
  }
  if (lacksEnd) throw usageError('the export is cut off, or lacks records');
  if (collection === undefined) await target(running);
  for (const conversion of conversions) note(`MongoDB's ${conversion}`);
  for (const field of types.unseen) note(`no record has the field ${field} of --types`);
}

async function addCsv(running: RunningImport, chunks: InputChunks): Promise<void> {
  const { context, types, batches, note } = running;
  // A mistake in --key-fields must show before it creates a collection.
  const given = context.settings.list('keyFields');
  const key = given.length > 0 ? given : (await target(running)).definition.key;
  const table = await csvTable(chunks, key, context.settings.text('delimiter'));
  const unknown = [...types.unseen].find((field) => !table.columns.includes(field));
  if (unknown !== undefined)
    throw usageError(`--types names ${unknown}, but the columns are ${table.columns.join(', ')}`);
  const collection = await target(running);
  await checkTextColumns(
    collection,
    table.columns.filter((column) => !types.has(column)),
  );
  if (table.titleRows > 0) note(`skipped ${plural(table.titleRows, 'row')} above the header`);
  for await (const { line, characters, fields } of table.rows) {
    const location = `line ${line}`;
    const record = await batches.unlessInvalid(location, () =>
      types.applyTo(fields(), table.delimiter),
    );
    if (record !== null) await batches.add(collection, { location, record }, characters);
  }
}

/** The collection for records that come without a definition. */
async function target({ context, store }: RunningImport): Promise<UntypedCollection> {
  const [name = ''] = context.words;
  const key = context.settings.list('keyFields');
  if (key.length > 0 && (await UntypedCollection.find(store, name, context)) === null) {
    return await UntypedCollection.ensure(store, name, { key }, context);
  }
  const collection = await namedCollection(context, store, 'create it with --key-fields');
  checkKeyFields(context, collection);
  checkWritable(context, collection);
  return collection;
}

function checkKeyFields(
  { settings }: CommandContext,
  { name, definition }: UntypedCollection,
): void {
  const given = settings.list('keyFields').join(', ');
  const stored = definition.key.join(', ');
  if (given !== '' && given !== stored)
    throw usageError(`${name} has the key ${stored}, not ${given}`);
}

/** The string '7' beside the number 7 would be a second record, or an entry that no query finds. */
async function checkTextColumns(
  collection: UntypedCollection,
  columns: readonly string[],
): Promise<void> {
  const { key, indexes } = collection.definition;
  const sorted = [...key, ...indexes.flatMap(({ fields }) => fields)];
  for await (const { record } of collection.scan({ index: null })) {
    const advice = Object.entries(record ?? {}).flatMap(([field, value]) => {
      if (!sorted.includes(field) || !columns.includes(field) || typeof (value ?? '') === 'string')
        return [];
      const isPart = typeof value !== 'object' || value instanceof Date || isBytes(value);
      return `${field}:${isPart ? partType(value) : 'json'}`;
    });
    if (advice.length === 0) return;
    throw usageError(
      `a column is text, but the stored records sort by other types; add ${advice.join(',')} to --types`,
    );
  }
}
