/** themis put, get, increment and delete: one value. */

import type { Themis } from '../../api/database/index.ts';
import { placeOf, recordJson } from '../../modules/collection/index.ts';
import { isBytes, usageError } from '../../runtime/base/index.ts';
import type { Answer, CliContext } from './common/command.ts';
import { decodeText, encodeBytes, type TextEncoding } from './common/encoding.ts';
import { keyNotFound, namedKey, statOf } from './common/key-argument.ts';
import { checkRawPut, deleteRaw } from './common/raw-writes.ts';
import { countedChunks } from './common/transfer.ts';
import { fileSource, stdinSource, type ValueInput } from './common/value-source.ts';
import { asBytes, readStore, throwIfAborted, withStore } from './common/with-store.ts';
import { isJobKey, jobJson } from './queue/job-json.ts';
import { bytesText } from './text/units-text.ts';

export async function put(context: CliContext): Promise<Answer> {
  const { terminal } = context;
  const [keyIn, [word]] = [namedKey(context), context.words];
  const value = givenValue(context);
  const ttlMs = context.settings.number('ttlMs') ?? undefined;
  const store = async (opened: Themis): Promise<number> => {
    const { key } = await keyIn(opened);
    await checkRawPut(context, opened, key);
    if (isBytes(value)) {
      await opened.put(key, value, { ...asBytes, ttlMs, signal: context.signal });
      return value.length;
    }
    const counted = countedChunks(value.chunks);
    await opened.putStream(key, counted.chunks, { ttlMs });
    return counted.bytes();
  };
  const bytes = await withStore(context, store, { createIfMissing: true });
  const text = `${terminal.style.good('stored')} ${word} (${bytesText(bytes)})`;
  return { value: { key: word, bytes }, isLine: true, text: terminal.isTty ? text : null };
}

function givenValue(context: CliContext): Uint8Array | ValueInput {
  const word = context.words[1];
  const file = context.settings.text('file');
  if (word !== undefined && file !== null) {
    throw usageError('give either a value or --file, not both');
  }
  const encoding = context.settings.text('encoding') as TextEncoding;
  if (word !== undefined) return decodeText(word, encoding, 'the value');
  if (file !== null) return fileSource(context, file, '--file');
  return stdinSource(
    context,
    "a value is needed: as an argument ('' for an empty one), --file or stdin",
  );
}

const newline = 0x0a;
/** Longest value that is printed as one string: base64 and JSON expand it, and V8 caps strings. */
const textBytesMax = 128 * 1024 * 1024;

export async function get(context: CliContext): Promise<void> {
  const { settings, terminal, isJson } = context;
  const keyIn = namedKey(context);
  const given = settings.text('encoding') as TextEncoding | 'raw' | null;
  const encoding = given === 'raw' ? null : given;
  await readStore(context, async (store) => {
    const { word, key } = await keyIn(store);
    const { bytes } = await statOf(store, { word, key });
    const record = given === null ? await recordAt(store, key) : null;
    if (record !== null) return terminal.write(`${record}\n`);
    if (encoding === null && !isJson) return writeRaw(context, store, key);
    if (bytes > textBytesMax) {
      const size = bytesText(bytes);
      throw usageError(`the value has ${size}, too much to print; use themis object get`);
    }
    const value = await store.get<Uint8Array, Uint8Array>(key, asBytes);
    // It may have been deleted, or have expired, since its size was read.
    if (value === undefined) throw keyNotFound(word);
    // As bytes, so that a file or a pipe gets the value unchanged.
    await terminal.write(Buffer.from(`${textOf(word, value, encoding ?? 'utf8', isJson)}\n`));
  });
}

/** Null unless the key is that of a collection's record, or of a job. */
async function recordAt(store: Themis, key: Buffer): Promise<string | null> {
  if (!placeOf(key).isRecord && !isJobKey(key)) return null;
  const value = await store.get<Uint8Array, Uint8Array>(key, asBytes);
  return value === undefined ? null : (recordJson(key, value) ?? jobJson(key, value));
}

async function writeRaw(context: CliContext, store: Themis, key: Uint8Array): Promise<void> {
  let last: number | undefined;
  for await (const chunk of store.getStream(key)) {
    throwIfAborted(context.signal);
    await context.terminal.write(chunk);
    last = chunk.at(-1);
  }
  // So that the prompt gets a line of its own; files and pipes get the bytes alone.
  if (context.terminal.isTty && last !== newline) await context.terminal.write('\n');
}

/** Throws THEMIS_USAGE for a value that is not UTF-8, unless JSON can name another encoding. */
function textOf(word: string, value: Uint8Array, wanted: TextEncoding, isJson: boolean): string {
  const { text, encoding } = encodeBytes(value, wanted);
  if (isJson) return JSON.stringify({ key: word, value: text, encoding, bytes: value.length });
  if (encoding === wanted) return text;
  throw usageError(
    `the value of ${JSON.stringify(word)} is not UTF-8; use --encoding raw, hex or base64`,
  );
}

export async function increment(context: CliContext): Promise<Answer> {
  const [keyIn, [word, amount = '1']] = [namedKey(context), context.words];
  const by = /^[-+]?\d+$/.test(amount) ? Number(amount) : Number.NaN;
  if (!Number.isSafeInteger(by)) {
    const wanted = `an integer within ±${Number.MAX_SAFE_INTEGER}`;
    throw usageError(`the amount is ${JSON.stringify(amount)}; give ${wanted}`);
  }
  const ttlMs = context.settings.number('ttlMs') ?? undefined;
  const add = async (store: Themis): Promise<number> => {
    const { key } = await keyIn(store);
    await checkRawPut(context, store, key);
    const counters = store as Themis<unknown, unknown>;
    return counters.increment(key, by, { ...asBytes, ttlMs, signal: context.signal });
  };
  const value = await withStore(context, add, { createIfMissing: true });
  return { value: { key: word, value }, isLine: true, text: String(value) };
}

/** Deleting an absent key succeeds, so that scripts can repeat the command. */
export async function remove(context: CliContext): Promise<Answer> {
  const [keyIn, [word]] = [namedKey(context), context.words];
  const wasThere = await withStore(context, async (store) => {
    const { key } = await keyIn(store);
    const found = (await store.stat(key)) !== undefined;
    if (found) await deleteRaw(context, store, key);
    return found;
  });
  const text = `${wasThere ? 'deleted' : 'was not there:'} ${word}`;
  const value = { key: word, deleted: wasThere };
  return { value, isLine: true, text: context.terminal.isTty ? text : null };
}
