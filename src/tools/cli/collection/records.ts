/** themis collection get, put, delete, scan, count and export. `import.ts` draws the lines of an export. */
import { partType } from '../../../api/level/index.ts';
import type { UntypedCollection, UntypedRecord } from '../../../modules/collection/index.ts';
import { isThemisError, toTagged, usageError } from '../../../runtime/base/index.ts';
import type { Answer, CliContext } from '../common/command.ts';
import { keyNotFound } from '../common/key-argument.ts';
import { stdinSource } from '../common/value-source.ts';
import { queryStore, readStore, throwIfAborted, withStore } from '../common/with-store.ts';
import { exportCsv } from './export-csv.ts';
import { FieldTypes } from './input/field-types.ts';
import { parseJson, parseRecord } from './input/json-record.ts';
import { jsonTexts } from './input/json-texts.ts';
import { checkWritable, decoded, namedCollection } from './named-collection.ts';

export function get(context: CliContext): Promise<void> {
  return readStore(context, async (store) => {
    const found = await namedRecord(context, await namedCollection(context, store));
    if (found === undefined) throw keyNotFound(String(context.words[1]));
    await context.terminal.write(recordLine(found));
  });
}

export async function put(context: CliContext): Promise<Answer> {
  const { record, expiresMs } = parseRecord(context.words[1] ?? (await pipedRecord(context)), {
    isEscaped: true,
  });
  const ttlMs = context.settings.number('ttlMs') ?? undefined;
  const given = ttlMs === undefined ? { record, expiresMs } : { record };
  const replaced = await withStore(context, async (store) => {
    const collection = await namedCollection(context, store);
    // With --as-is, the record has the newest shape, and must not be migrated again.
    const isAsIs = context.settings.isOn('asIs');
    if (!isAsIs && (await collection.replaceUnmigrated(given, { ttlMs }))) return true;
    checkWritable(context, collection);
    const [stored] = await collection.put([given], { ttlMs, widens: isAsIs });
    return stored?.replaces === true;
  });
  const text = `${replaced ? 'replaced' : 'added'} 1 record`;
  return { value: { replaced }, isLine: true, text: context.terminal.isTty ? text : null };
}

async function pipedRecord(context: CliContext): Promise<string> {
  const needed = 'one record is needed, as an argument or on stdin; see also collection import';
  let text: string | undefined;
  for await (const found of jsonTexts(stdinSource(context, needed).chunks)) {
    if (found.kind !== 'text') throw usageError(`the record ${found.fault}`);
    if (text !== undefined) throw usageError(needed);
    text = found.text;
  }
  if (text === undefined) throw usageError(needed);
  return text;
}

/** Deleting an absent record succeeds, so that scripts can repeat the command. */
export async function remove(context: CliContext): Promise<Answer> {
  const deleted = await withStore(context, async (store) => {
    const collection = await namedCollection(context, store);
    const found = await namedRecord(context, collection);
    if (found === undefined) return false;
    // After a change, the record may no longer have the fields by which the index found it.
    const version = context.settings.text('index') === null ? undefined : found.version;
    return await collection.delete(found.key, { version });
  });
  const text = `${deleted ? 'deleted' : 'was not there:'} ${context.words[1]}`;
  return { value: { deleted }, isLine: true, text: context.terminal.isTty ? text : null };
}

export function scan(context: CliContext): Promise<void> {
  const { settings, terminal } = context;
  return readStore(context, async (store) => {
    const collection = await namedCollection(context, store);
    const range = await rangeIn(collection, context);
    const records = collection.scan({ ...range, reverse: settings.isOn('reverse') });
    let left = settings.number('limit') ?? Number.POSITIVE_INFINITY;
    for await (const found of records) {
      if (left-- === 0) return;
      throwIfAborted(context.signal);
      await terminal.write(recordLine(found));
    }
  });
}

export function count(context: CliContext): Promise<Answer> {
  return queryStore(context, async (store) => {
    const collection = await namedCollection(context, store);
    const count = await collection.count(await rangeIn(collection, context));
    return { value: { count }, isLine: true, text: String(count) };
  });
}

const flags = { prefix: '--prefix', startsWith: '--starts-with', gte: '--gte', lt: '--lt' };

function rangeIn(collection: UntypedCollection, { settings }: CliContext) {
  return rangeOfWords(collection, (name) => settings.text(name), flags);
}

/** The search of a command or of the console, whose errors name its `labels`. Throws THEMIS_USAGE. */
export async function rangeOfWords(
  collection: UntypedCollection,
  wordOf: (name: string) => string | null,
  labels: typeof flags,
) {
  const index = wordOf('index');
  const bound = async (name: keyof typeof flags, head: unknown[]) => {
    const word = wordOf(name);
    if (word === null) return undefined;
    const parts = await partsOfWord(collection, index, word);
    const [own, wanted] = [parts.slice(0, head.length), head].map((one) =>
      JSON.stringify(toTagged(one)),
    );
    if (parts.length === 0 || own === wanted) return parts;
    const example = `${wanted?.slice(0, -1)}, …]`;
    throw usageError(
      `"${labels[name]}" must begin with the values of "${labels.prefix}": ${example}`,
    );
  };
  const prefix = (await bound('prefix', [])) ?? [];
  const startsWith = wordOf('startsWith') ?? undefined;
  if (startsWith !== undefined) {
    const field = collection.sorting(index).fields[prefix.length];
    if (field === undefined)
      throw usageError(
        `"${labels.prefix}" leaves no field for "${labels.startsWith}"; give only one`,
      );
    const type = partType((await collection.storedPart(index, prefix, 'string')) ?? '');
    if (type !== 'string') {
      const advice = `use "${labels.gte}" and "${labels.lt}"`;
      throw usageError(
        `"${labels.startsWith}" needs strings, and ${field} has the type ${type}; ${advice}`,
      );
    }
  }
  return {
    index,
    prefix,
    startsWith,
    gte: await bound('gte', prefix),
    lt: await bound('lt', prefix),
  };
}

