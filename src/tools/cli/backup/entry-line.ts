/**
 * Entries as lines of JSON.
 *
 *   {"themis":"export","format":1}          the first line of an export
 *   {"key":"a","value":"text"}
 *   {"key64":"AP8=","value64":"iVBORw=="}   binary data
 *   {"key":"film","value64":"...","more":true}   a long value continues in the next line
 *   {"key":"b","value":"text","expiresMs":1800000000000}   it expires then: milliseconds since 1970
 *   {"entries":3}                           the last line of an export
 *
 * Lines that people write need neither the first nor the last, and may have any JSON as a value.
 */
import { isUtf8 } from 'node:buffer';
import { bufferOf, messageOf, ThemisError, usageError } from '../../../runtime/base/index.ts';
import { checkUserKey } from '../../../storage/state/index.ts';
import { checkKey, isTime } from '../../../store/writes/index.ts';
import { syntaxAdvice } from './text-lines.ts';

export const exportHeader = { themis: 'export', format: 1 };

export type EntryLine =
  | { readonly kind: 'header' }
  | { readonly kind: 'end'; readonly entries: number }
  | {
      readonly kind: 'entry';
      readonly key: Buffer;
      readonly value: Buffer;
      readonly more: boolean;
      /** Undefined for a value that does not expire, and in continuation lines. */
      readonly expiresMs: number | undefined;
    };

export interface EntryMarks {
  readonly more?: true;
  readonly expiresMs?: number | undefined;
}

export function entryText(key: Uint8Array, value: Uint8Array, marks: EntryMarks): string {
  const { more, expiresMs } = marks;
  const fields = { ...field('key', key), ...field('value', value), more, expiresMs };
  return `${JSON.stringify(fields)}\n`;
}

/** A part that ends inside a character is not valid UTF-8. */
function field(name: 'key' | 'value', bytes: Uint8Array): Record<string, string> {
  const buffer = bufferOf(bytes);
  return isUtf8(bytes)
    ? { [name]: buffer.toString() }
    : { [`${name}64`]: buffer.toString('base64') };
}

/** Throws THEMIS_USAGE for a malformed line. */
export function parseEntryLine(text: string): EntryLine {
  const fields = parseObject(text);
  if ('themis' in fields) return checkedHeader(fields);
  const { entries } = fields;
  if (typeof entries === 'number' && !hasKey(fields)) return { kind: 'end', entries };
  for (const name of Object.keys(fields)) {
    if (!known.has(name))
      throw wrong(`has the field ${JSON.stringify(name)}, which entries do not have`);
  }
  const key = checkedKey(bytesOf(text, fields, 'key'));
  if (typeof fields['key'] !== 'string' && !('key64' in fields))
    throw wrong('needs a string as "key"');
  const { more, expiresMs } = fields;
  if (more !== undefined && typeof more !== 'boolean') throw wrong('has no boolean as "more"');
  if (expiresMs !== undefined && !isTime(expiresMs)) {
    throw wrong('needs as "expiresMs" a whole number of milliseconds since 1970, not before 1973');
  }
  return {
    kind: 'entry',
    key,
    value: bytesOf(text, fields, 'value'),
    more: more === true,
    expiresMs,
  };
}

/** Checked here, since the store would refuse the whole batch, earlier lines included. */
function checkedKey(key: Buffer): Buffer {
  try {
    checkKey(key);
    checkUserKey(key);
  } catch (error) {
    throw wrong(`has a key that cannot be stored (${messageOf(error).replace(/\.$/, '')})`);
  }
  return key;
}

const known = new Set(['key', 'key64', 'value', 'value64', 'more', 'expiresMs']);

function hasKey(fields: Record<string, unknown>): boolean {
  return 'key' in fields || 'key64' in fields;
}

/** Throws THEMIS_USAGE. */
export function parseObject(text: string): Record<string, unknown> {
  let read: unknown;
  try {
    read = JSON.parse(text);
  } catch {
    throw wrong(`is no JSON; ${syntaxAdvice}`);
  }
  if (typeof read === 'object' && read !== null && !Array.isArray(read)) return { ...read };
  throw wrong('is no JSON object such as {"key": "a", "value": "b"}');
}

function checkedHeader({ themis, format }: Record<string, unknown>): EntryLine {
  if (themis !== exportHeader.themis) throw wrong(`has "themis": ${JSON.stringify(themis)}`);
  if (format === exportHeader.format) return { kind: 'header' };
  const message = `has format ${JSON.stringify(format)}; this version knows ${exportHeader.format}`;
  throw new ThemisError('THEMIS_FORMAT_NEWER', message);
}

function bytesOf(line: string, fields: Record<string, unknown>, name: 'key' | 'value'): Buffer {
  const [plain, coded] = [fields[name], fields[`${name}64`]];
  if (plain !== undefined && coded !== undefined) throw wrong(`has "${name}" and "${name}64"`);
  if (typeof plain === 'string') {
    // UTF-8 cannot encode a lone surrogate; Node would store U+FFFD.
    if (/\p{Surrogate}/u.test(plain)) throw wrong(`has half a surrogate pair in "${name}"`);
    return Buffer.from(plain);
  }
  if (plain !== undefined) return Buffer.from(memberText(line, name));
  if (typeof coded !== 'string') throw wrong(`has no "${name}"`);
  const bytes = Buffer.from(coded, 'base64');
  // Node ignores what it cannot decode.
  if (bytes.toString('base64') !== coded) throw wrong(`has no base64 as "${name}64"`);
  return bytes;
}

/** The JSON of a member, with its numbers digit for digit. */
function memberText(line: string, name: string): string {
  const exact = (_: string, value: unknown, context?: { source?: string }) =>
    typeof value === 'number' ? JSON.rawJSON(String(context?.source)) : value;
  try {
    return JSON.stringify(JSON.parse(line, exact)[name]);
  } catch (error) {
    throw error instanceof RangeError ? wrong('has JSON that is nested too deeply') : error;
  }
}

/** `what` continues the sentence "line 4 ...". */
export function wrong(what: string): ThemisError {
  return usageError(what);
}
