/**
 * themis collection export and import. Records are tagged JSON (runtime/base/tagged-json.ts).
 *
 *   {"$collection":{"key":["id"],"indexes":{…}}}   the first line of an export
 *   {"id":7,"cents":{"$bigint":"300"}}             a record
 *   {"id":8,"$expiresMs":1800000000000}            a record that expires
 *   {"$records":2}                                 the last line of an export
 */
import type { Themis } from '../../../api/database/index.js';
import {
  openCollection,
  recordsWithExpiries,
  type UntypedCollection,
} from '../../../modules/collection/index.js';
import {
  fromTagged,
  isThemisError,
  MiB,
  ThemisError,
  toTagged,
  usageError,
} from '../../../runtime/base/index.js';
import { inFittingBatches } from '../../../store/writes/index.js';
import { parseObject } from '../backup/entry-line.js';
import { type TextLine, textLines } from '../backup/text-lines.js';
import type { Answer, CommandContext } from '../common/command.js';
import { fileSource, stdinSource } from '../common/value-source.js';
import { readStore, throwIfAborted, withStore } from '../common/with-store.js';
import { plural } from '../text/units-text.js';
import { storedDefinition } from './run.js';

/** A record has at most 1 MiB, and JSON may take six characters for a byte. */
const lineBytesMax = 32 * MiB;
const batchRecords = 500;
const batchCharacters = 1 * MiB;

export function exportLines(context: CommandContext): Promise<void> {
  const [name = ''] = context.words;
  const write = (line: object) => context.terminal.write(`${JSON.stringify(line)}\n`);
  return readStore(context, async (store) => {
    const { key, indexes } = await storedDefinition(store, name);
    const ready = indexes.filter(({ state }) => state === 'ready');
    const byName = ready.map(({ name, fields, unique, nulls }) => [
      name,
      { fields, unique, nulls },
    ]);
    await write({ $collection: { key, indexes: Object.fromEntries(byName) } });
    let records = 0;
    for await (const [record, $expiresMs] of recordsWithExpiries(store, name)) {
      throwIfAborted(context.signal);
      await write({ ...(toTagged(record) as object), $expiresMs });
      records++;
    }
    await write({ $records: records });
  });
}

export async function importLines(context: CommandContext): Promise<Answer> {
  const [name = '', file] = context.words;
  const needed = 'lines are needed: name a file, or pipe them in';
  const { chunks } =
    file === undefined ? stdinSource(context, needed) : fileSource(context, file, 'the file');
  const store = (opened: Themis) =>
    storeLines(opened, name, textLines(chunks, lineBytesMax), context.signal);
  const records = await withStore(context, store, { createIfMissing: true });
  const text = context.terminal.isTty ? `stored ${plural(records, 'record')}` : null;
  return { value: { records }, isLine: true, text };
}

interface RecordLine {
  readonly number: number;
  readonly record: Record<string, unknown>;
  readonly expiresMs: number | undefined;
}

async function storeLines(
  store: Themis,
  name: string,
  lines: AsyncIterable<TextLine>,
  signal: AbortSignal,
): Promise<number> {
  let collection: UntypedCollection | undefined;
  let [batch, characters, records, lacksEnd] = [[] as RecordLine[], 0, 0, false];
  const flush = async (): Promise<void> => {
    const lines = batch;
    [batch, characters] = [[], 0];
    if (collection !== undefined) await storeBatch(collection, lines, signal);
  };
  try {
    for await (const line of lines) {
      const { $collection, $records, $expiresMs, ...fields } = await atLine(line.number, () => {
        if (line.kind === 'unreadable') throw usageError(line.fault);
        characters += line.text.length;
        const fields = parseObject(line.text);
        checkIntegers(line.text);
        return fields;
      });
      const definition = () => storedDefinition(store, name).then(({ key }) => ({ key }));
      collection ??= await openCollection(
        store,
        name,
        ($collection as never) ?? (await definition()),
      );
      if ($collection !== undefined || $records !== undefined) {
        lacksEnd = $records !== records;
        continue;
      }
      const record = await atLine(line.number, () => fromTagged(fields) as RecordLine['record']);
      batch.push({ number: line.number, record, expiresMs: $expiresMs as number | undefined });
      records++;
      if (batch.length >= batchRecords || characters >= batchCharacters) await flush();
    }
  } finally {
    await flush();
  }
  if (collection !== undefined && !lacksEnd) return records;
  throw usageError(`the input is empty or cut off; ${plural(records, 'record')} stored`);
}

/** `JSON.parse` rounds a long integer, and two ids could become one. */
function checkIntegers(text: string): void {
  if (!/\d{16}/.test(text)) return;
  const bare = text.replace(/\\./g, '').replace(/"[^"]*"/g, '');
  for (const [digits] of bare.matchAll(/(?<![\d.])\d{16,}(?![\d.eE])/g)) {
    if (String(Number(digits)) === digits) continue;
    throw usageError(`${digits} is too long for a number; write it as {"$bigint": "${digits}"}`);
  }
}

/** Records with one expiry share a commit. After a refusal, single writes find the line. */
async function storeBatch(
  collection: UntypedCollection,
  lines: readonly RecordLine[],
  signal: AbortSignal,
): Promise<void> {
  const write = (some: readonly RecordLine[]) => {
    return collection.putMany(
      some.map(({ record }) => record),
      { expiresMs: some[0]?.expiresMs, signal },
    );
  };
  const isAlike = lines.every(({ expiresMs }) => expiresMs === lines[0]?.expiresMs);
  const groups = isAlike ? [lines] : lines.map((line) => [line]);
  const results = await Promise.allSettled(groups.map((group) => inFittingBatches(group, write)));
  if (results.every(({ status }) => status === 'fulfilled')) return;
  for (const line of lines) await atLine(line.number, () => write([line]));
}

async function atLine<T>(number: number, work: () => Promise<T> | T): Promise<T> {
  try {
    return await work();
  } catch (error) {
    if (!isThemisError(error)) throw error;
    const message = `line ${number}: ${error.message} (the lines before it are stored)`;
    throw new ThemisError(error.code, message, error.cause);
  }
}