export function exportRecords(context: CliContext): Promise<void> {
  const { terminal } = context;
  return readStore(context, async (store) => {
    const collection = await namedCollection(context, store);
    if (context.settings.text('format') === 'csv') return await exportCsv(context, collection);
    await terminal.write(`${JSON.stringify({ $collection: collection.exported() })}\n`);
    let records = 0;
    for await (const found of collection.scan({ index: null })) {
      throwIfAborted(context.signal);
      await terminal.write(recordLine(found));
      records++;
    }
    await terminal.write(`${JSON.stringify({ $records: records })}\n`);
  });
}

function recordLine(found: UntypedRecord): string {
  const fields = toTagged(decoded(found)) as object;
  return `${JSON.stringify({ ...fields, $expiresMs: found.expiresMs })}\n`;
}

/** The one record with the key of the second word, or with those fields in `--index`. */
async function namedRecord(
  { words, settings }: CliContext,
  collection: UntypedCollection,
): Promise<UntypedRecord | undefined> {
  const [, word = ''] = words;
  const index = settings.text('index');
  const prefix = await partsOfWord(collection, index, word);
  const { fields } = collection.sorting(index);
  if (prefix.length !== fields.length)
    throw usageError(`give a JSON array with a value for each of ${fields.join(', ')}`);
  let first: UntypedRecord | undefined;
  for await (const found of collection.scan({ index, prefix })) {
    if (first !== undefined)
      throw usageError(`several records have ${word}; find their keys with themis collection scan`);
    first = found;
  }
  return first;
}

/** A word is one value, or a JSON array. Each value gets the type of its field's stored values. */
async function partsOfWord(
  collection: UntypedCollection,
  index: string | null,
  word: string,
): Promise<unknown[]> {
  const json =
    'give JSON such as ["ada", 7] or ["[a text]"], and a long integer as {"$bigint": "7"}';
  const given = word.startsWith('[')
    ? (withAdvice(word, json, () => parseJson(word)) as unknown[])
    : [word];
  const { fields } = collection.sorting(index);
  if (given.length > fields.length)
    throw usageError(`${word} has more values than ${fields.join(', ')}`);
  if (given[0] === word) await checkOneReading(collection, index, word);
  const parts: unknown[] = [];
  for (const part of given) {
    const stored =
      part === null ? undefined : await collection.storedPart(index, parts, partType(part));
    const type = partType(stored ?? part);
    const field = String(fields[parts.length]);
    if (type === 'null' || type === partType(part)) parts.push(part);
    else {
      const advice = `${field} has the type ${type}; give ${examples[type]}`;
      const convert = () => {
        // A value as the commands and the console print it, such as {"$bytes":"AQI="}.
        const value = typeof part === 'string' && part.startsWith('{') ? parseJson(part) : part;
        return new FieldTypes().convert(field, type, value);
      };
      parts.push(withAdvice(word, advice, convert));
    }
  }
  return parts;
}

const examples = {
  string: 'a string',
  number: 'a number such as 1234.5',
  bigint: 'a whole number with all of its digits',
  boolean: 'true or false',
  date: 'a date such as 2030-12-31 or 2030-12-31T23:59:00Z',
  instant: 'an instant such as 2030-12-31T23:59:00Z',
  plainDate: 'a date such as 2030-12-31',
  duration: 'a duration such as PT1H30M',
  bytes: 'base64, or \\x and hexadecimal digits',
};

/** Replaces the advice of the import's readers, which names flags that a search lacks. */
function withAdvice(word: string, advice: string, read: () => unknown): unknown {
  try {
    return read();
  } catch (error) {
    throw isThemisError(error) ? usageError(`cannot read ${word.slice(0, 60)}: ${advice}`) : error;
  }
}

/** Refuses a word that the first field may have both as a string and as a number, or as null. */
async function checkOneReading(
  collection: UntypedCollection,
  index: string | null,
  word: string,
): Promise<void> {
  if (word === 'null' && collection.sorting(index).nulls !== undefined)
    throw usageError('this index also has records without the field; give [null] or ["null"]');
  if (String(Number(word)) !== word) return;
  for (const reading of [word, Number(word)]) {
    if (typeof (await collection.storedPart(index, [], partType(reading))) !== typeof reading)
      return;
  }
  throw usageError(
    `the stored records have numbers and strings here; give [${word}] or ["${word}"]`,
  );
}
