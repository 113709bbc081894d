/**
 * themis collection import. An export is tagged JSON (runtime/base/tagged-json.ts):
 *
 *   {"$collection":{"key":["id"],"indexes":{…}}}   the first line; `shape` has the migrations
 *   {"id":7,"cents":{"$bigint":"300"}}             a record
 *   {"id":8,"$expiresMs":1800000000000}            a record that expires
 *   {"$records":2}                                 the last line
 */
import { isThemisError, plural, ThemisError, usageError } from '../../../runtime/base/index.ts';
import { type TextLine, textLines } from '../backup/text-lines.ts';
import type { Answer, CliContext } from '../common/command.ts';
import { exitCodes } from '../common/exit-codes.ts';
import { countedChunks, transferText } from '../common/transfer.ts';
import { fileSource, stdinSource } from '../common/value-source.ts';
import { withStoreOnDemand } from '../common/with-store.ts';
import { startProgress } from '../text/progress.ts';
import { ImportBatches, type ImportedRecord } from './import-batches.ts';
import {
  checkFirstRecord,
  createTarget,
  findTarget,
  type ImportTarget,
  plannedTarget,
  type TargetAccess,
} from './import-target.ts';
import { CsvTable, locationOf } from './input/csv-table.ts';
import { FieldTypes } from './input/field-types.ts';
import { isLeftOpen, type LongNumbers, parseRecord } from './input/json-record.ts';
import { jsonTexts } from './input/json-texts.ts';
import {
  asUtf8,
  charsetAdvice,
  type InputChunks,
  type PeekedInput,
  peek,
  recordTextBytesMax,
} from './input/utf8-input.ts';
import type { TypeMismatch } from './sorted-types.ts';

interface RunningImport extends TargetAccess {
  readonly types: FieldTypes;
  readonly batches: ImportBatches;
  readonly note: (text: string) => void;
}

/** The start of an array of objects, or of an object. */
const jsonStart = /^\s*(?:\[\s*[{\]]|\{\s*["}])/;
/** Valid CSV has no such line: its quote would be doubled, or precede a delimiter or line end. */
const jsonLine = /^\{ *"[^",;|\t\r\n][^\t\n]*\}\r?$/m;

export async function run(context: CliContext): Promise<Answer> {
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
    const chunks = asUtf8(input.chunks, settings.text('charset'));
    await withStoreOnDemand(context, (openStore) => {
      return storeAll({ context, openStore, types, batches, note }, chunks);
    });
  } finally {
    progress.clear();
    await input.chunks.return(undefined);
  }
  const { records, replaced, refused } = batches.counts;
  const isRemarkable = replaced + refused > 0 || records === 0;
  if (!terminal.isTty && !context.isJson && isRemarkable) note(batches.summary);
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
  } finally {
    batches.noteDoubts();
  }
}

async function addAll(running: RunningImport, input: InputChunks): Promise<void> {
  const { settings } = running.context;
  const peeked = await peek(input);
  const start = peeked.head.toString().trimStart();
  if (start === '') throw usageError('the input is empty');
  // The first of JSON lines may be broken, too.
  const hasLines = /^\{[ \t]*\S/.test(start) || (!jsonStart.test(start) && jsonLine.test(start));
  const hasDialect = (settings.text('delimiter') ?? settings.text('quoting')) !== null;
  if (hasDialect || !(hasLines || /^[[{]/.test(start))) return await addCsv(running, peeked);
  if (settings.text('null') !== null) throw usageError('--null is for CSV, and the input is JSON');
  const chunks = peeked.from(0);
  await addJson(running, hasLines ? textLines(chunks, recordTextBytesMax) : jsonTexts(chunks));
}

async function addJson(running: RunningImport, texts: AsyncIterable<TextLine>): Promise<void> {
  const { context, types, batches, note } = running;
  const conversions = new Set<string>();
  const tags = context.settings.text('tags');
  let target: ImportTarget | undefined;
  let records = 0;
  let [isExport, lacksEnd] = [false, false];
  let lastLine = 0;
  for await (const line of texts) {
    // A whole array may be one line.
    const location = `line ${line.number}${line.number === lastLine ? `, record ${records + 1}` : ''}`;
    lastLine = line.number;
    if (line.kind === 'broken') throw usageError(`line ${line.number} ${line.fault}`);
    const parsed = await batches.unlessInvalid(location, () => {
      if (line.kind !== 'text') throw usageError(`the line ${line.fault}; ${charsetAdvice}`);
      const doubt = (text: string) => batches.doubt(location, text);
      const long: LongNumbers = {
        advice: (path) => types.advice(path, 'bigint', 'string'),
        onRounded: (path, digits) => {
          // The digits of an export identify the number that was stored.
          if (isExport) return;
          if (types.typeOf(path) === 'number')
            return doubt(`${path} was rounded to the digits of a number`);
          const advice = types.advice(path, 'number for the nearest one', 'string', 'bigint');
          throw usageError(`${digits} is too long for a number; ${advice}`);
        },
      };
      const [isEscaped, keepsTags] = [isExport || tags === 'types', tags === 'fields'];
      const found = parseRecord(line.text, { isEscaped, keepsTags, conversions, long, types });
      const record = types.applyTo(found.record, { dialect: null, doubt });
      return { ...found, record, characters: line.text.length };
    });
    if (parsed === null && isLeftOpen(line.text))
      throw usageError(`${location} leaves a bracket or quote open; put each record on one line`);
    if (parsed?.definition !== undefined) {
      if (tags === 'fields') throw usageError('the tags of an export are types; leave out --tags');
      await batches.flush();
      target = plannedTarget(context, parsed.definition);
      [records, isExport, lacksEnd] = [0, true, true];
    } else if (parsed?.total !== undefined) {
      lacksEnd = parsed.total !== records;
      // The export of an empty collection.
      if (target?.kind === 'planned' && isExport && parsed.total === 0 && !lacksEnd)
        target = await createTarget(running, target);
    } else {
      records++;
      target ??= await findTarget(running);
      if (parsed !== null) target = await add(running, target, { ...parsed, location }, isExport);
    }
  }
  if (lacksEnd) throw usageError('the export is cut off, or lacks records');
  if (target === undefined) await findTarget(running);
  for (const conversion of conversions) note(`MongoDB's ${conversion}`);
  for (const field of types.unseen) note(`no record has the field ${field} of --types`);
}

async function addCsv(running: RunningImport, input: PeekedInput): Promise<void> {
  const { context, types, batches, note } = running;
  if (context.settings.text('tags') !== null)
    throw usageError('--tags is for JSON; give a column of CSV the type json or jsonb');
  let target = await findTarget(running);
  let location = '';
  const table = new CsvTable(input, context.settings, {
    key: (target.kind === 'open' ? target.collection : target).definition.key,
    types,
    doubt: (text) => batches.doubt(location, text),
  });
  const { columns, isExport, titleLines } = table.header;
  const unknown = [...types.unseen].find((field) => !columns.includes(field));
  if (unknown !== undefined)
    throw usageError(`--types names ${unknown}, but the columns are ${columns.join(', ')}`);
  const textColumns = columns.filter((column) => !isExport && types.typeOf(column) === undefined);
  const wrong = target.kind === 'open' ? await target.sortedTypes.textMismatches(textColumns) : [];
  if (wrong.length > 0)
    throw usageError(
      `a column is text, but the stored records sort by other types; ${typesAdvice(wrong)}`,
    );
  for (const column of target.kind === 'open' ? target.sortedTypes.withoutValues(textColumns) : [])
    note(`the collection sorts by ${column}, which is read as text; --types gives it another type`);
  if (titleLines > 0) note(`skipped ${plural(titleLines, 'row')} above the header`);
  for await (const row of table.rows()) {
    location = locationOf(row);
    const parsed = await batches.unlessInvalid(location, () => table.record(row));
    if (parsed === null) continue;
    const imported = { ...parsed, location, characters: row.bytes, isCsv: !isExport };
    // A spreadsheet may have changed the types of an export.
    target = await add(running, target, imported, false);
  }
}

/** Returns the target for the next record. */
async function add(
  running: RunningImport,
  given: ImportTarget,
  imported: ImportedRecord,
  isExport: boolean,
): Promise<ImportTarget> {
  const { context, types, batches } = running;
  const { location, record } = imported;
  if (given.kind === 'planned') {
    const check = () => checkFirstRecord(context, given, imported);
    if ((await batches.unlessInvalid(location, check)) === null) return given;
  }
  const target = given.kind === 'open' ? given : await createTarget(running, given);
  const mismatches = await target.sortedTypes.mismatches(record);
  // A field may have several types. An export as JSON, --as-is and --types say that one is meant.
  const isMeant = isExport || context.settings.isOn('asIs');
  const wrong = mismatches.filter(
    ({ field, isStored }) => isStored && !isMeant && !types.typeOf(field),
  );
  if (wrong.length > 0) {
    const advice = `${typesAdvice(wrong)}, or --as-is for both types`;
    await batches.refuse(location, usageError(`${wrong.map(mismatchText).join('; ')}; ${advice}`));
    return target;
  }
  for (const one of mismatches) batches.doubt(location, `${mismatchText(one)}; types sort apart`);
  await batches.add(target.collection, imported);
  return target;
}

function mismatchText({ field, given, wanted }: TypeMismatch): string {
  return `${field} has the type ${given}, and other records sort by the type ${wanted} there`;
}

function typesAdvice(mismatches: readonly TypeMismatch[]): string {
  return `add ${mismatches.map(({ field, wanted }) => `${field}:${wanted}`).join(',')} to --types`;
}
